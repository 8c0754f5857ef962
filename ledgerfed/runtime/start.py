"""Starts the node of a directory: a partner's as it has joined, else the founder's."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from ledgerfed.errors import ConfigurationError
from ledgerfed.ledger.endpoint import require_endpoint
from ledgerfed.runtime.control import Control
from ledgerfed.runtime.directory import held, remember, remembered
from ledgerfed.runtime.inputs import require_table_spared
from ledgerfed.runtime.node import Run, run_node


def start_node(
    directory: Path,
    file: Path,
    run: Run,
    control: Control,
    *,
    rpc: str | None,
    public_rpc: str | None,
    anchor_chain: str | None,
    keep_unusual: bool,
) -> None:
    """Hold the directory and run its node until its rounds are over; `file` has a founder's settings.

    Raises:
        ConfigurationError: the node runs already, or an argument is for the other kind of member.
        Stopped: `control.stop` ended it before its last round.
    """
    for url in (rpc, anchor_chain):
        if url is not None:
            require_endpoint(url)
    with held(directory):
        startup = remembered(directory)
        if startup is None:
            from ledgerfed.runtime.founder import run_founder  # a partner needs no web server

            if anchor_chain is not None:
                raise ConfigurationError(f"--anchor-chain is for partners; set anchor_chain in {file}")
            run_founder(directory, file, rpc, run, control, keep_unusual=keep_unusual, public_rpc=public_rpc)
            return
        if public_rpc is not None:
            raise ConfigurationError(f"--public-rpc is for the founder, and {directory} is a partner's node")
        require_table_spared(directory, startup.source.place, *startup.modalities.values())
        if rpc or anchor_chain:
            startup = replace(
                startup, rpc=rpc or startup.rpc, anchor_chain=anchor_chain or startup.anchor_chain
            )
            remember(directory, startup)
        if keep_unusual:
            startup = replace(startup, source=replace(startup.source, keep_unusual=True))
        run_node(directory, startup, run, control)
