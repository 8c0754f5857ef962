"""A loopback proxy before a real chain that counts calls, and answers as geth, Besu and hosted providers do.

    with provider(anvil_url, HOSTED) as proxy:
        ...  # use proxy.url, or proxy.url + "/east" to count a caller apart
        proxy.switch(log_range=5)
        proxy.calls("east").total()

The habits follow these programs' sources and their users' reports; none of the programs runs here.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Lock, Thread
from typing import Any

import httpx

from support.harness.waiting import PATIENCE

Answer = dict[str, Any]
_BY_TRANSACTION = ("eth_getTransactionByHash", "eth_getTransactionReceipt", "eth_getRawTransactionByHash")
_STATE = ("eth_call", "eth_getCode", "eth_getBalance", "eth_getStorageAt", "eth_getProof")
_BY_NUMBER = ("eth_getBlockByNumber", "eth_getTransactionByBlockNumberAndIndex", "eth_getBlockReceipts")
_BY_HASH = ("eth_getBlockByHash", "eth_getTransactionByBlockHashAndIndex", "eth_getBlockReceipts")
_DEVELOPMENT = ("anvil_", "evm_", "hardhat_")


@dataclass(frozen=True, slots=True)
class Habits:
    """In what the endpoint differs from the chain behind it; by default in nothing."""

    log_range: int | None = None
    """The most blocks in one eth_getLogs."""
    batch: int | None = None
    """The most calls in one batch."""
    busy_every: int = 0
    """Every so many requests, one gets HTTP 429 with `retry_after` seconds."""
    retry_after: int = 1
    limited_every: int = 0
    """Every so many calls, one gets the JSON-RPC error -32005."""
    lag_every: int = 0
    """Every so many requests, one is answered by a node that lacks the newest `lag` blocks.

    It tells an older head, null for those blocks, and no logs of them.
    """
    lag: int = 2
    indexed_blocks: int | None = None
    """Transactions of older blocks are not found by their hash."""
    indexing: bool = False
    """A transaction that is not mined yet gets geth's error instead of null."""
    state_blocks: int | None = None
    """The state is kept so many blocks below the head; 0 is the tip only."""
    raw_transactions: bool = True
    accounts: bool = True
    development: bool = True
    """Whether anvil_*, evm_* and hardhat_* exist."""
    debug: bool = True
    """Whether debug_* is enabled; else Besu's -32604."""
    without: tuple[str, ...] = ()
    """Further methods that do not exist."""
    error_status: int = 200
    """The HTTP status of a single call's JSON-RPC error."""
    status: int | None = None
    """Every request gets this HTTP status, and no answer."""


PLAIN = Habits()
GETH = Habits(indexed_blocks=16, indexing=True, state_blocks=128, accounts=False, development=False)
BESU = Habits(
    state_blocks=512, raw_transactions=False, accounts=False, development=False, debug=False, error_status=400
)
HOSTED = Habits(
    log_range=500,
    batch=10,
    busy_every=50,
    lag_every=7,
    indexed_blocks=16,
    accounts=False,
    development=False,
    debug=False,
)


