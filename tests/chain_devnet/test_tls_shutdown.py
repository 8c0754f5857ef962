"""A server with TLS stops without waiting for its idle clients."""

import asyncio
from unittest.mock import Mock

import uvicorn

from chain_devnet.server import _TlsServer


def test_a_connection_whose_handshake_ends_during_the_shutdown_is_dropped_too():
    server = _TlsServer(uvicorn.Config(Mock(), log_config=None, timeout_graceful_shutdown=10))
    server.servers, server.lifespan = [], Mock(shutdown=lambda: asyncio.sleep(0))
    connections, late = server.server_state.connections, Mock()
    late.transport.abort.side_effect = connections.clear

    async def stop():
        asyncio.get_running_loop().call_soon(connections.add, late)
        await server.shutdown()

    asyncio.run(stop())
    late.transport.abort.assert_called_once()
