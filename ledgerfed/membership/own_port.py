"""How a founder's node listens: the settings of its ports under `[own]` in `federation.toml`."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.transport.peer import require_peer_url
from ledgerfed.transport.tunnel.address import PREFIX

ONE, THREE, AUTO = 1, 3, "auto"
FILES: Final = ("certificate", "certificate_key")


@dataclass(frozen=True, slots=True, kw_only=True)
class OwnPorts:
    """`ports` is 1, 3, or "auto": one unless the address is loopback. Beside three there may be a `one_port`.

    The one port listens at `bind` if that is another HOST:PORT than partners dial, and shows the
    `certificate` in that file, whose key may be in another. What is not set is None.
    """

    ports: int | str = THREE
    one_port: str | None = None
    bind: str | None = None
    certificate: str | None = None
    certificate_key: str | None = None

    @classmethod
    def read(cls, own: Mapping[str, Any], folder: Path) -> OwnPorts:
        """Return the settings under `[own]`; paths start at the `folder`. InvalidValueError: one is wrong."""
        ports = own.get("ports", THREE)
        if type(ports) not in (int, str) or ports not in (ONE, THREE, AUTO):
            raise InvalidValueError(f'ports is 1, 3 or "auto", got {ports!r}')
        if "certificate_key" in own and "certificate" not in own:
            raise InvalidValueError("certificate_key is the key of a certificate; set that too")
        places = {name: host_and_port(name, own[name]) for name in ("one_port", "bind") if name in own}
        files = {name: _path(name, own[name], folder) for name in FILES if name in own}
        return cls(ports=ports, **places, **files)


def host_and_port(name: str, text: object) -> str:
    """Return the HOST:PORT of a setting or option; InvalidValueError: it is none."""
    with suppress(InvalidValueError, UnicodeError):
        if isinstance(text, str) and text.isprintable() and not {*text} & {*" ,"} and text.encode("idna"):
            return require_peer_url(PREFIX + text.lower()).removeprefix(PREFIX)
    example = "0.0.0.0:8443" if name.endswith("bind") else "north.example:443"
    raise InvalidValueError(f'{name} is a host and a port such as "{example}", got {text!r:.100}')


def _path(name: str, text: object, folder: Path) -> str:
    if not isinstance(text, str) or not text or not text.isprintable():
        raise InvalidValueError(f'{name} names a PEM file such as "north.pem", got {text!r:.100}')
    return str((folder / text).absolute())
