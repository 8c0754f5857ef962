"""Plays the rounds of any task: with open updates or secure sums, in memory or on a chain.

Rules:
- a task gives its members as a run in memory, and says `Until` when they play; it gets `PlayedRounds`;
- every round is reported once, whether it was certified or aborted;
- no round follows once a network's training is finished (`consensus.finish`);
- on a chain the same members are nodes, so the same models are certified. Only a network's lot
  (`consensus.vector.lot`) falls differently there, which can change a verdict or a weight;
- nodes wait for ever for a batch that too few have, so secure sums are first counted in memory.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path
from typing import Final

from ledgerfed.node.simulation.ending import Ending
from ledgerfed.node.simulation.record import PlayedRound, PlayedRounds
from ledgerfed.node.simulation.run import MemoryRun, Run
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network.vector import ReadShard
from ledgerfed.protocol.quorum import FEWEST_TOLERANT, PAIR

NAME: Final = "simulation"
"""The name of every simulated federation."""

Watch = Callable[[PlayedRound, GlobalModel, ReadShard], None]
"""Is told each round when it is over, with the model in force after it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Until:
    """When rounds end: at the first of these that is set and holds.

    So many `rounds` were played; a fit has `converged`; a round was `aborted`, after which the same members
    would send the same again; the members' batches are `spent`; `is_over` says so after a round.
    """

    rounds: int | None = None
    converged: bool = False
    aborted: bool = False
    spent: bool = False
    is_over: Callable[[], bool] = lambda: False

    def ends_after(self, played: PlayedRound, run: Run) -> bool:
        """Return whether this round is the last for another reason than its number."""
        if self.is_over():
            return True
        if self.converged and played.has_converged:
            return True
        if self.aborted and played.is_aborted:
            return True
        return self.spent and not run.is_due()


def seats_among(members: int, able: int) -> int:
    """Return the size of the federation in which so many of the `members` are `able` to train.

    The others fill silent seats up to four, as on real nodes. A lone member gets a partner that never sends.
    """
    return max(able, min(members, FEWEST_TOLERANT), PAIR)


def play_task(
    run: MemoryRun,
    until: Until,
    watch: Watch,
    *,
    workspace: Path | None = None,
    names: Sequence[str] = (),
    check_rehearsal: Callable[[PlayedRounds], object] = lambda _: None,
) -> PlayedRounds:
    """Return the record of a run's rounds.

    Args:
        workspace: a new directory. The members then play as nodes, on a chain in it.
        names: the members' names on that chain, by index.
        check_rehearsal: gets the secure sums as counted in memory, and raises if they are not worth a chain.
    Raises:
        ConfigurationError: the workspace is not empty.
    """
    ending = Ending(run.config)

    def watch_too(played: PlayedRound, model: GlobalModel, read: ReadShard) -> None:
        ending.watch(played, model, read)
        watch(played, model, read)

    is_over = until.is_over
    until = replace(until, is_over=lambda: ending.finish is not None or is_over())
    if workspace is None:
        return ending.added_to(play_rounds(run, until, watch_too))
    from ledgerfed.node.simulation.chain_run import on_chain

    rehearsal = None
    if run.config.has_sums:
        rehearsal = play_rounds(run, until, lambda *_: None)
        check_rehearsal(rehearsal)
        until = Until(rounds=len(rehearsal.decided))
    with on_chain(workspace, run, names) as nodes:
        played = ending.added_to(play_rounds(nodes, until, watch_too))
    if rehearsal is None:
        return played
    return replace(played, sat_out=rehearsal.sat_out, rehearsal=rehearsal)


def play_rounds(run: Run, until: Until, watch: Watch) -> PlayedRounds:
    """Return the record of the rounds that a run plays where it is."""
    rounds: list[PlayedRound] = []
    turns = count() if until.rounds is None else range(until.rounds)
    for _ in turns:
        played = run.next_round()
        rounds.append(played)
        watch(played, run.model(), run.shard)
        if until.ends_after(played, run):
            break
    return run.record(rounds)


def announcing(on_progress: Callable[[str], None], rounds: int | None = None) -> Watch:
    """Return a watch that says in words which round is over, and of how many `rounds`."""
    of_all = "" if rounds is None else f" of {rounds}"
    return lambda played, _model, _read: on_progress(f"round {played.number}{of_all} is over")
