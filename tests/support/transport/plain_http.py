"""HTTP without TLS, to the tests' own servers."""

import ssl

NO_AUTHORITIES = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
"""For httpx's `verify`: otherwise each client, and each call without one, reads all known certificates."""
