"""Every error that ledgerfed raises on purpose, under one root.

A message is one line for a person: what happened, with which value, and what to do about it. A subclass
exists where a caller would act differently; the exit code is what the command line ends with.

No message holds a secret of a URL: every error passes its text through `without_secrets`. Whoever has the URL
at hand names it by `shown_url`, which also copes with spaces and a missing scheme, and passes it to
`without_secrets` with a library's or a server's words, which may repeat a key without the URL around it.
"""

from __future__ import annotations

import re
from base64 import b64encode
from typing import ClassVar, Final
from urllib.parse import quote, unquote

HIDDEN: Final = "***"
PIN: Final = re.compile(r"#sha256=[0-9a-fA-F]{64}$")
"""The end of a pinned URL (`pins`), which is no secret."""
SOCKET_PATH: Final = r"(?:[/~][^,@?:]*\.(?:ipc|sock)|\\\\\.\\pipe\\[^,@?:]+)"
"""The pattern of an IPC endpoint: a Unix socket, or a named pipe of Windows."""
_BETWEEN_URLS: Final = re.compile(rf"\s*,[\s,]*(?=[a-zA-Z]+://|{SOCKET_PATH}\s*(?:,|$))")
"""Other commas are part of a URL, as in a query or a password."""
_URL_IN_TEXT: Final = re.compile(r"(?<![\w+])(?!tcp:|tls:)[a-z][\w+]+:/\S*[^\s.,;:)'\"`]", re.IGNORECASE)
"""With one slash too, as `Path` leaves a URL. Those of peers are a host and a port, or refused."""
_URL: Final = re.compile(r"([a-z][\w+]*:/{1,2})?(?:(.*)@)?([^/?#]*)(.*)", re.IGNORECASE | re.DOTALL)
_HOST: Final = re.compile(r"(\[[\w:.%]+\]|[\w.*-]*)(:\d{1,5})?")
_KEY_IN_HOST: Final = re.compile(r"(?<![\w-])(?=[\w-]*\d)[\w-]*[^\W_]{20}[\w-]*")
"""A label of a host name that is taken for a key: it has a digit, and 20 letters or digits in a row."""
_DATABASE: Final = re.compile(r"sql|postgres|oracle|db|\+", re.IGNORECASE)
"""In a scheme; any other may be a mistyped `https`, whose path is secret."""
_OPTIONS: Final = re.compile(r"[?#;&].*", re.DOTALL)
_KEY_CHARACTERS: Final = 8
"""Shorter parts of a path or a query are words such as `v2` and `eth`, which messages have anyway."""
_UNMAPPED: Final = re.compile("failed to map segment|cannot map zero-fill pages|Cannot allocate memory")
"""What the loader of shared libraries says when the process has no address space left."""


def listed_urls(text: str) -> tuple[str, ...]:
    """Return the URLs and socket paths that a text lists with commas."""
    return tuple(filter(None, _BETWEEN_URLS.split(text.strip(", \t\r\n"))))


def shown_url(url: str) -> str:
    """Return what may be printed of a URL or a list of them, also if malformed: scheme, host, port and pin.

    That of a database keeps the database's name, and the user's name before a hidden password.
    """
    return ",".join(_shown(PIN.sub("", one)) + "".join(PIN.findall(one)) for one in listed_urls(url))


def _shown(url: str) -> str:
    if re.fullmatch(SOCKET_PATH, url):
        return url
    scheme, user, host, rest = _parts(url)
    is_database = bool(_DATABASE.search(scheme))
    if is_database and url.startswith(f"{scheme}/"):  # no host: a file, or everything is in the query
        return url.partition("?")[0]
    if re.search("[?#]" if is_database else "[/?#]", user) or not _HOST.fullmatch(host):
        return scheme + HIDDEN  # nobody can tell where the secret ends
    if not is_database:
        return scheme + _KEY_IN_HOST.sub(HIDDEN, host)
    name, has_password, _ = user.partition(":")
    return scheme + (f"{name}:{HIDDEN}@" if has_password else "") + host + _OPTIONS.sub("", rest)


def without_secrets(text: str, url: str = "") -> str:
    """Return a text with every URL in it as `shown_url` has it, and without the secrets of `url` anywhere."""
    if url:
        text = text.replace(url, shown_url(url))
        secrets = {secret for one in listed_urls(url) for secret in _secrets(PIN.sub("", one))}
        for secret in sorted(secrets, key=len, reverse=True):
            alone = rf"(?<!\w){re.escape(secret)}(?!\w)"
            text = re.sub(alone if len(secret) < _KEY_CHARACTERS else re.escape(secret), HIDDEN, text)
    return _URL_IN_TEXT.sub(lambda found: shown_url(found[0]), text)


def _parts(url: str) -> tuple[str, str, str, str]:
    """Return the scheme with its slashes, user and password, host and port, and the rest."""
    scheme, user, host, rest = _URL.findall(url)[0]
    return scheme, user, host, rest


