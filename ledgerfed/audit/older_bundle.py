"""Keeps a bundle that a command writes from replacing a file that has something else.

A bundle replaces only an empty file, or a bundle of the same contract whose certified rounds it has too. The
older one may be the only proof of a round: one that the site has given up, or whose documents it has lost.
"""

from __future__ import annotations

import json
import zipfile
import zlib
from pathlib import Path

from ledgerfed.audit.bundle import CHAIN
from ledgerfed.audit.history import FederationHistory
from ledgerfed.errors import ConfigurationError
from ledgerfed.outputs import Kept, kind_of_file, require_replaceable
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay.events import Certified

_REMEDY = "it is kept, so name another file, or move it away"


def require_nothing_lost(older: Path, history: FederationHistory) -> None:
    """Raise ConfigurationError unless the bundle of a history may replace what is at `older`."""
    if not older.is_file() or not older.stat().st_size:
        return
    require_replaceable(older, kind=Kept.BUNDLE)
    if kind_of_file(older) is None:
        raise ConfigurationError(f"{older} exists, and is no audit bundle; {_REMEDY}")
    try:
        with zipfile.ZipFile(older) as archive:
            document = json.loads(archive.read(CHAIN))
        federation = {key: document[key] for key in ("chain_id", "contract")}
        events = document["events"]
        rounds = {event["transcript"]: event["round"] for event in events if event["name"] == "Certified"}
    except (zipfile.BadZipFile, zlib.error, ValueError, KeyError, TypeError, RuntimeError) as error:
        raise ConfigurationError(f"{older} is no bundle that this version can read; {_REMEDY}") from error
    if federation != history.federation.document():
        raise ConfigurationError(
            f"{older} is the bundle of another study or federation, {document['contract']!s:.42}; {_REMEDY}"
        )
    certified = {to_hex(event.transcript) for event in history.events if isinstance(event, Certified)}
    if lost := [number for transcript, number in rounds.items() if transcript not in certified]:
        raise ConfigurationError(
            f"{older} has round {lost[0]!s:.20}, which the new bundle would lack; {_REMEDY}"
        )
