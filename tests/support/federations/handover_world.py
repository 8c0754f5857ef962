"""Lets the nodes of a `World` bind themselves, be away, and lose a branch of their chain."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from itertools import count

from node.rounds.conftest import OWNER


class Believed:
    """A `Finality` that refuses no branch, and writes down the results that a node has believed."""

    times_given_up = fork_depth = 0

    def era(self, _contract):
        return self.times_given_up

    def __init__(self):
        self.results = defaultdict(set)

    def require(self, view):
        for done in view.certified:
            self.results[done.round].add(done.manifest)


class Stage:
    """A world whose nodes have a `Finality`. One that does not run answers nobody."""

    def __init__(self, world):
        self.world, self.finality = world, defaultdict(Believed)
        self._outboxes = count(100)  # a used one would refuse to send something else on another branch
        # A lost transaction is sent again under its nonce, and waits if the one before it is lost too.
        world.gateway_options = {"receipt_timeout": 0.05}
        world.transport.fault = lambda _, receiver: (0,) if receiver in world.agents else ()

    def start(self, *indices, is_bound=True):
        """Start nodes; one that is not bound signs whatever it is shown, as a faulty validator may."""
        for index in indices:
            self.world.finality[index] = self.finality[index] if is_bound else None
            self.world.start(index)

    def stop(self, *indices):
        for index in indices:
            self.world.stop(index)

    def until(self, holds):
        """Let the nodes take turns until something holds; one whose key has left takes none."""

        def has_left(index):
            members = self.world.gateway().members()
            return members[index : index + 1] != (self.world.key(index).address,)

        self.world.run(1 << 20, asleep=has_left, until=holds)

    def play(self, blocks):
        last = self.world.gateway().block_number() + blocks
        self.until(lambda: self.world.gateway().block_number() >= last)

    def mine(self, blocks):
        self.world.rpc.call("anvil_mine", hex(blocks))

    def fork(self):
        """Return the present block, to which `lose_branch` goes back."""
        return self.world.rpc.call("evm_snapshot")

    def lose_branch(self, fork):
        """Go back, and on with empty blocks: beyond the lost ones, and until an open round is idle."""
        ledger = self.world.gateway()
        lost_head = ledger.block_number()
        assert self.world.rpc.call("evm_revert", fork)
        self.mine(lost_head - ledger.block_number() + self.world.config.windows.commit + 2)

    def change(self, committee, registry=(), voters=(), **settings):
        """Announce a committee, and new addresses by index; every node that runs gets the rules."""
        after = replace(self.world.config, committee=tuple(committee), **settings)
        for index in self.world.agents:
            self.world.store(index).blobs.put(after.to_bytes())
        return self.world.announce(after, dict(registry), voters, next(self._outboxes))

    def open_at_once(self, change):
        """Open an epoch as anybody can, and as nodes of 0.4.0 do: without waiting for handovers."""
        ledger = self.world.gateway(self.world.store(next(self._outboxes)))
        ledger.open_epoch(OWNER, ledger.state().epoch + 1, change)

    def believes(self, index, number):
        """Return whether a node has confirmed the epoch with this number, and that is in force."""
        agent = self.world.agents[index]
        return agent.view.epoch.number == number and agent.witnesses.confirm_epoch()

    def results(self, number):
        """Return all results of a round that any node has believed on any branch."""
        return set().union(*(finality.results[number] for finality in self.finality.values()))
