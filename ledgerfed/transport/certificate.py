"""The certificate that a one port shows on its outer layer, from files that may be renewed meanwhile."""

from __future__ import annotations

import logging
import os
import ssl
from contextlib import suppress
from pathlib import Path

from ledgerfed.errors import ConfigurationError

_log = logging.getLogger(__name__)


class Certificate:
    """The chain of certificates in the PEM file at `path`, with its key there or in `key_path`.

    Raises:
        ConfigurationError: the files cannot be used.
    """

    def __init__(self, path: str, key_path: str = "") -> None:
        self._path, self._key_path = path, key_path
        self._stamps = self._stamped()
        self._context = self._read()

    def context(self) -> ssl.SSLContext:
        """Return a server's TLS settings; while changed files cannot be used, the earlier ones hold."""
        if (stamps := self._stamped()) != self._stamps:
            self._stamps = stamps
            try:
                self._context = self._read()
            except ConfigurationError as error:
                _log.warning("%s; the port shows the earlier one meanwhile", error)
        return self._context

    def expiry(self) -> int:
        """Return the Unix time at which the first of the file's certificates expires; raises as the class."""
        from cryptography.x509 import load_pem_x509_certificates

        try:
            chain = load_pem_x509_certificates(Path(self._path).read_bytes())
        except (OSError, ValueError) as error:
            raise ConfigurationError(
                f"the dates in {self._path} cannot be read; write its certificates anew with `openssl x509`"
            ) from error
        return int(min(one.not_valid_after_utc for one in chain).timestamp())

    def _stamped(self) -> list[tuple[int, int, int]]:
        stamps = []
        for path in filter(None, (self._path, self._key_path)):
            with suppress(OSError):  # reading it says what is wrong
                found = os.stat(path)
                stamps.append((found.st_ino, found.st_ctime_ns, found.st_size))
        return stamps

    def _read(self) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        try:
            context.load_cert_chain(self._path, self._key_path or None, password="")  # else it prompts
        except OSError as error:
            reason = error.strerror
            if isinstance(error, ssl.SSLError):
                is_other = error.reason in ("KEY_VALUES_MISMATCH", "NO_CERTIFICATE_ASSIGNED")
                reason = "the key is another certificate's" if is_other else "no certificate or no key found"
            files = f"{self._path} with the key {self._key_path}" if self._key_path else self._path
            raise ConfigurationError(
                f"the certificate {files} cannot be used ({reason}); give PEM files that this account may "
                "read: the certificate, its intermediates, and its key without a password, in the same file "
                "or in one of its own"
            ) from error
        return context
