"""A member's one port: what its options and settings say of it, and opening it."""

from __future__ import annotations

import os
import re
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ledgerfed.errors import ConfigurationError
from ledgerfed.files import write_whole
from ledgerfed.membership.endpoint_note import read_endpoint_note
from ledgerfed.membership.own_port import AUTO, ONE, THREE, host_and_port
from ledgerfed.node.runtime.storage.directory import founded, introduce_member, listening, own_signer
from ledgerfed.store.chain_place import read_ballot
from ledgerfed.store.port_note import AUTHORITIES, read_port_note, write_port_note
from ledgerfed.transport.certificate import Certificate
from ledgerfed.transport.tunnel.address import is_one_port, place_of, usual_contact

if TYPE_CHECKING:
    from ledgerfed.ledger.keys import Signer
    from ledgerfed.membership.founder_file import Founder

_CERTIFICATE: Final = re.compile(rb"-----BEGIN CERTIFICATE-----[\w+/=\s]+?-----END CERTIFICATE-----")
_MAX_AUTHORITIES_BYTES: Final = 1 << 22


@dataclass(frozen=True, slots=True, kw_only=True)
class PortOptions:
    """The options of `join`, `up` and `relay` that a directory remembers; None keeps, and "" forgets.

    `outer_ca` is a file of authorities, and the others are those of `PortNote`.
    """

    bind: str | None = None
    certificate: str | None = None
    certificate_key: str | None = None
    outer_ca: str | None = None

    @property
    def are_for_listening(self) -> bool:
        """Whether any concerns the member's own port."""
        return (self.bind, self.certificate, self.certificate_key) != (None, None, None)


def remember_options(home: Path, options: PortOptions) -> None:
    """Check the options and keep them; ConfigurationError or InvalidValueError: one cannot be used."""
    note = read_port_note(home)
    if options.bind is not None:
        note = replace(note, bind=options.bind and host_and_port("--bind", options.bind))
    if options.certificate is not None:
        note = replace(note, certificate=_absolute(options.certificate), certificate_key="")
    if options.certificate_key is not None:
        note = replace(note, certificate_key=_absolute(options.certificate_key))
    if note.certificate_key and not note.certificate:
        raise ConfigurationError("--certificate-key is the key of a --certificate; give that too")
    if note.certificate and options.are_for_listening:
        Certificate(note.certificate, note.certificate_key)
    if options.outer_ca:
        write_whole(home / AUTHORITIES, _authorities_in(Path(options.outer_ca)), private=True)
    elif options.outer_ca is not None:
        (home / AUTHORITIES).unlink(missing_ok=True)
    write_port_note(home, note)
    introduce_member(home)


def require_one_port(options: PortOptions, *addresses: str | None) -> None:
    """Raise ConfigurationError if options set up a one port, and none of the `addresses` is one."""
    if (options.bind or options.certificate) and not any(map(is_one_port, addresses)):
        raise ConfigurationError(
            "--bind and --certificate belong to a one port, and there is none here; open one by writing "
            "--listen as wss://HOST:PORT"
        )


def usual_address(home: Path, text: str) -> str:
    """Return an address as typed, with the scheme of a one port if the federation has those."""
    return usual_contact(text) if read_port_note(home).is_usual else text


def further_addresses(home: Path) -> tuple[str | None, ...]:
    """Return the addresses that a partner has named for joining, and for the chain should it move here."""
    note, ballot = read_endpoint_note(home), read_ballot(home)
    return (None if note is None else note.door, None if ballot is None else ballot.listen)


def as_founded(home: Path, founder: Founder) -> Founder:
    """Return the founder with the number of ports that its partners know.

    Raises:
        ConfigurationError: its settings name another number, or set up a one port that it does not have.
    """
    ports, file = founder.ports, founded(home)
    own = None if file is None else own_signer(home).address
    url = next((peer.url for peer in (file.members if file else ()) if peer.address == own), None)
    count = (ONE if founder.is_one_port else THREE) if url is None else (ONE if is_one_port(url) else THREE)
    if ports.ports not in (AUTO, count):
        beside = '; `one_port = "HOST:PORT"` opens one beside them' if count == THREE else ""
        raise ConfigurationError(
            f"the federation of {home} was founded with ports = {count}, and its members dial there; set "
            f"that again under [own]{beside}"
        )
    if count == ONE and ports.one_port is not None:
        raise ConfigurationError(
            "one_port is for a node with three ports, and this has one; remove that line"
        )
    if count == THREE and ports.one_port is None and (ports.bind or ports.certificate):
        raise ConfigurationError(
            "bind and certificate belong to a one port, and this node has three; set ports = 1 before the "
            'founding, or one_port = "HOST:PORT" beside them'
        )
    return replace(founder, ports=replace(ports, ports=count))


def remember_founders(home: Path, founder: Founder) -> None:
    """Keep what a founder's settings say of its one port, where those of a partner are."""
    ports = founder.ports
    note = replace(
        read_port_note(home),
        is_usual=founder.is_one_port,
        bind=ports.bind or "",
        certificate=ports.certificate or "",
        certificate_key=ports.certificate_key or "",
    )
    write_port_note(home, note)


@contextmanager
def opened_port(home: Path, signer: Signer, address: str | None, remedy: str) -> Iterator[None]:
    """Keep the member's port open if the `address` is that of a one port; all who ask for it share it.

    Raises:
        ConfigurationError: the certificate cannot be used, or the port; that message ends with the `remedy`.
    """
    if address is None or not is_one_port(address):
        yield
        return
    from ledgerfed.transport.front import FrontSettings, opened_front
    from ledgerfed.transport.tls import TlsKey

    note, place = read_port_note(home), place_of(address)
    settings = FrontSettings(
        bind=note.bind or listening(place),
        host=place.rpartition(":")[0].strip("[]"),
        certificate=note.certificate,
        certificate_key=note.certificate_key,
    )
    with opened_front(TlsKey(signer), settings, remedy):
        write_port_note(
            home, replace(note, near=re.sub(r"^(0\.0\.0\.0|\[::]):", "127.0.0.1:", settings.bind))
        )
        yield


def _absolute(path: str) -> str:
    return path and os.path.abspath(path)  # not resolved: a renewal may move a link


def _authorities_in(path: Path) -> bytes:
    """Return the certificates of a PEM or DER file as PEM, without any key or text beside them."""
    try:
        with path.open("rb") as file:
            data = file.read(_MAX_AUTHORITIES_BYTES)
        text = b"\n".join(data.replace(b"\0", b"").splitlines())  # Windows may save it as UTF-16
        found = b"\n".join(_CERTIFICATE.findall(text)).decode() or ssl.DER_cert_to_PEM_cert(data)
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=found)
    except OSError as error:
        reason = "it holds no certificate" if isinstance(error, ssl.SSLError) else error.strerror
        raise ConfigurationError(
            f"--outer-ca names {path}, which cannot be used ({reason}); give the certificate of the "
            "authority, in PEM or DER"
        ) from error
    return f"{found}\n".encode()
