"""Reads `site.toml`, in which a site's IT says how its people reach the node, and which data sets they have.

Rules:
- without the file, a node's page listens on loopback and nobody needs to sign in there;
- a data set is a file, a folder of modalities, or a database's query. Relative paths start at the directory;
- the file holds no secret: it names the environment variables that do.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import MISSING, dataclass, field, fields
from ipaddress import ip_network
from pathlib import Path
from typing import Any, Final
from urllib.parse import unquote, urlsplit

from ledgerfed.errors import ConfigurationError, NotFoundError
from ledgerfed.files import read_toml
from ledgerfed.store.study_folders import consortium_home

FILE: Final = "site.toml"
NAME: Final = r"[a-z0-9][a-z0-9_-]{0,62}"
TLS_MODES: Final = ("implicit", "starttls", "none")
_SQLITE: Final = re.compile(r"(?P<scheme>sqlite(\+\w+)?:///)(?P<file>[^?]+)(?P<options>.*)")
_LOOPBACK: Final = ("127.0.0.1", "localhost", "::1")


@dataclass(frozen=True, slots=True)
class DataSet:
    """A table at `path`, on a workbook's `sheet`; a `folder` with outcomes and modalities; or a `query`.

    Its main table has only the rows `where` a condition holds.
    """

    path: str = ""
    sheet: str = ""
    folder: str = ""
    url: str = ""
    query: str = ""
    description: str = ""
    time_format: str = ""
    where: str = ""

    def __post_init__(self) -> None:
        if sum(map(bool, (self.path, self.folder, self.url))) != 1 or (self.query and not self.url):
            raise ValueError("give one of path, folder, and url with its query")

    @property
    def kind(self) -> str:
        """One of `file`, `folder` and `database`."""
        return "file" if self.path else "folder" if self.folder else "database"


@dataclass(frozen=True, slots=True)
class Provider:
    """An OpenID Connect provider. Members of the groups that are named get these roles.

    Without a `scope`, the provider's discovery document decides. `resource` is AD FS's name for the node.
    Unless people must `reauthenticate`, the provider may let in whoever has signed in there last.
    """

    issuer: str
    client_id: str
    client_secret_env: str = ""
    scope: str = ""
    groups_claim: str = "groups"
    readers: str | Sequence[str] = ""
    researchers: str | Sequence[str] = ""
    custodians: str | Sequence[str] = ""
    resource: str = ""
    reauthenticate: bool = True

    def __post_init__(self) -> None:
        _require_secure("issuer", self.issuer)
        if not isinstance(self.reauthenticate, bool):
            raise ValueError(f"reauthenticate is true or false, got {self.reauthenticate!r:.80}")
        if not as_texts(self.readers) + as_texts(self.researchers) + as_texts(self.custodians):
            raise ValueError("name the provider's group for one of readers, researchers and custodians")


@dataclass(frozen=True, slots=True)
class Mail:
    """An SMTP `server`, HOST:PORT. Mails go from `sender` `to` addresses with commas between them.

    `tls` is one of TLS_MODES; without it, the port and the server's offer decide. `certificate` is a file
    with the server's own certificate or its authority's, which is trusted in place of the system's.
    """

    server: str
    sender: str
    to: str
    user: str = ""
    password_env: str = ""
    tls: str = ""
    certificate: str = ""

    def __post_init__(self) -> None:
        host_and_port("server", self.server)
        if self.tls and self.tls not in TLS_MODES:
            raise ValueError(f"tls is one of {', '.join(TLS_MODES)}; got {self.tls!r:.80}")
        if self.tls == "none" and (self.user or self.certificate):
            raise ValueError('a user or a certificate needs TLS; leave out tls = "none"')


@dataclass(frozen=True, slots=True)
class SiteSetup:
    """People open the page at `url`. It listens at `listen`, with a `certificate` unless that is loopback."""

    url: str
    listen: str = ""
    certificate: str = ""
    certificate_key: str = ""
    oidc: Provider | None = None
    mail: Mail | None = None
    data: Mapping[str, DataSet] = field(default_factory=dict)
    proxies: str | Sequence[str] = ""

    def __post_init__(self) -> None:
        _require_secure("url", self.url)
        for proxy in as_texts(self.proxies):
            try:
                ip_network(proxy)
            except ValueError as error:
                raise ValueError(f"proxies are IP addresses or networks, got {proxy!r:.80}") from error
        if not re.fullmatch(r"(/[\w.~-]+)*", self.path, re.ASCII) or re.search("[?#@]", self.url):
            raise ValueError(f"url has a host and perhaps a plain path, got {self.url!r}")
        if self.listen and host_and_port("listen", self.listen)[0] not in _LOOPBACK and not self.certificate:
            raise ValueError(f"listen = {self.listen!r} is beyond loopback; give a certificate, too")

    @property
    def path(self) -> str:
        """What all paths of the page begin with, such as /ledgerfed; often nothing."""
        return urlsplit(self.url).path.rstrip("/")

    @property
    def origin(self) -> str:
        """Scheme, host and port, as a browser names them."""
        parts = urlsplit(self.url.lower())
        return f"{parts.scheme}://{parts.netloc}".removesuffix(":443" if parts.scheme == "https" else ":80")

    def link(self, path: str) -> str:
        """Return the address of a page."""
        return self.origin + self.path + path

    def data_set(self, name: str) -> DataSet:
        """Return a data set; NotFoundError: there is none of this name."""
        if name not in self.data:
            known = ", ".join(self.data) or "none"
            raise NotFoundError(f"there is no data set {name!r:.80}; this site's IT has declared {known}")
        return self.data[name]


def read_setup(directory: Path) -> SiteSetup | None:
    """Return the setup of a node's directory, if it has one; ConfigurationError: it is malformed."""
    home = consortium_home(directory)
    if not (path := home / FILE).exists():
        return None
    written = dict(read_toml(path, "correct it"))
    for name, kind in ("oidc", Provider), ("mail", Mail):
        if name in written:
            written[name] = _part(kind, written[name], f"{path}, [{name}]", home)
    sets = written.get("data", {})
    if not isinstance(sets, dict) or not all(re.fullmatch(NAME, name) for name in sets):
        raise ConfigurationError(
            f"{path}: write each data set as [data.NAME], in small letters, digits and -"
        )
    written["data"] = {
        name: _part(DataSet, one, f"{path}, [data.{name}]", home) for name, one in sets.items()
    }
    return _part(SiteSetup, written, str(path), home)


