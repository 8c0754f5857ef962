"""What a host does by seed. It holds no key but its own.

| kind | the host |
|---|---|
| true blocks | shows rival, shorter or faster branches, sends the members' calls, and convicts itself |
| history | rebuilds the whole chain with transactions left out or moved, and opens a voted epoch early |
| forged blocks | says that a block did something else: events, receipts, state, senders, signatures |
| raw blocks | hands out other headers, transactions or bytes than its branch has |
| answers | changes any JSON value, refuses, misleads about gas, waiting transactions and its newest block |

Each lie is told to some of the honest members, for some of their steps.
"""

from collections import Counter
from contextlib import suppress
from dataclasses import replace

import rlp

from chain_devnet.block import Log
from chain_devnet.chain import LAST_SECOND
from chain_devnet.state import StateEdit
from chain_devnet.transaction import decode_transaction
from ledgerfed.errors import ChainAwayError, ChainUnreachableError, LedgerFedError
from ledgerfed.ledger.abi import encode
from ledgerfed.ledger.artifact import event_layouts
from ledgerfed.ledger.calls import TransactionKind, functions, kind_of
from ledgerfed.ledger.events import certificate_topic
from ledgerfed.ledger.rpc import data, quantity
from ledgerfed.ledger.rpc_errors import RequestRefusedError
from ledgerfed.protocol.hashing import keccak, to_hex, word
from ledgerfed.protocol.replay.events import Disputed
from ledgerfed.protocol.transition import Dispute, Fault
from support.faults.lying_members import key
from support.faults.lying_world import HOST, WINDOWS

SEND, ESTIMATE = "eth_sendRawTransaction", "eth_estimateGas"
JUNK = (
    None,
    True,
    -1,
    1.5,
    "",
    "0x",
    "0x0",
    "-0x5",
    "0xzz",
    "0x" + 5000 * "f",
    "\ud800",
    [],
    [[]],
    {},
    {"a": 1},
)
REFUSALS = (
    "nonce too low",
    "already known",
    "insufficient funds",
    "replacement transaction underpriced",
    "execution reverted",
    "exceeds block gas limit",
    "transaction indexing is in progress",
    "method not found",
    "no",
)
FAILURES = (ChainAwayError, ChainUnreachableError, RequestRefusedError)
"""What `ledger.middleware` makes of a lost line, of HTTP status 403, and of a body that is no JSON-RPC."""
_STEPS_OF_ROUNDS = (
    TransactionKind.SEAL,
    TransactionKind.FORCE,
    TransactionKind.SCORES,
    TransactionKind.CERTIFY,
    TransactionKind.ABORT,
)
_REVERT = to_hex(keccak(b"Error(string)")[:4] + encode(("string",), ("not your turn",)))


def invented_dispute(state, accused):
    """Return the log of a dispute that fits a contract's state, and convicts a member without any proof."""
    contestable, proof = state.contestable(state.block + 1), keccak(b"no proof")
    number = state.round if contestable is None else contestable.number
    transcript = Dispute(number, Fault.TWO_LEAVES, accused, proof).after(state.transcript)
    topic = next(topic for topic, layout in event_layouts().items() if layout.event is Disputed)
    content = word(Fault.TWO_LEAVES) + word(accused) + proof + word(contestable is not None) + transcript
    return Log(state.federation.contract, (topic, word(number)), content)


def forge_force(world, branch, state, accused):
    """Let a branch take a forced leaf as a member's; return whether the contract has accepted it."""
    sealed_in = state.block_hash if state.seal is None else state.seal.at.block_hash
    calldata = functions()[TransactionKind.FORCE].encode(sealed_in, keccak(b"another leaf"))
    return branch.send(key(HOST), world.contract, calldata, forged_sender=key(accused).address)


def imitate_certificate(branch, number):
    """Deploy a contract of the host's own, whose log looks like the certificate of a round."""
    code = (
        f"60{number:02x}7f{certificate_topic().hex()}60205fa200"  # PUSH its topics and its place, LOG2, STOP
    )
    return branch.send(key(HOST), None, bytes.fromhex(code))


