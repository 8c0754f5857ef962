"""What `init` asks of a task, and how the task's answer becomes a founder's `federation.toml`."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from ledgerfed.data.tables.read import files_of
from ledgerfed.data.tables.source import Source
from ledgerfed.files import require_spared
from ledgerfed.membership.first_names import own_name
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.modality_tables import Places, resolved_places
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.membership.settings import Settings
from ledgerfed.membership.settings_file import require_new, write_founder
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.storage.directory import FOUNDER_PORTS, free_ports
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.small_federation import planned_caveats

_HOST: Final = "127.0.0.1"


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    """The arguments of `init`: the `file` to write, for a federation of so many `members`.

    `name` is None unless the founder chose one. `source`, `modalities`, `client` and `options` are as in
    `runtime.site.Site`. `of_study`: the settings are those of a study in a consortium. With `window_seconds`,
    a task whose rounds go on without a lost machine begins from that time for each phase, not from its usual.
    Unless `is_mode_stated`, the privacy is the default one, which does not hold between two members.
    `site` is the directory of a study's proposer; nothing is proposed from those whom it has withdrawn.
    """

    file: Path
    source: Source
    name: str | None
    members: int
    modalities: Places = field(default_factory=dict)
    privacy: SecureSettings | None = None
    client: OwnClient = field(default_factory=OwnClient)
    options: Mapping[str, Any] = field(default_factory=dict)
    tell: Reporter | None = None
    of_study: bool = False
    window_seconds: int | None = None
    is_mode_stated: bool = True
    site: Path | None = None

    def founder(self, settings: Settings, *, subject: str = "", **fields: Any) -> Founder:
        """Return a founder with these settings on free ports of this machine; `fields` are `Founder`'s.

        It is named after its table or folder, unless that name only repeats the words of `subject`.
        """
        usual: dict[str, Any] = {
            "member": self._member(subject),
            "source": self.source,
            "client": None if self.client.is_empty else self.client,
        }
        return Founder(settings, host=_HOST, port=free_ports(FOUNDER_PORTS, self.file), **usual | fields)

    def _member(self, subject: str) -> str:
        if self.source.place:
            return own_name(self.source, subject)
        folder = own_name(Source("data"), subject)
        return "founder" if folder == "data" else folder


@dataclass(frozen=True, slots=True)
class Proposal:
    """A founder's settings, notes on how its table was read, and notes on what was chosen.

    `table_notes` also say how a client was read, and where a value that the founder gave does not hold:
    `study propose` always prints them. `size` and `encodings` are those of `write_founder`.
    """

    founder: Founder
    table_notes: Sequence[str] = ()
    choices: Sequence[str] = ()
    size: int | None = None
    encodings: Sequence[Encoding] = ()


@dataclass(frozen=True, slots=True)
class Written:
    """The settings that were written, notes on how the table was read, and notes on what was chosen."""

    founder: Founder
    table_notes: tuple[str, ...]
    choices: tuple[str, ...]


def write_proposal(propose: Callable[[Request], Proposal], request: Request) -> Written:
    """Write the settings that a task proposes.

    Raises:
        ConfigurationError: the file exists, or cannot be written.
        LedgerFedError: the task cannot use the founder's files or options.
    """
    file = request.file
    require_writable(file, request.source, request.modalities)
    proposal = propose(request)
    founder = proposal.founder
    if file.resolve().parent != Path.cwd():  # a relative path in the file starts at its folder
        founder = _with_absolute_paths(founder)
    write_founder(
        file,
        founder,
        proposal.size,
        proposal.encodings,
        of_study=request.of_study,
        is_mode_stated=request.is_mode_stated,
    )
    if request.of_study:  # its members have their names, and their number is open
        return Written(founder, tuple(proposal.table_notes), tuple(proposal.choices))
    members, privacy = founder.decisions.members, founder.decisions.privacy
    caveats = planned_caveats(
        members,
        has_noise=privacy is not None and privacy.epsilon is not None,
        is_open=privacy is None,
    )
    choices = (*proposal.choices, *caveats, known_as(founder.member, file))
    return Written(founder, tuple(proposal.table_notes), choices)


def require_writable(file: Path, source: Source, places: Places) -> None:
    """Raise ConfigurationError if the settings' file exists, or would be one of the member's inputs."""
    inputs = [path for place in (source.place, *places.values()) if place for path in files_of(place)]
    require_spared(inputs, [file], "choose another --file")
    require_new(file)


def known_as(own: str, file: Path) -> str:
    """Return the note on the founder's name."""
    return f"the other members will know you as {own!r} (`member` in {file})"


def _with_absolute_paths(founder: Founder) -> Founder:
    places = resolved_places(founder.places)
    modalities = {name: replace(one, data=places.get(name, "")) for name, one in founder.modalities.items()}
    client = founder.client and founder.client.resolved(Path.cwd())
    return replace(founder, source=founder.source.resolved(), modalities=modalities, client=client)
