"""How nodes reach one another: messages on topics and requests to a peer."""

from ledgerfed.network.in_process import MAX_MESSAGE_BYTES, Handler, InProcessTransport, Message
from ledgerfed.network.links import Links
from ledgerfed.network.peer import Peer
from ledgerfed.released import keep_released

__all__ = ["MAX_MESSAGE_BYTES", "Handler", "InProcessTransport", "Links", "Message", "Peer"]

keep_released(__name__)
