"""The record of the rounds whose shards a member has moved into audit bundles, and where those are."""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError, NewerVersionError
from ledgerfed.files import write_whole
from ledgerfed.protocol.hashing import EMPTY, from_hex, require_range, to_hex
from ledgerfed.protocol.versions import Format
from ledgerfed.store.study_folders import is_study, study_name

FILE, LOCK = "moved-rounds.json", "moved-rounds.lock"
_FORMAT: Final = Format("moved rounds", 1)


@dataclass(frozen=True, slots=True)
class KeptBundle:
    """A bundle that was last seen at an absolute `path`."""

    path: Path
    sha256: bytes


@dataclass(frozen=True, slots=True)
class MovedRounds:
    """The `bundles`, oldest first, have the shards up to the certified `round` with this `manifest`."""

    round: int = 0
    manifest: bytes = EMPTY
    bundles: tuple[KeptBundle, ...] = ()

    def write(self, home: Path) -> None:
        """Make this the record of a node's directory; it is on disk when this returns."""
        document = {
            "format": _FORMAT.name,
            "round": self.round,
            "manifest": to_hex(self.manifest),
            "bundles": [{"path": str(one.path), "sha256": one.sha256.hex()} for one in self.bundles],
        }
        write_whole(home / FILE, json.dumps(document, indent=1).encode(), private=True)


def earlier_command(home: Path) -> str:
    """Return the command, in backticks, that tells a directory where a bundle is."""
    option = f" --study {study_name(home)}" if is_study(home) else ""
    return f"`ledgerfed audit move --earlier BUNDLE{option}`"


def read_moved(home: Path) -> MovedRounds:
    """Return a directory's record; an empty one if nothing was moved. ConfigurationError: it is damaged."""
    path = home / FILE
    try:
        document = json.loads(path.read_bytes())
        _FORMAT.read(document["format"], path)
        return MovedRounds(
            round=require_range("the round", document["round"], 0, (1 << 32) - 1),
            manifest=from_hex("the manifest", document["manifest"]),
            bundles=tuple(
                KeptBundle(Path(one["path"]), from_hex("a SHA-256", "0x" + one["sha256"]))
                for one in document["bundles"]
            ),
        )
    except FileNotFoundError, NotADirectoryError:
        return MovedRounds()
    except NewerVersionError:
        raise
    except (OSError, ValueError, TypeError, KeyError, RecursionError) as error:
        raise ConfigurationError(
            f"{path} cannot be read ({error!s:.100}); take it from a backup, or move it away and name its "
            f"bundles with {earlier_command(home)}"
        ) from error