class Provider:
    """The proxy at `url`. The first part of a request's path names its caller.

    `odd` counts the answers that a habit has changed, by the habit's name.
    """

    def __init__(self, target: str, habits: Habits) -> None:
        self.url = ""
        self.habits = habits
        self.odd = Counter[str]()
        self._target = target
        self._client = httpx.Client(timeout=PATIENCE, verify=False, trust_env=False)
        self._lock = Lock()
        self._log: list[tuple[str, str, list[Any]]] = []
        self._turns = Counter[tuple[str, str]]()

    def switch(self, **habits: Any) -> None:
        """Change some habits."""
        self.habits = replace(self.habits, **habits)

    def calls(self, caller: str | None = None) -> Counter[str]:
        """Return the calls by method since `forget`; those of a batch count each, and refused ones too."""
        return Counter(method for who, method, _ in list(self._log) if caller in (None, who))

    def asked(self, method: str, caller: str | None = None) -> list[list[Any]]:
        """Return the parameters of a method's calls since `forget`."""
        return [given for who, name, given in list(self._log) if name == method and caller in (None, who)]

    def forget(self) -> None:
        """Count calls from nothing again."""
        self._log.clear()

    def close(self) -> None:
        """End the connection to the chain."""
        self._client.close()

    def respond(self, caller: str, asked: Any) -> tuple[int, Any]:
        """Return the HTTP status and the body for a request."""
        habits, calls = self.habits, asked if isinstance(asked, list) else [asked]
        self._log += [(caller, call["method"], call.get("params", [])) for call in calls]
        if habits.status is not None:
            return habits.status, {}
        if self._is_turn(caller, "busy", habits.busy_every):
            return 429, {"id": None, **self._refused("busy_every", -32005, "too many requests")}
        if habits.batch is not None and len(calls) > habits.batch:
            refusal = self._refused("batch", -32014, f"too many calls in a batch, at most {habits.batch}")
            return habits.error_status, {"jsonrpc": "2.0", "id": None, **refusal}
        lags = self._is_turn(caller, "lag", habits.lag_every)
        known = max(self._head() - habits.lag, 0) if lags else None
        told = [{"jsonrpc": "2.0", "id": call["id"], **self._one(caller, call, known)} for call in calls]
        if isinstance(asked, list):
            return 200, told
        return habits.error_status if "error" in told[0] else 200, told[0]

    def _one(self, caller: str, call: Answer, known: int | None) -> Answer:
        method, given = call["method"], call.get("params", [])
        if self._is_turn(caller, "limited", self.habits.limited_every):
            return self._refused("limited_every", -32005, "rate limit exceeded")
        told = self._missing(method) or self._beyond_limits(method, given)
        if told is None and known is not None and (told := self._lagging(method, given, known)):
            self.odd["lag_every"] += 1
        told = told or self._forward(method, *given)
        if self.habits.indexing and method in _BY_TRANSACTION and told == {"result": None}:
            return self._refused("indexing", -32000, "transaction indexing is in progress")
        return told

    def _missing(self, method: str) -> Answer | None:
        habits = self.habits
        if method == "eth_accounts" and not habits.accounts:
            return {"result": []}
        if method.startswith("debug_") and not habits.debug:
            return self._refused("debug", -32604, "Method not enabled")
        if (
            method in habits.without
            or (method.startswith("eth_getRawTransaction") and not habits.raw_transactions)
            or (method.startswith(_DEVELOPMENT) and not habits.development)
            or (method == "eth_sendTransaction" and not habits.accounts)
        ):
            return self._refused(method, -32601, "Method not found")
        return None

    def _beyond_limits(self, method: str, given: list[Any]) -> Answer | None:
        habits = self.habits
        if method == "eth_getLogs" and habits.log_range is not None and "blockHash" not in given[0]:
            first, last = (self._number(given[0].get(end, "latest")) for end in ("fromBlock", "toBlock"))
            if last - first >= habits.log_range:
                words = f"You can make eth_getLogs requests with up to a {habits.log_range} block range"
                return self._refused("log_range", -32600, words)
        if method in _BY_TRANSACTION and habits.indexed_blocks is not None:
            mined = (self._forward("eth_getTransactionByHash", given[0]).get("result") or {}).get(
                "blockNumber"
            )
            if mined and self._head() - int(mined, 16) > habits.indexed_blocks:
                self.odd["indexed_blocks"] += 1
                return {"result": None}
        has_number = method in _STATE and _is_number(given[-1])
        if has_number and habits.state_blocks is not None:
            too_old = self._head() - int(given[-1], 16) > habits.state_blocks
            words = "distance to target block exceeds maximum proof window"
            if too_old and method == "eth_getProof":
                return self._refused("state_blocks", -32602, words)
            if too_old:
                return self._refused("state_blocks", -32000, "historical state is not available")
        return None

    def _lagging(self, method: str, given: list[Any], known: int) -> Answer | None:
        """Return the answer of a node whose newest block is `known`; None where it is as any other's."""
        if method == "eth_blockNumber":
            return {"result": hex(known)}
        if method == "eth_getBlockByNumber" and given[0] == "latest":
            return self._forward(method, hex(known), *given[1:])
        if method in _BY_NUMBER and _is_number(given[0]):
            return {"result": None} if int(given[0], 16) > known else None
        if method in _BY_HASH and len(given[0]) == 66:
            block = self._forward("eth_getBlockByHash", given[0], False).get("result")
            return {"result": None} if block and int(block["number"], 16) > known else None
        if method in _STATE and _is_number(given[-1]) and int(given[-1], 16) > known:
            return {"error": {"code": -32000, "message": "header not found"}}
        if method == "eth_getLogs" and (logs := self._forward(method, *given).get("result")):
            return {"result": [log for log in logs if int(log["blockNumber"], 16) <= known]}
        return None

    def _is_turn(self, caller: str, habit: str, every: int) -> bool:
        with self._lock:
            self._turns[caller, habit] += 1
            return every > 0 and self._turns[caller, habit] % every == 0

    def _refused(self, habit: str, number: int, words: str) -> Answer:
        self.odd[habit] += 1
        return {"error": {"code": number, "message": words}}

    def _number(self, block: str) -> int:
        return int(block, 16) if _is_number(block) else 0 if block == "earliest" else self._head()

    def _head(self) -> int:
        return int(self._forward("eth_blockNumber")["result"], 16)

    def _forward(self, method: str, *given: object) -> Answer:
        call = {"jsonrpc": "2.0", "id": 1, "method": method, "params": given}
        told = self._client.post(self._target, json=call).json()
        return {key: told[key] for key in ("result", "error") if key in told}


def _is_number(block: object) -> bool:
    return isinstance(block, str) and block.startswith("0x") and len(block) < 20


@contextmanager
def provider(target: str, habits: Habits = PLAIN, **switched: Any) -> Iterator[Provider]:
    """Yield a proxy on a free loopback port before the chain at `target`."""
    proxy = Provider(target, replace(habits, **switched))

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def do_POST(self) -> None:
            asked = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            try:
                status, told = proxy.respond(self.path.split("/")[1], asked)
            except httpx.TransportError, RuntimeError:  # the chain, or this proxy, has ended
                status, told = 502, {}
            body = json.dumps(told).encode()
            with suppress(ConnectionError):  # the caller has ended
                self.send_response(status)
                if status == 429:
                    self.send_header("Retry-After", str(proxy.habits.retry_after))
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        def log_message(self, *arguments: object) -> None:
            """Say nothing."""

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.daemon_threads = True
    proxy.url = f"http://127.0.0.1:{server.server_address[1]}"
    Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
    try:
        yield proxy
    finally:
        server.shutdown()
        server.server_close()
        proxy.close()
