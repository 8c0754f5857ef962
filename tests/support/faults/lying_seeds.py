"""Plays seeds of a lying host in one process: `make test-faults ARGS="--in-one-process 200"`.

1. For TURNS, the host tells lies of a few kinds (`lies`). Members restart, export, and vote on the
   owner, at random. In every second seed the host is the owner at first.
2. The honest members move the chain to one of them, and must certify a further round without the host.
3. People do what `status` prints, and that is counted: a member that alone was shown a certificate or a
   decision gives it up (ADR 81); all make a lost change again, or confirm an epoch that gets no handovers.

`lying_invariants` are checked after every step. An error that leaves a step would have ended a node.
"""

# ruff: noqa: T201  # it reports to a terminal
import logging
import shutil
import tempfile
import time
import traceback
from collections import Counter
from dataclasses import dataclass, field, replace
from pathlib import Path
from random import Random

from ledgerfed.node.runtime.chain.lacking_rounds import lacking_in_words
from ledgerfed.store.final_rounds import certificates_among, write_final_rounds
from support.faults.lies import KINDS, Liar
from support.faults.lying_invariants import BrokenInvariantError, Invariants
from support.faults.lying_world import HOST, NAMES, World, foundings_in
from support.harness.memory_files import MEMORY, has_room

TURNS = 34
"""Of all members, before the move. Without lies, rounds are certified in the 10th and the 24th."""
MOST_HONEST_TURNS = 16
"""The host begins to lie after up to so many."""
TURNS_AFTER_MOVE = 200
KINDS_OF_A_SEED = 5
"""Few kinds, told repeatedly, reach deeper than all at once, which only stop the members."""
LIE_CHANCE = 0.06
"""After each step."""
LIE_CHANCE_AT_CERTIFICATE = 0.6
"""After a step in which a member has read a certificate first."""
VOTE_CHANCE = 0.015
RESTART_CHANCE = 0.01
EXPORT_CHANCE = 0.02
GIVEN_UP = "members that gave up a certificate which the others lack"
DECISION_GIVEN_UP = "members that gave up a decision which could not be given back"
CONFIRMED = "members that confirmed an epoch with --next"
PATIENCE_TURNS = 12
"""People act on what `status` has shown for so long."""


@dataclass
class Outcome:
    """What a seed has done: the `lies` by kind, other `events`, and its `story` in words."""

    lies: Counter = field(default_factory=Counter)
    events: Counter = field(default_factory=Counter)
    story: list = field(default_factory=list)


def play_seed(seed, foundings, folder, outcome, *, believe=False):
    """Play a seed, and note in `outcome` what happens; raises if an invariant breaks or a node would end."""
    random, invariants = Random(seed), Invariants()
    kinds = random.sample(sorted(KINDS), KINDS_OF_A_SEED)
    if random.random() < 0.5:
        kinds.append("rebuilt history")
    founding = foundings(5 if {"hidden change", "early epoch"} & {*kinds} else 4, random.choice((None, HOST)))
    with World(founding, folder, believe=believe) as world:
        liar = Liar(world, random)
        outcome.lies, outcome.story = liar.told, liar.story
        for member in world.honest:
            member.has_stream = random.random() < 0.5
        _lie(world, liar, kinds, invariants, outcome)
        for member in world.honest:
            _export(member, invariants, outcome)
        outcome.events["rounds certified under the lying host"] += len(
            {number for member in world.honest for number in invariants.rounds_of(member.index)}
        )
        outcome.events["members that named an invalid block"] += sum(
            any(event.name == "invalid block" for event in member.told) for member in world.honest
        )

        new_host = random.choice(world.honest).index
        former = random.choice((None, random.choice(world.endpoints).branch))
        outcome.story.append(f"the chain moves to {NAMES[new_host]}")
        world.move(new_host, former)
        go_on(world, liar.voted_change, invariants, outcome)
        for member in world.honest:
            if member.executes:
                _export(member, invariants, outcome)


def _lie(world, liar, kinds, invariants, outcome):
    random = liar.random

    def after_step(member):
        newest_round = invariants.newest_round()
        invariants.check_step(member)
        liar.tick()
        if invariants.newest_round() > newest_round and random.random() < LIE_CHANCE_AT_CERTIFICATE:
            liar.begin(random.choice(("hidden certificate", random.choice(kinds))))
        elif random.random() < LIE_CHANCE:
            liar.begin(random.choice(kinds))
        if random.random() < VOTE_CHANCE:
            liar.decide()
        chosen = random.choice(world.honest)
        if random.random() < RESTART_CHANCE:
            outcome.events["restarts"] += 1
            outcome.story.append(f"{NAMES[chosen.index]} restarts")
            chosen.restart()
        if random.random() < EXPORT_CHANCE:
            _export(chosen, invariants, outcome)

    honest_turns = random.randint(0, MOST_HONEST_TURNS)
    for turn in range(TURNS):
        world.after_step = invariants.check_step if turn < honest_turns else after_step
        random.shuffle(world.running)
        world.turn()


