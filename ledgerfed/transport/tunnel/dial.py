"""Dials a service of a one port, until the port has admitted the caller.

A failure is given again for a while without another try: callers repeat quickly, and a proxy may lock an
account after some wrong passwords.
"""

from __future__ import annotations

import asyncio
import time
from typing import Final

from websockets.exceptions import ConnectionClosed

from ledgerfed.transport.crowd import slack
from ledgerfed.transport.tunnel.admission import ADMITTED, NONCE_BYTES, Claim
from ledgerfed.transport.tunnel.failures import Cause, DialError
from ledgerfed.transport.tunnel.outer import Dialled, Target, open_outer
from ledgerfed.transport.tunnel.services import Key

OPEN_SECONDS = 10.0
AGAIN_SECONDS, PASSWORD_AGAIN_SECONDS = 1.0, 300.0
_failed: Final[dict[object, tuple[float, DialError]]] = {}


async def dial(target: Target, credential: Key | bytes) -> Dialled:
    """Return a WebSocket that is ready for the inner TLS; `credential` is as in `Claim.of`.

    Raises:
        DialError: the port cannot be reached, or refuses.
        ConfigurationError: a variable for proxies or authorities cannot be used.
    """
    attempt = target, target.proxy(), credential if isinstance(credential, bytes) else credential.vouched
    until, before = _failed.get(attempt, (0.0, None))
    if before is not None and time.monotonic() < until:
        raise DialError(str(before), before.cause)
    _failed.pop(attempt, None)
    try:
        return await _admitted(target, credential)
    except DialError as error:
        pause = PASSWORD_AGAIN_SECONDS if error.cause is Cause.PROXY_PASSWORD else AGAIN_SECONDS
        _failed[attempt] = time.monotonic() + pause, error
        raise


async def _admitted(target: Target, credential: Key | bytes) -> Dialled:
    route, outer, is_admitted = target.route(), None, False
    try:
        async with asyncio.timeout(OPEN_SECONDS * slack()):
            outer = await open_outer(target)
            nonce = await outer.recv(decode=False)
            if len(nonce) == NONCE_BYTES:
                await outer.send(Claim.of(credential, target.service, target.pin, nonce).to_bytes())
                is_admitted = await outer.recv(decode=False) == ADMITTED
    except (TimeoutError, ConnectionClosed) as error:
        raise route.explained(error) from None
    finally:
        if outer is not None and not is_admitted:
            outer.transport.abort()
    if not is_admitted:
        raise route.failure(Cause.OTHER_SERVER, "it speaks another protocol")
    return outer