def _secrets(url: str) -> set[str]:
    """Return the pieces of a URL that `shown_url` leaves out, spelled as others may repeat them."""
    _, user, host, rest = _parts(url)
    shown = set(re.split("[/:@]", shown_url(url)))
    pieces = re.split("[?&;][A-Za-z_]+=|[/?#&=;:@]", url)
    found = {piece for piece in pieces if len(piece) >= _KEY_CHARACTERS} - shown
    found -= {host, host.rpartition(":")[0]}
    found.update(_KEY_IN_HOST.findall(host), user.partition(":")[2].split("@"))
    found.update(re.findall(r"(?i)(?:password|pwd|key|token|secret)=([^&;]+)", unquote(rest)))
    if user:  # as HTTP sends them
        credentials = unquote(user if ":" in user else f"{user}:").encode(errors="replace")
        found.add(b64encode(credentials).decode())
    return {spelled for piece in found for spelled in (piece, unquote(piece), _quoted(piece)) if spelled}


def _quoted(piece: str) -> str:
    return quote(unquote(piece), safe="", errors="replace")


RESTORE = "`ledgerfed restore"
"""Stands in the message on a node's damaged database, and so tells it from a study's other failures."""


class LedgerFedError(Exception):
    """Root of all deliberate errors. `code` names the problem for machines (RFC 9457 type suffix).

    `plain` says it to a site's people, without a path, a command or a setting's key; it may be empty.
    """

    code: ClassVar[str] = "error"
    exit_code: ClassVar[int] = 1

    def __init__(self, *args: object, plain: str = "") -> None:
        super().__init__(*(without_secrets(arg) if isinstance(arg, str) else arg for arg in args))
        self.plain = without_secrets(plain)


class InvalidValueError(LedgerFedError, ValueError):
    """A value that its type does not allow: wrong length, out of range, not finite, not canonical."""

    code = "invalid-value"
    exit_code = 2


class ConfigurationError(LedgerFedError):
    """The configuration contradicts itself or the chain; nothing was started."""

    code = "configuration"
    exit_code = 2


class NewerVersionError(ConfigurationError):
    """A later release wrote the file, or founded the federation; nothing was changed."""

    code = "newer-version"


class NoMemberError(ConfigurationError):
    """The node's key is not, or no longer, that of a member."""


class UnprovableError(ConfigurationError):
    """The chain, or its endpoint, does not tell what proves to others where events stand."""


class VerificationError(LedgerFedError):
    """A proof, a signature or a replay does not hold."""

    code = "verification-failed"
    exit_code = 3


class WrongServerError(VerificationError):
    """The server has another public key than its URL pins; nothing was sent to it."""


class NotFoundError(LedgerFedError):
    """The thing asked for is not known here."""

    code = "not-found"
    exit_code = 4


class ConflictError(LedgerFedError):
    """Two statements that cannot both stand: equivocation, another transaction under the same key."""

    code = "conflict"
    exit_code = 5


class ChainUnreachableError(LedgerFedError):
    """No usable chain at the URL: no server, wrong chain id, or no contract at the address."""

    code = "chain-unreachable"
    exit_code = 6


class ChainAwayError(ChainUnreachableError):
    """Nobody answers at the chain's URL now; whoever can wait asks again later."""


class TransactionRevertedError(LedgerFedError):
    """The contract refused a transaction; the message carries its reason."""

    code = "transaction-reverted"
    exit_code = 5


class RoundAbortedError(LedgerFedError):
    """The round cannot be decided: too few verified updates, reveals or signatures."""

    code = "round-aborted"
    exit_code = 5


class StoreError(LedgerFedError):
    """The database or the payload store cannot be used as it is."""

    code = "store"
    exit_code = 2


class NewerStoreError(NewerVersionError, StoreError):
    """A later release wrote the directory, or a database in it; nothing was changed."""


class FitError(LedgerFedError):
    """A local model could not be fitted to the panel; the node skips the round and logs why."""

    code = "fit"
    exit_code = 1


class WaitTimeoutError(LedgerFedError):
    """Something awaited did not come in time."""

    code = "timeout"
    exit_code = 8


def lack_of_memory(error: BaseException) -> LedgerFedError | None:
    """Return the error to report if the process has run out of memory; None for any other `error`."""
    is_unmapped = isinstance(error, ImportError) and _UNMAPPED.search(str(error))
    if isinstance(error, MemoryError) or is_unmapped:
        return LedgerFedError(
            "there is too little memory; give this process at least 1 GB, more for large tables and "
            "networks, and no limit on its address space (`ulimit -v`)"
        )
    # Whoever fails to import a library may raise an error of their own, which says to install it.
    if isinstance(error.__cause__, ImportError):
        return lack_of_memory(error.__cause__)
    return None
