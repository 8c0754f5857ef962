"""What must hold whatever a host does, checked on all that honest members read and write down (ADR 81).

1. No round goes back at a member, unless a fault was proved while its challenge window was open.
2. No round has two results, unless a fault was proved in it.
3. No honest member is removed.
4. `chain.final` has the newest round that the agent has read, and never gives a settled one up.
5. No decision that a member has seen goes back: a vote, an owner, an epoch or a removal.

Rounds and decisions that a site's people have given up are exempt.
"""

from collections import defaultdict

from ledgerfed.store.final_rounds import certificates_among, decisions_among
from support.faults.lying_world import HOST, NAMES


class BrokenInvariantError(AssertionError):
    """The host has changed something."""


def _decided(state):
    """Return in words what has been decided for good, by a contract's state alone."""
    decided = {f"vote {nonce} on the owner" for nonce in range(state.owner_nonce)}
    decided |= {f"vote {nonce} on a change" for nonce in range(state.change_nonce)}
    decided |= {f"epoch {epoch.number} with the committee {epoch.committee}" for epoch in state.epochs}
    return decided | {f"the removal of {dispute.culprits}" for dispute in state.disputes}


class Invariants:
    """Remembers what each member has had."""

    def __init__(self):
        self._held = defaultdict(dict)  # by member and round: the certificate, and if its window has ended
        self._views = {}
        self._decided = defaultdict(set)  # by member
        self._settled = {}  # by member: the newest settled certificate in its file
        self._results = defaultdict(dict)  # by round and member: the manifest that no dispute came before

    def holders(self, certificate):
        """Return the members at which a certificate stands."""
        rounds = {index: held.get(certificate.round) for index, held in self._held.items()}
        return {index for index, held in rounds.items() if held and held[0].manifest == certificate.manifest}

    def rounds_of(self, index):
        """Return the numbers of the rounds that a member holds as certified."""
        return set(self._held[index])

    def newest_round(self):
        """Return the number of the newest round that any member holds as certified."""
        return max((number for held in self._held.values() for number in held), default=0)

    def give_up(self, index, lacking):
        """Note that a member's people have given certificates or decisions up."""
        if decisions_among(lacking):
            self._decided[index].clear()
        for certificate in certificates_among(lacking):
            self._held[index].pop(certificate.round, None)
            self._results[certificate.round].pop(index, None)
        self._settled.pop(index, None)

    def check_step(self, member):
        """Check a member's view and its `chain.final` after a step."""
        if member.index == HOST:
            return
        name, final = NAMES[member.index], member.final
        newest = final.newest[0] if final.newest else None
        if member.service is not None and member.view.complete:
            view = member.view
            if view is not self._views.get(member.index):  # an old one may lag behind an export
                self._views[member.index] = view
                self.check_state(member.index, view, "view")
                if view.certified and (newest is None or newest.transcript != view.certified[-1].transcript):
                    raise BrokenInvariantError(f"chain.final of {name} lacks the newest round of its view")

        settled = self._settled.get(member.index)
        if settled is not None and not final.lacking:
            is_later = newest is not None and newest.certificate.round > settled.round
            is_same = newest is not None and newest.certificate == settled and newest.is_settled
            if not is_later and not is_same:
                raise BrokenInvariantError(f"round {settled.round} has gone back in chain.final of {name}")
        if newest is not None and newest.is_settled and not final.lacking:
            self._settled[member.index] = newest.certificate

    def check_state(self, index, state, source):
        """Check a state that a member has just read, as its "view" or its "export"."""
        where, held = f"the {source} of {NAMES[index]}", self._held[index]
        overturned = {dispute.fell.transcript for dispute in state.disputes if dispute.fell is not None}
        for number, (before, is_settled) in list(held.items()):
            now = state.certificate(number)
            if now is not None and now.transcript == before.transcript:
                continue
            if is_settled or before.transcript not in overturned:
                raise BrokenInvariantError(f"round {number} has gone back in {where}")
            del held[number]

        decided = _decided(state)
        if lost := self._decided[index] - decided:
            raise BrokenInvariantError(f"{min(lost)} has gone back in {where}")
        self._decided[index] = decided

        contestable = state.contestable(state.block + 1)
        for certified in state.certified:
            was_settled = certified.round in held and held[certified.round][1]
            is_settled = contestable is None or contestable.number != certified.round
            held[certified.round] = certified, was_settled or is_settled
            if certified.attempt == 0:
                results = self._results[certified.round]
                if set(results.values()) - {certified.manifest}:
                    raise BrokenInvariantError(f"round {certified.round} has a second result in {where}")
                results[index] = certified.manifest

        if removed := {culprit for dispute in state.disputes for culprit in dispute.culprits} - {HOST}:
            raise BrokenInvariantError(f"{NAMES[min(removed)]} is removed in {where}")
