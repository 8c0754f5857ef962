"""A node's record of where its member's data are, and of the last certified model."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Final

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, NotFoundError
from ledgerfed.membership.modality_tables import resolved_places
from ledgerfed.node.runtime.storage.directory import read_record, write_record
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.store.directory_version import from_fields, require_known

FILE: Final = "member.json"
STATEMENT: Final = "statement.json"
"""The file with the member's newest signed statement on purpose, data and people."""
Files = Mapping[str, str | os.PathLike[str]]


@dataclass(frozen=True, slots=True)
class MemberData:
    """Where a member's rows are, and what its node has made of them.

    `round` and `model` are the last certified round and its model's hash, None before the first; `horizon` is
    how many rows ahead the members predict, and `family` this member's model family. `modalities` has the
    member's file of each. A task may also note the hash of each round's manifest, and its `index` in the
    registry.
    """

    source: Source
    round: int | None = None
    model: str | None = None
    horizon: int = 7
    modalities: Mapping[str, str] = field(default_factory=dict)
    manifests: Mapping[str, str] = field(default_factory=dict)
    index: int | None = None
    family: str = "auto"

    def write(self, directory: Path) -> None:
        write_record(directory / FILE, self)


def remembered(directory: Path, results: str = "results") -> MemberData:
    """Return the record in a node's directory; NotFoundError: no node has run there to make `results`."""
    require_known(directory)
    try:
        document = read_record(directory / FILE)
        source = from_fields(Source, document["source"], directory / FILE)
        return from_fields(MemberData, document | {"source": source}, directory / FILE)
    except FileNotFoundError as error:
        if not directory.exists():
            raise NotFoundError(f"there is no directory {directory}; --dir names your node's") from error
        raise NotFoundError(
            f"{directory} has no {results} yet: they come after the first round of a node that "
            "`ledgerfed up` or `ledgerfed join` has started; --dir names another directory"
        ) from error
    except (OSError, ValueError, TypeError, KeyError) as error:
        raise ConfigurationError(
            f"{directory / FILE} is damaged; move it away and start the node again: {error}"
        ) from error


def continued(directory: Path, data: MemberData) -> MemberData:
    """Write a starting node's record, with the last model that the directory already records, and return it.

    The table's path is made absolute, so that later commands work from any directory.
    """
    data = replace(data, source=data.source.resolved(), modalities=resolved_places(data.modalities))
    if (directory / FILE).exists():
        before = remembered(directory)
        data = replace(data, round=before.round, model=before.model, manifests=before.manifests)
    data.write(directory)
    return data


def signed_statement(directory: Path) -> bytes:
    """Return the member's newest signed statement; empty if it has signed none."""
    try:
        return (directory / STATEMENT).read_bytes()
    except FileNotFoundError:
        return b""


def refusals(manifest: Manifest, names: Sequence[str]) -> Iterator[str]:
    """Yield who was not admitted to a round, and why."""
    for verdict in manifest.verdicts:
        if verdict.is_left_out and verdict.index < len(names):
            yield f"{names[verdict.index]} {verdict.reason.words}"