def _export(member, invariants, outcome):
    outcome.events["exports"] += 1
    outcome.story.append(f"{NAMES[member.index]} exports")
    invariants.check_state(member.index, member.export(), "export")


def go_on(world, voted_change, invariants, outcome):
    """Run until all honest members have a round that was certified after the move."""
    branch = world.honest[0].endpoint.branch
    moved_in, world.after_step = branch.newest, invariants.check_step

    def has_further_round(member):
        certified = () if member.service is None else member.view.certified
        return bool(certified) and certified[-1].block > moved_in

    shown_for = Counter()  # by member: for how many turns `status` has shown that it is held up
    for _ in range(TURNS_AFTER_MOVE):
        world.turn()
        if all(map(has_further_round, world.honest)):
            return
        for member in world.honest:
            stall = member.stall
            shown_for[member] = shown_for[member] + 1 if stall or member.final.lacking else 0
            if shown_for[member] < PATIENCE_TURNS:
                continue
            if stall is None:
                _give_up_lacking(member, world.state(branch), invariants, outcome)
            elif stall.missing:
                outcome.events[CONFIRMED] += 1
                outcome.story.append(f"{NAMES[member.index]} confirms epoch {stall.epoch}")
                member.start_with_next()
            else:
                _vote_again(world, branch, voted_change, outcome)
    raise BrokenInvariantError("the honest members certify no further round after the move")


def _vote_again(world, branch, change, outcome):
    """Do what a validator asks for that has handed over on a lost branch."""
    state = world.state(branch)
    if state.next_epoch is None:
        outcome.events["changes that were made again, after handovers on a lost branch"] += 1
        outcome.story.append("the members vote for their change again")
        assert world.propose_by_quorum(branch, change, state.active_validators[-3:])


def _give_up_lacking(member, state, invariants, outcome):
    """Do what `ledgerfed chain move HOST --without OWN-NAME` does, where ADR 81 expects that."""
    final, config = member.final, member.world.file.config
    if not final.lacking or final.may_give_up:
        return
    faulty_rounds = {dispute.event.round for dispute in state.disputes if dispute.fell is not None}
    certificates = certificates_among(final.lacking)
    for certificate in certificates:
        if certificate.contract != member.world.contract:
            raise BrokenInvariantError(f"{NAMES[member.index]} stops for a round that no member has signed")
        holders = invariants.holders(certificate) & {*config.committee} & {*state.committee}
        if len(holders) > config.faults and certificate.round not in faulty_rounds:
            raise BrokenInvariantError(
                f"round {certificate.round} is passed over, although {len(holders)} honest validators have it"
            )
    outcome.events[GIVEN_UP if certificates else DECISION_GIVEN_UP] += 1
    outcome.story.append(f"{NAMES[member.index]} gives up {lacking_in_words(member.home, final.lacking)}")
    invariants.give_up(member.index, final.lacking)
    write_final_rounds(member.home, replace(final, may_give_up=True))


def play_seeds(first, count):
    """Play so many seeds, print each that fails and a summary; return whether all have passed."""
    logging.disable(logging.WARNING)  # members warn of every lie
    lies, events, failed, began = Counter(), Counter(), [], time.monotonic()
    with tempfile.TemporaryDirectory(prefix="lying-host-", dir=MEMORY if has_room(MEMORY) else None) as name:
        foundings, folder = foundings_in(Path(name)), Path(name, "world")
        for seed in range(first, first + count):
            outcome = Outcome()
            try:
                play_seed(seed, foundings, folder, outcome)
            except Exception as error:  # noqa: BLE001  # whatever it is, it fails this seed alone
                failed.append(seed)
                if count == 1:
                    print(*outcome.story, traceback.format_exc(), sep="\n")
                replay = f'make test-faults SEED={seed} ARGS="--in-one-process 1"'
                print(
                    f"seed {seed} fails: {type(error).__name__}: {error!s:.200}; replay: {replay}", flush=True
                )
            lies += outcome.lies
            events += outcome.events
            shutil.rmtree(folder)
    for kind in KINDS:
        print(f"{lies[kind]:7,} {kind}")
    print()
    for event in sorted({*events, GIVEN_UP}):
        print(f"{events[event]:7,} {event}")
    print(f"{count - len(failed)} of {count} seeds passed in {time.monotonic() - began:.0f} s")
    return not failed
