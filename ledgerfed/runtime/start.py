"""Starts the node of a directory: a partner's as it has joined, else the founder's."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from ledgerfed.errors import ConfigurationError
from ledgerfed.forecasting.named_fit import require_family
from ledgerfed.ledger.endpoint import require_endpoint
from ledgerfed.runtime.control import Control
from ledgerfed.runtime.directory import held, is_risk, remember, remembered
from ledgerfed.runtime.equipment import Run
from ledgerfed.runtime.inputs import require_table_spared
from ledgerfed.runtime.node import run_node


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
    family: str | None = None,
) -> None:
    """Hold the directory and run its node until its rounds are over; `file` has a founder's settings.

    A partner's directory remembers `rpc`, `anchor_chain` and `family` for later starts.
    Raises:
        ConfigurationError: the node runs already, or an argument is for the other kind of member.
        Stopped: `control.stop` ended it before its last round.
    """
    for url in (rpc, anchor_chain):
        if url is not None:
            require_endpoint(url)
    if family is not None:
        require_family(family)
    with held(directory):
        startup = remembered(directory)
        if startup is None:
            from ledgerfed.runtime.founder import run_founder  # a partner needs no web server

            if anchor_chain is not None:
                raise ConfigurationError(f"--anchor-chain is for partners; set anchor_chain in {file}")
            if family is not None:
                raise ConfigurationError(
                    f'--family is for partners; set family = "{family}" under [own] in {file}'
                )
            run_founder(directory, file, rpc, run, control, keep_unusual=keep_unusual, public_rpc=public_rpc)
            return
        if public_rpc is not None:
            raise ConfigurationError(f"--public-rpc is for the founder, and {directory} is a partner's node")
        require_table_spared(directory, startup.source.place, *startup.modalities.values())
        if family is not None and is_risk(directory):
            raise ConfigurationError(f"the federation of {directory} predicts risks; leave out --family")
        if rpc or anchor_chain or family:
            startup = replace(
                startup,
                rpc=rpc or startup.rpc,
                anchor_chain=anchor_chain or startup.anchor_chain,
                family=family or startup.family,
            )
            remember(directory, startup)
        if keep_unusual:
            startup = replace(startup, source=replace(startup.source, keep_unusual=True))
        run_node(directory, startup, run, control)
