"""JSON-RPC with a devnet of this process, without HTTP: for tests of who asks, not of how."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any

from chain_devnet import DevnetServer
from chain_devnet.rpc.dispatch import answer
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.rpc_errors import RpcError


class DirectRpc(JsonRpc):
    """What `JsonRpc` says of a running devnet, at a quarter of the cost."""

    def __init__(self, server: DevnetServer) -> None:
        super().__init__(server.url)
        self._chain = server.chain

    def call(self, method: str, *params: object) -> Any:
        """Return the result of one call; raise RpcError where the devnet answers with an error."""
        request = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
        said = json.loads(answer(self._chain, json.dumps(request).encode()) or b"")
        if "error" in said:
            error = said["error"]
            raise RpcError(method, error["code"], error["message"], error.get("data"))
        return said["result"]

    def batch(self, calls: Sequence[tuple[str, Sequence[object]]]) -> list[Any]:
        """Return the results of many calls, in order."""
        return [self.call(method, *params) for method, params in calls]
