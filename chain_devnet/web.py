"""JSON-RPC over HTTP POST and over websockets, with CORS so that a wallet in a browser may talk to it.

A guarded chain holds something that others must not move: whoever is not a program on its own machine may
call only the methods in `rpc.partners`, and no web page may ask it. A closed chain treats the programs of its
own machine so too, and a read-only one takes no transaction either. In place of websockets they have a
stream of new blocks (`block_stream`).
"""

from __future__ import annotations

import gzip
import json
from ipaddress import ip_address

from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.middleware import Middleware
from starlette.middleware.cors import CORSMiddleware
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.routing import Route, WebSocketRoute

from chain_devnet.block_stream import BlockStream
from chain_devnet.chain import Chain
from chain_devnet.rpc.dispatch import (
    FOR_PARTNERS,
    INVALID_REQUEST,
    METHODS,
    NO_SESSION,
    answer,
    error_json,
    labelled,
)
from chain_devnet.websocket import SEND_SECONDS, Conversations

MAX_BODY_BYTES = 16 * 1024 * 1024
_SHORT = 512
_PASSED_ON = frozenset({"origin", "forwarded", "x-forwarded-for", "via"})
"""What browsers and proxies add to a request."""


def build_app(
    chain: Chain,
    send_seconds: float = SEND_SECONDS,
    *,
    guarded: bool = False,
    closed: bool = False,
    label: str = "",
) -> Starlette:
    """The ASGI application that answers for `chain`; `send_seconds` bound how slowly a client may read.

    `label` ends the answer to `web3_clientVersion`.
    """
    public = labelled(FOR_PARTNERS, label)
    own = public if closed else labelled(METHODS, label)
    guarded = guarded or closed

    async def post(request: Request) -> Response:
        body = await _read_body(request)
        if body is None:
            return _too_large()
        methods = public if guarded and _is_stranger(request) else own
        reply = await run_in_threadpool(answer, chain, body, NO_SESSION, methods)
        if reply is None:
            return Response(status_code=204)
        if guarded and len(reply) > _SHORT and "gzip" in request.headers.get("accept-encoding", ""):
            packed = await run_in_threadpool(gzip.compress, reply, 1)
            return Response(packed, media_type="application/json", headers={"Content-Encoding": "gzip"})
        return Response(reply, media_type="application/json")

    if guarded:
        blocks = Route("/blocks", BlockStream(chain).serve)
        return Starlette(routes=[Route("/", post, methods=["POST"]), blocks])
    cors = Middleware(CORSMiddleware, allow_origins=["*"], allow_methods=["POST"], allow_headers=["*"])
    routes = [
        Route("/", post, methods=["POST"]),
        WebSocketRoute("/", Conversations(chain, send_seconds).serve),
    ]
    return Starlette(routes=routes, middleware=[cors])


def _is_stranger(request: Request) -> bool:
    """Whether a request comes from another machine, through a proxy or not, or from a web page."""
    if request.client is None or not _PASSED_ON.isdisjoint(request.headers):
        return True
    address = ip_address(request.client.host)
    return not (getattr(address, "ipv4_mapped", None) or address).is_loopback


async def _read_body(request: Request) -> bytes | None:
    """The whole body, or None when it is larger than allowed."""
    declared = request.headers.get("content-length", "0")
    if declared.isdecimal() and int(declared) > MAX_BODY_BYTES:
        return None
    chunks: list[bytes] = []
    size = 0
    try:
        async for chunk in request.stream():
            size += len(chunk)
            if size > MAX_BODY_BYTES:
                return None
            chunks.append(chunk)
    except ClientDisconnect:
        return b""
    return b"".join(chunks)


def _too_large() -> Response:
    message = f"the request is larger than {MAX_BODY_BYTES} bytes; split the batch"
    return Response(
        json.dumps(error_json(None, INVALID_REQUEST, message)), status_code=413, media_type="application/json"
    )