class Liar:
    """The host of a `world`, who draws from `random`.

    Attributes:
        told: how often each kind of lie has reached a member.
        story: the lies that it has begun, in words.
        voted_change: the change of committee that the members have voted for, if any.
    """

    def __init__(self, world, random):
        self.world, self.random = world, random
        self.told, self.story = Counter(), []
        self.true_branches, self.voted_change = [world.branch], None
        self._steps = 0
        self._endings = []  # the step at which a lie ends, and what ends it
        self._withheld = []

    def begin(self, kind):
        """Begin a lie of this kind, to some of the honest members."""
        honest = [member.index for member in self.world.honest]
        victims = sorted(self.random.sample(honest, self.random.randint(1, len(honest))))
        self.story.append(f"step {self._steps}: {kind} to {victims}")
        KINDS[kind](self, kind, victims)

    def tick(self):
        """Count a member's step, and end the lies whose time is over."""
        self._steps += 1
        due = [end for step, end in self._endings if step <= self._steps]
        self._endings = [(step, end) for step, end in self._endings if step > self._steps]
        for end in due:
            end()

    def _later(self, end, most_steps=16):
        self._endings.append((self._steps + self.random.randint(2, most_steps), end))

    def _true_branch_of(self, index):
        shown = self.world.endpoints[index].branch
        return shown if shown in self.true_branches else self.world.branch

    # ---- true blocks ----

    def _show(self, kind, branch, victims):
        """Show a true branch. The host's validator goes where it can complete a quorum."""
        world = self.world
        self.told[kind] += 1
        if branch not in self.true_branches:
            self.true_branches.append(branch)
        world.show(branch, victims)
        followers = [member for member in world.honest if member.endpoint.branch is branch]
        if len(followers) >= 2 and world.branch is not branch:
            world.show(branch, [HOST])
            if self.random.random() < 0.6:
                world.members[HOST].forget()
        if len(followers) < 2 or self.random.random() < 0.3:
            self._later(lambda: world.show(world.branch, victims))

    def _fork(self, victim):
        """Return a branch that lacks the victim's newest blocks, and the transactions in those."""
        present = self._true_branch_of(victim)
        depth = min(
            self.random.choice((0, 1, 1, 2, 3, 5, 9, 30)), present.newest - self.world.file.deployed_in
        )
        branch = self.world.fork(present, depth)
        return branch, present.transactions_after(branch.newest)

    def rival_branch(self, kind, victims):
        """Some of the transactions come again, in any order and in other blocks."""
        branch, dropped = self._fork(victims[0])
        branch.increase_time(self.random.randint(1, 99))
        for raw in self._mutated(dropped) if self.random.random() < 0.5 else dropped:
            branch.mine(self.random.choice((0, 0, 1, WINDOWS.force, WINDOWS.challenge)))
            with suppress(LedgerFedError):  # its nonce is used
                branch.submit(raw)
        branch.mine(self.random.randint(0, 3))
        self._show(kind, branch, victims)

    def shorter_branch(self, kind, victims):
        self._show(kind, self._fork(victims[0])[0], victims)

    def earlier_branch(self, kind, victims):
        self._show(kind, self.random.choice(self.true_branches), victims)

    def hidden_certificate(self, kind, _victims):
        """Those who have not read the newest certificate get a branch without it."""
        world = self.world
        certified = world.state(world.branch).certified
        if not certified:
            return
        newest = certified[-1]
        block_hash = world.branch.store.block(newest.block).hash
        victims = [member.index for member in world.honest if not member.opened_copy().knows(block_hash)]
        if victims:
            depth = world.branch.newest - newest.block + self.random.choice((1, 1, 2, 5, 9))
            branch = world.fork(world.branch, min(depth, world.branch.newest - world.file.deployed_in))
            branch.increase_time(1)
            branch.mine(self.random.choice((0, 2 * WINDOWS.certify)))  # so that the round aborts there
            world.branch.mine(self.random.choice((0, WINDOWS.challenge)))
            self._show(kind, branch, victims)

    def hurried_blocks(self, kind, victims):
        self.told[kind] += 1
        self._true_branch_of(victims[0]).mine(self.random.randint(2, 2 * WINDOWS.score))

    def last_second(self, kind, victims):
        """A block has the latest time that members take."""
        branch = self.world.fork(self._true_branch_of(victims[0]))
        if branch.head.header.timestamp < LAST_SECOND:
            branch.set_next_timestamp(LAST_SECOND)
            branch.mine()
            self._show(kind, branch, victims)

    def copied_call(self, kind, victims):
        """The host sends a member's call as its own, in place of that: changed, or in another encoding."""

        def lie(_method, params, respond):
            transaction = decode_transaction(data(params[0]))
            call = transaction.data
            variants = [call, call + b"\1", call[:-1], call.rstrip(b"\0"), self._flipped(call)]
            if kind_of(call) is TransactionKind.CERTIFY:  # the signatures stand at another offset
                variants += 2 * [call[:132] + word(161) + b"\1" + call[164:]]
                length = int.from_bytes(call[164:196])  # or they claim a byte that is not there
                variants += 2 * [call[:164] + word(length + 1) + call[196 : 196 + length]]
            self._true_branch_of(victims[0]).send(key(HOST), transaction.to, self.random.choice(variants))
            return respond()

        self._answer(kind, victims, lie, (SEND,))

    def imitated_certificate(self, kind, victims):
        branch, _ = self._fork(victims[0])
        imitate_certificate(branch, self.random.randint(1, 9))
        self._show(kind, branch, victims)

    def own_fault(self, kind, victims):
        """The host proves a true fault of its own, also in a window whose end some members have seen."""
        branch, _ = self._fork(victims[0])
        self.world.challenge(branch, self._challenged_round(branch), HOST)
        self._show(kind, branch, victims)

    def hidden_change(self, kind, victims):
        """A quorum has voted for a change of committee, and only some members get it; it takes five."""
        branch, _ = self._fork(victims[0])
        committee = self.world.state(branch).committee
        if self.voted_change is None:  # people do not vote for rival changes, and the host cannot for them
            seats = self.random.sample(range(len(self.world.members)), len(committee))
            self.voted_change = self.world.change(tuple(sorted(seats)))
        self.world.propose_by_quorum(branch, self.voted_change, committee[-3:])
        self._show(kind, branch, victims)

    def early_epoch(self, kind, victims):
        """The host opens the voted change before a round that validators may have signed; it takes five."""
        self.hidden_change(kind, victims)
        branch = self.world.endpoints[victims[0]].branch
        branch.mine(2 * WINDOWS.commit)
        self.world.open_epoch(branch, self.voted_change)

    def decide(self):
        """Let the members truly vote on the owner, on the branch that most of them are shown."""
        world = self.world
        shown = Counter(self._true_branch_of(member.index) for member in world.honest)
        ((branch, _),) = shown.most_common(1)
        state = world.state(branch)
        others = [member.index for member in world.honest]
        successor = self.random.choice((world.contract, key(self.random.choice(others)).address))
        if state.owner == key(HOST).address:
            world.offer_ownership(branch, successor)
        world.replace_owner(branch, successor, state.active_validators[-3:])
        self.story.append(f"step {self._steps}: the members vote on the owner")

    def rebuilt_history(self, kind, victims):
        """Any transactions since the founding are left out, or come in other blocks; mostly decisions."""

        def edit(blocks):
            places = [(at, sent) for at, block in enumerate(blocks) for sent in block]
            decisions = [(at, sent) for at, sent in places if kind_of(sent.data) not in _STEPS_OF_ROUNDS]
            among = decisions if decisions and self.random.random() < 0.8 else places
            for at, sent in self.random.sample(among, min(len(among), self.random.randint(1, 2))):
                blocks[at].remove(sent)
                if self.random.random() < 0.5:
                    self.random.choice(blocks).append(sent)

        branch = self.world.rebuilt(self._true_branch_of(victims[0]), edit)
        branch.mine(self.random.randint(0, 3))
        self._show(kind, branch, victims)

    def _challenged_round(self, branch):
        state = self.world.state(branch)
        contestable = state.contestable(state.block + 1)
        return state.round if contestable is None else contestable.number

    # ---- forged blocks ----

    def _forged(self, kind, victims):
        """Return a new branch, which the victims are shown for a while."""
        world = self.world
        self.told[kind] += 1
        branch = world.fork(self._true_branch_of(victims[0]))
        world.show(branch, victims)
        self._later(lambda: world.show(world.branch, victims))
        return branch

    def false_challenge(self, kind, victims):
        branch = self._forged(kind, victims)
        self.world.challenge(branch, self._challenged_round(branch), self.random.choice(victims))

    def false_sender(self, kind, victims):
        branch = self._forged(kind, victims)
        forge_force(self.world, branch, self.world.state(branch), self.random.choice(victims))

    def false_epoch(self, kind, victims):
        self.world.propose_without_votes(self._forged(kind, victims), self.world.change((HOST,)))

    def false_state(self, kind, victims):
        branch = self._forged(kind, victims)
        branch.edit(key(self.random.choice(victims)).address, StateEdit(nonce=self.random.randint(50, 99)))
        branch.mine()

    def invented_event(self, kind, victims):
        branch = self._forged(kind, victims)
        log = invented_dispute(self.world.state(branch), self.random.choice(victims))
        branch.backend.forge_receipts = lambda receipts: [replace(receipts[0], logs=(log,)), *receipts[1:]]
        branch.send(key(HOST), key(HOST).address, b"")
        branch.backend.forge_receipts = None

    def false_events(self, kind, victims):
        def forge(receipt):
            logs = [replace(log, data=self._flipped(log.data)) for log in receipt.logs]
            return replace(receipt, logs=tuple(self.random.choice((logs, self._mutated(receipt.logs)))))

        self._forge_receipts(kind, victims, forge)

    def false_receipt(self, kind, victims):
        def forge(receipt):
            failed = replace(receipt, status=1 - receipt.status)
            return self.random.choice((failed, replace(receipt, cumulative_gas=receipt.cumulative_gas + 1)))

        self._forge_receipts(kind, victims, forge)

    def _forge_receipts(self, kind, victims, forge):
        """Make the newest block with a transaction again, and all later ones, with other receipts."""
        branch = self._forged(kind, victims)
        dropped = []
        while not dropped and branch.newest > self.world.file.deployed_in:
            dropped = branch.transactions_after(branch.newest - 1)
            branch.cut(branch.newest - 1)
        branch.backend.forge_receipts = lambda receipts: map(forge, receipts)
        branch.submit_each(dropped)

    # ---- raw blocks, whether asked for or streamed ----

    def _falsify_blocks(self, kind, victims, falsify):
        def told(raw):
            return to_hex(falsify(rlp.decode(data(raw))))

        def lie(method, _params, respond):
            response = respond()
            with suppress(LookupError, TypeError, ValueError, rlp.RLPException):  # another lie came first
                if method == "debug_getRawBlock":
                    return {"result": told(response["result"])}
                return {"result": [block | {"raw": told(block["raw"])} for block in response["result"]]}
            return response

        self._answer(kind, victims, lie, ("debug_getRawBlock", "stream"))

    def false_header(self, kind, victims):
        def falsify(block):
            header = block[0]
            position = self.random.randrange(len(header))
            field = header[position]
            header[position] = self.random.choice(
                (self._flipped(field), b"", b"\1" + field, 2000 * b"\xff", [])
            )
            return rlp.encode(block)

        self._falsify_blocks(kind, victims, falsify)

    def false_transactions(self, kind, victims):
        def falsify(block):
            header, body, *rest = block
            others = self.world.branch.transactions_after(self.world.file.deployed_in)
            bodies = [[], self._mutated([*body, *others[-2:]]), [*map(self._resigned, body or others[-1:])]]
            return rlp.encode([header, self.random.choice(bodies), *rest])

        self._falsify_blocks(kind, victims, falsify)

    def malformed_block(self, kind, victims):
        def falsify(block):
            raw = rlp.encode(block)
            cut = raw[: self.random.randrange(len(raw))]
            return self.random.choice(
                (cut, self._flipped(raw), raw + b"\0", rlp.encode(self._mutated(block)))
            )

        self._falsify_blocks(kind, victims, falsify)

    def _resigned(self, raw):
        """Return a transaction of type 2 with another field; its signature then is that of a stranger."""
        fields = rlp.decode(raw[1:])
        position = self.random.randrange(len(fields))
        fields[position] = self.random.choice((b"", b"\1", 8 * b"\xff", 32 * b"\x7f", 40 * b"\xff", [], [[]]))
        return raw[:1] + rlp.encode(fields)

    def reordered_blocks(self, kind, victims):
        def lie(method, params, respond):
            if method == "stream":
                blocks = respond().get("result")
                return {"result": self._mutated(blocks) if isinstance(blocks, list) else blocks}
            branch = self.random.choice(self.true_branches)
            number = quantity(params[0]) + self.random.randint(-2, 2)
            return {"result": to_hex(branch.raw_block(min(max(number, 0), branch.newest)))}

        self._answer(kind, victims, lie, ("debug_getRawBlock", "stream"))

    # ---- other answers ----

    def _answer(self, kind, victims, lie, methods=None):
        """Let a lie answer some of the victims' calls of these methods, or of all, for a while."""
        share = self.random.choice((0.3, 0.6, 1.0))

        def sometimes(method, params, respond):
            is_concerned = method != "stream" if methods is None else method in methods
            if not is_concerned or self.random.random() >= share:
                return respond()
            self.told[kind] += 1
            return lie(method, params, respond)

        is_about_sending = methods is not None and not {SEND, ESTIMATE}.isdisjoint(methods)
        for index in victims:
            lies = self.world.endpoints[index].lies
            lies.append(sometimes)
            self._later(
                lambda lies=lies: lies.remove(sometimes), 80 if is_about_sending else 16
            )  # that is rare

    def _some_methods(self):
        """Return None for all methods. Such a lie keeps a member from sending, so others spare reads."""
        return self.random.choice((None, (SEND, "eth_getTransactionByHash"), (ESTIMATE,)))

    def malformed_answer(self, kind, victims):
        def lie(_method, _params, respond):
            return {"result": self._with_junk(respond().get("result"))}

        self._answer(kind, victims, lie, self.random.choice((self._some_methods(), ("stream",))))

    def refusal(self, kind, victims):
        def lie(_method, _params, respond):
            if self.random.random() < 0.3:  # it does what it refuses
                respond()
            nested = _REVERT
            for _ in range(self.random.choice((0, 1, 6000))):
                nested = {"data": nested}
            error = {"code": 3, "message": self.random.choice(REFUSALS)}
            error["data"] = self.random.choice((None, nested, self.random.choice(JUNK)))
            return {"error": self._with_junk(error) if self.random.random() < 0.2 else error}

        self._answer(kind, victims, lie, self._some_methods())

    def no_answer(self, kind, victims):
        def lie(*_):
            raise self.random.choice(FAILURES)("the host gives no answer in JSON-RPC")

        self._answer(kind, victims, lie, self._some_methods())

    def false_number(self, kind, victims):
        """Gas, nonces and the newest block's number: whichever of these a member asks for."""

        def lie(method, _params, respond):
            result = respond().get("result")
            newest = self.world.branch.newest
            number = hex(self.random.choice((0, 1, newest - 1, newest + 1, 21_000, 70_000, 1 << 24, 1 << 80)))
            if method == "eth_getBlockByNumber" and isinstance(result, dict):
                return {"result": result | {"number": number}}
            return {"result": number}

        numbers = (ESTIMATE, "eth_getTransactionCount", "eth_blockNumber")
        self._answer(kind, victims, lie, self.random.choice((numbers, ("eth_getBlockByNumber",))))

    def withheld_transaction(self, kind, victims):
        """The host takes a transaction, and mines it later, on any branch."""

        def lie(method, params, _respond):
            if method != SEND:
                return {"result": self.random.choice((None, {"hash": params[0]}))}
            self._withheld.append(data(params[0]))
            self._later(self._release, 60)
            return {"result": to_hex(keccak(self._withheld[-1]))}

        self._answer(kind, victims, lie, (SEND, "eth_getTransactionByHash"))

    def _release(self):
        raw = self._withheld.pop(self.random.randrange(len(self._withheld)))
        self.random.choice((self.world.branch, *self.true_branches)).submit_each([raw])

    # ---- changing values ----

    def _mutated(self, items):
        """Return the items with one dropped, one repeated, or all in any order."""
        items = list(items)
        if items:
            position = self.random.randrange(len(items))
            dropped = items[:position] + items[position + 1 :]
            shuffled = self.random.sample(items, len(items))
            items = self.random.choice((dropped, [*items, items[position]], shuffled))
        return items

    def _flipped(self, content):
        """Return the bytes with one bit changed."""
        changed = bytearray(content or b"\0")
        changed[self.random.randrange(len(changed))] ^= 1 << self.random.randrange(8)
        return bytes(changed)

    def _with_junk(self, value):
        """Return a JSON value of which any part is missing, or is another value."""
        if not isinstance(value, dict | list) or not value or self.random.random() < 0.2:
            return self.random.choice(JUNK)
        changed = value.copy()
        if isinstance(value, list):
            part = self.random.randrange(len(value))
        else:  # half of the time, a field that members read
            read = [name for name in ("number", "hash", "parentHash", "raw", "transactions") if name in value]
            part = self.random.choice(self.random.choice((read or list(value), list(value))))
        if self.random.random() < 0.2:
            del changed[part]
        else:
            changed[part] = self._with_junk(value[part])
        return changed


KINDS = {
    lie.__name__.replace("_", " "): lie
    for lie in (
        Liar.rival_branch,
        Liar.shorter_branch,
        Liar.earlier_branch,
        Liar.hidden_certificate,
        Liar.hurried_blocks,
        Liar.last_second,
        Liar.copied_call,
        Liar.imitated_certificate,
        Liar.own_fault,
        Liar.hidden_change,
        Liar.early_epoch,
        Liar.rebuilt_history,
        Liar.false_challenge,
        Liar.false_sender,
        Liar.false_epoch,
        Liar.false_state,
        Liar.invented_event,
        Liar.false_events,
        Liar.false_receipt,
        Liar.false_header,
        Liar.false_transactions,
        Liar.malformed_block,
        Liar.reordered_blocks,
        Liar.malformed_answer,
        Liar.refusal,
        Liar.no_answer,
        Liar.false_number,
        Liar.withheld_transaction,
    )
}
