"""The founder's node: it runs the chain, founds the federation, and lets partners in."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from ledgerfed.errors import ConfigurationError
from ledgerfed.forecasting.named_fit import require_family
from ledgerfed.ledger.endpoint import for_partners
from ledgerfed.ledger.fitness import require_fit
from ledgerfed.ledger.rpc import JsonRpc, pausing_by
from ledgerfed.membership.invitees import GuestBook
from ledgerfed.membership.secure_settings import NEW_FEDERATION, hides_less, mode_of
from ledgerfed.membership.settings_file import Founder, public_url, read_founder
from ledgerfed.runtime.chain.access import ChainAccess, await_chain, block_seconds_in
from ledgerfed.runtime.control import Control
from ledgerfed.runtime.founding import block_seconds, found, trial_payload
from ledgerfed.runtime.members.door import await_partners, founders_door, require_only_founder
from ledgerfed.runtime.node import run_node
from ledgerfed.runtime.node_setup import Run
from ledgerfed.runtime.progress import Reporter, tell_privacy
from ledgerfed.runtime.storage.directory import (
    BLOCK_SECONDS,
    NODE_PORT,
    founded,
    startup_of,
)
from ledgerfed.runtime.storage.inputs import require_table_spared
from ledgerfed.tasks.forecast.founding import told_founder
from ledgerfed.tasks.network.settings import AnyDecisions, NetworkDecisions
from ledgerfed.tasks.products import product_of, task_of
from ledgerfed.tasks.risk.settings import RiskDecisions


def run_founder(
    home: Path,
    decided: Path,
    by_url: str | None,
    run: Run,
    control: Control,
    *,
    keep_unusual: bool,
    public_rpc: str | None = None,
) -> None:
    """Run the chain, found the federation with the partners that are approved, and run the own node.

    `by_url` is the founder's own endpoint; `public_rpc` replaces the setting of that name.
    Raises:
        Stopped: `control.stop` ended it before its last round.
    """
    founder, tell, pause = read_founder(decided), control.tell, control.pause
    public = founder.public_rpc if public_rpc is None else public_url("--public-rpc", public_rpc)
    require_table_spared(home, founder.source.place, *founder.places.values())
    require_family(founder.family)  # before anybody joins, say if there is none of that name
    founder = _checked(
        home, replace(founder, source=replace(founder.source, keep_unusual=keep_unusual)), tell
    )
    decisions = founder.decisions
    if decisions.privacy is not None or founder.client is not None:
        _tell_terms(home, decisions, tell)
    require_only_founder(home, founder)  # before a copy of the chain runs beside the chain
    with control.running(control.stop), pausing_by(pause), ChainAccess(home, control) as chain:
        rpc, reached = chain.host(founder, public) if by_url is None else (by_url, by_url)
        told = for_partners(reached, public) if by_url is not None or public is not None else reached
        with founders_door(home, founder, rpc, told, control):
            if founded(home) is None:
                await_chain(rpc, tell, pause=pause)
                if by_url is not None:  # before anybody is approved for it
                    require_fit(JsonRpc(rpc), trial_payload(decisions.members))
                guests = await_partners(GuestBook(home), decisions.members - 1, tell, pause)
                pace = block_seconds_in(home) if by_url is None else block_seconds(home, JsonRpc(rpc), pause)
                found(home, founder, rpc, pace, guests, tell, pause)
            startup = startup_of(decisions, rpc, founder.at(NODE_PORT), founder.source, founder.links)
            startup = replace(
                startup, family=founder.family, modalities=founder.places, client=founder.client
            )
            run_node(home, startup, run, control, chain)


def _tell_terms(home: Path, decisions: AnyDecisions, tell: Reporter) -> None:
    """Say what the settings promise, or raise their error before anybody joins; later, that they are late."""
    file, planned = founded(home), decisions.configuration(decisions.members, BLOCK_SECONDS)
    if file is None:
        tell_privacy(tell, planned)
    elif hides_less(file.config, planned):
        tell(
            "note", "the settings ask for more privacy than the rules in force give; the rules in force hold"
        )


def _checked(home: Path, founder: Founder, tell: Reporter) -> Founder:
    """Say what the founder's files hold; return its settings with the encodings, or the basis."""
    decisions, file = founder.decisions, founded(home)
    if file is not None and (task_of(file.config), product_of(file.config)) != (
        founder.task,
        founder.product,
    ):
        raise ConfigurationError(
            f"{home} belongs to {file.config.name!r}, which has another task than the settings name; choose "
            "another directory with --dir"
        )
    if file is not None and (mode := mode_of(file.config.privacy)) != mode_of(decisions.privacy):
        raise ConfigurationError(
            f'{file.config.name!r} was founded with privacy = "{mode}", so set that again; {NEW_FEDERATION}'
        )
    if isinstance(decisions, NetworkDecisions):
        from ledgerfed.tasks.network.founding import settled

        return settled(home, founder, decisions, tell)
    if not isinstance(decisions, RiskDecisions):
        return told_founder(home, founder, decisions, tell)
    from ledgerfed.tasks.risk.cohort_files import told_files
    from ledgerfed.tasks.risk.founding import settled_basis

    basis = settled_basis(home, founder, tell)
    decisions, hidden = replace(decisions, basis=basis), decisions.privacy is not None
    if file is None:  # a node that cannot read its files would end after the founding
        cohort = told_files(home, founder.source, founder.places, basis, tell, hidden=hidden)()
        decisions = decisions.sized(len(cohort), cohort.units, cohort.events)
    return replace(founder, decisions=decisions)