def has_setup(directory: Path) -> bool:
    """Return whether a node's directory has the file, even a malformed one."""
    return (consortium_home(directory) / FILE).exists()


def secret_in(variable: str) -> str:
    """Return the secret in an environment variable, if one is named; ConfigurationError: it is not set."""
    if variable and not os.environ.get(variable):
        raise ConfigurationError(
            f"{FILE} names {describe_variable(variable)}; set it where the node is started"
        )
    return os.environ[variable] if variable else ""


def describe_variable(variable: str) -> str:
    """Return a variable for a message, without what may be a secret that was pasted in place of its name."""
    if re.fullmatch("[A-Z][A-Z_]*[0-9]?|[a-z]+(_[a-z]+)+", variable):
        return f"the variable {variable}"
    return "a variable whose name looks like the secret itself"


def as_texts(setting: object) -> tuple[str, ...]:
    """Return a setting that is a text or a list of them, without empty ones; ValueError: it is neither."""
    texts = setting if isinstance(setting, list | tuple) else [setting]
    if not all(isinstance(text, str) for text in texts):
        raise ValueError(f"write a text in quotes, or a list of them; got {setting!r:.80}")
    return tuple(str(text) for text in texts if text)


def host_and_port(name: str, address: str) -> tuple[str, int]:
    """Return both parts of an address; ValueError: it has not both."""
    host, _, port = address.rpartition(":")
    if not (host and port.isdecimal() and 0 < int(port) < 1 << 16):
        raise ValueError(f"{name} is HOST:PORT, got {address!r}")
    return host.strip("[]"), int(port)


def _locate_database(url: str, home: Path) -> str:
    """Return the URL with the path of a SQLite file starting at `home`.

    Release 0.2.0 looked in the working directory. A file there still comes first, so no site gets other rows.
    """
    parts = _SQLITE.fullmatch(url)
    if parts is None or os.path.isfile(unquote(parts["file"])):
        return url
    file = home.absolute() / os.path.expanduser(parts["file"])
    return f"{parts['scheme']}{file}{parts['options']}" if os.path.isfile(file) else url


def _require_secure(name: str, url: str) -> None:
    parts = urlsplit(url)
    if not (
        parts.hostname
        and (parts.scheme == "https" or (parts.scheme, parts.hostname in _LOOPBACK) == ("http", True))
    ):
        raise ValueError(f"{name} begins with https://, or on loopback with http://; got {url!r}")


def _part[Part](kind: type[Part], written: Any, where: str, home: Path) -> Part:
    declared = {one.name: one for one in fields(kind)}  # type: ignore[arg-type]  # each is a dataclass
    if not isinstance(written, dict) or written.keys() - declared.keys():
        unknown = written.keys() - declared.keys() if isinstance(written, dict) else [written]
        raise ConfigurationError(f"{where} takes {', '.join(declared)}; got {min(map(str, unknown))!r:.80}")
    given = dict(written)
    for name, one in declared.items():
        if name not in given and one.default is one.default_factory is MISSING:
            raise ConfigurationError(f"{where} lacks {name}; add it")
        if one.type == "str" and not isinstance(given.get(name, ""), str):
            raise ConfigurationError(f"{where}: {name} is a text in quotes, got {given[name]!r:.80}")
        if name in ("path", "folder", "certificate", "certificate_key") and given.get(name):
            given[name] = str(home.absolute() / os.path.expanduser(given[name]))
    if kind is DataSet and "url" in given:
        given["url"] = _locate_database(given["url"], home)
    try:
        return kind(**given)
    except ValueError as error:
        raise ConfigurationError(f"{where}: {error}") from error
