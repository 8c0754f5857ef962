"""Offers the JSON-RPC of a member's validator to the other members, on the node's one port.

Rules:
- only the present members are admitted, by their TLS keys;
- only METHODS are passed on. None of them manages the validator, or uses a key that it holds;
- each call is written anew, so the validator reads no other method in it than the one that was checked;
- `eth_coinbase` is answered here, with the address under which the validator seals blocks;
- a validator that does not answer is status 503, on which the caller turns to another member.
"""

from __future__ import annotations

import asyncio
import json
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from http import HTTPStatus
from typing import Any, Final

from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from ledgerfed.errors import ChainUnreachableError
from ledgerfed.ledger.failover import Endpoint
from ledgerfed.ledger.rpc import BATCH, TIMEOUT
from ledgerfed.ledger.rpc_errors import METHOD_NOT_FOUND, RequestRefusedError
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.transport.member_tls import MemberTls
from ledgerfed.transport.tls import TlsKey
from ledgerfed.transport.tunnel.address import CHAIN
from ledgerfed.transport.tunnel.services import LOOPBACK, Service, offering
from ledgerfed.transport.web_server import listen, web_server

METHODS: Final = frozenset(
    {
        "eth_blockNumber",
        "eth_call",
        "eth_chainId",
        "eth_estimateGas",
        "eth_gasPrice",
        "eth_getBalance",
        "eth_getBlockByHash",
        "eth_getBlockByNumber",
        "eth_getBlockReceipts",
        "eth_getCode",
        "eth_getLogs",
        "eth_getProof",
        "eth_getRawTransactionByBlockHashAndIndex",
        "eth_getRawTransactionByHash",
        "eth_getTransactionByBlockHashAndIndex",
        "eth_getTransactionByHash",
        "eth_getTransactionCount",
        "eth_getTransactionReceipt",
        "eth_maxPriorityFeePerGas",
        "eth_sendRawTransaction",
        "web3_clientVersion",
    }
)
"""What nodes, their pages and their audit exports call."""
MAX_REQUEST_BYTES: Final = 1 << 21
"""The longest transaction is a deployment, of about 100 kB."""
MOST_AT_ONCE, QUEUE_SECONDS = 5, 5.0
"""The validator gets so many requests at once, and a further one waits so long for its turn."""
KEPT_SECONDS: Final = 60
"""So long an idle connection stays open; a new one costs two TLS handshakes."""


@contextmanager
def offered_validator(
    key: TlsKey, url: str, address: bytes, is_member: Callable[[bytes], bool]
) -> Iterator[None]:
    """Offer the validator at `url`, which seals as `address`, on every one port of the node with this key."""
    members, validator = MemberTls(key, is_member), Endpoint(url, TIMEOUT)
    slots = asyncio.Semaphore(MOST_AT_ONCE)

    async def take(request: Request) -> Response:
        body = b""
        async for part in request.stream():
            body += part
            if len(body) > MAX_REQUEST_BYTES:
                return Response(status_code=HTTPStatus.REQUEST_ENTITY_TOO_LARGE)
        try:
            await asyncio.wait_for(slots.acquire(), QUEUE_SECONDS)
        except TimeoutError:
            return Response(status_code=HTTPStatus.SERVICE_UNAVAILABLE)
        try:
            return JSONResponse(await run_in_threadpool(answer, body, validator, address))
        except RequestRefusedError:
            return Response(status_code=HTTPStatus.BAD_REQUEST)
        except ChainUnreachableError:  # its message names this member's own URL
            return Response(status_code=HTTPStatus.SERVICE_UNAVAILABLE)
        finally:
            slots.release()

    app = Starlette(routes=[Route("/", take, methods=["POST"])])
    limits = {"timeout_keep_alive": KEPT_SECONDS, "timeout_graceful_shutdown": 1}
    server = web_server(app, members.context(), log_config=None, lifespan="off", **limits)
    with closing(listen(LOOPBACK, 0, "free a port of this machine")) as listener, closing(validator):
        thread = threading.Thread(target=server.run, args=([listener],), name="validator's port", daemon=True)
        thread.start()
        try:
            with offering(key, CHAIN, Service(listener.getsockname()[1], members.admits)):
                yield
        finally:
            server.should_exit = True
            thread.join()


def answer(body: bytes, validator: Endpoint, address: bytes) -> Any:
    """Return the JSON-RPC response to a member's request, or the list of them for a batch.

    Raises:
        RequestRefusedError: the request is malformed or too long, for this port or for the validator.
        ChainUnreachableError: the validator does not answer.
    """
    try:
        request = json.loads(body)
        calls = request if isinstance(request, list) else [request]
        asked = [(str(call["method"]), call.get("params", [])) for call in calls]
    except (ValueError, TypeError, KeyError, RecursionError) as error:
        raise RequestRefusedError("this is no JSON-RPC request") from error
    is_plain = all(isinstance(call.get("id"), int | str) for call in calls)
    if not 0 < len(calls) <= BATCH or not is_plain or not all(isinstance(p, list) for _, p in asked):
        raise RequestRefusedError(f"a request has 1 to {BATCH} calls, each with an id and a list")

    allowed = [(method, params) for method, params in asked if method in METHODS]
    results = validator.batch(allowed) if len(allowed) > 1 else [validator.request(*call) for call in allowed]
    if len(results) != len(allowed):
        raise RequestRefusedError("the validator refuses so many calls at once")

    responses = []
    for call, (method, _) in zip(calls, asked, strict=True):
        if method in METHODS:
            response = results.pop(0)
        elif method == "eth_coinbase":
            response = {"result": to_hex(address)}
        else:
            response = {"error": {"code": METHOD_NOT_FOUND, "message": "a member's port has no such method"}}
        responses.append({"jsonrpc": "2.0", "id": call["id"], **response})
    return responses if isinstance(request, list) else responses[0]
