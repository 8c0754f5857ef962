"""The command `audit move` as a function; `ledgerfed` exports it."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path

from ledgerfed.node.runtime.storage.default_paths import DEFAULT_NODE
from ledgerfed.node.runtime.storage.moving_rounds import Move, move_old_rounds
from ledgerfed.node.runtime.studies.choosing import named_directory, usual_directory
from ledgerfed.sdk.keywords import Place
from ledgerfed.sdk.values import file_errors


def move_rounds(
    output: Place | None = None,
    *,
    directory: Place = DEFAULT_NODE,
    study: str | None = None,
    keep: int | None = None,
    earlier: Place | Sequence[Place] = (),
    rpc: str | None = None,
) -> Move:
    """Move a network's old rounds into a new audit bundle: write it, verify it, and delete their shards.

    The node may run meanwhile. Shards are the pieces in which weights and updates are stored.

    Parameters
    ----------
    output : str or path, optional
        The new bundle. Without it, the node only records where the `earlier` bundles are.
    directory : str or path, default "ledgerfed-node"
        Your node's directory.
    study : str, optional
        The name of a consortium's study.
    keep : int, optional
        How many of the newest certified rounds stay, at least `stale_rounds` + 2. Of a finished or closed
        training none need to, and then only its first, best and last models stay.
    earlier : str or path or list of path, optional
        Where the bundles of earlier moves are now.
    rpc : str, optional
        The chain's JSON-RPC URL, in place of the one that the node knows.

    Returns
    -------
    Move
        The `bundle` that was written, if any, all `bundles`, and the last round in them, `moved_through`.

    Raises
    ------
    ConfigurationError
        `output` exists, or lies in the node's directory.
    NotFoundError
        An earlier bundle is needed, and the message names it.
    VerificationError
        The bundle does not verify; nothing is deleted.
    """
    places = [earlier] if isinstance(earlier, str | os.PathLike) else earlier
    with file_errors():
        home = usual_directory(Path(directory)) if study is None else named_directory(Path(directory), study)
        bundle = None if output is None else Path(output)
        return move_old_rounds(home, bundle, keep=keep, earlier=[*map(Path, places)], rpc=rpc)
