"""Judges a dashboard's certificate as a browser would: by its names, its dates and its authority."""

from __future__ import annotations

import socket
import ssl
from collections.abc import Callable
from contextlib import suppress
from datetime import datetime
from typing import Final

from cryptography.x509 import load_der_x509_certificate

CONNECT_SECONDS: Final = 10
_FLIGHTS: Final = 3
"""The most round trips of a TLS handshake."""
Handshake = Callable[[ssl.SSLContext], bytes]
"""Connects with a client's settings, and returns the server's certificate as DER."""


def handshake_in_memory(settings: ssl.SSLContext, host: str, context: ssl.SSLContext) -> bytes:
    """Return the certificate that a server with these `settings` would show."""
    to_client, to_server = ssl.MemoryBIO(), ssl.MemoryBIO()
    client = context.wrap_bio(to_client, to_server, server_hostname=host)
    server = settings.wrap_bio(to_server, to_client, server_side=True)
    for side in (client, server) * _FLIGHTS:
        with suppress(ssl.SSLWantReadError):
            side.do_handshake()
    return client.getpeercert(binary_form=True) or b""


def handshake_at(host: str, port: int, context: ssl.SSLContext) -> bytes:
    """Return the certificate that a running server shows."""
    with (
        socket.create_connection((host, port), CONNECT_SECONDS) as connection,
        context.wrap_socket(connection, server_hostname=host) as client,
    ):
        return client.getpeercert(binary_form=True) or b""


def valid_until(handshake: Handshake) -> datetime:
    """Return the expiry, whoever the issuer; SSLCertVerificationError: it is not for this host, or today."""
    trusting = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    trusting.check_hostname = False
    trusting.verify_mode = ssl.CERT_NONE
    certificate = handshake(trusting)
    pinned = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    pinned.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    pinned.hostname_checks_common_name = False  # browsers read only the subject alternative names
    pinned.load_verify_locations(cadata=certificate)
    handshake(pinned)
    return load_der_x509_certificate(certificate).not_valid_after_utc


def why_untrusted(handshake: Handshake) -> str | None:
    """Return why the chain leads to none of this machine's authorities, if it does not."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_default_certs()
    try:
        handshake(context)
    except ssl.SSLCertVerificationError as error:
        return error.verify_message
    return None
