"""What one member brings to a task."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ledgerfed.membership.own_client import OwnClient

if TYPE_CHECKING:
    from ledgerfed.data.tables.source import Source
    from ledgerfed.membership.founder_file import Founder
    from ledgerfed.membership.modality_tables import Places
    from ledgerfed.node.runtime.progress import Reporter


@dataclass(frozen=True, slots=True, kw_only=True)
class Site:
    """A member's files and options.

    `home` is its node's directory, `source` its table and `modalities` its further files. `client` names its
    own code, and has its `--option`s. `options` are those that only some tasks take, such as `family`.
    """

    home: Path
    source: Source
    tell: Reporter
    modalities: Places = field(default_factory=dict)
    client: OwnClient = field(default_factory=OwnClient)
    options: Mapping[str, Any] = field(default_factory=dict)


def founders_site(home: Path, founder: Founder, tell: Reporter) -> Site:
    """Return what a founder's settings say of its own files and options."""
    client = founder.client or OwnClient()
    return Site(home=home, source=founder.source, tell=tell, modalities=founder.places, client=client)
