"""Chooses the task that the options of `init` ask for, and lets it write `federation.toml`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from ledgerfed.commands.init_options import InitOptions
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.own_port import AUTO, ONE, OwnPorts, host_and_port
from ledgerfed.membership.secure_settings import SecureSettings, require_mode
from ledgerfed.membership.settings_file import read_address
from ledgerfed.membership.task import require_task
from ledgerfed.protocol.network_basis import NETWORK
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.protocol.task import CONSORTIUM, FORECAST, IMPLIED, RISK, STATISTICS, TRANSFORMER
from ledgerfed.runtime.progress import Reporter
from ledgerfed.runtime.proposal import Proposal, Request, Written, write_proposal
from ledgerfed.runtime.task import Task, refuse_options, task_named
from ledgerfed.tables.source import Source
from ledgerfed.tasks.network.settings import NO_SECURE_SUMS

_OF_ONE_TABLE: Final = ("predictors", "ignore", "categories", "min_events")
_OF_SOME_TASKS: Final = ("family", "horizon", "publish_units", "plan", *_OF_ONE_TABLE)


def write_task_settings(
    file: Path,
    source: Source,
    name: str | None,
    members: int,
    wanted: InitOptions,
    tell: Reporter | None = None,
) -> Written:
    """Write the settings for the task that is `wanted`, and a federation of so many `members`.

    Raises:
        ConfigurationError: the options contradict each other, or the file exists or cannot be written.
        InvalidValueError: there is no such task, or it cannot use the table.
    """
    task, request = task_request(file, source, name, members, wanted, tell)
    address = None if wanted.address is None else read_address(host_and_port("--address", wanted.address))

    def propose(request: Request) -> Proposal:
        proposal = task.propose(request)
        host, port = address or (proposal.founder.host, proposal.founder.port)
        ports = OwnPorts(ports=ONE if wanted.task == CONSORTIUM else AUTO)
        return replace(proposal, founder=replace(proposal.founder, host=host, port=port, ports=ports))

    return write_proposal(propose, request)


def task_request(
    file: Path,
    source: Source,
    name: str | None,
    members: int,
    wanted: InitOptions,
    tell: Reporter | None,
    *,
    of_study: bool = False,
) -> tuple[Task, Request]:
    """Return the task that is `wanted`, and what it is asked; raises as `write_task_settings`.

    The usual privacy `of_study` is secure sums wherever the task has them.
    """
    usual = InitOptions()
    options = {key: getattr(wanted, key) for key in _OF_SOME_TASKS}
    options = {key: value for key, value in options.items() if value not in (getattr(usual, key), [])}
    chosen = require_task(wanted.task)
    if chosen in IMPLIED:
        chosen = _implied_task(wanted, source, options)
    if chosen == TRANSFORMER:
        options["inputs"] = RISK if wanted.task == RISK else FORECAST
    task = task_named(chosen)
    refuse_options([key for key in options if key not in task.INIT_OPTIONS], chosen)
    request = Request(
        file=file,
        source=source,
        name=name,
        members=members,
        modalities=wanted.modalities,
        privacy=_secure_settings(wanted, task.usual_privacy(hidden=of_study)),
        client=wanted.client,
        options=options,
        tell=tell,
        of_study=of_study,
    )
    return task, request


def _implied_task(wanted: InitOptions, source: Source, options: Mapping[str, Any]) -> str:
    """Return the task that `--task` and `--client` choose together; ConfigurationError: options conflict."""
    has_client = wanted.client.client is not None
    if options.keys() & {*_OF_ONE_TABLE} and (wanted.task != RISK or has_client):
        raise ConfigurationError(
            "--predictors, --ignore, --categories and --min-events belong to --task risk without a --client; "
            "leave them out"
        )
    if has_client:
        return _network_task(wanted, options)
    if "plan" in wanted.client.options:
        raise ConfigurationError(f"--option plan=FILE belongs to --task {STATISTICS}; write that")
    if wanted.task in (NETWORK, TRANSFORMER) or not wanted.client.is_empty or "plan" in options:
        raise ConfigurationError(
            "a network and its options need a client; add --client FILE.py:NAME, or --client transformer"
        )
    if not source.place:
        raise ConfigurationError("name your table, or a client of your own with --client FILE.py:NAME")
    _secure_settings(wanted)
    if wanted.task == RISK:
        if "family" in options:
            raise ConfigurationError("--family belongs to --task forecast; remove one of the two")
        return RISK
    if wanted.epsilon is not None:
        raise ConfigurationError("--epsilon belongs to --task risk; add it, or leave --epsilon out")
    if options.keys() & {"horizon", "publish_units"}:
        raise ConfigurationError("--horizon and --publish-units belong to --task risk; add it")
    return FORECAST


def _network_task(wanted: InitOptions, options: Mapping[str, Any]) -> str:
    from ledgerfed.tasks.network.init import OWN_DATA

    if require_mode(wanted.privacy or OPEN) != OPEN or wanted.epsilon is not None:
        raise ConfigurationError(NO_SECURE_SUMS)
    if wanted.client.spec is None:
        return TRANSFORMER
    if wanted.task == RISK or options.keys() - {"plan"}:
        raise ConfigurationError(OWN_DATA)
    return NETWORK


def _secure_settings(wanted: InitOptions, usual_mode: str = OPEN) -> SecureSettings | None:
    """Return the settings of secure sums, None for open updates; an epsilon alone asks for them too."""
    usual = usual_mode if wanted.epsilon is None else SECURE_SUM
    if require_mode(usual if wanted.privacy is None else wanted.privacy) == SECURE_SUM:
        return SecureSettings(epsilon=None if wanted.epsilon is None else str(wanted.epsilon))
    if wanted.epsilon is not None:
        raise ConfigurationError(f"--epsilon needs --privacy {SECURE_SUM}, got {OPEN}; remove one of the two")
    return None
