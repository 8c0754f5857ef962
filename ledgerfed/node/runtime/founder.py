"""The founder's node: it runs the chain, founds the federation, and lets partners in."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError, shown_url
from ledgerfed.ledger.endpoint import for_partners
from ledgerfed.ledger.fitness import require_fit
from ledgerfed.ledger.rpc import JsonRpc, pausing_by
from ledgerfed.membership.besu import RPC_URL
from ledgerfed.membership.endpoint_note import read_endpoint_note
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.invitees import Invitees
from ledgerfed.membership.secure_settings import NEW_FEDERATION, hides_less, mode_of
from ledgerfed.membership.settings import Settings
from ledgerfed.membership.settings_file import public_url, read_founder
from ledgerfed.membership.task import of_another_task
from ledgerfed.node.runtime.chain.access import ChainAccess, await_chain, block_seconds_in
from ledgerfed.node.runtime.control import Control
from ledgerfed.node.runtime.founding import block_seconds, found, trial_payload
from ledgerfed.node.runtime.members.addresses import with_founders_peers
from ledgerfed.node.runtime.members.join_endpoint import (
    await_partners,
    founders_endpoint,
    require_only_founder,
)
from ledgerfed.node.runtime.node import run_node
from ledgerfed.node.runtime.node_setup import Run
from ledgerfed.node.runtime.own_port import as_founded, opened_port, remember_founders
from ledgerfed.node.runtime.privacy_line import tell_privacy
from ledgerfed.node.runtime.progress import Reporter, tell_size
from ledgerfed.node.runtime.site import founders_site
from ledgerfed.node.runtime.storage.directory import (
    BLOCK_SECONDS,
    NODE_PORT,
    founded,
    own_signer,
    startup_of,
)
from ledgerfed.node.runtime.storage.inputs import require_table_spared
from ledgerfed.node.runtime.task import Task, task_named
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.store.chain_place import FILE as CHAIN_URL
from ledgerfed.store.chain_place import (
    FORMER_CHAIN,
    OWN_CHAIN,
    PLACE,
    read_place,
    remember_chain,
    remembered_chain,
)
from ledgerfed.store.study_folders import study_folders
from ledgerfed.store.validator_note import read_validator_note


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
    founder = as_founded(home, read_founder(decided))
    founder = replace(founder, peers=with_founders_peers(home, founder.peers))
    tell, pause = control.tell, control.pause
    public = founder.public_rpc if public_rpc is None else public_url("--public-rpc", public_rpc)
    task = task_named(founder.task_name)
    require_table_spared(home, founder.source.place, *founder.places.values(), task=task)
    _require_same_kind(home, founder)
    founder = replace(founder, source=replace(founder.source, keep_unusual=keep_unusual))
    founder = _completed(task, home, founder, tell)
    decisions = founder.decisions
    stake = task.stake(founders_site(home, founder, tell), decisions) if founded(home) is None else None
    if decisions.privacy is not None or founder.client is not None or stake is not None:
        _tell_terms(home, decisions, stake, tell)
    require_only_founder(home, founder)  # before a copy of the chain runs beside the chain
    remember_founders(home, founder)
    port = opened_port(
        home, own_signer(home), founder.one_port, f"change `address`, or set `bind`, in {decided}"
    )
    with control.running(control.stop), pausing_by(pause), port, ChainAccess(home, control) as chain:
        if by_url is None:
            if founded(home) is None and read_validator_note(home) is not None:
                remedy = f"for your validators, stop it and run `ledgerfed up --rpc {RPC_URL}`"
                tell("warning", f"this node founds on the embedded chain, which it hosts; {remedy}")
            rpc, reached = chain.host(founder, public)
            told = reached if public is None else for_partners(reached, public)
        else:
            rpc, told = by_url, for_partners(by_url, public)
            if founded(home) is None:
                _choose_chain(home, rpc, tell)
        with founders_endpoint(home, founder, rpc, told, control):
            if founded(home) is None:
                await_chain(rpc, tell, pause=pause)
                if by_url is not None:  # before anybody is approved for it
                    _require_fit(home, rpc, decisions.members)
                guests = await_partners(Invitees(home), decisions.members - 1, tell, pause)
                pace = block_seconds_in(home) if by_url is None else block_seconds(home, JsonRpc(rpc), pause)
                found(home, founder, rpc, pace, guests, tell, pause, stake)
            startup = startup_of(decisions, rpc, founder.serving(NODE_PORT), founder.source, founder.links)
            startup = replace(
                startup, family=founder.family, modalities=founder.places, client=founder.client
            )
            run_node(home, startup, run, control, chain)


def _choose_chain(home: Path, rpc: str, tell: Reporter) -> None:
    """Keep a founder on this chain through restarts before the founding, even if it has not answered yet."""
    if read_place(home) is not None:  # an earlier start has begun an embedded chain
        from ledgerfed.node.runtime.chain.recovery import move_away

        if (home / OWN_CHAIN).exists():
            aside = move_away(home, f"{FORMER_CHAIN}0")
            tell("note", f"the embedded chain of an earlier start is not used, and is kept in {aside}")
        (home / PLACE).unlink()
    if rpc == remembered_chain(home):
        remedy = f"--rpc names another, and without {home / CHAIN_URL} it is the embedded one"
        tell("note", f"founding on the chain at {shown_url(rpc)}, as at the last start; {remedy}")
    remember_chain(home, rpc)


def _require_fit(home: Path, rpc: str, members: int) -> None:
    """Raise ConfigurationError, and forget the chain, if no federation of so many can run there."""
    try:
        require_fit(JsonRpc(rpc), trial_payload(members))
    except ConfigurationError:
        (home / CHAIN_URL).unlink(missing_ok=True)
        raise


def _completed(task: Task, home: Path, founder: Founder, tell: Reporter) -> Founder:
    """Return the settings with all that the task adds from the founder's files.

    If those cannot be read while other studies need the node, the settings of the last start hold. The node
    then reports its task as failing, and tries again.
    """
    try:
        return task.found(home, founder, tell)
    except (NotFoundError, InvalidValueError) as error:
        note = read_endpoint_note(home) if study_folders(home) else None
        if note is None:
            raise
        tell("warning", f"{error}; for the sake of its studies, the node starts with its last settings")
        own_anchors = founder.decisions.anchor_chain  # the note has the endpoint for partners
        return replace(founder, decisions=replace(note.decisions, anchor_chain=own_anchors))


def _tell_terms(home: Path, decisions: Settings, stake: DeclaredSize | None, tell: Reporter) -> None:
    """Say what the settings promise, or raise their error before anybody joins; later, that they are late."""
    file, planned = founded(home), decisions.configuration(decisions.members, BLOCK_SECONDS)
    if file is None:
        tell_privacy(tell, planned, is_proposer=True)
        tell_size(tell, stake, planned)
    elif hides_less(file.config, planned):
        tell(
            "note", "the settings ask for more privacy than the rules in force give; the rules in force hold"
        )


def _require_same_kind(home: Path, founder: Founder) -> None:
    """Raise ConfigurationError if the directory's federation has another task or privacy mode."""
    file = founded(home)
    if file is None:
        return
    if file.config.task_name != founder.task_name:
        raise of_another_task(home, file.config)
    if (mode := mode_of(file.config.privacy)) != mode_of(founder.decisions.privacy):
        raise ConfigurationError(
            f'{file.config.name!r} was founded with privacy = "{mode}", so set that again; {NEW_FEDERATION}'
        )
