"""Check an audit bundle of a federation without ledgerfed, by protocol.md and protocol/, and nothing else.

    pip install pycryptodome btclib-secp256k1
    python verify_bundle.py bundle.zip --genesis 0x… --checkpoint 0x… --code runtime.txt

Give what you know from somebody else than the author of the bundle:
--genesis     the transcript with which the federation began, from any member;
--checkpoint  the transcript after the bundle's last certified round, from any member;
--block       the hash of the block at which the bundle was made, from any explorer of the chain;
--transcript  what the contract held at that block; it takes the place of --block if the bundle has no proofs;
--code        what `vyper -f bytecode_runtime contracts/RoundLedger.vy` printed when you compiled the
              contract, in the release that deployed it.

Each line says PASS, NOTE, FAIL or SKIPPED, and what was found or why not. Exit 0 if nothing failed,
otherwise 3. What you give and the bundle cannot be held to fails: --block and --code need its proofs.
This is a second opinion: it shares no line with `ledgerfed audit verify`.
"""

import argparse
import hashlib
import json
import re
import secrets
import struct
import sys
import tempfile
import zipfile
from base64 import b64decode
from bisect import bisect_right
from fractions import Fraction
from functools import cache, lru_cache, reduce
from itertools import accumulate, combinations, count, groupby, islice, pairwise, zip_longest
from math import frexp, isqrt, ldexp, log, prod, sqrt
from operator import mul
from pathlib import Path
from random import Random
from statistics import median, median_high, median_low

from btclib_secp256k1 import keys, recovery
from Crypto.Hash import keccak

# The contract's events; a star marks what stands in a topic.
EVENTS = """
Genesis(bytes32 config_hash,bytes32 registry_hash,bytes32 model,bytes32 reputations,bytes32 transcript,\
uint256[] committee,uint256 depth,uint256[5] windows,uint256 min_updates,bool leaves_on_chain)
MemberRegistered(uint256 *index,address *member,uint256 epoch)
MemberLeft(uint256 *index,address *member,uint256 epoch)
OwnershipProposed(address *owner,address *successor)
OwnershipTransferred(address *previous,address *owner)
EpochProposed(uint256 *epoch,bytes change)
QuorumSigned(uint256 nonce,bytes signatures)
Sealed(uint256 *round,bytes32 root,uint256 n,address relayer,bytes32 transcript)
Forced(uint256 *round,uint256 *index,bytes32 leaf,bytes32 transcript)
Scored(uint256 *round,bytes32 root,address relayer,bytes32 transcript)
Certified(uint256 *round,bytes32 manifest,bytes32 model,bytes32 reputations,bytes32 transcript)
Disputed(uint256 *round,uint256 fault,uint256 culprits,bytes32 proof,bool contested,bytes32 transcript)
Aborted(uint256 *round,uint256 phase,bytes32 transcript)
EpochOpened(uint256 *epoch,uint256 round,bytes32 config_hash,bytes32 change_hash,bytes32 transcript)
"""
LAYOUTS = {
    name: [argument.split(" ") for argument in arguments.split(",")]
    for name, arguments in re.findall(r"(\w+)\((.*)\)", EVENTS)
}
TRANSITIONS = ("Sealed", "Forced", "Scored", "Certified", "Disputed", "Aborted", "EpochOpened")
NOT_IN_TRANSCRIPT = {"round", "relayer", "contested", "config_hash", "transcript"}
LEAF = b"Leaf(uint32 round,uint32 index,bytes32 leaf,bytes32 transcript,uint64 deadline)"
SCORES = b"ScoreCommitment(uint32 round,uint32 index,bytes32 commitment,bytes32 transcript)"
CERTIFICATE = b"Certificate(uint32 round,bytes32 transcript)"
ROSTER = b"Roster(bytes32 terms,bytes32 roster)"
PART = b"Part(bytes32 terms,bytes32 roster,bytes32 share)"
STUDY = b"StudyDocument(bytes32 document)"
DECISIONS = {  # what a quorum signs for the event that follows its signatures
    "EpochProposed": b"EpochChange(uint16 epoch,uint256 nonce,bytes32 change)",
    "OwnershipTransferred": b"OwnerChange(uint16 epoch,uint256 nonce,address owner)",
}
HALF_ORDER = 0x7FFFFFFFFFFFFFFFFFFFFFFFFFFFFFFF5D576E7357A4501DDFE92F46681B20A0
ORDER = 2 * HALF_ORDER + 1
ONE, EMPTY = 1 << 16, bytes(32)  # 1.0 in Q16, and the hash where there is nothing
LARGEST = (1 << 53) - 1  # of the numbers in a document
NOT_SCORED = {-(1 << 31), -(1 << 31) + 1}  # the first: never held
WINDOWS = ("commit", "force", "score", "certify", "challenge")
FIXED = ("name", "basis", "width", "depth", "windows", "prior", "theta_scale", "precision_scale")
FIXED += ("leaves_on_chain", "exchange", "privacy", "rules", "task", "charter")
UNNAMED_TASKS = ("forecast", "risk", "network", "transformer")
HARM_RECORD = ("harm", "harmful", "waited")  # with the refitted loss, they outlast a round without an update
MISSED = {"V3:withheld": 4, "V8:too-few-scores": 2, "unrevealed": 4}  # with their full penalties
FIRST_RULES = {"forecasts": (2, 3), "risks": (4,), "secure sums": (5,), "networks": (6,), "plans": ()}
FORMATS = [(f"ledgerfed-audit-bundle-{version}", "LFR-2") for version in (1, 2, 3, 4, 5)]
FIRST_CONTRACT = bytes.fromhex("81b83affc3d5e038a95f836574782f861634169b12b026b5d4db0daa5ac8b8c3")  # H(code)
LEFT_OPEN = (
    "whether the blocks before the newest one are on its chain: any explorer tells, by their hashes",
    "whether verdicts, weights, votes and reputations follow the rules: `ledgerfed audit verify` tells",
    "who signed the statements of members: `ledgerfed audit verify` tells",
)
LEFT_OPEN_OF_SUMS = "the proofs of members outside a roster, and so whether they deserved their verdicts"
LEFT_OPEN_OF_DESCENT = "whether gradients came from true rows, with their noise: they are only bounded"
LEFT_OPEN_OF_NETWORKS = "how members trained and gossiped, and whether scores are true: these are only signed"
LEFT_OPEN_OF_FORECASTS = "whether scores are true: they come from private rows, so they are only signed"
LEFT_OPEN_OF_PLANS = "whether members answered from true rows, and always from the same: no bundle shows it"
LEFT_OPEN_OF_INTERSECTIONS = (
    "the linkage, the outcomes, the fit, replies outside the certified messages, and the erasure of keys: "
    "nobody can check these. The protocol is experimental, and has had no outside review"
)
LEFT_OPEN_OF_CHARTERS = (
    "whether the rest of the configuration follows from the approved settings: each node checks that",
    "when members signed, whether they were in the consortium, and whether a later answer was left out",
)
LEFT_OPEN_OF_NOISE = "whether members added their noise: no bundle shows it, and no verifier tells"
# What Python raises where bytes have another form than they should; `need` raises a ValueError, too.
BROKEN = (ArithmeticError, AttributeError, LookupError, OSError, RuntimeError, TypeError, ValueError)
BROKEN += (EOFError, struct.error, zipfile.BadZipFile)


def need(holds, otherwise):
    if not holds:
        raise ValueError(otherwise)


def same(what, found, told):
    if found != told:
        raise ValueError(f"{what}: found {canonical(found)[:300]}, expected {canonical(told)[:300]}")


def H(data):
    return keccak.new(digest_bits=256, data=data).digest()


def words(*values):
    """Numbers, hashes and addresses as 32 bytes each."""
    return b"".join(v.rjust(32, b"\0") if isinstance(v, bytes) else v.to_bytes(32, "big") for v in values)


def number(data):
    return int.from_bytes(data, "big")


def chunks(data, size):
    return [data[k : k + size] for k in range(0, len(data), size)]


def canonical(value):
    """RFC 8785, for documents whose keys are ASCII; bytes are lower-case hex."""
    spelled = {"sort_keys": True, "separators": (",", ":"), "ensure_ascii": False}
    return json.dumps(value, default=lambda data: "0x" + data.hex(), **spelled).encode()


def document(data):
    """Read canonical JSON; what is spelled as lower-case hex becomes bytes."""

    def read(value):
        if isinstance(value, dict):
            return {key: read(item) for key, item in value.items()}
        if isinstance(value, list):
            return [read(item) for item in value]
        need(not isinstance(value, int | float) or int(value) == value < 1 << 53, "a number is no integer")
        is_hex = isinstance(value, str) and re.fullmatch("0x([0-9a-f]{2})*", value)
        return bytes.fromhex(value[2:]) if is_hex else value

    told = json.loads(data)
    need(canonical(told) == data, f"{data[:40]} is not in RFC 8785 form")
    return read(told)


def root(leaves, depth):
    """The root of the positional Merkle tree with these leaves by position."""
    row = [leaves.get(place, EMPTY) for place in range(1 << depth)]
    while len(row) > 1:
        row = [H(b"\x01" + row[k] + row[k + 1]) for k in range(0, len(row), 2)]
    return row[0]


def signer(home, kind, fields, signature):
    """The address that signed a statement (EIP-712); `home` is the chain and the contract in words."""
    domain = H(b"EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)")
    digest = H(b"\x19\x01" + H(domain + H(b"ledgerfed") + H(b"1") + home) + H(H(kind) + fields))
    need(len(signature) == 65 and signature[64] in (27, 28), "a signature has another form")
    need(number(signature[32:64]) <= HALF_ORDER, "a signature has a high s")
    return H(recovery.recover(digest, signature[:64], signature[64] - 27, compressed=False)[1:])[-20:]


def read_archive(path):
    """Return manifest.json, the other files by name, the blobs among them, and the shards' sizes by hash."""
    files, shards = {}, {}
    with open(path, "rb") as given, zipfile.ZipFile(given) as archive, tempfile.TemporaryFile() as again:
        claimed = sum(entry.file_size for entry in archive.infolist())
        need(claimed <= Path(path).stat().st_size, "the files claim more bytes than there are")
        with zipfile.ZipFile(again, "w", zipfile.ZIP_STORED) as copy:
            for name in sorted({*archive.namelist()}):
                entry, content = zipfile.ZipInfo(name, (1980, 1, 1, 0, 0, 0)), archive.read(name)
                entry.create_system, entry.external_attr = 3, 0o644 << 16
                copy.writestr(entry, content)
                if name.startswith("shards/"):
                    same("the name of a shard", name, f"shards/{H(content).hex()}")
                    shards[bytes.fromhex(name[7:])] = len(content)
                else:
                    files[name] = content
        given.seek(0), again.seek(0)
        while (part := given.read(1 << 20)) == (expected := again.read(1 << 20)) != b"":
            pass
        need(part == expected, "the archive holds bytes besides its files")
    manifest = document(files.pop("manifest.json"))
    formats = manifest["format"], manifest["protocol"]
    need(formats in FORMATS, f"this verifier does not know the format {formats}; take a newer one")
    if formats not in FORMATS[3:]:
        same("whether the bundle has shards", bool(shards), formats == FORMATS[2])
    same("SHA-256", {name: hashlib.sha256(files[name]).digest() for name in files}, manifest["files"])
    blobs = {H(content): content for name, content in files.items() if name.startswith("blobs/")}
    names = {"chain.json", "config.json", *(f"blobs/{digest.hex()}" for digest in blobs)}
    names |= set() if formats == FORMATS[0] else {"proofs.rlp"}
    names |= {"answers.json"} if formats in FORMATS[3:] else set()
    names |= {"lacking.json"} if formats == FORMATS[4] else set()
    same("the names of the files", sorted(files), sorted(names))
    return manifest, files, blobs, shards


def rlp(data):
    item, end = rlp_at(data, 0)
    need(end == len(data), "bytes stand behind an RLP item")
    return item


def rlp_at(data, at):
    """Return the item at a place, bytes or a list, and where it ends."""
    first, at = data[at], at + 1
    if first < 0x80:
        return bytes([first]), at
    size = first - (0xC0 if first >= 0xC0 else 0x80)
    if size > 55:
        at, size = at + size - 55, number(data[at : at + size - 55])
        need(size > 55, "an RLP length has a shorter spelling")
    end, items = at + size, []
    need(end <= len(data), "an RLP item ends too early")
    if first < 0xC0:
        need(size != 1 or data[at] >= 0x80, "an RLP byte has a shorter spelling")
        return data[at:end], end
    while at < end:
        item, at = rlp_at(data, at)
        items.append(item)
    need(at == end, "an RLP list ends within an item")
    return items, end


class Proofs:
    """Headers of blocks and nodes of Merkle-Patricia tries, by their hashes."""

    def __init__(self, data):
        items = rlp(data)
        self.nodes, self.used = {H(item): item for item in items}, set()
        same("the order of the proofs", [H(item) for item in items], sorted(self.nodes))

    def item(self, digest):
        need(digest in self.nodes, f"no proof has the hash {digest.hex()}")
        self.used.add(digest)
        return rlp(self.nodes[digest])

    def leaves(self, top):
        """Return what the nodes show of a trie, by key in hexadecimal."""
        found, below, seen = {}, [("", top)], set()
        while below:
            path, node = below.pop()
            if isinstance(node, bytes):
                if node not in self.nodes:
                    continue
                need(node not in seen and len(path) <= 64, "no chain writes such a trie")
                seen.add(node)
                node = self.item(node)
            if len(node) == 17:
                below += [(path + f"{digit:x}", child) for digit, child in enumerate(node[:16]) if child]
                continue
            digits = node[0].hex()  # the first one: 0 and 1 lead on, 2 and 3 end; 1 and 3 have an odd path
            path += digits[2 - int(digits[0]) % 2 :]
            if digits[0] in "01":
                below.append((path, node[1]))
            else:
                found[path] = node[1]
        return found


def log_of(event):
    """Return topics and data of the log that the contract writes for an event (Solidity's ABI)."""
    layout = LAYOUTS[event["name"]]
    topics, head, tail = [H(f"{event['name']}({','.join(kind for kind, _ in layout)})".encode())], b"", b""
    size = sum(160 if kind == "uint256[5]" else 32 for kind, name in layout if name[0] != "*")
    for kind, name in layout:
        value = b"".join(event[name]) if name == "signatures" else event[name.strip("*")]
        need(isinstance(value, bool) == (kind == "bool"), f"{name} is no {kind}")
        if name[0] == "*":
            topics.append(words(value))
        elif kind in ("bytes", "uint256[]"):
            head += words(size + len(tail))
            content = value + bytes(-len(value) % 32) if kind == "bytes" else words(*value)
            tail += words(len(value)) + content
        else:
            head += words(*value) if kind == "uint256[5]" else words(value)
    return [topics, head + tail]


def fields_of(envelope):
    """Return the fields of a transaction or receipt, and where the call of such a transaction stands."""
    kind = envelope[0] if envelope[0] < 0xC0 else 0  # EIP-2718
    return rlp(envelope[1:] if kind else envelope), {0: 5, 1: 6}.get(kind, 7)


def check_blocks(chain, proofs):
    """Check that events stand where the bundle says, and how the contract ended."""
    before = -1, 0
    for block_hash, events in groupby(chain["events"], lambda event: event["block_hash"]):
        header, place = proofs.item(block_hash), -1
        block, time = number(header[8]), number(header[11])
        need(before[0] < block and before[1] <= time, f"block {block} cannot follow block {before[0]}")
        before, calls, receipts = (block, time), proofs.leaves(header[4]), proofs.leaves(header[5])
        keys = {H(call): key for key, call in calls.items()}
        for tx_hash, group in groupby(events, lambda event: event["tx_hash"]):
            told, key = list(group), keys[tx_hash]
            earlier, place = place, number(rlp(bytes.fromhex(key)))
            need(earlier < place, f"block {block} has its transactions in another order")
            logs = [item[1:] for item in fields_of(receipts[key])[0][3] if item[0] == chain["contract"]]
            same(f"what the contract wrote in block {block}", logs, [log_of(event) for event in told])
            for event in told:
                same("a block", [event["block_number"], event["timestamp"]], [block, time])
                if event["name"] == "Certified":
                    fields, call = fields_of(calls[key])
                    start = 4 + number(fields[call][132:164])
                    size, signatures = number(fields[call][start : start + 32]), fields[call][start + 32 :]
                    same("the signatures in a call", chunks(signatures[:size], 65), event["signatures"])
    header, told = proofs.item(chain["head"]["hash"]), chain["head"]
    need(number(header[8]) == told["number"] >= before[0], "the newest block has another number")
    _, _, storage, code = rlp(proofs.leaves(header[3])[H(chain["contract"]).hex()])
    held = rlp(proofs.leaves(storage)[H(words(1)).hex()])
    ended = [chain["code_hash"], told["transcript"]]
    same("code and transcript of the contract", [code, words(held)], ended)
    same("the proofs that prove something", len(proofs.used), len(proofs.nodes))


# --- what the ledger tells -------------------------------------------------------------------------------


def step(event):
    """The bytes by which a transition extends the transcript."""
    names = [name.strip("*") for _, name in LAYOUTS[event["name"]]]
    values = [event[name] for name in names if name not in NOT_IN_TRANSCRIPT]
    return words(TRANSITIONS.index(event["name"]) + 1, event["round"], *values)


def faults_of(committee):
    return (len(committee) - 1) // 3


def degree_of(committee):
    """Return the degree of a sharing: f, but two or three holders are all needed."""
    return faults_of(committee) or len(committee) - 1


def is_unanimous(config):
    return config.get("rules", 2) >= 7 and len(config["committee"]) in (2, 3)


def enough(who, entitled, needed):
    """Whether so many different members are among those who are entitled. Every count is made here."""
    return len({*who} & {*entitled}) >= needed


def quorum(who, committee, removed, what):
    """Check that these indices are a quorum, in ascending order."""
    entitled = {*committee} - removed
    need(who == sorted({*who} & entitled), f"{who} signed for {what}")
    need(enough(who, entitled, 2 * len(committee) // 3 + 1), f"only {who} signed for {what}")


def follow(events, home):
    """Return the rounds whose certificate stands, the epochs, and the last transcript; check quorums.

    A dispute gets the key `convicted`. An epoch's opening gets `seated` if the owner alone changed the keys
    of the committee.
    """
    rounds, epochs, now, since, t, given_up = [], [], None, [], EMPTY, 0
    members, removed, faulted = [], set(), set()
    nonces, owner, previous = dict.fromkeys(DECISIONS, 0), None, None
    for event, following in pairwise([*events, None]):
        name, before = event["name"], t
        has_quorum, previous = previous == "QuorumSigned", name
        if name in (*DECISIONS, "OwnershipProposed") and owner == home[-20:]:
            need(has_quorum, f"{name} has no quorum, while the contract is its own owner")
        if name == "MemberRegistered" and t == EMPTY:
            members.append(event["member"])
        elif name == "Genesis":
            committee, least, rules = event["committee"], event["min_updates"], event["config_hash"]
            registry = H(b"LF1N" + words(len(members), *members))
            t = H(b"LF1G" + home + rules + registry + event["model"] + event["reputations"])
            same("registry and genesis", [registry, t], [event["registry_hash"], event["transcript"]])
            need(least <= len(members), f"{least} updates are demanded of {len(members)} members")
            epochs.append((rules, committee, least))
        elif name == "EpochProposed":
            change, is_voted = event["change"], has_quorum
        elif name == "OwnershipTransferred":
            owner = event["owner"]
        elif name == "QuorumSigned":
            kind = following["name"]
            same("the nonce of a quorum's decision", event["nonce"], nonces[kind])
            subject = H(following["change"]) if kind == "EpochProposed" else following["owner"]
            signed = words(len(epochs) - 1, event["nonce"], subject)
            who = [members.index(signer(home, DECISIONS[kind], signed, item)) for item in event["signatures"]]
            quorum(who, committee, removed, kind)
            nonces[kind] += 1
        if name not in TRANSITIONS:
            continue
        t = H(t + step(event))
        same(f"the transcript after {name} of round {event['round']}", t, event["transcript"])
        if name == "Sealed":
            now = {"number": event["round"], "opened_at": before, "seal": event, "steps": [], "rules": rules}
            now |= {"members": [*members], "committee": committee, "least": least, "removed": removed}
            now["batch"] = 1 + len(rounds) + given_up
        elif name == "Disputed":
            seats = [index for seat, index in enumerate(committee) if event["culprits"] >> seat & 1]
            culprits = seats if event["fault"] == 7 else [event["culprits"]]
            event["convicted"] = culprits
            removed, faulted = removed | {*culprits} & {*committee}, faulted | {*culprits}
            if event["contested"]:
                now = rounds.pop()
                now["steps"] += [now["end"], *since]
                faulted |= now["faulted"]
                need(event["fault"] != 7 or seats == now["signers"], "others signed the wrong median")
            (now["steps"] if now else since).append(event)
        elif name == "Certified":
            signed = words(event["round"], t)
            who = [members.index(signer(home, CERTIFICATE, signed, item)) for item in event["signatures"]]
            quorum(who, committee, removed, f"round {event['round']}")
            rounds.append(now | {"end": event, "faulted": faulted, "signers": who})
            now, since, faulted = None, [], set()
        elif name == "Aborted":
            given_up += bool(now) and any(done["name"] == "Scored" for done in now["steps"])
            now, since = None, []
        elif name == "EpochOpened":
            same("the change of an epoch", H(change), event["change_hash"])
            holders = [members[index] for index in committee]
            starts = [32 + number(change[k : k + 32]) for k in (96, 128, 160)]
            lists = [chunks(change[k + 32 :], 32)[: number(change[k : k + 32])] for k in starts]
            for index, member in zip(map(number, lists[1]), lists[2], strict=True):
                members[index : index + 1] = [member[12:]]
            committee, least, rules = [*map(number, lists[0])], number(change[64:96]), event["config_hash"]
            removed, since = set(), []
            if not is_voted and holders != [members[index] for index in committee]:
                event["seated"] = committee
            epochs.append((rules, committee, least))
        else:
            now["steps"].append(event)
    return rounds, epochs, t


def told_of_unsigned(events):
    """Yield the convictions after the last certificate, and the committees for which no quorum has voted."""
    certificates = [place for place, event in enumerate(events) if event["name"] == "Certified"]
    for event in events[max(certificates, default=0) :]:
        if event["name"] == "Disputed":
            culprits = ", ".join(f"member {index}" for index in event["convicted"])
            said = f"UNCONFIRMED: no quorum has signed the conviction of {culprits}"
            if event["contested"]:
                said += f", or that the certificate of round {event['round']} is overturned"
            yield "NOTE", said
    for event in events:
        if "seated" in event:
            seated = ", ".join(f"member {index}" for index in event["seated"])
            yield (
                "NOTE",
                f"NO VOTE: the owner alone seated the committee of epoch {event['epoch']} ({seated})",
            )


def check_evidence(turn, evidence, depth, home, blobs):
    """Check that evidence is what the ledger committed to; return the openings that f + 1 validators hold."""
    members, committee, at = turn["members"], turn["committee"], words(turn["number"])
    told = [words(evidence["chain_id"], evidence["contract"], evidence["round"]), evidence["opened_at"]]
    same("what the evidence is about", told, [home + at, turn["opened_at"]])
    same("the history of the evidence", evidence["history"], b"".join(map(step, turn["steps"])))
    for name in ("leaves", "openings", "commitments", "reveals"):
        places = [item["index"] for item in evidence[name]]
        same(f"the order of {name}", places, sorted({*places}))
    leaves = {item["index"]: item["leaf"] for item in evidence["leaves"]}
    same("the sealed leaves", [root(leaves, depth), len(leaves)], [turn["seal"]["root"], turn["seal"]["n"]])
    for item in evidence["leaves"]:
        signed = at + words(item["index"], item["leaf"], turn["opened_at"], item["deadline"])
        same("who signed a leaf", signer(home, LEAF, signed, item["signature"]), members[item["index"]])
        need(item["deadline"] >= turn["seal"]["block_number"], "a leaf was void when it was sealed")
    forced = [event for event in turn["steps"] if event["name"] == "Forced"]
    leaves |= {event["index"]: event["leaf"] for event in forced}
    commitments = {item["index"]: item["commitment"] for item in evidence["commitments"]}
    anchored = next(event["root"] for event in turn["steps"] if event["name"] == "Scored")
    same("the score commitments", root(commitments, depth), anchored)
    quorum([*commitments], committee, set(), f"the scores of round {turn['number']}")
    for item in evidence["commitments"]:
        signed = at + words(item["index"], item["commitment"], (forced or [turn["seal"]])[-1]["transcript"])
        who = signer(home, SCORES, signed, item["signature"])
        same("who committed to scores", who, members[item["index"]])
    for item in evidence["reveals"]:
        hidden = H(struct.pack(f"<{1 << depth}i", *item["scores"])) + item["salt"]
        found = H(b"\x02LF1S" + home + at + words(item["index"]) + hidden)
        same(f"the scores of member {item['index']}", found, commitments[item["index"]])
    for item in evidence["openings"]:
        parts = (item[name] for name in ("index", "base_model", "update_hash", "n_samples", "schema", "salt"))
        leaf = H(b"\x00LF1C" + home + at + words(*parts))
        same(f"the opened leaf of member {item['index']}", leaf, leaves[item["index"]])
    faults, heard = faults_of(committee), {item["index"] for item in evidence["reveals"]}
    need(enough(heard, committee, 2 * faults + 1), "too few committee members revealed their scores")
    need(not heard & turn["silenced"], "scores of somebody with a proven fault are heard")
    holders = {
        i: [r["index"] for r in evidence["reveals"] if r["scores"][i] != min(NOT_SCORED)] for i in leaves
    }
    held = {index for index, who in holders.items() if enough(who, committee, faults + 1)}
    openings = {item["index"]: item for item in evidence["openings"] if item["index"] in held}
    need(held == {*openings}, "an update that f + 1 committee members hold is left out")
    need(all(item["update_hash"] in blobs for item in openings.values()), "a payload is missing")
    return openings


# --- what a round decides, in integers -------------------------------------------------------------------


def half_even(value, below):
    quotient, rest = divmod(value, below)
    return quotient + (2 * rest > below or (2 * rest == below and quotient & 1))


def dot(left, right):
    return sum(map(mul, left, right))


def read_update(payload):
    """Return RᵀR and Rᵀz of an update at scale 2^-80, and whether its node sees a drift."""
    magic, kind, drift, bits, d = struct.unpack_from("<4sBBBH", payload)
    same("the kind of a payload", [magic, kind, drift >> 1], [b"LFU2", 1, 0])
    widths = [7] * d + [bits] * (d * (d + 1) // 2) + [16] * d
    text = f"{number(payload[21:]):0{8 * len(payload) - 168}b}"
    values = [int(text[start:end], 2) for start, end in pairwise([0, *accumulate(widths)])]
    signed = [value - (value >> bits - 1 << bits) for value, bits in zip(values, widths, strict=True)]
    upper, shifts = iter(signed[d:-d]), [64 - exponent for exponent in values[:d]]
    rows = [[0] * i + [next(upper) << shift for _ in range(i, d)] for i, shift in enumerate(shifts)]
    z = [value << shift for value, shift in zip(signed[-d:], shifts, strict=True)]
    columns = [column[: k + 1] for k, column in enumerate(zip(*rows, strict=True))]  # zeros follow
    lower = [[dot(a, b) for b in columns[: k + 1]] for k, a in enumerate(columns)]
    products = [row + [below[k] for below in lower[k + 1 :]] for k, row in enumerate(lower)]
    return products, [dot(a, z) for a in columns], drift


@lru_cache(maxsize=256)
def read_step(payload):
    """Return the summary of a Newton step, and its information as `read_update` does."""
    magic, size = struct.unpack_from("<4sH", payload)
    same("the kind of a payload", magic, b"LFN1")
    return document(payload[6 : 6 + size]), read_update(payload[6 + size :])


def solve(matrix, right, scale, least):
    """Return the exact solution, rounded half to even; no eigenvalue of the matrix is below `least`.

    Floats only propose (Cholesky). The exact residual bounds the error; if that leaves the rounding open,
    the slow way decides.
    """
    factor, x, fine = [], [0] * len(right), 128
    for row in matrix:
        own = []
        for above in factor:
            own.append((row[len(own)] - dot(own, above)) / above[-1])
        factor.append([*own, sqrt(max(row[len(own)] - dot(own, own), least))])
    for _ in range(8):
        rest = [(b << scale + fine) - dot(row, x) for row, b in zip(matrix, right, strict=True)]
        error = sum(map(abs, rest)) // least + 1
        low, high = ([half_even(value + side, 1 << fine) for value in x] for side in (-error, error))
        if low == high:
            return low
        move = []
        for row, b in zip(factor, rest, strict=True):
            move.append((b - dot(row, move)) / row[-1])
        for k, row in reversed([*enumerate(factor)]):
            move[k] /= row[-1]
            move[:k] = [value - move[k] * part for value, part in zip(move[:k], row, strict=False)]
        x = [value + round(part) for value, part in zip(x, move, strict=True)]
    return solve_in_fractions(matrix, right, scale)


def solve_in_fractions(matrix, right, scale):
    """Return the solution, exact in fractions of one denominator (Bareiss 1968) and rounded half to even."""
    rows, before = [[*row, b] for row, b in zip(matrix, right, strict=True)], 1
    for k in range(len(rows)):
        pivots, pivot = rows[k], rows[k][k]
        need(pivot > 0, "the updates have no common solution")
        for i, row in enumerate(rows):
            if i != k:
                rows[i] = [(pivot * x - row[k] * y) // before for x, y in zip(row, pivots, strict=True)]
        before = pivot
    return [half_even(row[-1] << scale, before) for row in rows]


def is_stable(theta, scale, lags, bound):
    """Whether all roots of the autoregression lie below a Q16 bound (Schur-Cohn, at scale 2^-48)."""
    dense = [0] * max(lags, default=0)
    for a, lag in zip(theta, lags, strict=False):
        dense[lag - 1] = half_even(a << 48 + 16 * lag, bound**lag << scale)
    while dense:
        last = dense.pop()
        if abs(last) >= 1 << 48:
            return False
        below = (1 << 96) - last * last
        pairs = zip(dense, dense[::-1], strict=True)
        dense = [half_even((a << 48) + last * b << 48, below) for a, b in pairs]
    return True


def contract_roots(theta, scale, lags, bound):
    """Return the model with its roots below the bound, and the factor that brought them there, if any."""
    if is_stable(theta, scale, lags, bound):
        return theta, None

    def contracted(rho):
        own = [half_even(a * rho**lag, ONE**lag) for a, lag in zip(theta, lags, strict=False)]
        return own + theta[len(lags) :]

    low, high = 0, ONE
    while high - low > 1:
        rho = (low + high) // 2
        low, high = (rho, high) if is_stable(contracted(rho), scale, lags, bound) else (low, rho)
    return contracted(low), low


def model_hash(config, contributors, theta, precision):
    kind = 2 if config["exchange"] == "predictions" else 1
    schema, scales = H(canonical(config["basis"])), (config["theta_scale"], config["precision_scale"])
    header = struct.pack("<4sBBH32sIBBH", b"LFM1", kind, 0, len(theta), schema, contributors, *scales, 0)
    return H(header + struct.pack(f"<{len(theta) + len(precision)}q", *theta, *precision))


def pool(config, weights, updates, ridge=()):
    """Return the weighted sum at scale 2^-96 with a Q16 ridge by column, its solution, and the precision."""
    d, unit, pairs = config["width"], 96 - config["precision_scale"], [*zip(weights, updates, strict=True)]
    prior = int(config["prior"]) << unit
    matrix = [[sum(w * u[0][a][b] for w, u in pairs) + prior * (a == b) for b in range(d)] for a in range(d)]
    for a, penalty in enumerate(ridge):
        matrix[a][a] += penalty << 80
    right = [sum(w * u[1][a] for w, u in pairs) for a in range(d)]
    precision = [half_even(matrix[a][b], 1 << unit) for a in range(d) for b in range(a, d)]
    return matrix, solve(matrix, right, config["theta_scale"], prior), precision


def read_predictions(payload):
    """Return an update's predictions at scale 2^-40, their precision at 2^-80, and its drift flag."""
    magic, kind, drift, bits, m, small, exponent = struct.unpack_from("<4sBBBH4xIb", payload)
    same("the kind of a payload", [magic, kind, drift >> 1], [b"LFU2", 2, 0])
    values = [int(text, 2) for text in chunks(f"{number(payload[18:]):0{8 * len(payload) - 144}b}", bits)[:m]]
    signed = [value - (value >> bits - 1 << bits) for value in values]
    return [value << 40 - exponent for value in signed], small % (1 << 24) << (small >> 24) + 64, drift


def mean_prediction(config, weights, updates):
    """Return the weighted mean of predictions, and its one precision."""
    factors, unit = [w * u[1] for w, u in zip(weights, updates, strict=True)], 96 - config["precision_scale"]
    total = sum(factors) + (int(config["prior"]) << unit)
    moments = (dot(factors, column) for column in zip(*(u[0] for u in updates), strict=True))
    return [half_even(m << config["theta_scale"], total << 40) for m in moments], [
        half_even(total, 1 << unit)
    ]


def aggregate(config, weights, payloads):
    """Return what the weights make of updates: the model, how its roots were contracted, and the drift."""
    if config["exchange"] == "predictions":
        updates, rho = [*map(read_predictions, payloads)], None
        theta, precision = mean_prediction(config, weights, updates)
    else:
        updates = [*map(read_update, payloads)]
        _, theta, precision = pool(config, weights, updates)
        lags, bound = config["basis"]["target"]["lags"], config["gates"]["model_root_bound"]
        theta, rho = contract_roots(theta, config["theta_scale"], lags, bound)
    flagged, least = sum(drift for _, _, drift in updates), max(1, faults_of(config["committee"]))
    declared = flagged > least and flagged << 16 >= config["gates"]["drift_share"] * len(updates)
    drift = {"flagged": flagged, "of": len(updates), "declared": declared}
    return model_hash(config, len(updates), theta, precision), rho, drift


def has_ridge(basis):
    return basis["ridge"].partition("e")[0].strip("0.") != ""  # "auto", or above 0


def offset_of(summaries, weights, usual):
    """Return the change of the intercept at which all members expect their events; None if none is due."""
    excess, is_due = [0] * 25, False
    for index, weight in weights.items():
        if said := summaries[index].get("calibration"):
            events, shares, own = summaries[index]["events"], said["expected"], said["own_intercept"]
            n, is_due = events + summaries[index]["non_events"], is_due or own
            need(len(shares) == 25 and shares == sorted(shares), "a malformed calibration has weight")
            factor, seen = (min(weight, usual[index]), events * ONE) if own else (weight, n * shares[12])
            excess = [e + factor * (n * share - seen) for e, share in zip(excess, shares, strict=True)]
    k = sum(value < 0 for value in excess)
    back = ONE // 2 * excess[k] // (excess[k] - excess[k - 1]) if 0 < k < 25 else 0
    return (min(k, 24) - 12) * ONE // 2 - back if is_due else None


def check_calibration(turn, config, manifest, openings, summaries, weights):
    offset = apart = None
    if config["rules"] >= 9:
        passed = [v["index"] for v in manifest["verdicts"] if v["reason"].startswith(("admitted", "V8"))]
        usual = dict(zip(passed, usual_weights(passed, config, turn, openings)[-1], strict=True))
        held = [{*range(len(config["basis"]["encodings"]))} - {*summaries[i]["absent"]} for i in weights]
        pairs = combinations(sorted(set().union(*held)), 2)
        apart = [[*pair] for pair in pairs if not any({*pair} <= own for own in held)]
        offset = offset_of(summaries, weights, usual)
    same("the offset of the fit", offset, manifest["fit"].get("offset"))
    same("the modalities that are apart", apart, manifest["fit"].get("apart"))


def newton_step(turn, config, manifest, openings, blobs):
    """Return the model and the fit that the weights and the ridge of a manifest make of the updates."""
    admitted = {v["index"]: v["weight"] for v in manifest["verdicts"] if v["reason"] == "admitted"}
    steps = {index: read_step(blobs[openings[index]["update_hash"]]) for index in admitted}
    weights, fit = {index: weight for index, weight in admitted.items() if weight}, manifest["fit"]
    votes = [[*summary["ridge"], summary["design_effect"]] for summary, _ in steps.values()]
    medians = zip([*fit["ridge"], fit["design_effect"]], zip(*votes, strict=True), strict=True)
    need(
        all(chosen in said for chosen, said in medians), "the fit has a ridge or design effect without a vote"
    )
    ridge = [fit["ridge"][column["group"]] for column in config["basis"]["columns"]]
    matrix, theta, precision = pool(config, weights.values(), [steps[index][1] for index in weights], ridge)
    contributors, *before = struct.unpack_from(f"<I4x{len(theta)}q", blobs[manifest["base_model"]], 40)
    is_penalised = has_ridge(config["basis"])
    move = [new - old for new, old in zip(theta, before, strict=True)]
    size = dot(move, [dot(row, move) for row in matrix]) // (len(move) << 80 + 2 * config["theta_scale"])
    limit = max(steps[index][0].get("limit", 0) for index in weights)
    is_allowed = config["rules"] >= 8 and 0 < config["basis"]["limit"] < limit <= 64
    need(is_allowed or not limit, f"an update with the limit {limit} has weight")
    same("the limit of the fit", limit, fit.get("limit", 0))
    check_calibration(turn, config, manifest, openings, {i: steps[i][0] for i in weights}, weights)
    return model_hash(config, len(weights), theta, precision), fit | {
        "step": min(size, (1 << 53) - 1),
        "converged": contributors > 0 and size <= ONE // (100 if is_penalised else 10_000),
        "cases": sum(openings[index]["n_samples"] for index in weights),
        "events": sum(steps[index][0]["events"] for index in weights),
    }


# --- the scores of Newton steps, in floats; a step is its information and its moment ---------------------

TOLERANCE, GROWTH = 16, 4  # of a Q16 score; the rounds of good evidence that give full influence
NO_FLOATS = (ArithmeticError, LookupError, ValueError, struct.error)


def cholesky(matrix):
    """Return what solves systems with a positive definite matrix."""
    lower = []
    for row in matrix:
        own = []
        for above in lower:
            own.append((row[len(own)] - dot(own, above)) / above[-1])
        lower.append([*own, sqrt(row[len(own)] - dot(own, own))])
    upper = [[row[k] for row in lower[k:]][::-1] for k in reversed(range(len(lower)))]

    def solution(right):
        for triangle in (lower, upper):
            found = []
            for row, b in zip(triangle, right, strict=True):
                found.append((b - dot(row, found)) / row[-1])
            right = found[::-1]
        return right

    return solution


def applied(matrix, vector):
    return [dot(row, vector) for row in matrix]


def summed(steps, weights, penalty):
    """Return the weighted sum of steps, with the penalty on its diagonal."""
    matrix = each(lambda *values: dot(weights, values), *(information for information, _ in steps))
    matrix = with_diagonal(matrix, [a + b for a, b in zip(diagonal_of(matrix), penalty, strict=True)])
    return matrix, applied(turned(moment for _, moment in steps), weights)


def gradient_of(one, theta):
    return [b - dot(row, theta) for row, b in zip(*one, strict=True)]


def top_direction(matrix):
    """Return the largest eigenvalue of a matrix without negative ones, and its vector, by squaring."""
    power = matrix
    for _ in range(60):
        if (trace := sum(diagonal_of(power))) <= 0:
            return 0, []
        power = each(lambda value, trace=trace: value / trace, power)
        power = product(power, power)
        if sum(diagonal_of(power)) > 1 - 1e-13:
            break
    row = max(power, key=lambda row: dot(row, row))
    vector = [value / sqrt(dot(row, row)) for value in row]
    return dot(vector, applied(matrix, vector)), vector


def below_edge(gram, edge):
    """Return the shares under which no direction of the steps' Gram matrix exceeds the edge."""
    kept = [1.0] * len(gram)
    for _ in range(100 * len(gram)):
        top, vector = top_direction(
            [[a * g * b for g, b in zip(row, kept, strict=True)] for row, a in zip(gram, kept, strict=True)]
        )
        if top <= 1.001 * edge or edge <= 0:
            break
        pulls = [p * p * k for p, k in zip(applied(gram, [*map(mul, kept, vector)]), kept, strict=True)]
        cut = min(0.5, 1 - sqrt(edge / top)) / max(pulls)
        kept = [k * (1 - cut * p) for k, p in zip(kept, pulls, strict=True)]
    return kept


def spectral_shares(steps, weights, penalty, harmless, margin, eliminated):
    kept, voters = [1.0] * len(steps), [i for i, weight in enumerate(weights) if weight > 0]
    for _ in range(4):
        precision, moment = summed(steps, [*map(mul, weights, kept)], penalty)
        information = summed(steps, [*map(mul, weights, kept)], [0] * len(penalty))[0]
        solution = cholesky(precision)
        theta = solution(moment)
        moves = [
            solution([w * g for g in gradient_of(one, theta)]) for one, w in zip(steps, weights, strict=True)
        ]
        heard = [kept[i] / sum(kept[j] for j in voters) for i in voters]
        mean = applied(turned(moves[i] for i in voters), heard)
        for i in voters:
            moves[i] = [value - usual for value, usual in zip(moves[i], mean, strict=True)]
        gram = evenly(product(product(moves, information), turned(moves)))
        hat = [*map(solution, information)]
        square = product(hat, hat)
        dimensions = sum(diagonal_of(square)) ** 2 / sum(map(dot, square, turned(square)))
        edge = margin * median(gram[i][i] for i in voters) * (1 + sqrt(len(voters) / dimensions)) ** 2
        of_intercept = information[-1][-1] + dot([*map(mul, weights, kept)], eliminated)
        before, kept = kept, below_edge(gram, max(edge, harmless**2 * of_intercept))
        if all(abs(a - b) <= 0.01 + 1e-5 * b for a, b in zip(before, kept, strict=True)):
            break
    return kept


def evenly(matrix):
    return each(lambda a, b: (a + b) / 2, matrix, turned(matrix))


def calibration(one, theta, intervals):
    """Return slope and level of a model on a step's rows, each with its precision."""
    (information, moment), slopes = one, theta[:-intervals]
    level = gradient_of(one, theta)[-1] / information[-1][-1], information[-1][-1]
    if not any(slopes):
        return (1.0, 0.0), level
    along = applied(information, slopes)
    explained = cholesky([row[-intervals:] for row in information[-intervals:]])(along[-intervals:])
    precision = dot(slopes, along) - dot(explained, along[-intervals:])
    need(precision > 1e-13 * max(dot(slopes, along), *diagonal_of(information)[-intervals:]), "no slope")
    return ((dot(slopes, moment) - dot(explained, moment[-intervals:])) / precision, precision), level


def spreads_off(figures, voters, effect, middle=median_high):
    centre = middle(figures[i][0] for i in voters)
    off = [(value - centre) * sqrt(precision) for value, precision in figures]
    return [value / max(sqrt(effect), 1.48 * median(abs(off[i]) for i in voters)) for value in off]


def calibrated_shares(steps, weights, penalty, intervals, effect, excused, caps, lenient, supporters):
    """Return the places of the steps that contradict the others, and the shares that calibration allows."""
    refused, at_first = set(), [i for i, weight in enumerate(weights) if weight > 0]
    while True:
        used, found = [0 if i in refused else weight for i, weight in enumerate(weights)], []
        voters, whole = [i for i in at_first if i not in refused], summed(steps, used, penalty)
        for one, weight in zip(steps, used, strict=True):
            others, moment = summed([whole, one], [1, -weight], [0] * len(penalty))
            found.append(calibration(one, cholesky(others)(moment), intervals))
        slopes, levels = turned(found)
        off = spreads_off(slopes, voters, effect)
        judged = (
            i for i in range(len(steps)) if i not in refused and not (excused[i] and abs(levels[i][0]) > 1)
        )
        judged = (i for i in judged if i not in supporters)
        if lenient:
            judged = (i for i in judged if (1 - slopes[i][0]) * sqrt(slopes[i][1]) > 3)
        worst = min(
            (i for i in judged if slopes[i][0] < 0 and off[i] < -4), key=off.__getitem__, default=None
        )
        if worst is None or 2 * len({*voters} - {worst}) <= len(at_first):
            break
        refused.add(worst)
    if len(voters) < 8:
        return refused, [1.0] * len(steps)
    if caps:
        slopes, levels = (
            [(v, p * c) for (v, p), c in zip(one, caps, strict=True)] for one in (slopes, levels)
        )
    limit, factor, middle = (3.5, 1, median) if lenient else (2, 0.8 if caps else 1, median_high)
    pairs = zip(*(spreads_off(one, voters, effect, middle) for one in (slopes, levels)), strict=True)
    return refused, [(limit / max(abs(a), abs(b) * factor, limit)) ** 3 for a, b in pairs]


def shares_beyond(steps, usual, beyond, penalty, effect, tiny, eliminated):
    """Return the shares of the weights beyond the usual ones that leave the model near enough."""
    kept, (precision, moment) = [1.0] * len(steps), summed(steps, usual, penalty)
    if not any(beyond):
        return kept
    solution, errors = cholesky(precision), 1.5**2
    if sum(weight > 0 and i not in tiny for i, weight in enumerate(usual)) < 8:
        errors = max(errors, sum(diagonal_of([*map(solution, summed(steps, usual, [0] * len(penalty))[0])])))
    centre, limit = (
        solution(moment),
        max(errors * effect, 0.1**2 * (precision[-1][-1] + dot(usual, eliminated))),
    )
    for _ in range(64):
        more = [*map(mul, kept, beyond)]
        matrix, right = summed([(precision, moment), *steps], [1, *more], [0] * len(penalty))
        theta = cholesky(matrix)(right)
        move = [new - old for new, old in zip(theta, centre, strict=True)]
        if (distance := dot(move, applied(precision, move))) <= 1.01 * limit:
            return kept
        pulls = [max(0, w * dot(gradient_of(one, theta), move)) for one, w in zip(steps, more, strict=True)]
        cut = min(0.5, 1 - limit / distance) / max(pulls)
        kept = [k * (1 - cut * p) for k, p in zip(kept, pulls, strict=True)]
    return [0.0] * len(steps)


def step_scores(
    steps,
    prior,
    basis,
    base,
    penalty,
    effect,
    trusted,
    full=(),
    caps=(),
    tiny=(),
    spared=(),
    rules=10,
    eliminated=(),
):
    """Return the Q16 score of each step; `prior` are the usual weights. Rules 7 add `full` and `caps`."""
    clipped, is_penalised = [1.0] * len(steps), has_ridge(basis)
    eliminated = eliminated or [0] * len(steps)
    claimed = [sqrt(sum(dot(row, row) for row in information)) for information, _ in steps]
    pulls = [sqrt(dot(g, g)) for g in (gradient_of(one, base) for one in steps)]
    for sizes, factor in ((claimed, 3), (pulls, 6)):
        weighted = [max(value, 1e-100) for value in map(mul, prior, sizes)]
        most = factor * median(value for value, weight in zip(weighted, prior, strict=True) if weight > 0)
        clipped = [min(share, most / value) for share, value in zip(clipped, weighted, strict=True)]

    def filtered(shares):
        weights, margin = [*map(mul, prior, shares)], 1.5 if rules >= 11 else 1
        return [
            *map(mul, shares, spectral_shares(steps, weights, penalty, 0.1 * bool(full), margin, eliminated))
        ]

    first, excused = filtered(clipped), [is_trusted and not is_penalised for is_trusted in trusted]
    at_base = (calibration(one, base, basis["intervals"])[0] for one in steps if rules >= 13)
    supporters = {i for i, (slope, precision) in enumerate(at_base) if precision > 0 and slope >= 1}
    refused, agreed = calibrated_shares(
        steps,
        [*map(mul, prior, first)],
        penalty,
        basis["intervals"],
        effect,
        excused,
        caps,
        rules >= 11,
        supporters,
    )
    agreed = [1.0 if i in spared else share for i, share in enumerate(agreed)]
    kept = [0 if i in refused else share for i, share in enumerate(map(mul, clipped, agreed))]
    kept = [1] * len(steps) if not is_penalised else first if kept == clipped else filtered(kept)
    if full and is_penalised:
        usual, beyond = (
            [*map(mul, kept, prior)],
            [k * (f - p) for k, f, p in zip(kept, full, prior, strict=True)],
        )
        more = map(mul, beyond, shares_beyond(steps, usual, beyond, penalty, effect, tiny, eliminated))
        kept = [(u + m) / f if f else k for u, m, f, k in zip(usual, more, full, kept, strict=True)]
    return [-ONE if i in refused else round(ONE * share) for i, share in enumerate(kept)]


def weighted_median(values, weights):
    pairs = sorted(zip(values, weights, strict=True))
    below = accumulate(weight for _, weight in pairs)
    return next(value for (value, _), part in zip(pairs, below, strict=True) if 2 * part >= sum(weights))


def usual_size(config, cases):
    """Return the size that the radii of a risk model's next secure sum are made for."""

    def reached(sizes):
        return sorted(sizes)[-1 - max(1, (len(sizes) - 1) // 3) :][0]

    if config["rules"] < 7:
        return sorted(cases)[(len(cases) - 1) // 2]
    stated = config["privacy"]["rows"] if config["rules"] >= 9 else 0
    return max(reached(cases), min(3 * stated // 2, reached([n for n in cases if 4 * n >= stated] or [0])))


def trainer_reputation(row):
    return (row[0] + ONE << 16) // (row[0] + row[1] + 4 * ONE)


def full_weights(cases, heard, usual, stated=0):
    """Return the Q16 weights under the largest limit at which all count up to four times as many cases."""
    members = [(n, vote if weight else 0) for n, vote, weight in zip(cases, heard, usual, strict=True)]
    most, limit = 4 * dot(cases, usual), 0
    for bit in reversed(range(max(cases).bit_length())):
        if sum(vote * min(n, limit + (1 << bit)) for n, vote in members) <= most:
            limit += 1 << bit
    limit = max(limit, 3 * stated // 2)
    return [
        max(u, min(ONE, ONE * limit // n) * vote >> 16) for (n, vote), u in zip(members, usual, strict=True)
    ]


def usual_weights(authors, config, turn, openings):
    """Return these members' reputations, influences, cases and usual weights."""
    rows = [turn["reputations"][i] if i < len(turn["reputations"]) else [0, 0] for i in authors]
    good = [max(0, min(ONE, (20 * trainer_reputation(row) - 5 * ONE) // 3)) for row in rows]
    heard = [share * min(ONE, row[0] // GROWTH) >> 16 for share, row in zip(good, rows, strict=True)]
    if not enough(
        (i for i, vote in zip(authors, heard, strict=True) if vote), authors, config["min_updates"]
    ):
        heard = [max(vote, ONE // 4) for vote in heard]
    cases = [openings[i]["n_samples"] for i in authors]
    cap = config["gates"]["sample_cap"] * weighted_median(cases, heard)
    usual = [min(ONE, cap // n) * vote >> 16 for n, vote in zip(cases, heard, strict=True)]
    return rows, heard, cases, usual


def scores_among(authors, config, turn, openings, blobs):
    """Return what computes the scores of these members' steps, shaken by a relative size."""
    rows, heard, cases, usual = usual_weights(authors, config, turn, openings)
    caps = [weight * ONE // max(1, vote) for weight, vote in zip(usual, heard, strict=True)]
    stated = config["gates"].get("stated_cases", 0)
    need(config["rules"] >= 9 or not stated, "a configuration with stated_cases needs rules 9")
    tiny = {i for i, n in enumerate(cases) if 4 * n < stated}
    weights = [usual, full_weights(cases, heard, usual, stated), caps] if config["rules"] >= 7 else [usual]
    prior, *sizes = each(lambda value: value / ONE, weights)
    summaries, updates = turned(read_step(blobs[openings[i]["update_hash"]]) for i in authors)
    votes = turned([*summary["ridge"], summary["design_effect"]] for summary in summaries)
    *ridge, effect = (weighted_median(said, heard) / ONE for said in votes)
    basis, least = config["basis"], trainer_reputation(config["genesis_reputation"])
    penalty = [ridge[column["group"]] + 1e-3 for column in basis["columns"]] + [1e-3] * basis["intervals"]
    base = [
        v / 2 ** config["theta_scale"]
        for v in struct.unpack_from(f"<{len(penalty)}q", blobs[turn["base"]], 48)
    ]
    trusted = [trainer_reputation(row) > least for row in rows]
    held = [{*range(len(basis["encodings"]))} - {*summary["absent"]} for summary in summaries]
    pairs = combinations(range(len(basis["encodings"])) if config["rules"] >= 9 else (), 2)
    holders = ([i for i, own in enumerate(held) if {*pair} <= own] for pair in pairs)
    spared = {found[0] for found in holders if len(found) == 1}
    eliminated = []
    if config["rules"] >= 13 and basis["site_intercepts"]:
        counts = zip(summaries, cases, strict=True)
        eliminated = [ONE * summary["events"] * summary["non_events"] // n / ONE for summary, n in counts]

    @cache
    def scores(seed=0, size=0.0):
        def shaken(value):
            return value / 2**80 * (1 + size * random.uniform(-1, 1))

        random = Random(seed)
        steps = [(evenly(each(shaken, matrix)), [*map(shaken, moment)]) for matrix, moment, _ in updates]
        return step_scores(
            steps,
            prior,
            basis,
            base,
            penalty,
            effect,
            trusted,
            *sizes,
            tiny=tiny,
            spared=spared,
            rules=config["rules"],
            eliminated=eliminated,
        )

    return scores


def are_near(ours, theirs, tolerance):
    return all(abs(a - b) <= tolerance for a, b in zip(ours, theirs, strict=True))


def check_scores(turn, config, evidence, manifest, openings, blobs):
    """Return for each validator whether its scores "follow" from the steps, are "false" or only "signed"."""
    among = cache(lambda authors: scores_among(authors, config, turn, openings, blobs))
    sealed = {item["index"] for item in evidence["leaves"]}
    sealed |= {event["index"] for event in turn["steps"] if event["name"] == "Forced"}
    found, true = {}, {}
    for item in evidence["reveals"]:
        who, told = item["index"], {i: s for i, s in enumerate(item["scores"]) if s not in NOT_SCORED}
        found[who], true[who] = "signed", told
        try:
            ours = among((*told,))() if told else []
        except NO_FLOATS:  # a payload is missing, or floats cannot solve with it
            continue
        if are_near(ours, told.values(), TOLERANCE):
            found[who] = "follow"
        elif all(item["scores"][i] == min(NOT_SCORED) for i in sealed - {*openings}) and is_stable_in_floats(
            among((*told,))
        ):
            found[who], true[who] = "false", dict(zip(told, ours, strict=True))
    liars = [who for who, kind in found.items() if kind == "false"]
    if enough(liars, turn["committee"], faults_of(turn["committee"]) + 1):
        for i, verdict in enumerate(manifest["verdicts"]):
            said, score = [own[i] for who, own in true.items() if who != i and i in own], verdict["score"]
            need(
                score is None or min(said) - TOLERANCE <= score <= max(said) + TOLERANCE,
                f"committee members {liars} signed false scores in round {turn['number']}: member {i} got "
                f"{score}, and the updates give {said}; do not use the models from this round on",
            )
    return found


def is_stable_in_floats(scores):
    """Whether scores stay when their steps are shaken, both ways and by far more than rounding does."""
    try:
        shaken = (scores(seed, size) for seed in range(4) for size in (2**-36, -(2**-36)))
        return all(are_near(found, scores(), TOLERANCE // 2) for found in shaken)
    except NO_FLOATS:
        return False


def told_of_scores(found):
    """Yield the lines on the results of `check_scores` by round."""
    by_kind = {"follow": [], "false": [], "signed": []}
    for at, kinds in found.items():
        for who, kind in kinds.items():
            by_kind[kind].append(f"member {who} in round {at}")
    if following := len(by_kind["follow"]):
        yield (
            "PASS",
            f"{following} score vectors follow from the updates they score, within {TOLERANCE} of {ONE}",
        )
    if liars := ", ".join(by_kind["false"]):
        yield "NOTE", f"false scores of {liars}; `ledgerfed audit verify` tells whether they changed a weight"
    if unknown := ", ".join(by_kind["signed"]):
        yield (
            "SKIPPED",
            f"the scores of {unknown} are only signed: they rest on a missing update, or on rounding",
        )


# --- networks: from shards of differences to shards of a model -------------------------------------------


def signed_values(data, width):
    return [int.from_bytes(part, "little", signed=True) for part in chunks(data, width)]


def write_shard(values):
    width = max(max(values, default=0), ~min(values, default=0)).bit_length() // 8 + 1
    return bytes([width]) + b"".join(value.to_bytes(width, "little", signed=True) for value in values)


def read_positions(data, total, size):
    """Return so many positions below a size from their Elias-Fano code, and the bytes behind it."""
    if not total:
        return [], data
    low = (size // total).bit_length() - 1
    upper = total + (size - 1 >> low)
    length = (upper + low * total + 7) // 8
    bits = f"{int.from_bytes(data[:length], 'little'):0{8 * length}b}"[::-1]
    marks = [place for place in range(upper) if bits[place] == "1"]
    lows = (bits[upper + i : upper + low * total : total][::-1] or "0" for i in range(total))
    return [
        mark - i << low | int(own, 2) for (i, mark), own in zip(enumerate(marks), lows, strict=True)
    ], data[length:]


def read_difference(data, size):
    """Return the values in a shard of an update."""
    (total, width), rest, positions = struct.unpack_from("<IB", data), data[5:], range(size)
    if 2 * total <= size:
        positions, rest = read_positions(rest, total, size)
    mantissas, end = [0] * size, width * len(positions)
    for place, mantissa in zip(positions, signed_values(rest[:end], width), strict=True):
        mantissas[place] = mantissa
    blocks = chunks(mantissas, 256)
    for block, shift in zip(filter(any, blocks), rest[end:], strict=True):
        block[:] = [mantissa << shift for mantissa in block]
    return [value for block in blocks for value in block]


def single(number):
    """Return a float or a fraction rounded half to even to 24 significant bits.

    A float64 has more than twice as many, so rounding its sum, product, quotient or root again is exact.
    """
    shift = 24 - frexp(number)[1]
    return ldexp(round(number * 2**shift if shift >= 0 else number / 2**-shift), -shift)


def moment_code(moment):
    size = struct.unpack("<i", struct.pack("<f", abs(moment)))[0] if abs(moment) >= 2.0**-126 else 0
    return -size if moment < 0 else size


def moment_of(code):
    return struct.unpack("<f", struct.pack("<I", abs(code) | (code < 0) << 31))[0]


def server_optimizer(settings, number, scale):
    """Return the function of a step and the moments' codes that gives the move and their new codes."""
    name, given = settings["name"], {key: Fraction(text) for key, text in settings.items() if key != "name"}
    need(name in ("fedavgm", "fedadam", "fedyogi", "fedadagrad"), f"{name!r:.40} is no server optimiser")
    betas = given.get("server_momentum", given.get("beta_1", 0)), given.get("beta_2", 0)
    rate, powers = given["server_learning_rate"], (1 << 128, 1 << 128)
    if name == "fedadam":
        for bit in f"{number + 1:b}":
            powers = [int((p * p >> 128) * beta ** int(bit)) for p, beta in zip(powers, betas, strict=True)]
        rate *= Fraction(isqrt((1 << 128) - powers[1] << 128), (1 << 128) - powers[0])
    rate, tau, b1, b2, c1, c2 = map(single, (rate, given.get("tau", 0), *betas, *(1 - b for b in betas)))

    def moved(step, first=0, second=0):
        d, m, v = single(ldexp(step, -scale)), single(b1 * moment_of(first)), moment_of(second)
        if name == "fedavgm":
            m = single(m + d)
            return round(ldexp(single(rate * m), scale)), moment_code(m)
        m, square = single(m + single(c1 * d)), single(d * d)
        gain = single(c2 * square)
        if name == "fedyogi":
            gain *= (v < square) - (v > square)
        v = single((single(b2 * v) if name == "fedadam" else v) + gain)
        move = single(single(rate * m) / single(single(sqrt(v)) + tau))
        return round(ldexp(move, scale)), moment_code(m), moment_code(v)

    return moved


def evenly_among(ranges, most):
    """Return at most so many evenly spaced positions of these ranges."""
    starts = [0, *accumulate(map(len, ranges))]
    count = min(starts[-1], most)
    ordinals = (k * starts[-1] // count for k in range(count))
    return [ranges[at := bisect_right(starts, ordinal) - 1][ordinal - starts[at]] for ordinal in ordinals]


class Network:
    """The shards of the model in force, which each round computes anew; those of updates stay on the disk."""

    def __init__(self, path, sizes, config, first):
        self.path, self.sizes, self.used, self.basis = path, sizes, set(), config["basis"]
        self.width, self.schema = config["width"], H(canonical(self.basis))
        self.limit = 5 + 6 * min(self.basis["shard_size"], self.width)
        ends = [*accumulate(prod(tensor["shape"]) for tensor in self.basis["tensors"])]
        same("the number of values", ends[-1], self.width)
        pairs = [*zip(self.basis["tensors"], pairwise([0, *ends]), strict=True)]
        self.statistics = [span for tensor, span in pairs if "statistic" in tensor]
        self.variances = [span for tensor, span in pairs if tensor.get("statistic") == "variance"]
        self.moments = {}
        descended = [range(*span) for t, span in pairs if "float" in t["dtype"] and "statistic" not in t]
        self.sample = evenly_among(descended, min(1 << 15, self.basis["shard_size"]))
        self.halves = [span for tensor, span in pairs if tensor["dtype"] == "float16"]
        with zipfile.ZipFile(path) as archive:
            begun = [self.read(archive, digest) for digest in self.held(first)]
        self.shards, self.steps = begun[: len(self.basis["initial"])], begun[len(self.basis["initial"]) :]

    def held(self, digests):
        for digest in digests:
            need(digest in self.sizes, f"the shard {digest.hex()} is missing")
            need(self.sizes[digest] <= self.limit, f"the shard {digest.hex()} is too large")
        self.used |= {*digests}
        return digests

    def read(self, archive, digest):
        return archive.read(f"shards/{digest.hex()}")

    def named(self, config, opening, payload):
        """Return the hashes of an update's shards; none if its payload is not one of this federation."""
        kinds, size = (b"LFV1", b"LFV2") if "rules" in config else (b"LFV1",), 8 + 32 * len(self.shards)
        heads = [kind + struct.pack("<I", self.width) for kind in kinds]
        fits = payload[:8] in heads and len(payload) == size <= config["gates"]["max_payload_bytes"]
        return self.held(chunks(payload[8:], 32) if fits and opening["schema"] == self.schema else [])

    def advance(self, config, manifest, openings, blobs):
        """Move the model by the certified weights of a round's updates, and return its hash."""
        named = {i: self.named(config, item, blobs[item["update_hash"]]) for i, item in openings.items()}
        weights = {
            verdict["index"]: verdict["weight"] for verdict in manifest["verdicts"] if verdict["weight"]
        }
        rule, n, step = manifest["aggregation"]["rule"], len(weights), self.basis["shard_size"]
        due = "mean" if is_unanimous(config) and rule == "mean" and n <= 2 else config["aggregation"]["rule"]
        same(f"the rule of round {manifest['round']}", rule, due)
        trim = {"median": (n - 1) // 2, "trimmed-mean": max(n >= 3, (n - 1) // 3)}.get(rule)

        def move(column):
            if trim is None:
                return half_even(dot(weights.values(), column), ONE)
            scaled = sorted(
                half_even(w * value, ONE) for w, value in zip(weights.values(), column, strict=True)
            )
            return half_even(sum(scaled[trim : n - trim]), n - 2 * trim)

        settings = config["training"].get("optimizer")
        optimizer = settings and server_optimizer(settings, manifest["round"], self.basis["scale"])
        sampled = []
        with zipfile.ZipFile(self.path) as archive:
            for k, shard in enumerate(self.shards):
                before = signed_values(shard[1:], shard[0])
                updates = [read_difference(self.read(archive, named[i][k]), len(before)) for i in weights]
                moves = [*map(move, zip(*updates, strict=True))]
                if optimizer:
                    moves = self.optimized(optimizer, k, moves)
                values = [within(old + by, 1 << 44) for old, by in zip(before, moves, strict=True)]
                for start, end in self.halves:
                    part = slice(max(0, start - k * step), max(0, end - k * step))
                    values[part] = [within(value, 65504 << self.basis["scale"]) for value in values[part]]
                for start, end in self.variances:
                    for at in range(max(0, start - k * step), min(len(values), end - k * step)):
                        values[at] = before[at] if values[at] < 0 else values[at]
                self.shards[k] = write_shard(values)
                here = (at % step for at in self.sample if at // step == k)
                sampled += [within(values[at] - before[at], 1 << 44) for at in here]
        memory = 0 if "public" in self.basis else config["gates"].get("step_memory", 0)
        self.steps = [*self.steps, write_shard(sampled)][-memory:] if memory else []
        state = [shard for moment in zip(*self.moments.values(), strict=True) for shard in moment]
        return H(network_model(config, n, map(H, [*self.shards, *state, *self.steps])))

    def optimized(self, optimizer, k, steps):
        """Return the moves that the server optimiser makes of shard k's steps, and keep its new moments."""
        first = k * self.basis["shard_size"]
        plain = {
            at - first
            for start, end in self.statistics
            for at in range(max(start, first), min(end, first + len(steps)))
        }
        before = [signed_values(shard[1:], shard[0]) for shard in self.moments.get(k, [])]
        taken = [0 if at in plain else step for at, step in enumerate(steps)]
        moves, *after = zip(*map(optimizer, taken, *before), strict=True)
        self.moments[k] = [*map(write_shard, after)]
        return [steps[at] if at in plain else move for at, move in enumerate(moves)]


def method_of(config):
    """Return the name of a network's server optimiser and its `proximal_mu`, which no epoch changes."""
    training = config.get("training", {})
    need("optimizer" not in training or "predecessor" not in config, "a successor has no server optimiser")
    return [training.get("optimizer", {}).get("name"), training.get("proximal_mu")]


def check_scoring(config):
    """Check a network's scoring loss, exempt members and classes, which came with rules 10."""
    training, basis = config["training"], config["basis"]
    for key, part in (("scoring_loss", training), ("exempt", training), ("classes", basis)):
        need(key not in part or config["rules"] >= 10, f"a network with {key} needs rules 10")
    if "scoring_loss" in training:
        same("the scoring_loss that a configuration names", training["scoring_loss"], "refitted")
        need("public" not in basis, "members that distil have no scoring_loss")
    if "exempt" in training:
        bounded = [-1, *training["exempt"], 1 << config["depth"]]
        ascends = all(low < high for low, high in pairwise(bounded))
        need(training["exempt"] and ascends, "the exempt members are no ascending registry indices")


def has_lapsed(verdict):
    return verdict["reason"] != "admitted" and (
        verdict["reason"] != "not-drawn" or "lapsed" in verdict["measures"]
    )


def drawn_members(config, at, members, last):
    """Return who trains in the round `at`; `last` is the manifest of the certified round before it."""
    fraction = config["training"].get("fraction", ONE)
    if fraction == ONE:
        return {*range(members)}
    reliable = {*range(members)} if last is None else set()
    for verdict, row in zip(last["verdicts"], last["reputations"], strict=True) if last else ():
        good = max(0, min(ONE, (20 * trainer_reputation(row) - 5 * ONE) // 3))
        if good * min(ONE, row[0] // GROWTH) >> 16 and not has_lapsed(verdict):
            reliable.add(verdict["index"])
    size = max(config["min_updates"], (fraction * len(reliable) + ONE // 2) // ONE)
    size <<= min(20, at - 1 - (last["round"] if last else 0))
    seed = b"LF1D" + H(canonical(config["basis"])) + words(at)
    order = sorted(range(members), key=lambda index: H(seed + words(index)))
    before = accumulate((index in reliable for index in order), initial=0)
    return {index for index, count in zip(order, before, strict=False) if count < size}


def check_course(turn, config, manifest, openings, blobs):
    """Check who was drawn for a network's round, and what its verdicts say for early stopping."""
    last = None if turn["last"] == EMPTY else document(blobs[turn["last"]])
    trainers = drawn_members(config, turn["number"], len(manifest["verdicts"]), last)
    lasting = ("first_claim", *HARM_RECORD) if "scoring_loss" in config["training"] else ("first_claim",)
    for index, verdict in enumerate(manifest["verdicts"]):
        reason, who = verdict["reason"], f"member {index} in round {turn['number']}"
        if reason[:2] not in ("V1", "V2"):
            same(f"the draw of {who}", reason != "not-drawn", index in trainers)
        if reason == "admitted":
            has_stalled = blobs[openings[index]["update_hash"]].startswith(b"LFV2")
            due = config["training"].get("patience", 0) if has_stalled else None
            same(f"the bit for early stopping of {who}", verdict["measures"].get("stalled"), due)
        elif reason == "not-drawn":
            carried = {}
            for old in last["verdicts"][index : index + 1] if last else ():
                stalled = {name: value for name, value in old["measures"].items() if name == "stalled"}
                carried = {"lapsed": 1} if has_lapsed(old) else stalled
                carried |= {name: value for name, value in old["measures"].items() if name in lasting}
            same(f"the verdict on {who}", [verdict["weight"], verdict["measures"]], [0, carried])
            earned = turn["reputations"][index][:2] if index < len(turn["reputations"]) else [0, 0]
            same(f"the reputation of {who}", manifest["reputations"][index][:2], earned)


def network_model(config, contributors, shards):
    head = b"LFN1" + H(canonical(config["basis"])) + struct.pack("<II", contributors, config["width"])
    return head + b"".join(shards)


def first_model(config):
    """Return the hash of a federation's first model, and those of its shards if it is a network."""
    if config["exchange"] == "sum":
        return H(model_of_plan(config, 0, {"sizes": [], "sums": [], "asks": [], "tables": []})), []
    d, is_network = config["width"], config["exchange"] == "vector"
    if "predecessor" in config:
        model = config["predecessor"]["model"]
        return H(model), chunks(model[44:], 32) if is_network else []
    if is_network:
        return H(network_model(config, 0, config["basis"]["initial"])), config["basis"]["initial"]
    prior = [int(config["prior"]) * (a == b) for a in range(d) for b in range(a, d)]
    return model_hash(config, 0, [0] * d, prior[:1] if config["exchange"] == "predictions" else prior), []


# --- secure sums: proofs, rosters and totals -------------------------------------------------------------


def shake(size, label, *parts):
    framed = (len(part).to_bytes(8, "big") + part for part in (label.encode(), *parts))
    return hashlib.shake_256(b"LFH1" + b"".join(framed)).digest(size)


def numbers(data, size):
    return [*map(number, chunks(data, size))]


@cache
def generator(i):
    tries = (b"\x02" + shake(32, "generator", words(i, k)) for k in count())
    return next(point for point in tries if keys.pubkey_verify(point))


def opens(values, terms):
    """Whether the commitment to the values, the blinding first, is a sum of factors times points."""
    pairs = [(v % ORDER, generator(i)) for i, v in enumerate(values)] + [(-k % ORDER, p) for k, p in terms]
    factors, points = [k for k, _ in pairs if k], [point for k, point in pairs if k]
    return not points or keys.pubkey_tweak_mul_sum(points, factors) is None


def equations_of(terms, blocks, degree, member, public):
    """Return a member's commitments, and the three equations of its proof as arguments of `opens`."""
    committed, proof = public[: 33 * (degree + 1)], public[33 * (degree + 1) :]
    statement, commitments = shake(32, "statement", terms, words(member), committed), chunks(committed, 33)
    return commitments, bound_equations(statement, blocks, member, commitments, proof)


def nearness_equations(terms, holders, member, claim, proof):
    """Return the equations of a proof that |2x - S| is within a radius, for x behind a commitment."""
    commitment, total, blocks = claim
    spelled = words(member, *(value % ORDER for value in total))
    statement = shake(32, "nearness", named_terms(terms, holders, blocks), spelled, commitment)
    need(not opens([0, *total], [(2, commitment)]), f"member {member} proves nearness of no point")
    (za, (first, (e, _))), *others = bound_equations(statement, blocks, member, [commitment], proof)
    moved = [answer + e * value for answer, value in zip_longest(za, [0, *total], fillvalue=0)]
    return [(moved, [first, (2 * e, commitment)]), *others]


def bound_equations(statement, blocks, member, commitments, proof):
    """Return the three equations of a proof that the first commitment holds blocks within their radii."""
    n = sum(size for size, _ in blocks)
    m = n + 9 * len(blocks)
    same(f"the length of member {member}'s proof", len(proof), 165 + 1792 + 32 * (m + 131))
    d, a, b, t0, t1 = points = chunks(proof[:165], 33)
    shown, (*answers, tau) = proof[165 : 165 + 1792], numbers(proof[165 + 1792 :], 32)
    is_formed = all(map(keys.pubkey_verify, commitments + points)) and max(tau, *answers) < ORDER
    need(is_formed, f"the proof of member {member} is malformed")
    drawn = numbers(shake(16 * (128 + len(blocks)), "fold", statement + d, shown), 16)
    rho, gamma = drawn[:128], drawn[128:]
    e = number(shake(48, "challenge", statement, d + a + b + t0 + t1 + shown)) % ORDER
    za, zb = answers[: n + 1], answers[n + 1 :]
    z, subsets = za[1:] + zb[1:], []
    for strip in chunks(shake(16 * m, "subsets", statement + d), m):
        by_byte = [0] * 256
        for byte, answer in zip(strip, z, strict=False):
            by_byte[byte] += answer
        subsets += [sum(total for byte, total in enumerate(by_byte) if byte >> bit & 1) for bit in range(8)]
    of_block = [g for g, (size, _) in zip(gamma, blocks, strict=True) for _ in range(size)]
    of_block += [g for g in gamma for _ in range(9)]
    value = dot(of_block, (answer * answer for answer in z)) + e * (dot(rho, subsets) + dot(rho, z[m:]))
    value -= e * e * (dot(gamma, (radius**2 for _, radius in blocks)) + dot(rho, numbers(shown, 14)))
    sides = [(1, a), (e, commitments[0])], [(1, b), (e, d)], [(1, t0), (e, t1)]
    return [*zip((za, zb, [tau, value]), sides, strict=True)]


def all_hold(equations):
    """Whether equations hold; they are added with secret weights, which a false one passes once in 2^128."""
    values, terms = [0] * max(len(own) for own, _ in equations), []
    for own, points in equations:
        weight = secrets.randbits(128)
        values[: len(own)] = [total + weight * value for total, value in zip(values, own, strict=False)]
        terms += [(weight * factor, point) for factor, point in points]
    return opens(values, terms)


def check_roster(turn, evidence, roster, terms, home):
    """Check the receipts and signatures behind a roster with this hash, and those of a second one."""
    opened, committee, what = evidence["opened"], turn["committee"], f"the roster of round {turn['number']}"
    faults, registered = faults_of(committee), range(len(turn["members"]))
    same(f"the order of {what}", opened["roster"], sorted({*opened["roster"]}))
    need(
        enough(opened["roster"], registered, max(turn["least"], 2 * faults + 1)),
        f"{what} has too few members",
    )
    for member in opened["roster"]:
        receipts = [item["index"] for item in evidence["reveals"] if item["scores"][member] == ONE]
        need(
            enough(receipts, committee, degree_of(committee) + 1),
            f"member {member} is on {what} with {len(receipts)} receipts",
        )
    signers = [vote["index"] for vote in opened["votes"]]
    quorum(signers, committee, set(), what)
    need(all(vote["roster"] == roster for vote in opened["votes"]), f"somebody signed another than {what}")
    for vote in opened["double_votes"]:
        need(
            vote["index"] in signers and vote["roster"] != roster,
            "a holder is falsely accused of two rosters",
        )
    for vote in opened["votes"] + opened["double_votes"]:
        who = signer(home, ROSTER, terms + vote["roster"], vote["signature"])
        same(f"who signed {what}", who, turn["members"][vote["index"]])


def named_terms(context, holders, blocks):
    return shake(32, "terms", context, words(holders, *(value for block in blocks for value in block)))


def batch_context(turn, home):
    holders = b"".join(turn["members"][index] for index in turn["committee"])
    return H(
        b"\x02LF1B" + home + words(turn["batch"]) + turn["rules"] + turn["base"] + turn["last"] + holders
    )


def read_entry(turn, config, terms, opening, blobs, due=b"LFH1"):
    """Return the votes of an entry for these terms, and what follows them: proofs, or open values."""
    entry, whose = (
        blobs[opening["update_hash"]],
        f"member {opening['index']}'s entry in round {turn['number']}",
    )
    magic, told, votes = struct.unpack_from("<4s32sH", entry)
    found = [magic, told, opening["base_model"], opening["schema"]]
    same(f"the batch of {whose}", found, [due, terms, turn["base"], H(canonical(config["basis"]))])
    return [*struct.unpack_from(f"<{votes}q", entry, 38)], entry[38 + 8 * votes :]


def check_sum(turn, config, blocks, evidence, openings, blobs, home, own_blocks=None, claims=None):
    """Check that a total is the sum of bounded updates over a signed roster; return their declared cases.

    In repeated sums, members prove their `own_blocks`, and in a test their `claims` of nearness, by index.
    """
    opened, committee, at = evidence["opened"], turn["committee"], f"round {turn['number']}"
    context, degree = batch_context(turn, home), degree_of(committee)
    terms = named_terms(context, len(committee), blocks)
    roster = H(b"\x02LF1O" + b"".join(words(i, openings[i]["update_hash"]) for i in opened["roster"]))
    check_roster(turn, evidence, roster, terms, home)
    commitments, equations = [], []
    for member in opened["roster"]:
        _, public = read_entry(turn, config, terms, openings[member], blobs, b"LFH2" if claims else b"LFH1")
        if claims:
            end = 4 + int.from_bytes(public[:4], "little")
            equations += nearness_equations(terms, len(committee), member, claims[member], public[4:end])
            public = public[end:]
        has_cases = own_blocks or openings[member]["n_samples"] >= config["privacy"]["min_cases"]
        need(has_cases, f"member {member} has too few cases")
        bounds = own_blocks[member] if own_blocks else blocks
        own, more = equations_of(named_terms(context, len(committee), bounds), bounds, degree, member, public)
        commitments, equations = [*commitments, own], equations + more
    need(all_hold(equations), f"a member on the roster of {at} has a false proof")
    total, blinding = opened["total"], number(opened["blinding"])
    same(f"the length of the total of {at}", len(total), sum(size for size, _ in blocks))
    is_sum = opens([blinding, *total], [(1, own[0]) for own in commitments])
    need(is_sum and blinding < ORDER and -min(total) < 1 << 53, f"the total of {at} is not its roster's sum")
    for part in opened["false_parts"]:
        who = signer(home, PART, terms + roster + H(part["share"]), part["signature"])
        same("who signed a false share", who, turn["members"][part["index"]])
        share, x = numbers(part["share"], 32), committee.index(part["index"]) + 1
        same("the length of a false share", len(part["share"]), 32 * (len(total) + 1))
        if max(share) < ORDER:
            is_right = opens(share, [(x**k, point) for own in commitments for k, point in enumerate(own)])
            need(not is_right, f"holder {part['index']} is accused of a share that is right")
    return [openings[member]["n_samples"] for member in opened["roster"]]


def before_sum(config, model, last):
    """Return what a model and a manifest leave for the next sum."""
    d, sums = config["width"], last.get("sums", {"opened": 0, "totals": [], "state": []})
    contributors, *values = struct.unpack_from(f"<I4x{d * (d + 3) // 2}q", model, 40)
    base = {"hash": H(model), "contributors": contributors, "theta": values[:d], "precision": values[d:]}
    return base | sums | {"fit": last.get("fit")}


def after_sum(base, cases):
    """Return what every sum remembers, but for its batch and roster."""
    counts = {"cases": min(sum(cases), LARGEST), "opened": base["opened"] + 1}
    return counts | {"totals": base["totals"], "state": []}


def next_sum(config, model, last):
    """Return the blocks of the sum after a model and a manifest, and what makes an outcome of its total."""
    base = before_sum(config, model, last)
    blocks, advance = task_of(config, base)(config, base)

    def outcome(total, cases):
        model, fit, remembered = advance(total, cases)
        return model, fit, after_sum(base, cases) | remembered

    return blocks, outcome


def secure_sum(turn, config, evidence, manifest, openings, blobs, home):
    """Check a round's sum, and return the model and the fit that follow from it."""
    last = document(blobs[turn["last"]]) if any(turn["last"]) else {}
    if "steps" in config["privacy"] and not are_units_due(config, last.get("sums", {})):
        descent = Descent(config, turn["rules"], before_sum(config, blobs[turn["base"]], last))
        return descent_sum(turn, descent, evidence, manifest, openings, blobs, home)
    blocks, advance = next_sum(config, blobs[turn["base"]], last)
    cases, opened = check_sum(turn, config, blocks, evidence, openings, blobs, home), evidence["opened"]
    model, fit, remembered = advance(opened["total"], cases)
    found = {"batch": turn["batch"], "roster": opened["roster"], **remembered}
    same(f"what round {turn['number']} remembers of its sums", found, manifest["sums"])
    weights = {v["index"]: v["weight"] for v in manifest["verdicts"] if v["reason"] == "admitted"}
    admitted = [(member, ONE) for member in opened["roster"] if member not in turn["faulted"]]
    same("the admitted members", [*weights.items()], admitted)
    return model, fit


# --- secure sums: from a total to a model, in integers; matrices are lists of rows at scale 2^-40 --------

UNIT, RADIUS = 1 << 40, 1 << 24


def each(function, *matrices):
    return [[*map(function, *rows)] for rows in zip(*matrices, strict=True)]


def turned(matrix):
    return [[*column] for column in zip(*matrix, strict=True)]


def product(left, right):
    columns = turned(right)
    return [[dot(row, column) for column in columns] for row in left]


def evened(matrix):
    return each(lambda a, b: a + b >> 1, matrix, turned(matrix))


def diagonal_of(matrix):
    return [row[i] for i, row in enumerate(matrix)]


def with_diagonal(matrix, values):
    return [[*row[:i], values[i], *row[i + 1 :]] for i, row in enumerate(matrix)]


def from_upper(upper, d, scale=40):
    rest = iter(upper)
    rows = [[0] * i + [next(rest) << 40 >> scale for _ in range(i, d)] for i in range(d)]
    return [[rows[min(i, j)][max(i, j)] for j in range(d)] for i in range(d)]


def within(value, most):
    return max(-most, min(value, most))


class Factor:
    """The Cholesky factor G of a matrix, or of its first columns and its diagonal, in fixed point."""

    def __init__(self, matrix, diagonal=None):
        diagonal, self.rows = [max(1, value) for value in diagonal or diagonal_of(matrix)], []
        halves = [(value.bit_length() + 1) // 2 for value in diagonal]
        for i, given in enumerate(matrix):
            row, left = [], diagonal[i] << 58 >> 2 * halves[i]
            for j, value in enumerate(given[:i]):
                rest = within(value << 58 >> halves[i] + halves[j], 1 << 58) - dot(row, self.rows[j])
                row.append(within(rest // self.rows[j][j], isqrt(left)))
                left -= row[j] ** 2
            self.rows.append(row + [max(1 << 14, isqrt(left))] * (i < len(given)))
        self.shifts = [half + 20 for half in halves]

    def times(self, matrix):
        lines = zip(product(self.rows, matrix), self.shifts, strict=True)
        return [[value << shift >> 69 for value in line] for line, shift in lines]

    def under(self, matrix):
        """G^-1 matrix."""
        solved = [[] for _ in matrix[0]]
        for row, shift, line in zip(self.rows, self.shifts, matrix, strict=True):
            for column, value in zip(solved, line, strict=True):
                column.append(((value << 69 >> shift) - dot(row, column)) // row[-1])
        return turned(solved)

    def solution(self, vector):
        """(G Gᵀ)^-1 vector."""
        x = [value << 58 for (value,) in self.under([[value] for value in vector])]
        for i, row in reversed([*enumerate(self.rows)]):
            x[i] //= row[i]
            x[:i] = [value - x[i] * part for value, part in zip(x[:i], row, strict=False)]
        return [value << 40 >> shift + 29 for value, shift in zip(x, self.shifts, strict=True)]

    def square(self, first=0):
        """G Gᵀ, of the rows from the first on."""
        rows = [*zip(self.rows, self.shifts, strict=True)][first:]
        return [[dot(a, b) << s + t >> 98 for b, t in rows] for a, s in rows]


def floored(matrix, expected, share):
    """Raise a matrix to a Q16 share of the expected one in every direction (Newton-Schulz)."""
    excess = each(lambda value, usual: value - usual * share // ONE, matrix, expected)
    norm = isqrt(sum(dot(row, row) for row in excess)) + 1
    sign = unit = each(lambda value: (value << 29) // norm, excess)
    for _ in range(28):
        cube = product(each(lambda value: value >> 29, product(sign, sign)), sign)
        sign = evened(each(lambda s, c: 3 * s - (c >> 29) >> 1, sign, cube))
    below = each(lambda u, p: u - (p >> 29), unit, product(unit, sign))
    return each(lambda value, a, b: value - ((a + b) * norm >> 31), matrix, below, turned(below))


def slopes_of(total, radii, metric, expected, floor, probes=None):
    """Return the gradient and the information behind the first two blocks of a total."""
    d, factor = len(metric), Factor(metric)
    sent = [value * radii[k >= d] * UNIT // (ONE * RADIUS) for k, value in enumerate(total)]
    gradient = [value for (value,) in factor.times([[value] for value in sent[:d]])]
    if probes is None:
        claimed = from_upper(sent[d:], d)
        claimed = with_diagonal(each(lambda value: value * ONE // 92681, claimed), diagonal_of(claimed))
        centre = evened(factor.under(turned(factor.under(expected))))
        whitened = floored(each(int.__add__, centre, claimed), centre, floor)
        return gradient, evened(factor.times(turned(factor.times(whitened))))
    k, across = len(probes[0]), turned(probes)
    *claimed, extra = turned(chunks(sent[d : d + d * (k + 1)], k + 1))
    lengths = [isqrt(max(1, value) << 40) for value in diagonal_of(product(across, product(metric, probes)))]
    usual = each(lambda value, length: value * UNIT // length, product(expected, probes), [lengths] * d)
    seen = each(int.__add__, usual, factor.times(turned(claimed)))
    core, least = (
        evened(
            each(lambda value, length: value * UNIT // length, product(across, rows), turned([lengths] * k))
        )
        for rows in (seen, usual)
    )
    core, triples = (
        floored(core, least, floor),
        zip(diagonal_of(expected), diagonal_of(metric), extra, strict=True),
    )
    diagonal = [max(own + (unit * more >> 40), own * floor // ONE) for own, unit, more in triples]
    information = Factor(core + seen, diagonal_of(core) + diagonal).square(k)
    return gradient, with_diagonal(information, [*map(max, diagonal, diagonal_of(information))])


def stepped(config, theta, precision, gradient):
    """Return coefficients and precision, on the model's grids, after a Newton step."""
    d, scale, places = len(theta), config["precision_scale"], config["theta_scale"]
    square = Factor(each(lambda value: within(value, 1 << 100 >> scale), precision)).square()
    loaded = [value + (value >> 26) + (d * UNIT >> scale) + d for value in diagonal_of(square)]
    upper = [value << scale >> 40 for i, row in enumerate(with_diagonal(square, loaded)) for value in row[i:]]
    moves, most = Factor(from_upper(upper, d, scale)).solution(gradient), 1 << min(12 + places, 62)
    return [within(old + (move << places >> 40), most) for old, move in zip(theta, moves, strict=True)], upper


def from_zero(total, members, most):
    return ((total + members * RADIUS) * most + RADIUS) // (2 * RADIUS)


def units_task(config, base):
    """Return the blocks of the next sum, and what makes model, fit and memory of its total and its cases."""
    features = {(c["modality"], c["feature"]) for c in config["basis"]["columns"] if c.get("coarse")}

    def advance(total, cases):
        totals = [members := len(cases)]
        for share, mean, square in chunks(total, 3):
            totals += [share // 4 + members * ONE // 2, mean // 2, square + members * 4 * ONE]
        return base["hash"], None, {"totals": totals}

    return [(3, 6 * ONE)] * len(features), advance


def first_step(gradient, information, ridge):
    """Return the intercept that the first step starts from, and the gradient and information there."""
    quarter = max(1, information[-1][-1])
    rate = UNIT // 2 + within(gradient[-1] * UNIT // (4 * quarter), UNIT // 2 - UNIT // 256)
    variance, gradient, x = rate * (UNIT - rate) >> 40, [*gradient[:-1], 0], abs(2 * rate - UNIT)
    information = each(lambda value: value * 4 * variance >> 40, information)
    plain = Factor(each(int.__add__, ridge, information)).solution(gradient)
    explained = dot(plain, [dot(row, plain) for row in information]) // (4 * quarter * UNIT)
    left = UNIT - min(UNIT // 2, max(0, explained))
    spread = (UNIT - left << 80) // (left * variance)
    powers = accumulate(range(511), lambda power, _: power * x * x >> 80, initial=x)
    logit = 2 * sum(power // (2 * k + 1) for k, power in enumerate(powers))
    intercept = (logit if 2 * rate >= UNIT else -logit) + (rate - UNIT // 2) * spread // (UNIT + spread // 4)
    return intercept, gradient, each(lambda value: value * left >> 40, information)


def risk_task(config, base):
    """As `units_task`, for a Newton step of logistic regression on a new batch."""
    basis, privacy, d, scale = config["basis"], config["privacy"], config["width"], config["precision_scale"]
    is_wide = d * (d + 3) // 2 > 2496
    penalty = d * ONE // (1 if is_wide else 4)
    if basis["ridge"] != "auto":
        penalty = min(1 << 46, int(Fraction(basis["ridge"]) * ONE))
    ridge = with_diagonal([[0] * d] * d, [penalty << 24] * len(basis["columns"]) + [0] * basis["intervals"])
    before, done = from_upper(base["precision"], d, scale), base["opened"] - bool(base["totals"])
    weight, rows = base["state"] or (0, privacy["rows"])
    fit = base["fit"] or {"design_effect": privacy["repeats"] * ONE, "cases": 0, "events": 0}
    centre = metric = with_diagonal(ridge, [UNIT // 4] * d)
    if weight:
        share, batches = 4 * ONE * min(max(1, done), privacy["batches"]), weight * privacy["batches"]
        centre = each(lambda value, own: (value - own) * ONE // weight, before, ridge)
        metric = each(lambda value, own: value + own * share // batches, centre, ridge)
    free = max(
        ONE, sum(c * ONE // max(m, 1) for c, m in zip(diagonal_of(centre), diagonal_of(metric), strict=True))
    )
    probes, size, across = None, d * (d + 1) // 2, free
    if is_wide:
        k = max(4, 2496 // d - 2)
        drawn = b"".join(H(base["hash"] + n.to_bytes(2, "big")) for n in range(d * k // 32 + 1))
        probes = [[0, *(2 * (byte & 1) - 1 for byte in row[1:])] for row in chunks(drawn, k)[: d - 1]]
        probes, size, across = [*probes, [1] + [0] * (k - 1)], d * (k + 1), (k + 1) * ONE
    chance, drift = rows * fit["design_effect"] * ONE, (rows * ONE // (2 if weight else 1)) ** 2
    square, last, kept = chance * free // ONE + drift, metric[-1], ONE // (2 if done == 1 else 1)
    radii = 43690 * isqrt(square) // ONE, isqrt(square * across // ONE) // (2 if weight else 1)
    residual = 2 * isqrt((chance + drift // 4) * max(0, last[-1]) >> 40) + ONE

    def advance(total, cases):
        members, theta, places = len(cases), base["theta"], config["theta_scale"]
        added, floor = max(ONE, from_zero(total[-3], members, 2 * rows * ONE)), ONE // (4 if weight else 16)
        expected = each(lambda value: value * added // ONE, centre)
        gradient, information = slopes_of(total, radii, metric, expected, floor, probes)
        missing = total[-4] * residual - gradient[-1]
        gradient = [g + along * missing // max(1, last[-1]) for g, along in zip(gradient, last, strict=True)]
        effect = from_zero(total[-2], members, 2 * fit["design_effect"]) // members
        if weight:
            effect = (effect + fit["design_effect"]) // 2
            information = each(
                lambda new, old, own: new + (old - own) * kept // ONE, information, before, ridge
            )
            for i, own in enumerate(diagonal_of(ridge)):
                gradient[i] -= own * theta[i] * (ONE - kept) // ONE >> places
        else:
            intercept, gradient, information = first_step(gradient, information, ridge)
            theta = [0] * (d - 1) + [intercept << places >> 40]
        theta, upper = stepped(config, theta, each(int.__add__, ridge, information), gradient)
        move = [new - old for new, old in zip(theta, base["theta"], strict=True)]
        moved = dot(move, [dot(row, move) for row in from_upper(upper, d, scale)])
        found = {
            "ridge": [penalty] * (1 + max(column["group"] for column in basis["columns"])),
            "step": min(LARGEST, moved * ONE // (d << 40 + 2 * places)),
            "converged": done + 1 >= privacy["batches"],
            "cases": min(LARGEST, fit["cases"] + sum(cases)),
            "events": min(LARGEST, fit["events"] + min(sum(cases), max(0, total[-1]))),
            "design_effect": min(1024 * ONE, max(ONE, effect)),
        }
        state = [min(LARGEST, weight * kept // ONE + added), min(1 << 30, max(1, usual_size(config, cases)))]
        return model_hash(config, members, theta, upper), found, {"state": state}

    return [(d, RADIUS), (size, RADIUS), *[(1, RADIUS)] * 4], advance


def forecast_task(config, base):
    """As `units_task`, for a least squares step on a new batch."""
    d, start, places = config["width"], config["privacy"]["start"], config["theta_scale"]
    theta = base["theta"]
    rows, metric = min(config["privacy"]["rows"], 8 * d), with_diagonal([[0] * d] * d, [UNIT] * d)
    if base["contributors"]:
        precision = from_upper(base["precision"], d, config["precision_scale"])
        metric = each(lambda value: value // (base["contributors"] * rows), precision)
    elif len(start) == d * (d + 3) // 2:
        theta = [within(value << places >> 16, 1 << min(12 + places, 62)) for value in start[:d]]
        metric = from_upper(start[d:], d, 16)
    radii, k = (max(ONE // 2, 5 * ONE // 4 // (base["opened"] + 1)), 4 * ONE), min(base["opened"] + 1, 8)

    def advance(total, cases):
        expected = each(lambda value: value * len(cases), metric)
        gradient, information = slopes_of(total, radii, metric, expected, ONE // 2)
        precision = each(lambda old, new: ((k - 1) * old + 2 * new) * rows // (k + 1), expected, information)
        found, upper = stepped(config, theta, precision, [2 * value * rows // (k + 1) for value in gradient])
        lags, bound = config["basis"]["target"]["lags"], config["gates"]["model_root_bound"]
        return model_hash(config, len(cases), contract_roots(found, places, lags, bound)[0], upper), None, {}

    return [(d, RADIUS), (d * (d + 1) // 2, RADIUS)], advance


# --- secure sums with noise; numbers are at scale 2^-32 --------------------------------------------------

U, CLIP = 1 << 32, 1 << 18


def by(a, b):
    return a * b >> 32


def over(a, b):
    return (a << 32) // b


def ln(value):
    doublings = value.bit_length() - 33
    r = over((value >> doublings) - U, (value >> doublings) + U)
    return doublings * 2977044472 + 2 * sum((r**k >> 32 * (k - 1)) // k for k in (1, 3, 5, 7))


def discriminant(y, noise, exposure):
    """Return level, information, error, slopes, centres and variances after the first sum."""
    p = len(y) // 3
    events, others = max(y[0], noise[0], U), max(y[p + 1], noise[p + 1], U)
    means = [within(over(value, others), 4 * U) for value in y[p + 2 : 2 * p + 2]]
    gaps = [within(over(value, events), 4 * U) - mean for value, mean in zip(y[1:], means, strict=False)]
    spreads = (over(value, others) + U - by(m, m) for value, m in zip(y[2 * p + 2 :], means, strict=True))
    variances = [min(max(value, 0) + U // 10 + 3 * over(noise[-1], others), 16 * U) for value in spreads]
    direction = [*map(over, gaps, variances)]
    blur = sum(by(value, value) for value in (over(noise[1], events), over(noise[p + 2], others)))
    chance = sum(over(blur, variance) for variance in variances) + over(p * U, events)
    distance = max(dot(direction, gaps) >> 32, 8)
    signal = max(distance - chance, distance // 8)
    gain, rate = min(over(signal, distance), over(U, signal)), over(events, events + exposure * others)
    return (
        ln(events) - ln(exposure * others) - by(U - 2 * rate, by(gain, signal)) * 2 // 5,
        max(over(events, U + over(by(noise[0], noise[0]), events)), U),
        by(by(gain, gain), chance) // p,
        [by(gain, value) for value in direction],
        [mean + by(rate, gap) for mean, gap in zip(means, gaps, strict=True)],
        variances,
    )


def calibrated(state, y, noise, prior):
    """Return the same after a later sum."""
    level, information, error, *rest = state
    old, centres, variances = chunks(rest, len(rest) // 3)
    weight, spread, blur = max(y[2], noise[2], U), max(y[4], noise[4], U), by(noise[0], noise[0])
    mixed = within(y[3], isqrt(by(weight, spread) << 32) * 4 // 5)
    a, b = weight + prior * (U + over(blur, weight)), spread + prior * (U + over(blur, spread))
    level += within(over(b * y[0] - mixed * y[1], a * b - mixed**2), 3 * U // 2)
    factor = U + over(a * y[1] - mixed * y[0], a * b - mixed**2)
    factor = min(max(factor, U if y[5:] else U // 4), 5 * U // 2)
    information += over(weight, U + over(blur, weight))
    error, slopes = by(by(factor, factor), error), [by(factor, slope) for slope in old]
    if y[5:]:
        deviations, blur = [isqrt(value << 32) for value in variances], by(noise[-1], noise[-1]) + weight
        along = [*map(by, old, deviations)]
        length = max(dot(along, along) >> 32, 1)
        share = over(dot(along, y[5:]) >> 32, length)
        curvature = (
            max(over(spread - mixed**2 // weight, length), weight) + over(blur, weight) * len(old) * 2 // 3
        )
        error += over(blur, by(curvature, curvature))
        for j, gradient in enumerate(y[5:]):
            slopes[j] += over(over(gradient - by(share, along[j]), curvature), deviations[j])
    return level, information, error, slopes, centres, variances


def offsets_after(offsets, y, prior):
    """Return the log odds at the knots of the time since entry, after their observed and expected events."""
    observed, expected = chunks([max(value, 0) for value in y], len(offsets))
    ratio, found = U, []
    for old, seen, value in zip(offsets, observed, expected, strict=True):
        due = value * sum(observed) // max(sum(expected), 1)
        if seen + due > 3 * prior:
            ratio = max(over(seen + by(prior, ratio), due + prior), U >> 8)
        found.append(within(old + ln(ratio << 8) - 8 * 2977044472, 16 * U))
    return found


def noisy_task(config, base):
    """As `units_task`, under differential privacy."""
    basis, privacy, done, state = config["basis"], config["privacy"], base["opened"], base["state"]
    p, tenth = len(basis["columns"]), U // 10 // (3 if basis["horizon"] and done else 1)
    feature, is_last = over(tenth, isqrt(p << 64)), done >= max(1, privacy["batches"] - 1)
    weights = [k * tenth for k in (3, 3, 6, 6, 3)]
    weights = [2 * weight for weight in weights] if is_last else weights + [14 * feature] * p
    if not done:
        weights = [4 * tenth, *[14 * feature] * p, 3 * tenth, *[7 * feature] * p, *[5 * feature] * p]
    knots, n = basis.get("knots", []), len(weights)
    spans = [
        max(4, b - a) for a, b in zip([0, *knots], [*knots[1:], *(2 * k for k in knots[-1:])], strict=False)
    ]
    weights += [U // 2] * len(knots) + [U // (2 if done else 2 * span) for span in spans]
    honest = config["min_updates"] - max(1, faults_of(config["committee"]))
    sigma = isqrt(privacy["noise"]["scale"] ** 2 // honest) + 1

    def advance(total, cases):
        y = [over(value * U // CLIP, weight) for value, weight in zip(total, weights, strict=True)]
        noise = [over(sigma * isqrt(len(cases) << 64) // CLIP, weight) for weight in weights]
        level, information, error, slopes, centres, variances = (
            calibrated(state[: 3 + 3 * p], y[:n], noise[:n], 4 if done == 1 else 11)
            if done
            else discriminant(
                y[:n], noise[:n], 16 if knots else 4 * basis["intervals"] if basis["horizon"] else 1
            )
        )
        offsets = knots and offsets_after(state[3 + 3 * p :] or [0] * len(knots), y[n:], U + noise[n])
        changes = [b - a for a, b in pairwise(offsets)]
        level, slopes = within(level, 16 * U), [within(slope, 16 * U) for slope in slopes]
        information, error = min(information, U << 20), min(max(error, 256), U)
        between = basis["intervals"] - 1
        theta, centre = (
            [
                *slopes,
                *[0] * (between - len(changes)),
                *changes,
                level + sum(offsets[:1]) - (dot(slopes, centres) >> 32),
            ],
            [*centres, *[0] * between, U],
        )
        diagonal, upper = [*(over(variance, error) for variance in variances), *[U << 20] * between, 0], []
        for i, own in enumerate(diagonal):
            upper += [by(by(information, centre[i]), c) + own * (j == 0) for j, c in enumerate(centre[i:])]
        theta = [half_even(value << config["theta_scale"], U) for value in theta]
        upper = [half_even(value << config["precision_scale"], U) for value in upper]
        moves = [new - old for new, old in zip(slopes, state[3:] or [0] * p, strict=False)]
        fit = {"ridge": [0] * (1 + max(column["group"] for column in basis["columns"])), "converged": is_last}
        fit |= {"step": (dot(map(by, moves, moves), variances) >> 32) * ONE // (error * p)}
        fit |= {"cases": 0, "events": 0, "design_effect": ONE}
        found = [level, information, error, *slopes, *centres, *variances, *offsets]
        return model_hash(config, len(cases), theta, upper), fit, {"state": found}

    return [(len(weights), privacy["rows"] * CLIP + sigma * (isqrt(len(weights)) + 15))], advance


def check_epsilon(noise):
    """Check the stated epsilon at the best Renyi order (Canonne, Kamath and Steinke 2020)."""
    rho, delta = ((CLIP + 512) / noise["scale"]) ** 2 / 2, float(noise["delta"])

    def epsilon(order):
        return order * rho - log(delta * order) / (order - 1) + log(1 - 1 / order)

    low, high = 1.0, 1e6
    for _ in range(200):
        third = (high - low) / 3
        low, high = (
            (low, high - third) if epsilon(low + third) < epsilon(high - third) else (low + third, high)
        )
        if high - low < 1e-9:
            break
    said = f"noise of scale {noise['scale']} gives epsilon {epsilon(high):.6g} at delta {noise['delta']}"
    need(
        epsilon(high) <= float(noise["epsilon"]),
        f"{said}, not the stated {noise['epsilon']}; do not rely on that",
    )
    return f"{said}; {noise['epsilon']} is stated"


def are_units_due(config, sums):
    has_ranges = any(column.get("coarse") for column in config["basis"]["columns"])
    return config["privacy"]["shared_units"] and has_ranges and not sums.get("totals")


def task_of(config, sums):
    if config["exchange"] != "newton":
        return forecast_task
    if "noise" in config["privacy"]:
        return noisy_task
    return units_task if are_units_due(config, sums) else risk_task


# --- secure sums: a risk model by descent, and the test of the members' directions -----------------------


def new_fit(number, name):
    lists = ("members", "cases", "rejected", "opposed", "theta", "move", "later", "directions", "commitments")
    zeros = ("usual", "curvature", "design_effect", "weight", "steps", "counted")
    fit = {"number": number, "config": name, "stage": "directions"}
    return fit | {key: [] for key in lists} | dict.fromkeys(zeros, 0)


def failing(levels, rules):
    """Return those who fail the test, the worst first; `levels` are by index."""
    others, middle = len(levels) - 1, median_high(levels.values())
    least = (160 if rules >= 13 else 64) * (4 if len(levels) < 8 else 5) // 4 * others
    against = {i: low for i, low in levels.items() if low < -4 and -low * (middle * others - low) >= least}
    worst = min(against.values(), default=0)
    return sorted((i for i in against if 2 * against[i] <= worst), key=lambda i: (against[i], i))


def contracted(vector, axis):
    length, along = isqrt((1 << 20) + dot(axis, axis) << 32), dot(vector, axis) << 32
    return [x - along * v // (length * (length + (1 << 26))) for x, v in zip(vector, axis, strict=True)]


def column_weights(unexplained, k):
    """Return the odds of a column's leverage among k combinations, and the columns' weights."""
    odds = min(2 * ONE, k * ONE // max(1, 2 * sum(map(bool, unexplained)) - k))
    return odds, [isqrt((odds << 40) // left) if left else ONE for left in unexplained]


def whitening(sample, ridge):
    """Return `unexplained` and `axes` for a sample [p][k]."""

    def weighted():
        weights = column_weights(left, len(sample[0]))[1]
        return [[value * weight >> 16 for value in row] for row, weight in zip(sample, weights, strict=True)]

    odds = column_weights([*map(any, sample)], len(sample[0]))[0]
    least = min(1 << 36, max(1 << 12, ridge * odds >> 16))
    left = [any(row) * max(1 << 24, least) for row in sample]
    for _ in range(12):
        columns = turned(weighted())
        matrix = [[(dot(a, b) >> 40) + UNIT * (a is b) for b in columns] for a in columns]
        for j, solved in enumerate(turned(Factor(matrix).under(columns))):
            h = min(dot(solved, solved) >> 40, UNIT - (1 << 30))
            variance = min(1 << 24, max(1, dot(sample[j], sample[j]) >> 53))
            found = (left[j] * h << 40) // ((UNIT - h) * odds * variance)
            left[j] = left[j] and min(1 << 36, max(least, found))
    rest, axes = turned(weighted()), []
    while rest:
        axis = [value >> 30 for value in rest[0]]
        rest, axes = [contracted(one, axis) for one in rest[1:]], axes + axis
    return {"unexplained": left, "axes": axes}


class Descent:
    """The next sum of a fit by descent, under the configuration with this name."""

    def __init__(self, config, name, base):
        self.config, self.base, self.basis = config, base, config["basis"]
        fit = base.get("descent", {"number": 0, "stage": "done"})
        goes_on = fit["stage"] != "done" and fit["config"] == name
        self.fit = fit if goes_on else new_fit(fit["number"] + 1, name)
        self.p, self.q, self.stage = len(self.basis["columns"]), self.basis["intervals"], self.fit["stage"]
        knots = len(self.basis.get("knots", ()))
        self.parts, knots = 4 if knots else self.q, max(1, knots)
        own = self.q - knots
        self.cells = [
            [int(own <= j < own + k or j == self.q - 1) for j in range(self.q)] for k in range(knots)
        ]
        self.cells += [[int(j + 1 == k) for j in range(self.q)] for k in range(own + 1) if own]
        self.has_excess = config["rules"] >= 9 and self.fit["steps"] + 1 == config["privacy"]["steps"]
        self.modalities = [encoding["name"] for encoding in self.basis["encodings"]]
        has_means = config["rules"] >= 13 and self.basis["site_intercepts"] and len(self.modalities) > 1
        self.mean_numbers = 3 * len(self.modalities) if self.has_excess and has_means else 0
        self.flags = [
            j
            for j, column in enumerate(self.basis["columns"])
            if (column["flag"], column["shape"], column["centre"]) == (True, "linear", "0")
            and self.has_excess
            and config["rules"] >= 13
        ]
        self.patient_numbers = 2 if self.has_excess and config["rules"] >= 13 else 0
        self.kinds, self.ridge = 2 if own else 1, 19660 * self.p
        if self.basis["ridge"] != "auto":
            self.ridge = min(1 << 46, int(Fraction(self.basis["ridge"]) * ONE))

    def allowance(self, cases):
        """Return as how many cases a member counts, its reach, and the middle of its information."""
        size, weight = min(cases, self.fit["usual"]), self.fit["weight"]
        counted = min(isqrt(size * cases), 2 * size)
        reach = max(isqrt(size * weight), isqrt(min(1 << 38, size * weight >> 16) ** 2 // (4 * self.p)))
        return counted, reach, (min(1 << 38, 3 * counted * weight >> 17) >> 9) + 1

    def blocks(self, cases):
        if self.stage == "directions":
            return [(self.p, 1 << 18), (self.q, 12 * ONE), (1, 1 << 24)]
        if self.stage == "sketch":
            k = isqrt(9 * self.fit["sketched"] * ONE // (4 * self.fit["design_effect"]))
            size = self.p * max(8, min(k, 4 * self.p, 16384 // self.p, 96))
            return [(size, isqrt(size) * max(4, self.fit.get("limit", 0)) << 9)]
        (_, reach, middle), c = self.allowance(cases), len(self.cells)
        gradient = (isqrt(self.p * (45875 * 256 * reach) ** 2) >> 32) + 1
        by_cell = [(c, 3 * reach + ONE >> 8), (c, 2 * middle)]
        excess = [(1, min(cases, self.fit["usual"]) << 7)] * self.has_excess
        means = [(self.mean_numbers, min(1 << 30, 2 * middle * len(self.modalities)))] * bool(
            self.mean_numbers
        )
        flags = [(1, 12 << 8)] * len(self.flags)
        patients = [(2, 1 << 30)] if self.patient_numbers else []
        of_last_step = [*excess, *means, *flags, *patients]
        return [(self.p, gradient), *by_cell, (1, middle), (1, middle), (1, 1 << 30), *of_last_step]

    def check_declared(self, member, cases, votes):
        """Check that a member may be in the sum with these cases and votes."""
        known = dict(zip(self.fit["members"], self.fit["cases"], strict=True))
        need(member in known or not known, f"member {member} is in a fit that has gone on without it")
        if self.stage == "directions":
            need(cases >= self.config["privacy"]["min_cases"], f"member {member} has too few cases")
            if "sizes" in self.config:
                most = max([self.config["privacy"]["min_cases"], *self.config["sizes"][member : member + 1]])
                need(cases <= most, f"member {member} declares {cases} cases, and its size allows {most}")
        else:
            same(f"the cases that member {member} declares", cases, known[member])
        ranges = {"directions": [(1, 1 << 32), (ONE, 1024 * ONE)], "test": [(-64, 32)]}.get(self.stage, [])
        if self.stage == "directions" and self.config["rules"] >= 8 and "axes" not in self.fit:
            ranges += [(self.basis["limit"], self.basis["limit"] and 64), (0, 1)]
        are_within = all(low <= vote <= high for vote, (low, high) in zip(votes, ranges, strict=False))
        need(len(votes) == len(ranges) and are_within, f"member {member} has the votes {votes}")

    def claim(self, member, level):
        """Return the commitment, the total and the blocks of the proof of a level."""
        total, members = self.fit["directions"], self.fit["members"]
        square = dot(total, total)
        length = max(square, len(members) * ((12 << 36) // 25))
        numbers = max(self.p, 9) if self.config["rules"] >= 13 else self.p
        unit = isqrt((length * self.fit["curvature"] << 24) // (25 * numbers))
        radius = isqrt(square) + 1 + (1 << 19) if level == -64 else isqrt(max(0, square - level * unit // 2))
        blocks = [(self.p, radius), (self.q + 1, (1 << 31) - 1)]
        return self.fit["commitments"][members.index(member)], total, blocks

    def advance(self, total, cases, votes, commitments):
        """Return the model's hash, the fit, and the next state; `cases` and `votes` are by index."""
        fit = self.fit | {"members": [*cases], "cases": [*cases.values()]}
        if self.stage == "directions":
            return self.base["hash"], None, self.started(fit, total, [*votes.values()], commitments)
        if self.stage == "sketch":
            return self.base["hash"], None, fit | self.sketched(fit, total) | {"stage": "directions"}
        if self.stage == "test":
            failed = failing({member: level for member, (level,) in votes.items()}, self.config["rules"])
            is_whole = fit["members"] == self.fit["members"]
            out = failed[: len(cases) - self.config["min_updates"]] if is_whole else []
            if out or (failed and not is_whole):
                rest = {member: own for member, own in cases.items() if member not in out}
                again = new_fit(fit["number"], fit["config"]) | {"rejected": sorted(fit["rejected"] + out)}
                again |= {key: fit[key] for key in ("limit", "sketched", "unexplained", "axes") if key in fit}
                return self.base["hash"], None, again | {"members": [*rest], "cases": [*rest.values()]}
            fit |= {"opposed": sorted(failed), "directions": [], "commitments": []}
        return self.stepped(fit, total)

    def held(self, weight):
        return min(max(weight, ONE), self.parts << 30)

    def started(self, fit, total, votes, commitments):
        p, members, zeros = self.p, len(votes), [0] * (self.p + self.q)
        intercepts = [(value << self.config["theta_scale"]) // (members * ONE) for value in total[p:-1]]
        curvature, effect, *of_columns = (sorted(column)[(members - 1) // 2] for column in turned(votes))
        fit = fit | {
            "usual": min(1 << 19, usual_size(self.config, fit["cases"])),
            "curvature": curvature,
            "design_effect": effect,
            "weight": self.held(32 * self.parts * (total[-1] + (members << 24)) // members),
        }
        limits = [own[2] for own in votes if of_columns]
        wider = sum(limit > self.basis["limit"] for limit in limits)
        if of_columns and (of_columns[1] or wider > faults_of(self.config["committee"])):
            fit |= {"stage": "sketch", "sketched": self.counts(fit)}
            return fit | ({"limit": max(limits)} if max(limits) else {})
        return fit | {
            "stage": "test",
            "theta": zeros[:p] + intercepts,
            "move": zeros,
            "later": zeros,
            "directions": total[:p],
            "commitments": commitments,
        }

    def counts(self, fit):
        sizes = ((min(cases, fit["usual"]), cases) for cases in fit["cases"])
        return sum(min(isqrt(size * cases), 2 * size) for size, cases in sizes)

    def sketched(self, fit, total):
        k, counts = len(total) // self.p, self.counts(fit)
        unit = max(1, isqrt((k * counts << 32) // fit["usual"]))
        sample = [[(value << 46) // unit for value in row] for row in chunks(total, k)]
        ridge = 0 if self.basis["ridge"] == "auto" else (self.ridge << 40) // (counts * fit["weight"])
        return whitening(sample, ridge)

    def penalties(self, fit):
        if self.basis["ridge"] == "auto" and "unexplained" in fit:
            shares = (max(u, min(1 << 24, u + (u * u >> 21))) or 1 << 24 for u in fit["unexplained"])
            return [self.ridge * share >> 24 for share in shares]
        return [self.ridge] * self.p

    def intercepts_step(self, fit, residuals, information):
        scale, columns = self.config["theta_scale"], turned(self.cells)
        prior = [len(fit["members"]) << 35] * (self.q - 1) + [0]
        weighted = [
            [self.kinds * x * own << 24 for x, own in zip(one, information, strict=True)] for one in columns
        ]
        matrix = product(weighted, self.cells)
        loaded = [*map(sum, zip(diagonal_of(matrix), [*prior[:-1], 1 << 36], strict=True))]
        triples = zip(columns, prior, fit["theta"][self.p :], strict=True)
        gradient = [(dot(column, residuals) << 24) - (own * now >> scale) for column, own, now in triples]
        step = Factor(with_diagonal(matrix, loaded)).solution(gradient)
        farthest = max(2 * UNIT, *(abs(dot(cell, step)) for cell in self.cells))
        return [value * 2 * UNIT // farthest << scale >> 41 for value in step]

    def stepped(self, fit, total):
        p, c, scale = self.p, len(self.cells), self.config["theta_scale"]
        counts, _, middles = map(sum, turned([*map(self.allowance, fit["cases"])]))
        end = len(total) - self.patient_numbers
        total, of_patients = total[:end], total[end:]
        end = len(total) - len(self.flags)
        total, of_flags = total[:end], total[end:]
        end = len(total) - self.mean_numbers
        total, of_modalities = total[:end], total[end:]
        total, excess = (total[:-1], total[-1] << 8) if self.has_excess else (total, 0)
        values = [value << 8 for value in total]
        whole = max(1, values[-3] + (middles << 8))
        kept = min(whole, max(1, values[-2] + (middles << 8)))
        penalties = [
            own if self.basis["ridge"] == "auto" else own * kept // whole for own in self.penalties(fit)
        ]
        axes = [*chunks(fit.get("axes", []), p)]
        weights = column_weights(fit["unexplained"], len(axes))[1] if axes else [ONE] * p
        ridges = [own * weight**2 >> 32 for own, weight in zip(penalties, weights, strict=True)]
        steepest = (5 * fit["curvature"] * whole >> 18) + max(ridges) + 1
        high = isqrt(steepest << 16)
        ratio = min(400 * ONE, max(4 * ONE, 10 * fit["curvature"] ** 2 >> 16))
        common = [f"0.{tenths}" for tenths in range(3, 8)]
        if any(column["flag"] and column["centre"] not in common for column in self.basis["columns"]):
            ratio = max(ratio, 144 * ONE)
        low = min(high, isqrt(max(98304 * min(ridges), (steepest << 32) // ratio)))
        held = [a * b * c >> 16 for a, b, c in zip(penalties, weights, fit["theta"], strict=False)]
        held, below = reduce(contracted, axes, held), (high + low) ** 2
        slope = [(gradient << scale) - own for gradient, own in zip(values, held, strict=False)]
        pulls = reduce(contracted, axes[::-1], [4 * ONE * value // below for value in slope])
        pulls = [value * weight >> 16 for value, weight in zip(pulls, weights, strict=True)]
        information = [max(0, value) for value in values[p + c : -3]] if c > 1 else [whole]
        pulls += self.intercepts_step(fit, values[p : p + c], information)
        triples = zip(fit["theta"], fit["move"], pulls, strict=True)
        moved = (now + last * (high - low) ** 2 // below + pull for now, last, pull in triples)
        theta, planned = [within(value, 1 << 12 + scale) for value in moved], self.config["privacy"]["steps"]
        if fit["steps"] >= planned // 2:
            later = [*map(sum, zip(fit["later"], theta, strict=True))]
            fit = fit | {"later": later, "counted": min(LARGEST, fit["counted"] + kept)}
            if self.config["rules"] >= 8:
                pairs = zip(fit.get("slope", [0] * p), slope, strict=True)
                fit["slope"] = [within(so_far + (value >> scale), LARGEST) for so_far, value in pairs]
        fit = fit | {
            "stage": "step",
            "steps": fit["steps"] + 1,
            "weight": self.held((whole << 16) // counts),
            "theta": theta,
            "move": [new - old for new, old in zip(theta, fit["theta"], strict=True)],
        }
        if fit["steps"] < planned:
            return self.base["hash"], None, fit
        for j, patients in zip(self.flags, of_flags, strict=True):
            if 10 * len(fit["members"]) + (patients >> 8) < 5:
                fit["later"][j] = 0
        return self.finished(fit, total[-1], whole, excess, of_modalities, of_patients)

    def finished(self, fit, events, whole, excess, of_modalities, of_patients):
        averaged, cases = (fit["steps"] + 1) // 2, min(LARGEST, sum(fit["cases"]))
        theta = [value // averaged for value in fit["later"]]
        groups, slope = [column["group"] for column in self.basis["columns"]], fit.get("slope", [])
        pairs = [*zip(groups, self.penalties(fit), strict=True)]
        by_group = ([own for group, own in pairs if group == k] for k in range(1 + max(groups)))
        told = {
            "ridge": [median_low(own or [self.ridge]) for own in by_group],
            "step": 0,
            "converged": 4 * dot(slope, slope) <= self.p * averaged**2 * whole * fit["design_effect"],
            "cases": cases,
            "events": min(cases, max(0, events)),
            "design_effect": fit["design_effect"],
            "information": max(1, fit["counted"] // averaged),
        }
        if of_patients:
            told["patients"] = min(cases, max(0, of_patients[0]))
            told["early_events"] = min(told["patients"], told["events"], max(0, of_patients[1]))
        told |= {"limit": fit["limit"]} if fit.get("limit", 0) > self.basis["limit"] else {}
        if excess**2 > 4 * whole * fit["design_effect"]:
            below = max(whole, 2 * whole + (excess if theta[-1] < 0 else -excess))
            told["offset"] = within(2 * excess * ONE // below, 6 * ONE)
        for name, (having, moment, lacking) in zip(self.modalities, chunks(of_modalities, 3), strict=False):
            mean = within(moment * ONE // having, 4 * ONE) if having > 0 else 0
            told["means"] = [*told.get("means", []), mean]
            own = [theta[j] for j, column in enumerate(self.basis["columns"]) if column["modality"] == name]
            if having > 0 and lacking > 0:
                theta[-1] -= mean * isqrt(dot(own, own)) * lacking // (ONE * (having + lacking))
        fit = {key: value for key, value in fit.items() if key not in ("slope", "unexplained", "axes")}
        model = model_hash(self.config, len(fit["members"]), theta, self.base["precision"])
        return model, told, fit | {"stage": "done", "theta": [], "move": [], "later": []}


def descent_sum(turn, descent, evidence, manifest, openings, blobs, home):
    """Check a round's sum in a fit by descent and its verdicts; return the model and the fit."""
    config, opened, is_test = descent.config, evidence["opened"], descent.stage == "test"
    blocks, at = descent.blocks(descent.fit["usual"]), f"round {turn['number']}"
    terms = named_terms(batch_context(turn, home), len(turn["committee"]), blocks)
    cases, votes, commitments = {i: openings[i]["n_samples"] for i in opened["roster"]}, {}, []
    for i in cases:
        votes[i], rest = read_entry(turn, config, terms, openings[i], blobs, b"LFH2" if is_test else b"LFH1")
        descent.check_declared(i, cases[i], votes[i])
        commitments += [] if is_test else [rest[:33]]
    own_blocks = {i: descent.blocks(cases[i]) for i in cases}
    claims = {i: descent.claim(i, *votes[i]) for i in cases if is_test}
    check_sum(turn, config, blocks, evidence, openings, blobs, home, own_blocks, claims)
    model, fit, state = descent.advance(opened["total"], cases, votes, commitments)
    found = {"batch": turn["batch"], "roster": [*cases], **after_sum(descent.base, cases.values())}
    for key, value in state.items():
        same(f"the {key} of the descent in {at}", value, manifest["sums"]["descent"].get(key))
    same(f"what {at} remembers of its sums", found | {"descent": state}, manifest["sums"])
    judged = []
    for i in sorted({*cases} - turn["faulted"]):
        reason, weight = ("V7:reversed", 0) if i in state["rejected"] else ("admitted", ONE)
        judged.append([i, reason, weight, {"agreement": votes[i][0]} if is_test else {}])
    verdicts = [[v[key] for key in ("index", "reason", "weight", "measures")] for v in manifest["verdicts"]]
    same(f"the verdicts of {at}", judged, [v for v in verdicts if v[1] in ("admitted", "V7:reversed")])
    excluded = {index for index, reason, *_ in verdicts if reason == "V7:excluded"}
    need(excluded <= {*descent.fit["rejected"]}, f"{at} excludes a member that no test has rejected")
    return model, fit


# --- the scheme sum: totals over a fixed roster, and the plan that asks for them -------------------------


def roster_sizes(config):
    """Return the sizes by registry index, without trailing zeros."""
    sizes = [stake["size"] for stake in config["roster"]]
    return sizes[: max(index for index, size in enumerate(sizes) if size) + 1]


def check_stakes(configs):
    """Check the rosters of a federation's configurations, oldest first."""
    for config in configs:
        sizes, holders = roster_sizes(config), len(config["committee"])
        most = 1 << (24 if config.get("rules", 0) >= 8 else 20)
        need(min(sizes) >= 0 and max(sizes) <= most, f"the sizes {sizes} are out of range")
        same("min_updates of a fixed roster", config["min_updates"], sum(map(bool, sizes)))
        need(2 <= holders <= 13, f"the scheme sum has no committee of {holders}")
    for before, after in pairwise(config["roster"] for config in configs):
        joined = [stake | {"size": 0} for stake in after[len(before) :]]
        need(len(after) >= len(before), "an epoch shortens the roster")
        for old, new in zip(before + joined, after, strict=True):
            need(new in (old, old | {"size": 0}), f"an epoch changes the stake {old} to {new}")


def real_bits(quantity, largest):
    largest = 1 if "owner" in quantity else largest
    return 53 - (quantity["bound"] * largest).bit_length()


def member_blocks(quantities, size, largest, votes, member=None):
    """Return the sizes and radii within which a member of that size and with these votes must stay."""
    same("the number of a member's votes", len(votes), sum(one["kind"] == "pull" for one in quantities))
    need(all(1 <= vote <= 1 << 18 for vote in votes), f"the votes {votes} are out of range")
    blocks, left = [], iter(votes)
    for one in quantities:
        n, r, reach = one["size"], isqrt(one["size"]) + 1, one["bound"] * (1 if "owner" in one else size)
        if one.get("owner", member) != member:
            blocks += [(n, 0), (n, 0)]
        elif one["kind"] == "real":
            high = int(reach * Fraction(2) ** (real_bits(one, largest) - 23))
            blocks += [(n, high + r + 1), (n, r << 22)]
        elif one["kind"] == "pull":
            blocks += [(1, next(left) << 12)] * n
        else:
            blocks.append((n, {"count": min(reach, (1 << 31) - 1), "flag": r << 20}[one["kind"]]))
    need(all(radius < 1 << 31 for _, radius in blocks), "a radius reaches 2^31")
    return blocks


def read_totals(quantities, total, largest):
    """Take each quantity's totals from an iterator: counts, flags as 0 or 1, the others at scale 2^-64."""
    values = []
    for one in quantities:
        found = [next(total) for _ in range(one["size"])]
        if one["kind"] == "real":
            found = [(high * (1 << 23) + next(total)) << (64 - real_bits(one, largest)) for high in found]
        elif one["kind"] == "pull":
            found = [value << 52 for value in found]
        elif one["kind"] == "flag":
            found = [int(value >= one["bound"] or one["bound"] == 0) for value in found]
        values.append(found)
    return values


def fixed_steps(plan):
    for k, quantities in enumerate(plan["sums"]):
        yield {"analysis": 0, "step": "fixed", "quantities": quantities, "numbers": [str(k)]}
    return {}


class PlanRun:
    """A plan's analyses, side by side over one roster; `progress` is what a model holds of them."""

    def __init__(self, config):
        plan, self.sizes, self.sums = json.loads(canonical(config["basis"])), roster_sizes(config), []
        need(plan["plan"] in ("totals", "statistics"), f"this verifier knows no plan {plan['plan']!r:.80}")
        is_fixed = plan["plan"] == "totals"
        consents = {i: "is_named" in stake for i, stake in enumerate(config["roster"]) if stake["size"]}
        need(plan.get("rules", 0) >= 10 or not any(consents.values()), "this plan names no sites")
        owned = [one for quantities in plan.get("sums", []) for one in quantities if "owner" in one]
        need(not owned, "a fixed plan has a slot")
        steps = [fixed_steps(plan)] if is_fixed else statistics_steps(plan, max(self.sizes), consents)
        self.tables, self.asks = [{}] if is_fixed else running_tables(plan), {}
        if plan.get("rules", 0) >= 13:
            self.steps = {"screen": Screening(plan).steps(steps)}
            self.answer("screen", None)
        else:
            self.begin(steps)
        if "round_to" in plan:
            self.asks["salt"] = {"analysis": len(steps)} | asked("salt", [("count", 16, 1024)])

    def begin(self, steps):
        self.steps = dict(enumerate(steps))
        for k in self.steps:
            self.answer(k, None)

    def answer(self, k, reply):
        try:
            self.asks[k] = self.steps[k].send(reply)
        except StopIteration as end:
            self.asks.pop(k, None)
            if k == "screen":
                self.begin(end.value)
            else:
                self.tables[k] = end.value

    def add(self, total, declared):
        """Give each running analysis its part of a sum; `declared` has votes by registry index."""
        self.sums.append({"total": total, "declared": declared})
        rest, votes = iter(total), [*map(iter, declared)]
        taken = self.next_asks()
        self.asks.pop("salt", None)  # its total is the last, and is not read
        for k, ask in (pair for pair in taken.items() if pair[0] != "salt"):
            pulls = sum(one["kind"] == "pull" for one in ask["quantities"])
            values = read_totals(ask["quantities"], rest, max(self.sizes))
            self.answer(k, (values, [[*islice(own, pulls)] for own in votes]))

    def next_asks(self):
        """Return the asks that fit into one sum, in the plan's order; the salt has its place in any case."""
        salt, taken = {k: ask for k, ask in self.asks.items() if k == "salt"}, {}
        for k, ask in (pair for pair in self.asks.items() if pair[0] != "salt"):
            wanted = [one for own in (taken | salt | {k: ask}).values() for one in own["quantities"]]
            integers = sum(one["size"] * (1 + (one["kind"] == "real")) for one in wanted)
            blocks = sum({"real": 2, "pull": one["size"]}.get(one["kind"], 1) for one in wanted)
            taken |= {k: ask} if not taken or (integers <= 2**14 and blocks <= 2**10) else {}
        return taken | salt

    def progress(self):
        asks = [*self.next_asks().values()]
        return {"sizes": self.sizes, "sums": self.sums, "asks": asks, "tables": self.tables}


def continued(run, config, at):
    """Return the run that the next sum continues: a new one at first, and after a member has left."""
    if run is not None:
        need(run.asks, f"{at} has a sum after the plan's end")
        left = [i for i, size in enumerate(run.sizes) if config["roster"][i]["size"] != size]
        if not left:
            return run
        is_allowed = all(config["roster"][index]["allows_restart"] for index in left)
        need(is_allowed, f"{at} begins the plan again, and not all of the members {left} allow that")
    return PlanRun(config)


def model_of_plan(config, contributors, progress):
    return b"LFT1" + H(canonical(config["basis"])) + struct.pack("<I", contributors) + canonical(progress)


def added_up(publics, own_blocks, at):
    """Return the sum of open entries, once each is within its member's bounds."""
    updates = []
    for member, blocks in own_blocks.items():
        n = sum(size for size, _ in blocks)
        same(f"the length of member {member}'s values in {at}", len(publics[member]), 4 * n)
        updates.append(struct.unpack(f"<{n}i", publics[member]))
        rest = iter(updates[-1])
        is_bounded = all(sum(x * x for x in islice(rest, size)) <= radius**2 for size, radius in blocks)
        need(is_bounded, f"member {member} exceeds its bounds in {at}")
    return [*map(sum, zip(*updates, strict=True))]


def check_remembered(turn, manifest, roster, cases, blobs):
    """Check what the manifest of a plan's round says of its batch, and whom it admits."""
    before = document(blobs[turn["last"]])["sums"]["opened"] if any(turn["last"]) else 0
    found = {"batch": turn["batch"], "roster": roster, "cases": cases, "opened": before + 1}
    found |= {"totals": [], "state": []}
    same(f"what round {turn['number']} remembers of its sums", found, manifest["sums"])
    weights = [(v["index"], v["weight"]) for v in manifest["verdicts"] if v["reason"] == "admitted"]
    same("the admitted members", weights, [(member, ONE) for member in roster])


def planned_sum(turn, config, evidence, manifest, openings, blobs, home):
    """Check a round's sum over the whole roster, advance the plan by it, and return the model's hash."""
    at = f"round {turn['number']}"
    run = turn["run"] = continued(turn["run"], config, at)
    quantities, largest = (
        [one for ask in run.next_asks().values() for one in ask["quantities"]],
        max(run.sizes),
    )
    need(quantities, f"{at} has a sum that the plan does not ask for")
    roster = [index for index, size in enumerate(run.sizes) if size]
    same(f"the roster of {at}", evidence["opened"]["roster"] if "opened" in evidence else roster, roster)
    need({*roster} <= {*openings}, f"{at} lacks the entries of {sorted({*roster} - {*openings})}")
    blocks = member_blocks(quantities, largest, largest, [1 for one in quantities if one["kind"] == "pull"])
    terms = named_terms(batch_context(turn, home), len(turn["committee"]), blocks)
    votes, publics, own_blocks = {}, {}, {}
    for member in roster:
        votes[member], publics[member] = read_entry(turn, config, terms, openings[member], blobs)
        same(f"the size that member {member} declares", openings[member]["n_samples"], run.sizes[member])
        own_blocks[member] = member_blocks(quantities, run.sizes[member], largest, votes[member], member)
    if "privacy" in config:
        check_sum(turn, config, blocks, evidence, openings, blobs, home, own_blocks)
    total = evidence["opened"]["total"] if "privacy" in config else added_up(publics, own_blocks, at)
    run.add(total, [votes.get(index, []) for index in range(len(run.sizes))])
    check_remembered(turn, manifest, roster, sum(run.sizes), blobs)
    told = json.loads(blobs[turn["end"]["model"]][40:])
    for part, found in run.progress().items():
        need(canonical(found) == canonical(told[part]), f"the {part} in the model of {at} do not replay")
    return H(model_of_plan(config, len(roster), run.progress()))


def told_of_plan(config, run):
    """Yield what has been checked of a plan; `run` is None before its first sum."""
    how = "proved" if "privacy" in config else "found"
    yield "PASS", "signatures and openings hold, and each sum has the whole roster"
    yield "PASS", f"each update is {how} to be within its member's bounds, and each total is their sum"
    state = "has not begun" if run is None else "is not finished" if run.asks else "is finished"
    yield "PASS", f"each step and each table is what the totals give, bit for bit; the plan {state}"
    yield "SKIPPED", LEFT_OPEN_OF_PLANS


# --- plans of messages: a round records the hash of each member's entry ----------------------------------

PART_BYTES = 1 << 18


def has_messages(config):
    return config["exchange"] == "sum" and config["basis"].get("plan") == "messages"


def check_message_plan(config):
    plan = config["basis"]
    need(config["rules"] >= 10 and "privacy" not in config, "a plan of messages has rules 10, and no privacy")
    same("the keys of the plan", sorted(plan), ["delta", "epsilon", "note", "plan", "protocol", "steps"])
    names = [plan["protocol"], *plan["steps"]]
    are_names = all(re.fullmatch("[a-z][a-z0-9 -]{0,39}", name) for name in names)
    need(are_names and 1 <= len(plan["steps"]) <= 16, "a plan has a named protocol and 1 to 16 named steps")
    need((plan["epsilon"] is None) == (plan["delta"] is None), "a plan declares epsilon and delta together")


def read_message(data, whose):
    """Return a message's refusal, the hashes of its parts, and its body."""
    refusal_bytes, part_count = struct.unpack_from(">HH", data)
    refusal, rest = data[4 : 4 + refusal_bytes], data[4 + refusal_bytes :]
    hashes, body = rest[: 32 * part_count], rest[32 * part_count :]
    is_whole = len(refusal) == refusal_bytes and len(hashes) == 32 * part_count
    is_bounded = refusal_bytes <= 400 and part_count <= 2048 and len(body) <= PART_BYTES
    is_text = all(32 <= letter < 127 for letter in refusal)
    need(is_whole and is_bounded and is_text and not (refusal and rest), f"{whose} is no message")
    return {"refusal": refusal.decode(), "hashes": chunks(hashes, 32), "body": body}


class MessageRun:
    """The certified steps of a plan: `sent` has the messages of each by sender, and `sums` their hashes."""

    def __init__(self, config):
        self.plan, self.sizes, self.sent, self.sums = config["basis"], roster_sizes(config), [], []

    def progress(self):
        due = self.plan["steps"][len(self.sent) :][:1]
        asks = [{"analysis": 0, "step": name, "quantities": [], "numbers": []} for name in due]
        return {"sizes": self.sizes, "sums": self.sums, "asks": asks, "tables": []}


def message_step(turn, config, manifest, openings, blobs, home):
    """Check that a round has one message of every member with a size, and return the model's hash."""
    at, run = f"round {turn['number']}", turn["run"] or MessageRun(config)
    turn["run"] = run
    need(len(run.sent) < len(run.plan["steps"]), f"{at} has a step after the plan's end")
    roster = [index for index, size in enumerate(roster_sizes(config)) if size]
    need(0 in roster, f"{at} has a step after the proposer has left")
    need({*roster} <= {*openings}, f"{at} lacks the entries of {sorted({*roster} - {*openings})}")
    terms, messages = named_terms(batch_context(turn, home), len(turn["committee"]), [(1, 0)]), {}
    for member in roster:
        votes, public = read_entry(turn, config, terms, openings[member], blobs)
        need(not votes, f"the entry of member {member} in {at} has votes")
        same(f"the size that member {member} declares", openings[member]["n_samples"], run.sizes[member])
        messages[member] = read_message(public, f"the entry of member {member} in {at}")
    entries = [openings[index]["update_hash"] if index in roster else None for index in range(len(run.sizes))]
    run.sent.append(messages)
    run.sums.append({"total": [], "declared": [], "entries": entries})
    check_remembered(turn, manifest, roster, sum(run.sizes[member] for member in roster), blobs)
    return H(model_of_plan(config, len(roster), run.progress()))


def attach_parts(run, newest, blobs):
    """Give each message its `parts`, or None if the bundle lacks one; yield a note on each such message."""
    for at, messages in enumerate(run.sent):
        for member, message in messages.items():
            parts = [blobs[name] for name in message["hashes"] if name in blobs]
            parts = [part for part in parts if len(part) <= PART_BYTES]
            lacking = len(message["hashes"]) - len(parts)
            message["parts"] = None if lacking else parts
            if lacking:
                has_left = not newest["roster"][member]["size"]
                is_newest = at + 1 == len(run.sent) < len(run.plan["steps"])
                what = f"{lacking} parts of the message of member {member} in step {at + 1}"
                has_sent_again = at + 1 < len(run.sent) and member in run.sent[at + 1]
                need((has_left or is_newest) and not has_sent_again, f"the bundle lacks {what}")
                yield "NOTE", f"INCOMPLETE: it lacks {what}, whose content is not checked"


def uncertified_rounds(events, rounds, plan):
    """Yield a note on each round that sealed entries for a step, and has no certificate that stands."""
    certified = [turn["number"] for turn in rounds]
    for sealed in (event["round"] for event in events if event["name"] == "Sealed"):
        at = bisect_right(certified, sealed)
        if sealed not in certified and at < len(plan["steps"]):
            what = (
                f"round {sealed} sealed messages for the step {plan['steps'][at]!r}, and has no certificate"
            )
            yield "NOTE", f"{what}; the bundle does not hold them"


def told_of_messages(run, newest, blobs, home):
    """Check the parts, and the content under a known protocol; yield what was found."""
    plan = run.plan
    yield (
        "PASS",
        "signatures and openings hold, and each step has one message of every member that had not left",
    )
    yield (
        "PASS",
        f"each model names these messages; {len(run.sent)} of {len(plan['steps'])} steps are certified",
    )
    yield from attach_parts(run, newest, blobs)
    findings = {
        (at, member): "sent a refusal"
        for at, messages in enumerate(run.sent)
        for member, message in messages.items()
        if message["refusal"]
    }
    if plan["protocol"] == "intersection sum":
        yield from check_intersection(run, H(b"\x02LF1X" + home + H(canonical(plan))), findings)
    else:
        yield (
            "SKIPPED",
            f"what the messages say: this verifier does not know the protocol {plan['protocol']!r}",
        )
    for (at, member), what in sorted(findings.items()):
        reason = run.sent[at][member]["refusal"]
        quoted = f'; it says: "{reason}"' if reason else ""
        yield "NOTE", f"in the step {plan['steps'][at]!r}, member {member} {what}{quoted}"
    if plan["epsilon"] is not None:
        yield "SKIPPED", LEFT_OPEN_OF_NOISE


# --- the intersection sum: a service's encrypted table, and the hospitals' replies -----------------------

INTERSECTION_STEPS = ["table", "answers", "replies", "scores", "receipts"]
CURVE_GENERATOR = bytes.fromhex("0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798")
ROWS, COLUMNS, ROW_BYTES = 64, 24, 16 + 25 * 33  # of one part of the table
PARTS_PER_LINE = 100  # of progress; they take some seconds


def are_points(data):
    return len(data) % 33 == 0 and all(map(keys.pubkey_verify, chunks(data, 33)))


def ascends(items):
    return all(first < second for first, second in pairwise(items))


def combined(terms):
    """Return a sum of factors times points as a list of one point; an empty list is the point at infinity."""
    terms = [(factor % ORDER, point) for factor, point in terms if factor % ORDER]
    total = terms and keys.pubkey_tweak_mul_sum(
        [point for _, point in terms], [factor for factor, _ in terms]
    )
    return [total] if total else []


def check_table(table, size, context):
    """Raise a ValueError unless the service's table holds."""
    body, parts = table["body"], table["parts"]
    need(len(body) == 50_139 and all(len(part) == 127_590 for part in parts), "it has other lengths")
    need(1 <= len(parts) <= -(-size // ROWS), f"it has {len(parts)} parts, and the service's size is {size}")
    seal, public_keys, announced = body[:32], body[32:824], body[824:923]
    t, y, *z = numbers(body[923:], 32)
    need(are_points(public_keys + announced) and max(t, y, *z) < ORDER, "its body is malformed")
    tags = [part[at : at + 16] for part in parts for at in range(0, ROWS * ROW_BYTES, ROW_BYTES)]
    need(ascends(tags), "its tags do not ascend")
    seed = shake(32, "linked table", context, seal, public_keys, *parts)
    alphas = numbers(shake(16 * len(parts), "linked parts", seed), 16)
    betas = numbers(shake(16 * ROWS, "linked rows", seed), 16)
    gammas = numbers(shake(16 * COLUMNS, "linked columns", seed), 16)
    e = number(shake(48, "linked challenge", seed, announced)) % ORDER
    of_commitments, of_randomness, of_numbers = ([(1, point)] for point in chunks(announced, 33))
    for at, (alpha, part) in enumerate(zip(alphas, parts, strict=True)):
        rows = [row[16:] for row in chunks(part[:53_824], ROW_BYTES)]
        commitment, proof = part[53_824:53_857], part[53_857:]
        need(all(map(are_points, rows)), f"part {at} has a malformed point")
        statement = shake(32, "linked part", context, commitment)
        equations = bound_equations(statement, [(COLUMNS, 1024)] * ROWS, 0, [commitment], proof)
        need(all_hold(equations), f"the norm proof of part {at} is false")
        weighted = [(beta, chunks(row, 33)) for beta, row in zip(betas, rows, strict=True)]
        randomness = combined((beta, row[0]) for beta, row in weighted)
        encrypted = combined((beta * gammas[c], row[1 + c]) for beta, row in weighted for c in range(COLUMNS))
        of_commitments.append((e * alpha, commitment))
        of_randomness += [(e * alpha, point) for point in randomness]
        of_numbers += [(e * alpha, point) for point in encrypted]
        if (at + 1) % PARTS_PER_LINE == 0:
            print(f"verified {ROWS * (at + 1)} of {ROWS * len(parts)} rows of the table", file=sys.stderr)
    folded = dot((beta * gamma for beta in betas for gamma in gammas), z)
    of_keys = [(-t * gamma, key) for gamma, key in zip(gammas, chunks(public_keys, 33), strict=True)]
    is_tied = (
        opens([y, *z], of_commitments)
        and not combined([(-t, CURVE_GENERATOR), *of_randomness])
        and not combined([(-folded, CURVE_GENERATOR), *of_keys, *of_numbers])
    )
    need(is_tied, "its ciphertexts are not tied to its commitments")


def part_lengths(items, item_bytes, per_part):
    """Return the lengths of the parts of a list."""
    return [item_bytes * min(per_part, items - at) for at in range(0, items, per_part)]


def hospitals_in(data):
    """Return indices of two bytes each; None unless they ascend and none is the service's."""
    indices = numbers(data, 2)
    return indices if len(data) % 2 == 0 and ascends([0, *indices]) else None


def are_ids(message, size):
    points = b"".join(message["parts"])
    has_lengths = len(message["body"]) == 32 and [*map(len, message["parts"])] == part_lengths(size, 33, 4096)
    return size <= 1 << 17 and has_lengths and are_points(points) and ascends(chunks(points, 33))


def are_answers(message, sizes):
    answered = hospitals_in(message["body"])
    if answered is None or not all(index < len(sizes) and sizes[index] for index in answered):
        return False
    lengths = [length for index in answered for length in part_lengths(sizes[index], 33, 4096)]
    return [*map(len, message["parts"])] == lengths and all(map(are_points, message["parts"]))


def is_reply(message):
    return not message["hashes"] and len(message["body"]) == 53 * 33 and are_points(message["body"])


def are_scores(parts):
    scores = chunks(b"".join(parts), 17)
    return [*map(len, parts)] == part_lengths(len(scores), 17, 8192) and ascends([row[:16] for row in scores])


def has_content(message):
    return bool(message["body"] or message["hashes"])


def is_readable(message):
    """Whether a message is certified and whole, and no refusal."""
    return message is not None and not message["refusal"] and message["parts"] is not None


def check_intersection(run, context, findings):
    """Check the messages of an intersection sum; add to the `findings`, which are by step and member."""
    same("the steps of an intersection sum", run.plan["steps"], INTERSECTION_STEPS)
    sent = [*run.sent, *[{}] * (5 - len(run.sent))]
    table, answers, _, scores, _ = (messages.get(0) for messages in sent)
    ids, verdicts, replies, *_ = of_hospitals = [{k: m for k, m in step.items() if k} for step in sent]
    refusers = [member for member, message in verdicts.items() if message["refusal"]]
    repliers = [member for member, message in replies.items() if has_content(message)]
    if is_readable(table):
        try:
            check_table(table, run.sizes[0], context)
        except ValueError as error:
            who = f"members that refused it: {refusers}; that replied all the same: {repliers}"
            raise ValueError(f"the table of the service, member 0, is false: {error}; {who}") from error
        findings |= {(1, member): "refused a table whose proofs hold" for member in refusers}
        yield (
            "PASS",
            f"the service's table of {ROWS * len(table['parts'])} rows has its size, and its proofs hold",
        )
    else:
        yield "SKIPPED", "whether the service's table holds: the bundle has no whole table"
    for at in (1, 3, 4):
        senders = [member for member, message in of_hospitals[at].items() if has_content(message)]
        need(
            not senders, f"the members {senders} sent content in step {at + 1}, which may be a further reply"
        )
    need(not {*refusers} & {*repliers}, "a hospital replied to a table that it had refused")
    yield (
        "PASS",
        "each hospital has at most one certified reply, in its step, and none to a table that it refused",
    )
    for member, message in ids.items():
        if is_readable(message) and not are_ids(message, run.sizes[member]):
            findings[0, member] = "sent malformed ids"
    if is_readable(answers) and not are_answers(answers, run.sizes):
        findings[1, 0] = "sent malformed answers"
    for member, message in replies.items():
        if not message["refusal"] and not is_reply(message):
            findings[2, member] = "sent a malformed reply"
        elif not message["refusal"] and table["refusal"]:
            findings[2, member] = "replied although the service had sent no table"
    for at in (2, 4):
        if 0 in sent[at] and has_content(sent[at][0]):
            findings[at, 0] = "sent content where none is due"
    if scores is not None and not scores["refusal"]:
        used = hospitals_in(scores["body"][36:]) if len(scores["body"]) >= 36 else None
        if used is None or (is_readable(scores) and not are_scores(scores["parts"])):
            findings[3, 0] = "sent malformed scores"
        if used is not None:
            silent = [member for member in used if member not in replies or not is_reply(replies[member])]
            need(not silent, f"the service says that it used the members {silent}, which sent no reply")
            yield "PASS", "the service names only hospitals that replied"
    yield "SKIPPED", LEFT_OPEN_OF_INTERSECTIONS


# --- statistics plans: from totals to tables; fits have 128 binary places --------------------------------

FINE, MILLIONTH = 1 << 128, Fraction(1, 10**6)


class Ended(Exception):  # noqa: N818 - an analysis's status is no error of the bundle
    """An analysis has no result; the arguments are its status, and what that is about."""


def ends_if(holds, status, about=""):
    if holds:
        raise Ended(status, about)


def as_figure(value):
    value = Fraction(value)
    exponent = len(str(abs(value.numerator))) - len(str(value.denominator)) - 17
    return f"{round(value / Fraction(10) ** exponent)}e{exponent}"


def asked(step, quantities, numbers=()):
    keyed = [dict(zip(("kind", "size", "bound"), one, strict=True)) for one in quantities]
    return {"step": step, "quantities": keyed, "numbers": [str(number) for number in numbers]}


def fine_figure(value, factor=1):
    return as_figure(Fraction(value, FINE) * factor)


def spread(kind, size):
    """Return a quantity to each of whose numbers a row can add 1."""
    return kind, size, isqrt(size) + 1


def column_sums(lines):
    return [*map(sum, zip(*lines, strict=True))]


def codebook_entry(plan, name):
    return {variable["name"]: variable for variable in plan["variables"]}[name]


def group_names(plan, column):
    if column is None:
        return [""]
    return [f"{column} = {level}" for level in codebook_entry(plan, column)["levels"]]


def windows_of(bins):
    lengths = [n for n in range(1, bins + 1) if n == bins or n.bit_count() == 1]
    return [(k * n, (k + 1) * n) for n in lengths for k in range(bins // n)]


def passing_of(flags, candidates):
    by_group = chunks(flags, len(candidates))
    return [one for k, one in enumerate(candidates) if all(group[k] for group in by_group)]


def cuts_of(flags, bins):
    passing, found = passing_of(flags, windows_of(bins)), [0]
    while ends := [end for start, end in passing if start >= found[-1]]:
        found.append(min(ends))
    return [*found[:-1], bins] if passing else []


class DescribedColumn:
    """A column of Table 1. Each level or bin is a cell, unless there are `flags`, which say which are."""

    def __init__(self, variable, flags):
        self.name, self.is_numeric = variable["name"], variable["low"] is not None
        if self.is_numeric:
            low, high = int(variable["low"]), int(variable["high"])
            cuts = range(33) if flags is None else cuts_of(flags, 32)
            starts, places = cuts[:-1] if len(cuts) > 2 else [], 32
            power, span = 3 if variable["skewed"] else 1, (high - low) * MILLIONTH
            self.edges = [(low + (high - low) * j**power // 32**power) * MILLIONTH for j in cuts]
            self.unit = 2 ** max(0, int(span).bit_length() - 26)
            self.bound = -(-span // self.unit)
        else:
            places = len(variable["levels"])
            starts = range(places) if flags is None else passing_of(flags, range(places))
        self.cells = len(starts)
        self.cell_of = [sum(start <= k for start in starts[1:]) for k in range(places) if starts]

    def quantities(self, groups):
        counts = [("count", groups * (self.cells + 1), 1)]
        moments = [("real", groups, self.bound**power) for power in (1, 2) if self.is_numeric]
        return counts + moments if self.cells else []

    def table(self, totals, sizes):
        table = {"name": self.name, "withheld": not self.cells, "cell_of": self.cell_of}
        if not totals:
            return table | {"counts": [], "missing": []}
        lines = chunks(totals[0], self.cells + 1)
        ends_if(min(totals[0]) < 0 or [sum(line) for line in lines] != sizes, "inconsistent")
        lines.append([sum(line[k] for line in lines) for k in range(self.cells + 1)])
        table |= {"counts": [[*line[:-1]] for line in lines], "missing": [line[-1] for line in lines]}
        if self.is_numeric:
            moments = ([Fraction(value, 1 << 64) for value in (*one, sum(one))] for one in totals[1:])
            figures = zip(*map(self.figures, table["counts"], *moments), strict=True)
            table |= zip(("mean", "variance", "quartiles"), map(list, figures), strict=True)
        return table

    def figures(self, counts, first, second):
        n = sum(counts)
        if n == 0:
            return None, None, None
        squares = self.unit**2 * max(Fraction(0), second - first**2 / n)
        return (
            as_figure(self.edges[0] + self.unit * first / n),
            as_figure(squares / (n - 1)) if n > 1 else None,
            [as_figure(self.quantile(counts, Fraction(k * n, 4))) for k in (1, 2, 3)],
        )

    def quantile(self, counts, rank):
        cell = 0
        while rank > counts[cell]:
            rank, cell = rank - counts[cell], cell + 1
        return self.edges[cell] + (self.edges[cell + 1] - self.edges[cell]) * rank / counts[cell]

    def needed_values(self, lines, off_grid):
        """Return the values of each needed bin, in millionths; None if the column is no score."""
        if 0 not in off_grid:
            return None
        grid, ends = (10**6, 500_000, 100_000)[off_grid.index(0)], [int(x * 10**6) for x in self.edges]
        ends[-1] += 1
        needed = {
            bisect_right([*accumulate(line)], ((sum(line) - 1) * q + up) // 4)
            for line in filter(any, lines)
            for q in (1, 2, 3)
            for up in (0, 3)
        }
        values = {k: range(-(-ends[k] // grid) * grid, ends[k + 1], grid)[:37] for k in sorted(needed)}
        is_score = all(values.values()) and sum(len(own) for own in values.values() if own[1:]) <= 36
        return values if is_score else None


def quartiles_of_score(counts, values, tallies):
    """Return a group's quartiles; `tallies` has its rows with each value, for the bins that have several."""

    def at(rank):
        k = bisect_right([*accumulate(counts)], rank)
        return values[k][bisect_right([*accumulate(tallies.get(k, []))], rank - sum(counts[:k]))]

    def quartile(rank, rest):
        return as_figure((at(rank) + Fraction(rest, 4) * (at(rank + bool(rest)) - at(rank))) * MILLIONTH)

    return [quartile(*divmod((sum(counts) - 1) * q, 4)) for q in (1, 2, 3)] if any(counts) else None


def exact_quartiles(columns, shown, off_grid, groups):
    numeric = [j for j, column in enumerate(columns) if column.is_numeric]
    found = zip(numeric, chunks(off_grid, 3), strict=True)
    found = {j: columns[j].needed_values(shown[j]["counts"], own) for j, own in found}
    scores = {j: values for j, values in found.items() if values is not None}
    wanted = [(j, k, own) for j, values in scores.items() for k, own in values.items() if own[1:]]
    tallies = {j: [{} for _ in range(groups + 1)] for j in scores}
    if numbers := [number for j, _, own in wanted for value in own for number in (j, value)]:
        quantity = "count", groups * len(numbers) // 2, isqrt(len(scores)) + 1
        (totals,), _ = yield asked("values", [quantity], numbers)
        rest = ([*line, sum(line)] for line in chunks(totals, groups))
        for j, k, own in wanted:
            for group, tally in enumerate(zip(*islice(rest, len(own)), strict=True)):
                ends_if(min(tally) < 0 or sum(tally) != shown[j]["counts"][group][k], "inconsistent")
                tallies[j][group][k] = tally
    for j, values in scores.items():
        lines = zip(shown[j]["counts"], tallies[j], strict=True)
        shown[j].update(is_exact=True, quartiles=[quartiles_of_score(n, values, own) for n, own in lines])


def parts_of_values(a, b):
    return sorted({a, a + 1, *(start for start, _ in parts_of(a, b, 10)), b})


def searched_quartiles(columns, shown, groups, counts_values):
    """Split the cells that hold a rank, until each is narrow. A place is (a, b, its rows, the rank in it)."""

    def place(ends, counts, rank):
        k = bisect_right([*accumulate(counts)], rank)
        return ends[k], ends[k + 1], counts[k], rank - sum(counts[:k])

    def is_wide(j, a, b):
        sd = isqrt(int(Fraction(shown[j]["variance"][-1] or 0) * 10**12))
        return b - a > max(1, min(abs(a), abs(b), 10 * sd) // 2000)

    def quartile(j, group, rank, rest):
        low, high = (places[j, min(group, last), one][0] for one in (rank, rank + bool(rest)))
        return as_figure((low + Fraction(rest, 4) * (high - low)) * MILLIONTH)

    def fill(key, ends, counts):
        for span, rows in zip(pairwise(ends), counts, strict=True):
            if rows:
                filled[key][span] = filled[key].get(span, 0) + rows

    def wide_cells():
        cells = {(j, g, a, b) for (j, g, _), (a, b, *_) in places.items()}
        if counts_values:
            cells |= {(*key, *span) for key, own in filled.items() if len(own) <= 3 for span in own}
        return sorted((j, g, a, b) for j, g, a, b in cells if is_wide(j, a, b))

    filled = {}
    numeric, last, places = [j for j, one in enumerate(columns) if one.is_numeric], groups * (groups > 1), {}
    for j in numeric:
        ends = [int(x * 10**6) + (k == 32) for k, x in enumerate(columns[j].edges)]
        for group, counts in enumerate(shown[j]["counts"][: last + 1]):
            ranks = (((sum(counts) - 1) * q + up) // 4 for q in (1, 2, 3) for up in (0, 3) if any(counts))
            places |= {(j, group, rank): place(ends, counts, rank) for rank in ranks}
            filled[j, group] = {}
            fill((j, group), ends, counts)
    while cells := wide_cells():
        ends = {cell: parts_of_values(*cell[2:]) for cell in cells[:256]}
        quantity = "count", sum(len(own) - 1 for own in ends.values()), isqrt(2 * len(numeric)) + 1
        (totals,), _ = yield asked("parts", [quantity], [number for cell in ends for number in cell])
        rest = iter(totals)
        tallies = {cell: [*islice(rest, len(own) - 1)] for cell, own in ends.items()}
        for cell, tally in tallies.items():
            ends_if(min(tally) < 0 or sum(tally) != filled[cell[:2]].pop(cell[2:]), "inconsistent")
            fill(cell[:2], ends[cell], tally)
        for key, (a, b, _, rank) in places.items():
            if (cell := (*key[:2], a, b)) in ends:
                places[key] = place(ends[cell], tallies[cell], rank)
    for j in numeric:
        found = [
            [quartile(j, group, *divmod((sum(counts) - 1) * q, 4)) for q in (1, 2, 3)]
            if any(counts)
            else None
            for group, counts in enumerate(shown[j]["counts"])
        ]
        shown[j].update(is_exact=True, quartiles=found)
        if counts_values:
            by_group = (sorted(filled[j, min(group, last)].items()) for group in range(groups + 1))
            shown[j]["fine_counts"] = [[rows for _, rows in own] for own in by_group]


def table_one(plan, analysis, table):
    names = group_names(plan, analysis["by"])
    variables = [codebook_entry(plan, name) for name in analysis["columns"]]
    variables = [
        one | {"low": None} if one["name"] in analysis.get("categorical", []) else one for one in variables
    ]
    places = [1] + [len(one["levels"]) if one["low"] is None else 63 for one in variables]
    flags = [None] * len(places)
    if "round_to" not in plan:
        flags, _ = yield asked("cells", [("flag", len(names) * n, plan["min_cell"]) for n in places])
        for name, is_raised in zip(names, flags[0], strict=True):
            ends_if(not is_raised, "too-few", name)
    columns = [*map(DescribedColumn, variables, flags[1:])]
    wanted = [column.quantities(len(names)) for column in columns]
    numbers = [number for column in columns for number in (column.cells, *column.cell_of)]
    quantities = [("count", len(names) + 1, 1), *(one for own in wanted for one in own)]
    grids = 3 * sum(column.is_numeric for column in columns) * ("round_to" in plan)
    further = len(columns) + 2 if "rules" in plan else grids
    quantities += [spread("count", further)] * bool(further)
    ((*sizes, left_out), *totals), _ = yield asked("counts", quantities, numbers)
    ends_if(min(sizes) < 0 or left_out < 0, "inconsistent")
    rest = iter(totals)
    shown = [one.table([next(rest) for _ in own], sizes) for one, own in zip(columns, wanted, strict=True)]
    ends_if(further and min(totals[-1]) < 0, "inconsistent")
    if "rules" in plan:
        shown = [one | {"members": m} for one, m in zip(shown, totals[-1], strict=False)]
        yield from searched_quartiles(columns, shown, len(names), plan["rules"] >= 10)
        table.update(members=totals[-1][-2], patients=totals[-1][-1])
    elif grids:
        yield from exact_quartiles(columns, shown, totals[-1], len(names))
    table.update(rows=sum(sizes), left_out=left_out, groups=[*sizes, sum(sizes)], columns=shown)


def life_counts(step, spans, groups, has_entry, more=()):
    """Return each span's (d, c, d', c', e, e') by group, and the totals of `more` quantities."""
    width = 6 if has_entry else 4
    quantity, numbers = (
        ("count", width * groups * len(spans), 1 + has_entry),
        [x for span in spans for x in span],
    )
    (totals, *rest), _ = yield asked(step, [quantity, *more], numbers)
    ends_if(min(totals) < 0, "inconsistent")
    return chunks([(*own, 0, 0)[:6] for own in chunks(totals, width)], groups), rest


def at_risk_in(cells):
    """Return each cell's n by group; a cell is (a, b, whether it is tied, its counts by group)."""
    leaving = ([sum(own[:4]) - sum(own[4:]) for own in cell[3]] for cell in reversed(cells))
    return [*accumulate(leaving, lambda *two: column_sums(two))][::-1]


def doubts_of(cells):
    root = max(1, isqrt(sum(own[0] + own[2] for cell in cells for own in cell[3])))
    survival = [FINE] * len(cells[0][3])
    for (a, b, _, counts), at_risk in zip(cells, at_risk_in(cells), strict=True):
        d, c, _, _, e, _ = column_sums(counts)
        doubt, is_central = FINE * d * (d + c + e - 1) // (64 * max(10, sum(at_risk)) * root), False
        for k, (n, (d, c, last, _, e, _)) in enumerate(zip(at_risk, counts, strict=True)):
            before, x = survival[k], max(1, n + e, d + last)
            doubt += before * d * (c + e) // max(10, n - c) ** 2
            survival[k] = before * (x - d - last) // x
            is_central |= d != 0 and 4 * before > FINE and 4 * survival[k] < 3 * FINE
        yield doubt + is_central * FINE * (b - a) // (64 * max(1, b))


def parts_of(a, b, most):
    steps = (digit * 10**power for power in count() for digit in (1, 2, 5))
    step = next(step for step in steps if (b - 1) // step - a // step < most)
    return [*pairwise([a, *range(a // step * step + step, b, step), b])]


def life_table(edges, groups, has_entry, more=()):
    """Return the cells after all splits, and the totals of `more`, whose first is a count."""

    def kinds(lines):
        return [(d + last, c + end, e + late) for d, c, last, end, e, late in map(column_sums, lines)]

    def inside(counts):
        return sum(own[0] + own[1] for own in counts)

    spans = [*pairwise([-1, *map(int, edges)])]
    counts, rest = yield from life_counts("life", spans, groups, has_entry, more)
    ends_if(rest and min(rest[0]) < 0, "inconsistent")
    cells = [(*span, False, own) for span, own in zip(spans, counts, strict=True)]
    for _ in range(4):
        doubts = [*doubts_of(cells)]
        doubted = [k for k, (a, b, *_) in enumerate(cells) if b - a > 1 and doubts[k] > FINE >> 11]
        if not (chosen := sorted(sorted(doubted, key=lambda k: -doubts[k])[:20])):
            break
        parts = {k: parts_of(*cells[k][:2], min(80 // len(chosen), 12)) for k in chosen}
        spans = [span for own in parts.values() for span in own]
        counts, _ = yield from life_counts("split", spans, groups, has_entry)
        for k in reversed(chosen):
            whole, own = cells[k][3], [counts.pop() for _ in parts[k]][::-1]
            ends_if(kinds(zip(*own, strict=True)) != kinds(zip(whole)), "inconsistent")
            pairs = zip(parts[k], own, strict=True)
            cells[k : k + 1] = [(*span, inside(one) == inside(whole) > 1, one) for span, one in pairs]
    return cells, rest


def blocks_of_life(cells):
    """Yield each block's start and end, whether it is tied, and its (n, d, c) by group."""
    for (a, b, is_tied, counts), at_risk in zip(cells, at_risk_in(cells), strict=True):
        pairs = [*zip(at_risk, counts, strict=True)]
        yield a, b, is_tied, [(n, *own[:2]) for n, own in pairs]
        yield b, b, True, [(n - own[0] - own[1], *own[2:4]) for n, own in pairs]


def curve_of(bins, group):
    """Return a group's entries of the table, from the blocks of each bin."""
    keys = "at_risk", "at_end", "events", "censored", "survival", "greenwood", "steps"
    curve, survival, total, figures = {key: [] for key in keys}, FINE, 0, [as_figure(1), as_figure(0)]
    for blocks in bins:
        for start, end, is_tied, counts in blocks:
            n, d, c = counts[group]
            if d:
                x = 2 * n - (0 if is_tied else c)
                survival = survival * (x - 2 * d) // x
                total += 4 * d * FINE // (x * (x - 2 * d)) if x != 2 * d else 0
                figures = [fine_figure(survival), fine_figure(total) if survival else None]
                times = (as_figure(time * MILLIONTH) for time in (max(0, start), end))
                curve["steps"].append([*times, 1 if is_tied else d, *figures])
        n, d, c = zip(*(block[3][group] for block in blocks), strict=True)
        for key, value in zip(keys, [n[0], n[-1], sum(d), sum(c), *figures * bool(n[0])], strict=False):
            curve[key].append(value)
    return curve


def pooled_log_rank(blocks, groups):
    excess, variance = [0] * groups, dict.fromkeys(upper_pairs(groups), 0)
    for _, _, is_tied, counts in blocks:
        rows, events, _ = column_sums(counts)
        if events and rows > 1:
            x = [n if is_tied else events * (2 * n - c - d) + d for n, d, c in counts]
            whole, (above, below) = sum(x), (rows - events, rows - 1) if is_tied else (1, 1)
            for i, j in variance:
                share = x[i] * (whole * (i == j) - x[j])
                variance[i, j] += FINE * events * above * share // (below * whole**2)
            for i, (_, d, _) in enumerate(counts):
                excess[i] += FINE * d - FINE * events * x[i] // whole
    return excess, variance


def compared_groups(excess, variance):
    test = score_test(excess, variance, [j for j in range(len(excess)) if variance[j, j] > 0][:-1])
    return test if test["df"] else test | {"chi2": None}


def life_numbers(cells):
    lines = ([b, int(is_tied), *(n for own in counts for n in own)] for _, b, is_tied, counts in cells)
    return [len(cells), *(number for line in lines for number in line)]


def propensity_of(plan, analysis, table):
    """Fit an analysis's propensity model, if it has one; return its coefficients as numbers."""
    if "propensity" not in analysis:
        return []
    own = table["propensity"] = new_table(analysis["propensity"], "glm")
    fit = Regressed(plan, analysis["propensity"], own, "propensity-")
    try:
        yield from fit.fit()
        yield from fit.open_cross()
    except Ended as end:
        own.update(status=end.args[0], about=end.args[1])
    table.update({key: own[key] for key in ("sums", "matrices") if key in table})
    ends_if("params" not in own, own["status"])
    return shifted(fit.written_theta())


def fates_of(analysis, cells, context, table, step="fates"):
    """Ask for the events of interest and the weights in each block, and write `blocks` and `capped`."""
    is_weighted = "weights" in analysis or "propensity" in analysis or step != "fates"
    groups = range(len(cells[0][3]))
    blocks = [
        (g, *one[:3], *one[3][g][1:]) for g in groups for one in blocks_of_life(cells) if any(one[3][g][1:])
    ]
    entries = [
        (k, fate)
        for k, (*_, d, c) in enumerate(blocks)
        for fate, is_asked in enumerate((c and is_weighted, d, d and is_weighted and "competing" in analysis))
        if is_asked
    ]
    rows, sums, capped, lines = {}, {}, 0, [[] for _ in groups]
    for part, start in enumerate(range(0, len(entries), 1024)):
        own = entries[start : start + 1024]
        quantities = [("count", len(own), 1)] + [("real", 2 * len(own), 2), ("count", 1, 1)] * is_weighted
        (counts, *more), _ = yield asked(step, quantities, [*context, *life_numbers(cells), part])
        rows.update(zip(own, counts, strict=True))
        if is_weighted:
            sums.update(zip(own, chunks(fine(more[0]), 2), strict=True))
            capped = more[1][0]
    for k, (g, start, end, is_tied, d, c) in enumerate(blocks):
        ends_if(not 0 <= (events := rows.get((k, 1), 0)) <= d, "inconsistent")
        times = (as_figure(time * MILLIONTH) for time in (max(0, start), end))
        weights = [[*map(fine_figure, sums.get((k, fate), (0, 0)))] for fate in range(3)]
        lines[g].append([*times, is_tied, [c, events, d - events], *[weights] * is_weighted])
    table.update(blocks=lines, capped=capped)


def survival_curves(plan, analysis, table):
    groups, edges = len(group_names(plan, analysis["by"])), [*map(int, analysis["edges"])]
    context = yield from propensity_of(plan, analysis, table)
    is_adjusted = bool(analysis.keys() & {"competing", "weights", "propensity"})
    more = [("count", 3, 2) if "rules" in plan else ("count", 1, 1)]
    more += [("real", groups, 2), ("real", triangular(groups), 1)] * (not is_adjusted)
    more += [("real", groups, 1)] * ("site_effects" in analysis)
    cells, (counts, *by_member) = yield from life_table(edges, groups, False, more)
    blocks = [*blocks_of_life(cells)]
    sizes = [own[0] for own in blocks[0][3]]
    if "site_effects" in analysis and shares_differ(sizes, counts[1], fine(by_member[-1])):
        filled = [int(size > 0) for size in sizes]
        ((members, rows),), _ = yield asked("overlap", [("count", 2, 2)], filled)
        table["is_standardised"] = members >= 2 and rows <= sum(sizes) <= 2 * rows
        if table["is_standardised"]:
            table["without_weight"] = sum(sizes) - rows
            yield from fates_of(analysis, cells, context + filled, table, "standardised-fates")
    if is_adjusted and "blocks" not in table:
        yield from fates_of(analysis, cells, context, table)
    bins = [[*own] for _, own in groupby(blocks, lambda block: max(1, bisect_right(edges, block[1] - 1)))]
    curves, times = [curve_of(bins, k) for k in range(groups)], [as_figure(x * MILLIONTH) for x in edges]
    table.update(
        {key: [curve[key] for curve in curves] for key in curves[0]},
        rows=column_sums(blocks[0][3])[0],
        common=times,
        edges=[times] * groups,
        beyond=[0] * groups,
    )
    table.update(zip(("left_out", "members", "patients"), counts, strict=False))
    if not is_adjusted:
        stratified = compared_groups(fine(by_member[0]), symmetric(fine(by_member[1])))
        if plan.get("rules", 8) >= 13:
            stratified["most_events"] = max(range(groups), key=lambda g: (by_member[0][g], -g))
        table.update(compared_groups(*pooled_log_rank(blocks, groups)), stratified=stratified)


def shares_differ(sizes, members, squares):
    """Return whether Pearson's chi-square of members by groups calls for standardised curves."""
    n, f = sum(sizes), (members - 1) * (sum(map(bool, sizes)) - 1)
    chi2 = sum(n * square // size for size, square in zip(sizes, squares, strict=True) if size) - n * FINE
    return f > 0 and chi2 > (f + 4) * FINE


def kaplan_meier(at_risk, cells):
    """Return the figures of one group's survival, and of Greenwood's sum."""
    survival, total, lists = Fraction(1), Fraction(0), ([], [])
    for n, (d, early, late, _) in zip(at_risk, cells, strict=True):
        exposed = n - early
        if exposed == 0 or 32 * survival * (Fraction(d, max(1, exposed - late)) - Fraction(d, n)) > 1:
            break
        survival *= 1 - Fraction(d, exposed)
        total += Fraction(d, exposed * (exposed - d)) if survival else 0
        lists[0].append(as_figure(survival))
        lists[1].append(as_figure(total) if survival else None)
    return lists


def log_rank(exposed, events):
    """Return the statistic; both arguments map each group's common cuts to its count in the cell before."""
    free = len(events) - 1
    excess, variance = [0] * free, dict.fromkeys(upper_pairs(free), 0)
    for cut in set().union(*events):
        n, d = ([group.get(cut, 0) for group in counts] for counts in (exposed, events))
        if (whole := sum(n)) < 2:
            continue
        factor = Fraction(sum(d) * (whole - sum(d)), whole - 1)
        for i, j in variance:
            variance[i, j] += FINE * factor * Fraction(n[i], whole) * ((i == j) - Fraction(n[j], whole)) // 1
        for i in range(free):
            excess[i] += FINE * (d[i] - Fraction(sum(d) * n[i], whole)) // 1
    inverse, failed = swept_inverse(variance, free)
    if not free or failed is not None:
        return None
    return fine_figure(max(0, fine_form(inverse, excess)))


def first_end(passing, cut):
    return min((end for start, end in passing if start >= cut), default=0)


def cuts_of_curves(passing, bins, is_closed):
    """Return the common cuts, and each group's."""
    common, goes_on = [0], all if is_closed else any
    while goes_on(ends := [first_end(own, common[-1]) for own in passing]):
        common.append(max(ends))
    if is_closed:
        common[-1] = bins
    found = [[0] for _ in passing]
    for own, cuts in zip(passing, found, strict=True):
        for limit in common[1:]:
            before = len(cuts)
            while 0 < (end := first_end(own, cuts[-1])) <= limit:
                cuts.append(end)
            if len(cuts) > before:
                cuts[-1] = limit
    return common, found


def shares_its_event(plan, analysis):
    event = analysis["event"]
    outcomes = [one["outcome"]["name"] for one in plan["regressions"]]
    return (
        sum(one["event"] == event for one in plan["curves"] + plan["regressions"]) > 1
        or any(one["by"] == event or event in one["columns"] for one in plan["describe"])
        or any(form.format(event) in outcomes for form in ("{}", "Q('{}')", 'Q("{}")'))
    )


def flagged_cuts(plan, analysis, names, bins):
    """Return the common cuts and each group's in a plan with flags."""
    windows = windows_of(bins)
    (flags,), _ = yield asked("windows", [("flag", len(names) * len(windows), plan["min_cell"])])
    passing = [passing_of(own, windows) for own in chunks(flags, len(windows))]
    for name, own in zip(names, passing, strict=True):
        ends_if(not own, "too-few", name)
    common, found = cuts_of_curves(passing, bins, shares_its_event(plan, analysis))
    if [one["event"] for one in plan["curves"]].count(analysis["event"]) > 1:
        found = [common] * len(names)
    return common, found


def curves_with_flags(plan, analysis, table):
    names, bins = group_names(plan, analysis["by"]), len(analysis["edges"]) - 1
    common, found = yield from flagged_cuts(plan, analysis, names, bins)
    shared = [[cut for cut in common if cut <= cuts[-1]] for cuts in found]
    cells, common_cells = (sum(len(cuts) - 1 for cuts in lists) for lists in (found, shared))
    quantities = [("count", size, 1) for size in (4 * cells, common_cells, len(names), 1)]
    numbers = [number for cuts in [common, *found] for number in [len(cuts), *cuts]]
    totals, _ = yield asked("life", quantities, numbers)
    ends_if(min(map(min, totals)) < 0, "inconsistent")
    counts, early, beyond, (left_out,) = totals
    fours, early = iter(chunks(counts, 4)), iter(early)
    lives, at_risk, exposed, events = [], [], [], []
    for cuts, marks, rest in zip(found, shared, beyond, strict=True):
        ends_if(rest > 0 and cuts[-1] == bins, "inconsistent")
        life = {cut: next(fours) for cut in cuts[:-1]}
        rows = {cut: rest + sum(sum(life[later]) for later in life if later >= cut) for cut in cuts}
        n, d = {}, {}
        for start, end in pairwise(marks):
            n[end] = rows[start] - next(early)
            d[end] = sum(cell[0] for cut, cell in life.items() if start <= cut < end)
            ends_if(n[end] - d[end] < rows[end], "inconsistent")
        lives.append([*life.values()])
        at_risk.append([rows[cut] for cut in life])
        exposed.append(n)
        events.append(d)
    survival, greenwood = map(list, zip(*map(kaplan_meier, at_risk, lives), strict=True))
    times = [as_figure(int(edge) * MILLIONTH) for edge in analysis["edges"]]
    table.update(
        rows=sum(counts) + sum(beyond),
        left_out=left_out,
        common=[times[cut] for cut in common],
        edges=[[times[cut] for cut in cuts] for cuts in found],
        at_risk=at_risk,
        events=[[cell[0] for cell in life] for life in lives],
        censored=[[sum(cell[1:]) for cell in life] for life in lives],
        beyond=[*beyond],
        survival=survival,
        greenwood=greenwood,
        chi2=log_rank(exposed, events),
    )


def upper_pairs(d):
    return [(i, j) for i in range(d) for j in range(i, d)]


def triangular(d):
    return d * (d + 1) // 2


def fine(totals, scale=FINE):
    """Return decoded reals with 128 places, times a scale."""
    return [total * scale >> 64 for total in totals]


def symmetric(values):
    """Return a symmetric matrix from its upper triangle, as a mapping from (i, j) with i <= j."""
    return dict(zip(upper_pairs(isqrt(2 * len(values))), values, strict=True))


def part_of(matrix, columns):
    return {(i, j): matrix[columns[i], columns[j]] for i, j in upper_pairs(len(columns))}


def line_of(matrix, k, d):
    return [matrix[i, k] for i in range(k)] + [matrix[k, j] for j in range(k, d)]


def fine_dot(left, right):
    return dot(left, right) // FINE


def fine_times(matrix, vector):
    return [fine_dot(line_of(matrix, k, len(vector)), vector) for k in range(len(vector))]


def fine_form(matrix, vector):
    return fine_dot(vector, fine_times(matrix, vector))


def fine_root(value):
    return isqrt(value * FINE) if value > 0 else 0


def floor_of(squares):
    return max(FINE // 2**24, squares // 2**36)


def swept_inverse(matrix, d, floor=floor_of):
    """Return the inverse of the first d rows and None, or None and the column because of which it fails."""
    floors, now = [floor(matrix[j, j]) for j in range(d)], {pair: matrix[pair] for pair in upper_pairs(d)}
    for k in range(d):
        line = line_of(now, k, d)
        if (pivot := line[k]) <= floors[k]:
            return None, k
        line[k] = -FINE
        for (i, j), value in now.items():
            is_crossed = k in (i, j)
            now[i, j] = line[i + j - k] * FINE // pivot if is_crossed else value - line[i] * line[j] // pivot
    for j in reversed(range(d)):
        if now[j, j] >= 0 or -now[j, j] * floors[j] >= FINE**2:
            return None, j
    return {pair: -value for pair, value in now.items()}, None


def partial_inverse(matrix, columns, floor):
    """Return which of these columns are kept, and their inverse."""
    kept = [*columns]
    while (found := swept_inverse(part_of(matrix, kept), len(kept), floor))[0] is None:
        del kept[found[1]]
    return kept, found[0]


def inverse_without(matrix, d, dropped, floor):
    """Return what `swept_inverse` does for the other columns, with zeros in place of the dropped ones."""
    kept = [j for j in range(d) if j not in dropped]
    inverse, failed = swept_inverse(part_of(matrix, kept), len(kept), floor)
    if inverse is None:
        return None, kept[failed]
    return dict.fromkeys(upper_pairs(d), 0) | {(kept[i], kept[j]): x for (i, j), x in inverse.items()}, None


def score_test(excess, variance, columns, floor=floor_of):
    kept, inverse = partial_inverse(variance, columns, floor)
    statistic = max(0, fine_form(inverse, [excess[j] for j in kept]))
    return {"chi2": fine_figure(statistic), "df": len(kept)}


def bfgs(inverse, s, y):
    if (c := fine_dot(y, s)) <= 0:
        return inverse
    h = fine_times(inverse, y)
    a = FINE + fine_dot(y, h) * FINE // c
    return {
        (i, j): value + (a * s[i] * s[j] // FINE - s[i] * h[j] - h[i] * s[j]) // c
        for (i, j), value in inverse.items()
    }


def new_table(analysis, kind):
    return {
        "name": analysis["name"],
        "kind": kind,
        "status": "done",
        "about": "",
        "rows": None,
        "left_out": None,
    }


def length_of(term):
    return 2 * 10**6 if term["is_indicator"] else int(term["high"]) - int(term["low"])


def twice_the_middle(term):
    return 0 if term["is_indicator"] else int(term["high"]) + int(term["low"])


def shifted(values):
    return [value >> 64 for value in values]


class Regressed:
    """One regression. Its point is `theta`, `gradient` and `inverse`; it writes into `table` as it goes.

    `theta` has the `bins` of a common baseline, the d terms, and the k variances of a random intercept.
    """

    def __init__(self, plan, analysis, table, prefix=""):
        self.plan, self.analysis, self.table, self.prefix = plan, analysis, table, prefix
        self.family, self.terms, self.d = analysis["family"], analysis["terms"], len(analysis["terms"])
        self.names, self.r = [term["name"] for term in self.terms], isqrt(self.d) + 1
        self.methods, self.has_flags = analysis.get("methods", {}), "round_to" not in plan
        self.effects, self.errors = self.methods.get("site_effects"), self.methods.get("cov_type")
        self.is_common, self.least = self.methods.get("baseline") == "common", plan.get("min_sites", 4)
        self.is_weighted = "weights" in analysis or "propensity" in analysis
        self.has_intercept = self.family != "cox" and self.effects != "fixed"
        self.most = max(1, -(-int(analysis["outcome"]["high"]) // 10**6)) if self.family == "poisson" else 1
        self.bins, self.k = 0, (self.effects == "random") * (1 + (self.family == "gaussian"))
        self.repeated = Repeated(self) if "visits" in analysis else None
        self.k *= not self.repeated
        self.context, self.t, self.is_exact, self.events = [], 0, False, None
        self.dispersion = self.scale = self.mean_weight = FINE
        self.may_drop, self.dropped, self.earlier = "rules" in plan, {}, None
        self.rules, self.rounding = plan.get("rules", 8), 0
        self.has_cross = "rules" in plan and plan["min_cell"] > 1
        indicators = [term["is_indicator"] for term in self.terms[self.has_intercept :]]
        self.numeric = [
            j for j, one in enumerate([*indicators, self.family in ("binomial", "cox")]) if not one
        ]
        table.update(family=self.family, terms=self.names, sums=0, matrices=0)

    @property
    def left(self):
        return (7 if self.has_flags else 19) - self.t

    def about(self, j):
        return self.names[max(0, j - self.bins)] if j < self.bins + self.d else "the variance between members"

    def ask(self, step, quantities, numbers=(), has_triangle=False):
        """Return the totals, of which reals have 128 places; those of a point are scaled."""
        self.t += 1
        self.table["sums"] += 1
        if has_triangle or step in ("first", "products", "start", "matrix", "mixed"):
            self.table["matrices"] += 1
            widest = max(bound for kind, _, bound in quantities if kind == "real")
            self.rounding = FINE * 2 ** (widest * self.plan["largest"]).bit_length() // 2**53
        values, self.votes = yield asked(self.prefix + step, quantities, [*self.context, *numbers])
        scale = self.scale if step in ("start", "gradient", "matrix") else FINE
        pairs = zip(quantities, values, strict=True)
        return [fine(own, scale) if kind == "real" else own for (kind, *_), own in pairs]

    def scaled(self, values):
        return [value * self.scale // FINE for value in values]

    def of_matrix(self):
        d, r, most, entries = self.d, self.r, self.most, triangular(self.d)
        if self.is_common:
            size, bound = self.bins + d, 256 * (d + 1)
            return [("real", size, bound), ("real", triangular(size), bound), ("count", 1, 1)]
        if self.effects == "fixed":
            return [("real", d, 2 * most * r), ("real", entries, most * d)]
        return {
            "binomial": [("real", d, r), ("real", entries, d)],
            "poisson": [("real", d, 17 * most * r), ("real", entries, 16 * most * d), ("flag", 1, 1)],
            "cox": [("real", d, 2 * r), ("real", entries, d), ("count", 1, 1)],
        }[self.family]

    def floor(self, squares, weight=FINE):
        if self.rules < 10:
            return floor_of(squares)
        noise = self.scale * weight // FINE * self.rounding * (isqrt(self.table["members"]) or 1) // FINE
        return max(min(2**7 * (noise or 1), FINE // 2**16), squares // 2**42)

    def inverted(self, matrix, size):
        return inverse_without(matrix, size, {self.bins + j for j in self.dropped}, self.floor)

    def invert(self, matrix):
        """Set the inverse; of the first matrix, after dropping the slopes that are empty or aliased."""
        slopes = self.slopes() if self.may_drop and not self.t else ()
        for j in (j for j in slopes if matrix[j, j] <= self.floor(0)):
            self.dropped.setdefault(j - self.bins, "empty")
        while (found := self.inverted(matrix, self.bins + self.d))[1] in slopes:
            self.dropped[found[1] - self.bins] = "aliased"
        self.inverse, failed = found
        if not self.t:
            self.first_inverse = self.inverse
        if failed is None and slopes and len(self.dropped) == len(slopes):
            failed = slopes[0]
        if failed is not None:
            raise Ended("no-convergence" if self.t else "collinear", self.about(failed))
        self.p = self.d - len(self.dropped) + (self.table["members"] if self.effects == "fixed" else 0)

    def derivatives(self, theta, has_matrix=True, term=0):
        """Return the gradient at `theta`, the inverse or else the column to blame, and if it is exact."""
        ends_if(any(abs(value) >= FINE * 2**32 for value in theta), "no-convergence", self.about(term))
        if self.k:
            return (yield from self.mixed(theta))
        if not has_matrix:
            (gradient,) = yield from self.ask("gradient", self.of_matrix()[:1], shifted(theta))
            return gradient, None, None, False
        gradient, matrix, *held = yield from self.ask("matrix", self.of_matrix(), shifted(theta))
        is_held = (self.family == "poisson" or self.is_common) and any(map(any, held))
        return gradient, *self.inverted(symmetric(matrix), len(theta)), not is_held

    def mixed(self, theta):
        d, k, v = self.d, self.k, max(0, theta[-1])
        u = max(FINE >> 56, theta[d]) if k == 2 else FINE
        a = [fine_root(u)] * d + [u] * (k - 1) + [v + max(FINE >> 56, u * FINE // self.weight)]
        bound = (d + k) * (1024 + 16 * self.most * (self.family == "poisson"))
        sizes = [d + k, triangular(d + k), triangular(k)] + [triangular(d)] * (k - 1)
        quantities = [*(("real", size, bound) for size in sizes), ("count", 1, 1)]
        g, *triangles, (held,) = yield from self.ask("mixed", quantities, shifted(theta + a))
        observed, expected, *restricted = map(symmetric, triangles)
        (of_terms, failed), (of_variances, _) = self.inverted(observed, d), swept_inverse(expected, k)
        if None in (of_terms, of_variances):
            return [0] * (d + k), None, d if failed is None else failed, False
        z = v * FINE // a[-1]
        for matrix in restricted:
            trace = sum(fine_dot(line_of(of_terms, j, d), line_of(matrix, j, d)) for j in range(d))
            g[d] += ((d - len(self.dropped)) * FINE - trace * z // FINE) // 2
            g[-1] += trace // 2
        inverse = (
            dict.fromkeys(observed, 0) | of_terms | {(i + d, j + d): x for (i, j), x in of_variances.items()}
        )
        if z > FINE >> 32 and fine_form(of_variances, g[d:]) < FINE:
            whole, _ = self.inverted(observed, d + k)
            inverse = whole if whole and z + fine_times(whole, g)[-1] > 0 else inverse
        g[-1] += max(0, -z - fine_times(inverse, g)[-1]) * FINE // inverse[d + k - 1, d + k - 1]
        inverse = {(i, j): a[i] * a[j] * value >> 256 for (i, j), value in inverse.items()}
        return [g[j] * FINE // a[j] for j in range(d + k)], inverse, None, not held

    def settle(self, theta, gradient, inverse, failed, is_exact):
        if failed is not None:
            raise Ended("no-convergence", self.about(failed))
        self.theta, self.gradient, self.inverse, self.is_exact = theta, gradient, inverse, is_exact

    def step(self):
        """Return the step, its decrement, reach, move and stride as fractions, and its term."""
        s = fine_times(self.inverse, self.gradient)
        moves, partial = ([abs(x) * own.get(j, 0) // FINE for j, x in enumerate(s)] for own in self.units)
        term, decrement = moves.index(max(moves)), fine_dot(self.gradient, s)
        stride = max(*partial, fine_root(decrement * FINE // (4 * self.weight)))
        sizes = decrement, sum(map(abs, s)), moves[term], min(stride, moves[term])
        return s, *(Fraction(size, FINE) for size in sizes), term

    def slopes(self):
        """Return the places of the slopes in `theta`."""
        return range(self.bins + self.has_intercept, self.bins + self.d)

    def set_units(self, variances, weight):
        self.units, self.weight = ({}, {}), weight
        for j in self.slopes():
            unit = FINE if self.terms[j - self.bins]["is_indicator"] else fine_root(variances[j])
            inflation = variances[j] * weight * self.inverse[j, j] >> 256
            self.units[0][j] = unit
            self.units[1][j] = 2 * unit * FINE // max(2 * FINE, fine_root(inflation))

    def steps(self):
        self.context += yield from propensity_of(self.plan, self.analysis, self.table)
        if self.is_common or self.methods.get("ph_test") == "km":
            yield from self.open_life_table()
        yield from self.fit()
        if self.has_flags:
            pulls = ("pull", len(self.slopes()), 1)
            (totals,) = yield from self.ask("pull", [pulls], self.influence())
            rest = as_figure(Fraction(max(map(abs, totals)), 1 << 64))
            found = {"pulls": [own[0] if own else 0 for own in self.votes], "unexplained": rest}
        else:
            found = yield from Closing(self).steps()
            if self.repeated or "contrasts" in self.analysis:
                found["grid"] = yield from Closing(self).grid()
            found["influence"] = [*map(str, self.context + self.influence())]
            yield from self.open_cross()
            yield from self.open_leverage()
        self.table.update({"covariance": self.covariance()} | found)

    def open_cross(self):
        if not self.has_cross:
            return
        s = self.d - self.has_intercept
        cuts, binary = [0] * (s + 1), [True] * (s + 1)
        for j, others, total in zip(self.numeric, *self.of_values, strict=True):
            binary[j] = others < self.plan["min_cell"]
            cuts[j] = total // self.n if binary[j] else -FINE
        terms = [j for j in range(s) if binary[j]]
        b, has_events = len(terms), binary[s] or self.family == "poisson"
        if b > 1 or (b == s == 1 and has_events) or any(binary[j] for j in self.numeric):
            t = triangular(b + 1)
            of_events = has_events * (t if b == s else b + 1)
            step = "patients" if self.rules >= 10 and "cluster_col" in self.plan else "cross"
            counts = [spread("count", t + of_events)]
            if step == "patients" and of_events:
                counts.append(spread("count", of_events))
            whole = [*terms, self.plan["min_cell"]] if step == "patients" else terms
            found, *others = yield from self.ask(step, counts, shifted(cuts + [j * FINE for j in whole]))
            is_binary = binary[s] and self.family != "cox"
            self.table["cross"] = {
                "terms": terms,
                "rows": found[:t],
                "events": found[t:],
                "is_binary": is_binary,
            }
            if others:
                self.table["cross"]["others"] = others[0]

    def open_life_table(self):
        strata = self.methods.get("strata", []) * self.is_common
        groups = prod(len(group_names(self.plan, column)) for column in strata)
        steps, reply = life_table(self.analysis["edges"], groups, "entry" in self.methods), None
        try:
            while True:
                ask = steps.send(reply)
                self.table["sums"] += 1
                reply = yield ask
        except StopIteration as end:
            cells, _ = end.value
        self.context += life_numbers(cells)
        if not self.is_common:
            return
        most = max(4, (32 if self.is_weighted else 16) // groups)
        for lives in zip(*(cell[3] for cell in cells), strict=True):
            *earlier, events = accumulate(filter(None, (own[0] + own[2] for own in lives)), initial=0)
            self.bins += len({max(1, min(events // 5, most)) * before // events for before in earlier})
        k = sum(bool(own[0]) + bool(own[2]) for cell in cells for own in cell[3])
        if self.is_weighted and k:
            (totals,) = yield from self.ask("hazard", [("real", 2 * k, isqrt(k) + 2)])
            self.context += shifted(totals)

    def narrow(self):
        numeric = [j for j, term in enumerate(self.terms) if not term["is_indicator"]]
        if not (numeric and self.analysis.get("narrows_ranges")):
            return
        self.terms, context = [*self.terms], self.context
        for _ in range(3):
            (counts,) = yield from self.ask("ranges", [("count", 32 * len(numeric), isqrt(len(numeric)) + 1)])
            before = {j: length_of(self.terms[j]) for j in numeric}
            for j, rows in zip(numeric, chunks(counts, 32), strict=True):
                filled = [k for k in range(32) if rows[k]] or [0, 31]
                low = int(self.terms[j]["low"]) + before[j] * min(filled) // 32
                high = int(self.terms[j]["high"]) - before[j] * (31 - max(filled)) // 32
                self.terms[j] = self.terms[j] | {"low": low, "high": high}
            self.context = context + [self.terms[j][end] for j in numeric for end in ("low", "high")]
            if all(4 * length_of(self.terms[j]) > before[j] for j in numeric):
                break

    def open_leverage(self):
        slopes, d = self.terms[self.has_intercept :], self.d
        if self.rules < 10 or not self.has_cross or self.family not in ("gaussian", "poisson"):
            return
        if len(slopes) > 1 and not all(term["is_indicator"] for term in slopes):
            numbers = self.scaled(x for j in range(d) for x in line_of(self.first_inverse, j, d))
            (members,) = yield from self.ask("leverage", [spread("count", d)], shifted(numbers))
            self.table["of_one_patient"] = [j for j in range(d) if members[j]]

    def written_theta(self):
        """Return the coefficients for the ranges as the plan has them."""
        terms = [*zip(self.theta, self.terms, self.analysis["terms"], strict=True)]
        theta = [x * length_of(wide) // length_of(own) for x, own, wide in terms]
        for x, own, wide in terms:
            theta[0] += x * (twice_the_middle(wide) - twice_the_middle(own)) // length_of(own)
        return theta

    def fit(self):
        """Find the estimate, and write what a fit that stands keeps even if its closing sums fail."""
        yield from self.narrow()
        d, has_products = self.d, self.has_intercept or self.family == "gaussian"
        first = [("real", triangular(d + 1), d + 1)] if has_products else self.of_matrix()
        self.theta = [0] * (self.bins + d)
        numbers = [] if has_products else self.theta
        if self.has_flags:
            yield from self.open_guards()
            values = yield from self.ask("products" if has_products else "matrix", first, numbers)
            self.events = None if has_products else values[2][0]
            outcomes, more = (self.events or 0) * FINE, {}
        else:
            values, outcomes, more = yield from self.open_first(first, numbers)
        self.t = 0
        if has_products:
            yield from self.begin_glm(symmetric(self.scaled(values[0])))
        else:
            self.begin_at_zero(self.scaled(values[0]), symmetric(self.scaled(values[1])), outcomes)
        if self.k or self.family != "gaussian":
            yield from self.climb()
        if self.repeated:
            yield from self.repeated.steps()
        more |= self.without_estimates()
        if not self.has_flags:
            has_events = self.family in ("binomial", "cox") and self.analysis["guards"]
            self.events = self.table["cells"][0] if has_events else None
        params = [Fraction(dot(line, self.theta), FINE * below) for line, below in self.user_units()]
        if self.family == "gaussian" and self.has_intercept:
            params[0] += twice_the_middle(self.analysis["outcome"]) * MILLIONTH / 2
        self.table.update(more, params=[*map(as_figure, params)], events=self.events)

    def without_estimates(self):
        """Return the key that names the terms which are not estimable, if there are any."""
        reasons = dict(self.dropped)
        if self.earlier:
            for j, (line, _) in enumerate(self.user_units()):
                now, earlier = (
                    dot(self.times_inverse(line, one), line) for one in (self.inverse, self.earlier)
                )
                reasons |= {j: "separated"} if 2 * now > 3 * earlier else {}
        if self.earlier and not self.prefix:
            is_left = any(j not in reasons for j in range(self.has_intercept, self.d))
            ends_if(not is_left, "separation", self.table["about"])
            self.table.update(status="done", about="")
        return (
            {"not_estimable": [{"term": j, "reason": reasons[j]} for j in sorted(reasons)]} if reasons else {}
        )

    def check_rows(self, cells, n, left_out):
        self.table.update(rows=n, left_out=left_out)
        outcome, guards = self.analysis["outcome"], self.analysis["guards"]
        is_count = self.family == "poisson" and (outcome["low"], outcome["high"]) != ("0", "1000000")
        needed = guards[: 1 if is_count or self.family == "cox" else 2] if self.may_drop else guards
        for guard, rows in zip(needed, cells, strict=False):
            ends_if(not rows, "too-few", guard)
        for category in self.analysis.get("categories", []):
            if level := next((k for k, guard in enumerate(category["guards"]) if cells[guard]), 0):
                self.dropped |= dict.fromkeys(category["terms"][level - 1], "reference")
        self.n, self.p = n, self.d + (self.table["members"] if self.effects == "fixed" else 0)
        ends_if(n <= self.p or n < self.plan["rows_per_column"] * self.d, "too-many-columns")

    def open_guards(self):
        guards = self.analysis["guards"]
        flags = [("flag", len(guards), max(1, self.plan["min_cell"]))] if guards else []
        values = yield from self.ask("guards", [*flags, ("count", 2, 1)])
        ends_if(min(values[-1]) < 0, "inconsistent")
        self.check_rows(values[0], *values[-1])

    def open_first(self, first, numbers):
        """Return the totals of the first point, the scaled sum of the outcomes, and the balance."""
        analysis, terms = self.analysis, self.methods.get("heterogeneity", [])
        by_patient = "by_patient" in self.methods
        counts = (
            len(analysis["guards"]) + len(analysis.get("cross_table", [])) + by_patient + 2,
            3 + len(terms) + (counts_unsure := bool(terms) and self.rules >= 13),
        )
        is_logistic_within = self.rules >= 13 and (self.family, self.effects) == ("binomial", "fixed")
        if is_logistic_within and not self.is_weighted:
            self.context = [*self.context, 0]
        quantities = [*first, *(spread("count", size) for size in counts), ("real", 2, 2)]
        if "propensity" in analysis:
            quantities.append(spread("real", 6 * len(analysis["propensity"]["terms"]) - 2))
        size = len(self.numeric) * self.has_cross
        of_values = [spread(kind, size) for kind in ("count", "real") if size]
        values = yield from self.ask("first", quantities + of_values, numbers)
        values, self.of_values = values[: len(quantities)], values[len(quantities) :] or ([], [])
        (*cells, n, left_out), (m, idle, capped, *self.estimates), (w, o), *balance = values[len(first) :]
        ends_if(min(*cells, n, left_out, m, idle, capped, *self.estimates) < 0, "inconsistent")
        ends_if(m > 1024 or any(k > m for k in self.estimates), "inconsistent")
        self.needs_scores = counts_unsure and self.estimates.pop() > 0
        self.table.update({"patients": cells.pop()} if by_patient else {})
        self.table.update(cells=cells, members=m, idle=idle, capped=capped)
        self.check_rows(cells, n, left_out)
        ends_if((self.effects == "random" or self.errors == "cluster") and m < self.least, "too-few-sites")
        if self.is_weighted:
            ends_if(w <= 0, "inconsistent")
            largest = int(analysis["weights"]["high"]) * MILLIONTH if "weights" in analysis else 1024
            self.scale, self.mean_weight = n * FINE**2 // w, max(1, w * largest // n)
        if self.rules >= 13 and self.effects == "fixed":
            yield from self.refuse_terms_of_sites(symmetric(self.scaled(values[self.family != "gaussian"])))
        if is_logistic_within and not self.is_weighted and m > 1 and n < 25 * m * m:
            self.context[-1], self.table["is_conditional"] = 1, True
        if (
            is_logistic_within
            and self.is_weighted
            and m > 1
            and 4 * self.freedom()[0] < m * max(80, m) * FINE
        ):
            self.table["has_small_sites"] = True
            raise Ended("too-many-columns", "")
        more = {"balance": [*map(fine_figure, *balance)]} if balance else {}
        more |= {"means": [fine_figure(total, Fraction(1, n)) for total in self.of_values[1]]} if size else {}
        return values, *self.scaled([o]), more

    def refuse_terms_of_sites(self, matrix):
        """End the fit if a term without information is constant at each member, but not in all rows."""
        flat = [j for j in range(self.d) if matrix[j, j] <= self.floor(0)]
        if not flat:
            return
        quantities = [spread("count", len(flat)), spread("real", 2 * len(flat))]
        varying, sums = yield from self.ask("constant", quantities, shifted(j * FINE for j in flat))
        for j, members, (total, squares) in zip(flat, varying, chunks(sums, 2), strict=True):
            if members == 0 and (squares - total**2 // (self.n * FINE)) // self.n > FINE // 2**28:
                self.table["is_of_sites"] = True
                raise Ended("collinear", self.names[j])

    def begin_at_zero(self, gradient, information, o):
        weight = o * (self.n * FINE - o) // (self.n * FINE) if self.family == "binomial" else self.most * o
        ends_if(weight <= 0, "inconsistent")
        self.invert(information)
        self.gradient = gradient
        self.set_units({j: information[j, j] * FINE // weight for j in self.slopes()}, weight)

    def begin_glm(self, products):
        d, n, is_poisson = self.d, self.n, self.family == "poisson"
        self.invert(products)
        q = [products[j, d] * self.most for j in range(d)]
        if self.family == "gaussian":
            self.theta = fine_times(self.inverse, q)
            rest = products[d, d] - fine_dot(self.theta, q)
            ends_if(rest <= self.floor(products[d, d]), "collinear", self.analysis["outcome"]["name"])
            self.dispersion = rest // (n - self.p)
            if self.k:
                theta = [*self.theta, self.dispersion, self.dispersion // 4]
                self.units, self.weight, self.dispersion = ({}, {}), n * FINE, FINE
                self.settle(theta, *(yield from self.derivatives(theta)))
            return
        e = (2 * q[0] + FINE) // (2 * FINE)
        self.events = e = max(1, min(e, LARGEST if is_poisson else n - 1)) if self.is_weighted else e
        others = n if is_poisson else n - e
        ends_if(e < 1 or e > LARGEST or others < 1, "inconsistent")
        self.theta[0] = (ln(e * U) - ln(others * U)) * (FINE // U)
        self.gradient = [q[j] - products[0, j] * e // n for j in range(d)]
        self.inverse = {pair: value * n**2 // (e * others) for pair, value in self.inverse.items()}
        variances = [products[j, j] // n - (products[0, j] // n) ** 2 // FINE for j in range(d)]
        self.set_units(variances, FINE * e * others // n)
        _, decrement, _, _, stride, _ = self.step()
        is_far = is_poisson and (2 * stride > 1 or (8 * stride > 1 and decrement > n))
        if begins_again := is_far or "offset" in self.analysis:
            yield from self.begin_again(min(e * FINE // (10 * n), self.most * FINE))
        if begins_again or self.k:
            theta = self.theta + [FINE // 4] * self.k
            self.settle(theta, *(yield from self.derivatives(theta)))

    def begin_again(self, added):
        d, twice, logarithm = self.d, 2 * self.most, self.most.bit_length() + 2
        if offset := self.analysis.get("offset"):
            logarithm += max(abs(int(offset[end])) for end in ("low", "high")) // 10**6 + 1
        quantities = [("real", d, min(2**52, twice * logarithm * self.r)), ("real", triangular(d), twice * d)]
        right, left = yield from self.ask("start", quantities, [added >> 64])
        self.invert(symmetric(left))
        self.theta = fine_times(self.inverse, right)

    def climb(self):
        plateau = before = None  # the decrement of the point before, if that is exact and its move long
        exact_before = None
        while True:
            t, left, (s, decrement, reach, move, stride, term) = self.t, self.left, self.step()
            limits = (reach * 2**6, decrement * reach**2 * 2**14), (move * 2**8, decrement * 2**11)
            is_settled = self.is_exact and not (self.k and decrement * 2**16 >= 1)
            if is_settled and min(map(max, (*limits, (stride * 2**8, decrement * 2**16)))) < 1:
                break
            now = decrement if self.is_exact and 2 * move >= 1 else None
            if self.may_drop and self.is_exact and exact_before and self.runs_off(decrement, *exact_before):
                self.earlier = exact_before[1]
                self.table.update(status="separation", about=self.about(term))
                break
            exact_before = (decrement, self.inverse) if self.is_exact else None
            if (
                not self.may_drop
                and None not in (now, plateau)
                and all(4 * one < 1 and one < 8 * now for one in (now, plateau))
            ):
                ends_if(not self.prefix, "separation", self.about(term))
                if decrement * 2**8 < 1:
                    self.table.update(status="separation", about=self.about(term))
                    break
            if left == 0:
                is_rough = (
                    self.is_exact and min(max(decrement, 8 * move), max(64 * decrement, 8 * stride)) < 1
                )
                grows = 2 * move >= 1 and dot(self.gradient, before) >= 0
                ends_if(
                    self.rules >= 13 or not is_rough,
                    "separation" if grows else "no-convergence",
                    self.about(term),
                )
                self.table.update(status="rough", about=self.about(term))
                break
            is_near = min(reach * 2**5, decrement * 2**14, max(move * 2**7, decrement * 2**9)) < 1
            is_far = stride * 2**t > 2 or left <= 2 or (left == 3 and 4 * decrement > 1)
            divisor = max(1, stride / 2) if t or self.has_intercept else 1 + stride
            x = [value // divisor for value in s]
            if self.k == 2 and -16 * x[-2] > max(0, 15 * self.theta[-2]):
                x = [value * 15 * self.theta[-2] // (-16 * x[-2]) for value in x]
            yield from self.go(x, is_near or (is_far and t > 0), term)
            plateau, before = now, s
        self.theta = column_sums((self.theta, s))

    def runs_off(self, decrement, decrement_before, earlier):
        grows = any(2 * self.inverse[j, j] > 3 * earlier[j, j] for j in range(self.bins, self.bins + self.d))
        return (
            self.family != "gaussian" and decrement * 2**8 < 1 and decrement_before < 8 * decrement and grows
        )

    def go(self, x, has_matrix, term):
        theta = column_sums((self.theta, x))
        gradient, *more = yield from self.derivatives(theta, has_matrix, term)
        a, b = fine_dot(self.gradient, x), -fine_dot(gradient, x)
        if 0 < a < b and self.left >= 2:
            share = max(FINE // 4, a * FINE // (a + b))
            yield from self.go([value * share // FINE for value in x], has_matrix or self.left == 2, term)
        elif has_matrix or self.k:
            self.settle(theta, gradient, *more)
        else:
            fallen = [self.gradient[j] - value for j, value in enumerate(gradient)]
            self.settle(theta, gradient, bfgs(self.inverse, x, fallen), None, False)

    def influence(self):
        numbers = (self.repeated.numbers() if self.repeated else []) + self.theta
        for j in self.slopes():
            error = isqrt(max(0, self.dispersion * self.inverse[j, j])) or 1
            numbers += self.scaled(x * FINE // error for x in line_of(self.inverse, j, len(self.theta)))
        return shifted(numbers)

    def outcome_length(self):
        return length_of(self.analysis["outcome"]) if self.family == "gaussian" else 2 * 10**6

    def user_units(self):
        """Return each term's row of L in whole numbers, with its denominator."""
        whole, lines = self.outcome_length(), []
        for j, term in enumerate(self.terms):
            line = [2 * 10**6 * whole * (k == self.bins + j) for k in range(len(self.theta))]
            lines.append((line, 2 * 10**6 * length_of(term)))
        if self.has_intercept:
            line = [FINE, *(-(twice_the_middle(one) * FINE // length_of(one)) for one in self.terms[1:])]
            lines[0] = [whole * value for value in line] + [0] * self.k, FINE * 2 * 10**6
        return lines

    def times_inverse(self, line, inverse=None):
        """Return a row of whole numbers times H, or another inverse, exactly."""
        filled, inverse = [(k, value) for k, value in enumerate(line) if value], inverse or self.inverse
        return [sum(x * inverse[min(j, k), max(j, k)] for k, x in filled) for j in range(len(line))]

    def freedom(self):
        """Return the cases, and F."""
        cases = self.n * (self.mean_weight if self.methods.get("frequencies") else FINE)
        return cases, max(FINE, cases - self.p * FINE)

    def weighted_dispersion(self):
        if self.family != "gaussian":
            return self.dispersion * FINE // self.mean_weight
        return self.dispersion * (self.n - self.p) * FINE // self.freedom()[1]

    def covariance(self, inverse=None):
        (lines, below), factor = (
            zip(*self.user_units(), strict=True),
            Fraction(self.weighted_dispersion(), FINE),
        )
        moved = [self.times_inverse(line, inverse) for line in lines]
        return [
            fine_figure(dot(moved[i], lines[j]), factor / (below[i] * below[j]))
            for i, j in upper_pairs(self.d)
        ]


def visit_cells(visits):
    """Return the two visits and the name of each count of patients; the last is of those who came again."""
    names = [f"{visits['column']} = {level}" for level in visits["levels"]]
    cells = [((a, a), f"rows with {name}") for a, name in enumerate(names)]
    if visits["covariance"] == "unstructured":
        pairs = combinations(range(len(names)), 2)
        cells += [((a, b), f"patients with both {names[a]} and {names[b]}") for a, b in pairs]
    return [*cells, ((), "patients with several visits")]


class Repeated:
    """The covariance `S` of a model for repeated measures at `T` visits, and the variance `t` of members."""

    def __init__(self, fit):
        self.fit, self.has_sites = fit, fit.effects == "random"
        self.is_free = fit.analysis["visits"]["covariance"] == "unstructured"

    def steps(self):
        fit, cells = self.fit, visit_cells(self.fit.analysis["visits"])
        (counts,) = yield from fit.ask("visits", [spread("count", len(cells))])
        ends_if(min(counts) < 0, "inconsistent")
        fit.table["visits"] = [*counts]
        self.seen = [a for a in range(len(fit.analysis["visits"]["levels"])) if counts[a]]
        self.T, self.t = len(self.seen), 0
        ends_if(self.T < 2 or not counts[-1], "too-few", cells[-1][1])
        for (pair, name), patients in zip(cells, counts, strict=True):
            ends_if(not patients and {*pair} <= {*self.seen}, "too-few", name)
        self.S = self.inverse = {(a, b): FINE * (a == b) for a, b in upper_pairs(self.T)}
        self.K = (triangular(self.T) if self.is_free else 2) + self.has_sites
        for _ in range(30):
            ends_if(max(map(abs, fit.theta)) >= FINE * 2**32, "no-convergence")
            gradient, expected, observed, moves = yield from self.point()
            step = self.step(gradient, expected)
            ends_if(step is None, "no-convergence")
            if step[1] < 4 * FINE:
                step = self.step(gradient, observed, step[3]) or step
            if step[1] < FINE >> 16:
                return self.write(moves, step[2])
            self.move(step[0])
        raise Ended("no-convergence", "")

    def scales(self):
        """Return the factor on the terms, and the directions of patients and of members."""
        diagonal = sum(self.inverse[a, a] for a in range(self.T))
        whole = self.fit.n * (2 * sum(self.inverse.values()) - diagonal)
        of_patients = self.S[0, 1] + (self.S[0, 0] - self.S[0, 1]) // self.T
        return fine_root(FINE**2 // diagonal), of_patients, self.t + max(1, self.T * FINE**2 // max(1, whole))

    def numbers(self):
        s, _, u = self.scales()
        entries = [*self.S.values()] if self.is_free else [self.S[0, 0], self.S[0, 1]]
        visits = [FINE * a for a in (self.T, *self.seen)]
        return [*visits, fine_root(self.fit.dispersion), s, self.t, u, *entries]

    def point(self):
        """Set the fit's coefficients and inverse; return the gradient, both informations, and each DC."""
        fit, d, k, totals = self.fit, self.fit.d, self.K, []
        end = (k + 1) * triangular(d + 1)
        whole = end + k + 2 * triangular(k)
        for start in range(0, whole, 8000):
            size, numbers = min(8000, whole - start), shifted([*self.numbers(), *fit.theta, start * FINE])
            quantities = [("real", size, 16 * (isqrt(size) + 1)), ("count", 1, 1)]
            piece, (over,) = yield from fit.ask("repeated", quantities, numbers, has_triangle=True)
            ends_if(over, "no-convergence")
            totals += piece
        products, *derivatives = map(symmetric, chunks(totals[:end], triangular(d + 1)))
        expected, squares = map(symmetric, chunks(totals[end + k :], triangular(k)))
        inverse, _ = fit.inverted(products, d)
        ends_if(inverse is None, "no-convergence")

        shift = fine_times(inverse, [products[j, d] for j in range(d)])
        v = [-x for x in shift] + [FINE]
        b = [fine_times(one, v) for one in derivatives]
        moves = [[fine_times(inverse, line_of(one, j, d)) for j in range(d)] for one in derivatives]
        gradient = [
            (2**16 * fine_dot(b[i], v) - totals[end + i] + sum(moves[i][j][j] for j in range(d))) // 2
            for i in range(k)
        ]
        solved = [fine_times(inverse, own[:d]) for own in b]
        observed = {
            (i, j): 2**16 * (squares[i, j] - fine_dot(b[i][:d], solved[j]))
            - expected[i, j]
            + sum(map(fine_dot, moves[i], zip(*moves[j], strict=True))) // 2
            for i, j in upper_pairs(k)
        }
        s = self.scales()[0]
        factor = s * fine_root(fit.dispersion) // FINE * 2**8
        fit.theta = [x + factor * y // FINE for x, y in zip(fit.theta, shift, strict=True)]
        fit.inverse = {pair: s * s // FINE * x // FINE for pair, x in inverse.items()}
        return gradient, expected, observed, moves

    def step(self, gradient, information, held=()):
        """Return the change, its decrement, the inverse, and the held directions; None without one."""
        (_, of_patients, u), least, held = self.scales(), {}, dict(held)
        if not self.is_free:
            least[1] = -(self.S[0, 1] * FINE // of_patients)
        if self.has_sites:
            least[self.K - 1] = -(self.t * FINE // u)
        while inverse := inverse_without(information, self.K, held, floor_of)[0]:
            fixed = [held.get(i, 0) for i in range(self.K)]
            rest = [x - y for x, y in zip(gradient, fine_times(information, fixed), strict=True)]
            change = column_sums([fixed, fine_times(inverse, rest)])
            below = next((i for i in least if change[i] < least[i]), None)
            if below is None:
                return change, fine_form(information, change), inverse, held
            held[below] = least[below]
        return None

    def move(self, change):
        (_, of_patients, u), n, pairs = self.scales(), self.T, upper_pairs(self.T)
        if self.is_free:
            lower, whitened = [[0] * n for _ in range(n)], symmetric(change[: triangular(n)])
            for a, b in sorted((b, a) for a, b in pairs):
                rest = self.S[b, a] - fine_dot(lower[a], lower[b])
                lower[a][b] = rest * FINE // lower[b][b] if a != b else fine_root(rest) or 1
            left = [fine_times(whitened, line) for line in lower]
            whole = {(a, b): fine_dot(left[a], lower[b]) for a, b in pairs}
        else:
            within = change[0] * (self.S[0, 0] - self.S[0, 1]) // FINE
            whole = {(a, b): change[1] * of_patients // FINE + within * (a == b) for a, b in pairs}
        tried = ({pair: (whole[pair] >> h) + 7 * self.S[pair] // 8 for pair in pairs} for h in range(16))
        h = next((h for h, matrix in enumerate(tried) if swept_inverse(matrix, n)[0]), None)
        ends_if(h is None, "no-convergence")
        self.S = {pair: self.S[pair] + (whole[pair] >> h) for pair in pairs}
        if not self.is_free and self.S[0, 1] < 0:
            self.S = {(a, b): self.S[a, b] * (a == b) for a, b in pairs}
        self.t = max(0, self.t + self.has_sites * (change[-1] * u // FINE >> h))
        self.inverse, _ = swept_inverse(self.S, n)
        ends_if(self.inverse is None or max(self.t, *self.S.values()) > FINE << 24, "no-convergence")

    def write(self, moves, uncertainty):
        fit, d = self.fit, self.fit.d
        square = Fraction(fit.outcome_length(), 2 * 10**6) ** 2
        variances = [fine_figure(fit.dispersion * x // FINE, square) for x in (*self.S.values(), self.t)]
        lines = [line_of(fit.inverse, i, d) for i in range(d)]
        derivatives = (
            {(i, j): fine_dot(lines[i], [line[j] for line in move]) for i, j in upper_pairs(d)}
            for move in moves
        )
        fit.table.update(
            visit_covariance=variances[:-1],
            derivatives=[*map(fit.covariance, derivatives)],
            uncertainty=[fine_figure(uncertainty[pair]) for pair in upper_pairs(self.K)],
        )
        if self.has_sites:
            fit.table["variances"] = variances[-1:]


def lines_with_names(plan, lines):
    """Return the lines of heterogeneity for which the consenting sites' slots are opened."""
    named = sum(plan["consents"].values())
    others, least = len(plan["consents"]) - named, plan.get("min_sites", 4)
    estimated = [line for line in lines if named and line["members"]]
    return [line for line in estimated if not others or min(others, line["members"] - named) > least]


def open_slots(plan, lines, numbers, figures):
    """Add `sites` to each line, and return the number of sums; `figures` writes an estimate and its error."""
    if not lines:
        return 0
    size, named = 3 * len(lines), [member for member, consents in plan["consents"].items() if consents]
    batches = chunks(named, min(512, 8192 // size))
    for line in lines:
        line["sites"] = []
    for owners in batches:
        slots = [{"kind": "real", "size": size, "bound": 2**20, "owner": member} for member in owners]
        values, _ = yield asked("sites", [], numbers) | {"quantities": slots}
        for member, slot in zip(owners, values, strict=True):
            for line, (b, s, small) in zip(lines, chunks(fine(slot, FINE), 3), strict=True):
                if s > 0:
                    coef, se = figures(line, b, s)
                    line["sites"].append({"member": member, "coef": coef, "se": se, "is_small": small != 0})
    return len(batches)


def q_and_tau2(k, v, squares, first, second):
    if v <= 0:
        return 0, 0
    q, x = max(0, second - first**2 // v), v - squares * FINE // v
    return q, max(0, q - (k - 1) * FINE) * FINE // x if x > floor_of(v) else 0


class Closing:
    """The closing sums of a fit that stands."""

    def __init__(self, fit):
        self.fit, self.phi, self.members = fit, fit.weighted_dispersion(), fit.table["members"]
        self.estimates = [*zip(fit.methods.get("heterogeneity", []), fit.estimates, strict=True)]
        self.shown = [j for j, members in self.estimates if members >= fit.least]

    def factor(self, j):
        """Return L_jj of a slope."""
        return Fraction(self.fit.outcome_length(), length_of(self.fit.terms[j]))

    def error(self, j):
        return isqrt(max(0, self.phi * self.fit.inverse[self.fit.bins + j, self.fit.bins + j])) or 1

    def ask(self, step, sizes, numbers, factors, has_triangle=False, before=()):
        """Return the totals of each part, asked with ever wider bounds until no member exceeds one."""
        numbers = shifted([*(size * FINE for size in sizes), *before, *self.fit.theta, *numbers])
        for bits in (8, 18, 28):
            parts = zip(sizes, factors, strict=True)
            reals = [("real", n, min(2**52, (isqrt(n) + 1) * y << bits)) for n, y in parts if n]
            *totals, (over,) = yield from self.fit.ask(step, [*reals, ("count", 1, 1)], numbers, has_triangle)
            if not over:
                return [totals.pop(0) if size else [] for size in sizes]
        raise Ended("inconsistent", "")

    def steps(self):
        """Return the further keys of the table."""
        fit, d, found, numbers, moves = self.fit, self.fit.d, {}, [], []
        s = len(fit.slopes()) * (
            fit.family != "cox" and not (fit.effects or fit.repeated) and self.members > 1
        )
        c = (fit.bins + 2 * d + fit.is_common) * ("ph_test" in fit.methods)
        by_own_fit = [] if fit.needs_scores else self.shown
        sizes = [int(fit.family == "poisson"), triangular(d) * bool(fit.errors), s]
        sizes += [triangular(s) * (self.members >= fit.least), c, triangular(c), 4 * len(by_own_fit)]
        for line, below in fit.user_units() * bool(fit.errors):
            moved = fit.times_inverse(line)
            error = isqrt(max(0, fit.dispersion * dot(moved, line))) or 1
            numbers += fit.scaled(value * FINE // error for value in moved)
            moves.append(Fraction(error, FINE * below))
        numbers += [number for j in by_own_fit for number in (j * FINE, self.error(j))]
        if c and fit.rules >= 10:
            numbers += [0 if j in fit.dropped else max(FINE, self.error(j)) for j in range(d)]
        parts, factors = [[]] * 7, [1, 1, fit.most, fit.most, 1, 1, 1]
        if any(sizes):
            parts = yield from self.ask("closing", sizes, numbers, factors, any(sizes[1::2]))
        pearson, meat, gradient, information, score, variance, moments = parts
        if pearson:
            chi2 = fit.scaled(pearson)[0] * fit.mean_weight // FINE
            found["dispersion"] = as_figure(Fraction(chi2, fit.freedom()[1]))
        if meat:
            found["covariance"] = self.sandwich(symmetric(meat), moves)
        if gradient:
            found["within"] = self.within(fit.scaled(gradient), symmetric(fit.scaled(information)))
        if score:
            scale = fit.scale * fit.mean_weight // FINE
            score, variance = ([value * scale // FINE for value in own] for own in (score, variance))
            found |= self.proportionality(score, symmetric(variance))
        if self.estimates:
            moments, units = dict(zip(by_own_fit, chunks(moments, 4), strict=True)), {}
            if fit.needs_scores:
                moments, units = yield from self.scores()
                found["is_score_test"] = True
            found["heterogeneity"] = yield from self.heterogeneity(moments, units)
            yield from self.name_sites(lines_with_names(fit.plan, found["heterogeneity"]))
        if fit.k:
            square = Fraction(fit.outcome_length(), 2 * 10**6) ** 2
            found["variances"] = [fine_figure(max(0, value), square) for value in fit.theta[d:]]
        return found

    def grid(self):
        """Return what adjusted means need: the values of numeric terms, and the members' mean level."""
        fit, d, table = self.fit, self.fit.d, self.fit.table
        numeric = [term for term in fit.terms if not term["is_indicator"]]
        has_level = fit.effects == "fixed" and not table["idle"] and "is_conditional" not in table
        spreads = 1 + (fit.repeated.K if fit.repeated else 0)
        sizes = [2 * len(numeric), (d + 2) * has_level, spreads * (d + 1) * has_level]
        before = [isqrt(fit.n) * FINE * (self.members >= fit.least), max(1, fit.plan["min_cell"]) * FINE]
        before += [fine_root(fit.dispersion), *(fit.repeated.numbers() if fit.repeated else [])]
        parts = (yield from self.ask("grid", sizes, [], [1] * 3, before=before)) if any(sizes) else [[]] * 3

        def in_range(term, z):
            return as_figure((Fraction(z * length_of(term), FINE) + twice_the_middle(term)) * MILLIONTH / 2)

        found = {"values": []}
        moments = fit.scaled(parts[0]) if fit.methods.get("frequencies") else parts[0]
        for term, (total, squares) in zip(numeric, chunks(moments, 2), strict=True):
            z, zz = Fraction(total // fit.n, FINE), Fraction(squares // fit.n, FINE)
            h, m = length_of(term) * MILLIONTH / 2, twice_the_middle(term) * MILLIONTH / 2
            is_binary = 2**20 * abs(h * h * zz + 2 * h * m * z + m * m - (h * z + m)) < h * z + m
            found["values"].append(as_figure(Fraction(1, 2) if is_binary else h * z + m))
        if not has_level or (w := parts[1][0]) <= 0:
            return found
        level, *centre = (total * FINE // w for total in parts[1][1:])
        half = Fraction(fit.outcome_length(), 2 * 10**6)
        middle = twice_the_middle(fit.analysis["outcome"]) * MILLIONTH / 2 * (fit.family == "gaussian")
        found["level"] = as_figure(Fraction(level, FINE) * half + middle)
        found["centre"], found["spreads"] = [*map(in_range, fit.terms, centre)], []
        factor = fit.dispersion * self.correction() // FINE if fit.errors else self.phi * FINE // fit.scale
        inverse = dict(zip(fit.inverse, fit.scaled(fit.inverse.values()), strict=True))
        for own, *with_gradient in chunks(parts[2], d + 1):
            variance, *rest = (
                factor * x // FINE * FINE // w for x in (own, *fine_times(inverse, with_gradient))
            )
            line = [fine_figure(x, self.factor(j) * half) for j, x in enumerate(rest)]
            found["spreads"].append([fine_figure(variance * FINE // w, half**2), *line])
        return found

    def name_sites(self, lines):
        def figures(line, b, s):
            j = line["term"]
            coef = fit.theta[fit.bins + j] + self.error(j) * b // FINE
            return fine_figure(coef, self.factor(j)), fine_figure(self.error(j) * s // FINE, self.factor(j))

        fit = self.fit
        units = [number for line in lines for number in (line["term"] * FINE, self.error(line["term"]))]
        numbers = [*fit.context, *shifted([*fit.theta, *units])]
        fit.table["sums"] += yield from open_slots(fit.plan, lines, numbers, figures)

    def correction(self):
        fit, m = self.fit, self.members
        if fit.errors == "HC1":
            return FINE * Fraction(*fit.freedom()) // 1
        return FINE * m // (m - 1) if fit.errors == "cluster" and fit.family != "cox" else FINE

    def sandwich(self, meat, moves):
        f = self.correction()
        return [fine_figure(f * value // FINE, moves[i] * moves[j]) for (i, j), value in meat.items()]

    def within(self, gradient, information):
        pooled, found = self.fit.inverse, []
        kept = [j for j in range(len(gradient)) if j + 1 not in self.fit.dropped]
        inverse = part_of(pooled, [j + 1 for j in kept])
        if information:
            kept, inverse = partial_inverse(information, kept, self.fit.floor)
        for k, shift in enumerate(fine_times(inverse, [gradient[j] for j in kept])):
            j = kept[k] + 1
            both = (
                fine_figure(self.phi * x // FINE, self.factor(j) ** 2) for x in (pooled[j, j], inverse[k, k])
            )
            found.append({"term": j, "shift": fine_figure(shift, self.factor(j)), "pooled": next(both)})
            found[-1]["variance"] = next(both) if information else None
        return found

    def proportionality(self, g, matrix):
        def floor(squares):
            return self.fit.floor(squares, self.fit.mean_weight)

        d, first = self.fit.d, len(g) - self.fit.d
        kept, inverse = partial_inverse(matrix, range(first), floor)
        lines = [[matrix[k, first + i] for k in kept] for i in range(d)]
        solved = [fine_times(inverse, line) for line in lines]
        excess = [g[first + i] - fine_dot(solved[i], [g[k] for k in kept]) for i in range(d)]
        rest = {
            (i, j): matrix[first + i, first + j] - fine_dot(solved[i], lines[j]) for i, j in upper_pairs(d)
        }
        tested = {"ph_test": [*zip(range(d)), range(d)]}
        if self.fit.rules >= 10 and "splines" in self.fit.analysis:
            tested["ph_splines"] = [spline["terms"] for spline in self.fit.analysis["splines"]]
        return {key: [score_test(excess, rest, terms, floor) for terms in own] for key, own in tested.items()}

    def scores(self):
        """Return by term the moments of the members' Newton steps, and the unit of their information."""
        fit, moments, units = self.fit, {}, {}
        if not self.shown:
            return moments, units
        for j in self.shown:
            units[j] = fit.scale * fit.inverse[fit.bins + j, fit.bins + j] // FINE
            if fit.k == 2:
                units[j] = units[j] * FINE // max(1, fit.theta[fit.d])
        numbers = [number for j in self.shown for number in (j * FINE, self.error(j), units[j])]
        (totals,) = yield from self.ask("scores", [5 * len(self.shown)], numbers, [1])
        for j, (v, squares, first, second, own) in zip(self.shown, chunks(totals, 5), strict=True):
            if v > 0 and own > 0:
                f = v * FINE // own
                units[j] = f * units[j] // FINE
                moments[j] = (
                    f * v // FINE,
                    f * f // FINE * squares // FINE,
                    f * first // FINE,
                    f * second // FINE,
                )
        return moments, units

    def heterogeneity(self, moments, units):
        empty = dict.fromkeys(("q", "tau2", "coef", "variance"))
        lines, further = [{"term": j, "members": k} | empty for j, k in self.estimates], []
        for line in (line for line in lines if line["term"] in moments):
            j, k = line["term"], line["members"]
            q, tau2 = q_and_tau2(k, *moments[j])
            between = tau2 * (self.error(j) ** 2 // FINE) // FINE
            line.update(q=fine_figure(q), tau2=fine_figure(between, self.factor(j) ** 2))
            further += [(line, j, self.error(j), tau2)] * (k > self.fit.least)
        if further:
            numbers = []
            for _, j, error, tau2 in further:
                numbers += [j * FINE, error, tau2, units[j]] if units else [j * FINE, error, tau2]
            step = "between-scores" if units else "between"
            (totals,) = yield from self.ask(step, [2 * len(further)], numbers, [1])
            for (line, j, error, tau2), (w, first) in zip(further, chunks(totals, 2), strict=True):
                if w > 0:
                    coef = self.fit.theta[self.fit.bins + j] + error * first // w
                    line["coef"] = fine_figure(coef, self.factor(j))
                    line["variance"] = fine_figure(error**2 // FINE * (FINE + tau2) // w, self.factor(j) ** 2)
        return lines


# A track of a validation is a generator that yields one question at a time, and receives its totals. It may
# also yield a list of tracks: they then run in its place, and it receives their results.

TOTALS, HISTOGRAM, BINS, BANDS, PLACEMENTS, SQUARES, DERIVATIVES, ESTIMATING, MOMENTS, BETWEEN = range(10)
FOLLOW_UP, LIFE_TABLE, WEIGHTS, PAIRED_SITES, PAIRS = range(10, 15)
STRATUM_COUNTS = "rows patients members events non_events censored unfollowed heavy clipped left_out"


def posed(code, stratum, quantities, *arguments):
    listed = (number for argument in arguments for number in (len(argument), *argument))
    return quantities, [code, stratum, len(arguments), *listed]


class Track:
    def __init__(self, generator):
        self.generator = generator
        self.answer(None)

    def answer(self, reply):
        self.question, self.branches = None, []
        try:
            wanted = self.generator.send(reply)
        except StopIteration as end:
            self.result = end.value
            return
        if isinstance(wanted, list):
            self.branches = [*map(Track, wanted)]
        else:
            self.question = wanted

    def waiting(self):
        """Return the tracks that have a question, in order; one whose branches have ended goes on first."""
        while self.branches:
            if tracks := [track for branch in self.branches for track in branch.waiting()]:
                return tracks
            self.answer([branch.result for branch in self.branches])
        return [self] if self.question else []


def run_tracks(generators, preface=()):
    """Yield the asks of these tracks, turn by turn, and return their results; `preface` begins each ask."""
    roots = [*map(Track, generators)]
    while tracks := [track for root in roots for track in root.waiting()]:
        asks, totals = [([], [])], []
        for quantities, numbers in (track.question for track in tracks):
            if sum(2 * n if kind == "real" else n for kind, n, _ in asks[-1][0] + quantities) > 4096:
                asks.append(([], []))
            asks[-1] = asks[-1][0] + quantities, asks[-1][1] + numbers
        for quantities, numbers in asks:
            values, _ = yield asked("validate", quantities, [*preface, *numbers])
            for (kind, *_), own in zip(quantities, values, strict=True):
                ends_if(kind == "count" and min(own) < 0, "inconsistent")
                totals.append(fine(own) if kind == "real" else own)
        for track in tracks:
            track.answer([totals.pop(0) for _ in track.question[0]])
    return [root.result for root in roots]


def held_to_unit(value):
    return min(FINE, max(0, value))


def as_estimate(value, variance):
    return {"value": fine_figure(value), "variance": fine_figure(max(0, variance))}


class ValidatedStratum:
    """The tracks of one stratum, which write into its `table`; so many scores are `banded` by threshold."""

    def __init__(self, plan, analysis, place, banded):
        self.place, self.banded, self.bands = place, banded, len(analysis["thresholds"]) + 1
        self.scores = 2 if "against" in analysis else 1
        self.is_robust = "horizon" in analysis or "cluster_col" in plan
        self.pooled, self.preface, self.heaviest, self.rules = {}, [], 1, plan["rules"]
        self.least = plan.get("min_sites", 4)

    def ask(self, code, quantities, *arguments):
        factors = {"real": self.heaviest, "count": self.heaviest**2 if code == TOTALS else 1}
        return posed(code, self.place, [(k, n, bound * factors[k]) for k, n, bound in quantities], *arguments)

    def follow_up(self):
        ((sites, short, heavy),) = yield self.ask(FOLLOW_UP, [("count", 3, 2)])
        if sites > 1 and short + heavy:
            (cells,) = yield self.ask(LIFE_TABLE, [("count", 201, 1)])
            self.pooled, (_, self.preface) = {"is_pooled": True, "short": short}, self.ask(WEIGHTS, [], cells)
            if cells[-1]:
                before, after = (prod(sum(cells[j + k :]) for j in range(1, 200, 2)) for k in (0, 1))
                self.heaviest = before // after + 1

    def totals(self):
        quantities = [("count", 11, 4), ("real", 3, 2), ("real", 2, 1024)]
        (*counts, w), plain, logits = yield self.ask(TOTALS, quantities)
        n, patients, members, events, non_events = counts[:5]
        ends_if(members > 1024 or patients > n or max(members, events, non_events) > patients, "inconsistent")
        self.table = dict(zip(STRATUM_COUNTS.split(), counts, strict=True), status="too-few", **self.pooled)
        self.n, self.w, self.stands = n, max(1, w), events >= 2 and non_events >= 2
        if self.stands:
            self.o, self.expected, self.brier, self.mean, square = (total // n for total in plain + logits)
            self.variance = max(0, square - self.mean**2 // FINE)
            ends_if(n * min(self.o, FINE - self.o) <= FINE, "inconsistent")

    def measures(self):
        bands = [self.outcomes(BANDS, self.bands, [score]) for score in range(self.banded)]
        tracks = [self.areas(), self.calibration(0), self.calibration(1), *bands, self.within_sites()]
        _, intercept, slope, *bands, _ = yield tracks
        self.table.update(
            status="done", expected=fine_figure(self.expected), intercept=intercept, slope=slope
        )
        if bands:
            self.table["bands"] = [groups for groups, _ in bands]

    def outcomes(self, code, k, *arguments):
        """Return the table's k groups, and their shares of the events and of the non-events."""
        quantities = [("count", 3 * k, 2), ("real", 2 * k, 2)]
        if code == BINS and arguments[0] == [0]:
            quantities.append(("real", k, 1))
        counts, weights, *risks = yield self.ask(code, quantities, *arguments)
        halves = chunks(weights, k)
        ends_if(sum(counts[:k]) != self.n or min(weights) < 0 or 0 in map(sum, halves), "inconsistent")
        keys = "rows", "events", "non_events", "event_weight", "non_event_weight", "expected"
        entries = [*counts, *(fine_figure(total) for part in (weights, *risks) for total in part)]
        groups = [dict(zip(keys, entries[j::k], strict=False)) for j in range(k)]
        return groups, [[weight * FINE // sum(half) for weight in half] for half in halves]

    def distribution(self, score):
        """Return the width and the rows of each cell by its start, in ascending order."""
        n, cells, split, parts = self.n, {0: (2**30, self.n)}, [0], 64
        while split:
            width, quantity = cells[split[0]][0] // parts, ("count", parts * len(split), 1)
            (counts,) = yield self.ask(HISTOGRAM, [quantity], [score, width, parts], split)
            for start, tally in zip(split, chunks(counts, parts), strict=True):
                ends_if(cells.pop(start)[1] != sum(tally), "inconsistent")
                cells |= {start + j * width: (width, tally[j]) for j in range(parts) if tally[j]}
            cells, split, parts, below = dict(sorted(cells.items())), [], 16, 0
            for start, (width, rows) in cells.items():
                if width > 1 and rows > max(4, n // 512, min(n // 32, below // 2, (n - below - rows) // 2)):
                    split.append(start)
                below += rows
        return cells

    def binned(self, score):
        """Return a score's bins, their AUROC, and the three arguments by which members place their rows."""
        cells = yield from self.distribution(score)
        self.table["commonest"][score] = sorted((rows for _, rows in cells.values()), reverse=True)[:5]
        n, edges, closed, below = self.n, [], 0, 0
        for start, (_, rows) in cells.items():
            is_full = max(below - closed, rows) >= max(n // 200, min(n // 20, closed, n - below))
            if is_full and closed + 10 <= below <= n - 10:
                edges.append(start)
                closed = below
            below += rows
        bins, (p, q) = yield from self.outcomes(BINS, len(edges) + 1, [score], edges)
        area = fine_dot(p, [sum(q[: j + 1]) - q[j] // 2 for j in range(len(q))])
        return (
            bins,
            area,
            [[x for start, cell in cells.items() for x in (start, *cell)], edges, shifted(p + q)],
        )

    def areas(self):
        n, s, sizes = self.n, self.scores, [self.n * self.o, self.n * (FINE - self.o)]
        self.table["commonest"] = [None] * s
        bins, of_bins, by_score = zip(*(yield [*map(self.binned, range(s))]), strict=True)
        arguments = [argument for three in by_score for argument in three]
        (totals,) = yield self.ask(PLACEMENTS, [("real", 2 * s, 2)], *arguments)
        means = [held_to_unit(total * FINE // sizes[j % 2]) for j, total in enumerate(totals)]
        areas = [held_to_unit(means[2 * j] + means[2 * j + 1] - of_bins[j]) for j in range(s)]
        centres = shifted([self.o, held_to_unit(self.brier), *means])
        (squares,) = yield self.ask(SQUARES, [("real", 2 * s + 1, 16 * self.w)], centres, *arguments)
        self.table.update(bins=bins[0], against_bins=bins[1] if s == 2 else None, against=None, gain=None)
        self.table["observed"] = as_estimate(self.o, squares[0] // (n * n - n))
        self.table["brier"] = as_estimate(self.brier, squares[1] // (n * n - n))
        values, pairs = [*areas, areas[0] - areas[-1]], min(sizes) * (min(sizes) - FINE) // FINE
        for key, value, total in zip(("auroc", "against", "gain"), values, squares[2:], strict=False):
            self.table[key] = as_estimate(value, total * FINE // pairs)

    def within_sites(self):
        if self.rules < 12 or (self.rules >= 13 and self.table["members"] < self.least):
            return
        ((paired,),) = yield self.ask(PAIRED_SITES, [("count", 1, 1)])
        if paired < (self.least if self.rules >= 13 else 2):
            return
        s = self.scores
        quantities = [("count", 2, 2), ("real", s + 1, 1), ("real", 2 * s - 1, 16 * self.w)]
        (events, non_events), (pairs, *ordered), squares = yield self.ask(PAIRS, quantities, [self.n])
        if pairs > 0:
            share = as_figure(Fraction(pairs * FINE, self.n * self.o * (FINE - self.o)))
            within = self.table["within"] = {"events": events, "non_events": non_events, "share": share}
            areas = [held_to_unit(total * FINE // pairs) for total in ordered]
            values = [*areas, areas[0] - areas[-1]]
            for key, value, total in zip(("auroc", "against", "gain"), values, squares, strict=False):
                within[key] = as_estimate(value, total * FINE**2 // pairs**2)

    def length(self, step):
        at_mean = step[0] + step[1] * self.mean // FINE
        return fine_root(at_mean**2 // FINE + step[1] ** 2 // FINE * self.variance // FINE)

    def calibration(self, j):
        """Return the estimate of the intercept (j = 0) or of the slope (j = 1), if there is one."""
        quantities = [("real", 6, 1024)]
        if self.is_robust:
            quantities.append(("real", 3, 1024 * self.w))
        theta, step, loss_before, floor = [0, FINE], [0, 0], None, self.n * FINE // 2**30
        for _ in range(30):
            point = column_sums((theta, step))
            (loss, *g, a, b, c), *meat = yield self.ask(DERIVATIVES, quantities, shifted(point))
            if 64 * self.length(step) > FINE and loss > loss_before:
                step = [x // 2 for x in step]
                continue
            determinant = a * c // FINE - b * b // FINE
            if a <= floor or (j and determinant <= a * floor // FINE):
                return None
            inverse = symmetric([x * FINE // determinant for x in (c, -b, a)] if j else [FINE**2 // a, 0, 0])
            theta, loss_before, step = point, loss, fine_times(inverse, g)
            if (length := self.length(step)) * 2**20 < FINE:
                variance = fine_form(symmetric(*meat), line_of(inverse, j, 2)) if meat else inverse[j, j]
                return as_estimate(theta[j] + step[j], variance)
            step = [4 * FINE * x // max(4 * FINE, length) for x in step]
        return None

    def unit(self, measure):
        variance = FINE**2 // (self.n * (self.o * (FINE - self.o) // FINE))
        return fine_root(variance * FINE // max(self.variance, FINE >> 30) if measure == 2 else variance)

    def heterogeneity(self, measure, least):
        unit, line = self.unit(measure), dict.fromkeys(("q", "tau2", "coef", "variance"))
        arguments, square = ([measure], shifted([unit])), unit**2 // FINE
        ((k,),) = yield self.ask(ESTIMATING, [("count", 1, 1)], *arguments)
        ends_if(k > self.table["members"], "inconsistent")
        if k >= least:
            (moments,) = yield self.ask(MOMENTS, [("real", 4, 4096)], *arguments)
            q, tau2 = q_and_tau2(k, *moments)
            line.update(q=fine_figure(q), tau2=fine_figure(tau2 * square // FINE))
        if k > least:
            ((w, first),) = yield self.ask(BETWEEN, [("real", 2, 4096)], *arguments, shifted([tau2]))
            if w > 0:
                line.update(
                    coef=fine_figure(unit * first // w), variance=fine_figure(square * (FINE + tau2) // w)
                )
        return line | {"measure": ("auroc", "intercept", "slope")[measure], "members": k}


def validation(plan, analysis, table):
    against = codebook_entry(plan, analysis["against"]) if "against" in analysis else {"low": None}
    is_risk = against["low"] is not None and int(against["low"]) >= 0 and int(against["high"]) <= 10**6
    banded = [2 if is_risk else 1] * (3 if "trained" in analysis else 1)
    if "by" in analysis:
        banded += [0] * len(group_names(plan, analysis["by"]))
    strata = [ValidatedStratum(plan, analysis, place, scores) for place, scores in enumerate(banded)]
    if "horizon" in analysis and plan["rules"] >= 11:
        yield from run_tracks(stratum.follow_up() for stratum in strata)
    preface = [number for stratum in strata for number in stratum.preface]
    yield from run_tracks((stratum.totals() for stratum in strata), preface)
    if strata[0].stands:
        tracks = [stratum.measures() for stratum in strata if stratum.stands]
        tracks += [strata[0].heterogeneity(measure, strata[0].least) for measure in range(3)]
        table["heterogeneity"] = (yield from run_tracks(tracks, preface))[-3:]
        lines = lines_with_names(plan, table["heterogeneity"])
        measures = map(table["heterogeneity"].index, lines)
        yield from open_slots(plan, lines, [*measures], lambda _, b, s: (fine_figure(b), fine_figure(s)))
    table.update({key: strata[0].table[key] for key in ("rows", "left_out", "members")})
    table["strata"] = [stratum.table for stratum in strata]
    ends_if(not strata[0].stands, "too-few", analysis["outcome"])


def kind_of_regression(analysis):
    if "visits" in analysis:
        return "mmrm"
    return "cox" if analysis["family"] == "cox" else "glm"


def analyses_of(plan):
    """Return each analysis with its kind, and the function that gives its steps."""
    curves = survival_curves if "round_to" in plan else curves_with_flags
    return [
        *((one, "describe", table_one) for one in plan["describe"]),
        *(
            (one, "cumulative_incidence" if "competing" in one else "kaplan_meier", curves)
            for one in plan["curves"]
        ),
        *(
            (one, kind_of_regression(one), lambda *given: Regressed(*given).steps())
            for one in plan["regressions"]
        ),
        *((one, "validate", validation) for one in plan.get("validations", [])),
    ]


def running_tables(plan):
    return [{"name": one["name"], "kind": kind, "status": "running"} for one, kind, _ in analyses_of(plan)]


def check_risk_model(model):
    hashed = "0x" + H(b64decode(model["encoded"], validate=True)).hex()
    same("the hash of the plan's risk model", hashed, model["hash"])
    manifest, told = json.loads(model["manifest"]), model | {"model": hashed}
    for key in ("model", "round", "chain_id", "contract"):
        same(f"the {key} in the manifest of the plan's risk model", manifest[key], told[key])


def statistics_steps(plan, largest=1, consents=()):
    need(plan.get("rules", 0) >= 10 or "validations" not in plan, "a validation needs rules 10")
    if "risk_model" in plan:
        check_risk_model(plan["risk_model"])
    fits = [fit for one, _, _ in analyses_of(plan) for fit in (one, one.get("propensity", {}))]
    is_screened = "keep_patients" in plan or any("interaction_cells" in fit for fit in fits)
    need(plan.get("rules", 0) >= 13 or not is_screened, "keep_patients and interaction_cells need rules 13")
    has_grid = any("visits" in fit or "contrasts" in fit for fit in fits)
    need(plan.get("rules", 0) >= 13 or not has_grid, "visits and contrasts need rules 13")
    plan = plan | {"largest": largest, "consents": dict(consents)}

    def filtered(analysis, table, steps_of):
        if filters := len(analysis.get("subset", [])):
            (removed,), _ = yield asked("filters", [("count", filters, 1)])
            ends_if(min(removed) < 0, "inconsistent")
            table["removed"] = [*removed]
        yield from steps_of(plan, analysis, table)

    def to_its_end(k, analysis, kind, steps_of):
        table = new_table(analysis, kind)
        steps, reply = filtered(analysis, table, steps_of), None
        try:
            while True:
                reply = yield {"analysis": k} | steps.send(reply)
        except StopIteration:
            return table
        except Ended as end:
            return table | dict(zip(("status", "about"), end.args, strict=True))

    return [to_its_end(k, *analysis) for k, analysis in enumerate(analyses_of(plan))]


# --- statistics plans: the screening; a cell is its name and its number of counts ------------------------

FEW = (1, 2)


def group_cells(plan, columns):
    conditions = [[]] if columns and None not in columns else []
    for column in columns:
        conditions = [[*before, name] for before in conditions for name in group_names(plan, column)]
    return [("rows with " + " and ".join(own), 1) for own in conditions]


def model_cells(fit, suffix=""):
    shaped = {shape["guard"] for shape in fit.get("shapes", [])}
    plain = [name for k, name in enumerate(fit["guards"]) if k not in shaped]
    cells = [(name + suffix, 1) for name in plain + fit.get("interaction_cells", [])]
    has_intercept = fit["family"] != "cox" and fit.get("methods", {}).get("site_effects") != "fixed"
    numeric = [term for term in fit["terms"][has_intercept:] if not term["is_indicator"]]
    if fit["family"] in ("gaussian", "poisson"):
        numeric.append(fit["outcome"])
    return cells + [(f"rows with {term['name']} off its commonest value{suffix}", 3) for term in numeric]


def screened_cells(plan, analysis, kind):
    cells = group_cells(plan, [analysis.get("by")])
    if kind == "describe":
        among = [f" among the {name}" for name, _ in cells] or [""]
        for column in analysis["columns"]:
            if codebook_entry(plan, column)["low"] is not None and column not in analysis.get(
                "categorical", []
            ):
                cells += [(f"values of {column}{group}", 1) for group in among]
    elif kind == "validate":
        names = ["events", "rows without an event"]
        if "trained" in analysis:
            names += ["rows outside the training", "rows in the training"]
        cells = [(name, 1) for name in names] + cells
    elif kind in ("glm", "mmrm", "cox"):
        cells, methods = model_cells(analysis), analysis.get("methods", {})
        if kind == "mmrm":
            cells += [(name, 1) for _, name in visit_cells(analysis["visits"])]
        if methods.get("baseline") == "common":
            strata = group_cells(plan, methods.get("strata", []))
            cells += strata if len(strata) > 1 else []
    if "propensity" in analysis:
        cells += model_cells(analysis["propensity"], " in the propensity model")
    return cells


def compared_analyses(plan):
    """Yield the two analyses of each difference; a replay need not know which of their sets it compares."""
    sets = [[None, *(one["columns"] if kind == "describe" else [])] for one, kind, _ in analyses_of(plan)]
    derived = {one["name"] for one in plan["variables"] if "expression" in one}
    analyses, pairs = [one for one, _, _ in analyses_of(plan)], [*combinations(range(len(sets)), 2)]
    for a, grouped in enumerate(analyses):
        for b, other in enumerate(analyses):
            if any(text not in grouped.get("subset", []) for text in other.get("subset", [])):
                pairs += [(a, b)] * len(group_cells(plan, [grouped.get("by")]))
    for a, b in pairs:
        for x in sets[a]:
            yield from ((a, b) for y in sets[b] if None in (x, y) or x == y or x in derived or y in derived)


def first_small(cells, totals, s):
    """Return the name of the first small cell, or None; `totals` are those of all the cells."""
    rest = iter(totals)
    for name, size in cells:
        o, *halves = islice(rest, size)
        if (min(halves) < 3 and (o in FEW or (o == 0 and s > 0))) if halves else o in FEW:
            return name
    return None


class Screening:
    """The sums before a plan's analyses; `ended` has what each analysis that has ended is about."""

    def __init__(self, plan):
        self.analyses = [(analysis, kind) for analysis, kind, _ in analyses_of(plan)]
        self.cells = [screened_cells(plan, *one) for one in self.analyses]
        self.pairs = [] if plan.get("keep_patients") else [*compared_analyses(plan)]
        widths = (2 + sum(size for _, size in cells) for cells in self.cells)
        self.starts, self.ended = [0, *accumulate(widths)], {}
        self.size = self.starts[-1] + len(self.pairs)
        need(self.size + 1 + 16 <= 2**14, "the plan's screening does not fit into one sum")

    def ask(self, modes, without):
        """Return the small analyses of one sum, if any is open, the differences that are few, and p."""
        quantities = [("count", self.size, 2**16 * (isqrt(self.size) + 1)), ("count", 1, 1)]
        ask = {"analysis": len(modes)} | asked("screen", quantities, modes)
        (totals, (p,)), _ = yield ask | ({"without": without} if without else {})
        ends_if(min(totals) < 0 or p < 0, "inconsistent")
        small, is_open = {}, False
        for k in (k for k, mode in enumerate(modes) if mode):
            r, s, *own = totals[self.starts[k] : self.starts[k + 1]]
            if r in FEW:
                small[k] = "rows"
            elif modes[k] == 1 and s > 0:
                is_open = True
            elif (name := first_small(self.cells[k], own, s)) is not None:
                small[k] = name
        return small, is_open, [d for d, total in enumerate(totals[self.starts[-1] :]) if total in FEW], p

    def make_pass(self, without):
        places = range(len(self.analyses))
        small, is_open, near, p = yield from self.ask([int(k not in self.ended) for k in places], without)
        if is_open:
            modes = [0 if k in self.ended or k in small else 2 for k in places]
            more, _, near, p = yield from self.ask(modes, without)
            small |= more
        ends_if(any(d in without for d in near), "inconsistent")
        return small, near, p

    def settle(self):
        """Fill `ended`, and return W and its p."""
        without, passes = [], {}
        while (key := tuple(without)) in passes or len(passes) < 12:
            if key not in passes:
                passes[key] = yield from self.make_pass(without)
            small, near, p = passes[key]
            if fresh := [k for k in small if k not in self.ended]:
                involved = [k for k in fresh if any(k in self.pairs[d] for d in without)]
                self.ended.update((k, small[k]) for k in involved or fresh)
                without = []
            elif joining := [d for d in near if self.ended.keys().isdisjoint(self.pairs[d])]:
                without = sorted(without + joining)
            else:
                return without, p
        for k in range(len(self.analyses)):
            self.ended.setdefault(k, "differences")
        return [], 0

    def steps(self, later):
        """Yield the screening's asks, and return what becomes of the analyses' `later` steps."""
        try:
            without, p = yield from self.settle()
        except Ended:
            return [at_once(new_table(*one) | {"status": "inconsistent"}) for one in self.analyses]
        later = [omitting(steps, without, p) for steps in later] if without else [*later]
        for k, about in self.ended.items():
            ending = {"status": "too-few", "about": about, "is_screened": True}
            later[k] = at_once(new_table(*self.analyses[k]) | ending)
        return later


def at_once(table):
    """Be the steps of an analysis that asks nothing."""
    yield from ()
    return table


def omitting(steps, without, p):
    reply = None
    try:
        while True:
            reply = yield steps.send(reply) | {"without": without}
    except StopIteration as end:
        return end.value | {"without": without, "left_study": p}


# --- outcomes, and the whole bundle ----------------------------------------------------------------------


def reputation_root(rows, results, depth):
    return root({i: H(b"\x00LF1R" + words(i, *row) + results[i]) for i, row in enumerate(rows)}, depth)


def validators_with_other_updates(config, evidence):
    """Return the validators whose reveals hold other updates than those that f + 1 of them hold."""
    committee, held = config["committee"], {}
    for reveal in evidence["reveals"]:
        held[reveal["index"]] = {k for k, score in enumerate(reveal["scores"]) if score != min(NOT_SCORED)}
    available = {
        author
        for author in set().union(*held.values())
        if enough((index for index in held if author in held[index]), committee, (len(committee) + 2) // 3)
    }
    return [index for index in held if held[index] != available]


def check_outages(turn, config, evidence, manifest, blobs):
    """Check what absence and missed deadlines cost under rules 10; remove the measures of probation."""
    last = [] if turn["last"] == EMPTY else document(blobs[turn["last"]])["verdicts"]
    scorers = {scorer["index"]: scorer for scorer in manifest["scorers"]}
    if config["exchange"] == "newton" and "privacy" not in config:
        scorers |= {index: {"conduct": "absent"} for index in validators_with_other_updates(config, evidence)}
    for index, verdict in enumerate(manifest["verdicts"]):
        who, scorer = f"member {index} in round {turn['number']}", scorers.get(index, {})
        earlier = last[index]["measures"] if index < len(last) else {}
        before = turn["reputations"][index] if index < len(turn["reputations"]) else [0, 0, 0, 0]
        roles = (
            ("probation", verdict["reason"], slice(0, 2)),
            ("validator_probation", scorer.get("conduct"), slice(2, 4)),
        )
        for measure, finding, pair in roles:
            probation, (a, b) = earlier.get(measure, 0), before[pair]
            if finding in MISSED:
                if probation:
                    a, b = a - (a >> 4), b - (b >> 5) + MISSED[finding] * ONE * probation // 32
                probation = min(32, probation + 8)
            elif finding in ("admitted", "heard"):
                probation = max(0, probation - 1)
            same(f"the {measure} of {who}", verdict["measures"].pop(measure, None), probation or None)
            scored_nothing = finding == "heard" and scorer["deviation"] is None
            if finding in (*MISSED, "absent", "V3:off-roster") or scored_nothing:
                same(f"the reputation of {who}", manifest["reputations"][index][pair], [a, b])


def check_outcome(turn, config, evidence, manifest, openings, blobs, home):
    """Check what follows from the verdicts of a round: medians, the root of reputations, and the model."""
    verdicts, end, results = manifest["verdicts"], turn["end"], []
    if is_unanimous(config):
        same("who revealed scores", [item["index"] for item in evidence["reveals"]], config["committee"])
    for index, verdict in enumerate(verdicts):
        heard, score = verdict["heard"], verdict["score"]
        said = {item["scores"][index] for item in evidence["reveals"] if item["index"] != index}
        need({*heard} <= said - NOT_SCORED, f"nobody revealed these scores of member {index}")
        if heard and is_unanimous(config):
            same(f"the score that counts for member {index}", heard, [max(said - NOT_SCORED)])
        same(f"the median for member {index}", score, sorted(heard)[(len(heard) - 1) // 2] if heard else None)
        numbers = b"".join(value.to_bytes(4, "big", signed=True) for value in heard)
        results.append(H(b"\x02LF1M" + score.to_bytes(32, "big", signed=True) + numbers) if heard else EMPTY)
    found = reputation_root(manifest["reputations"], results, config["depth"])
    same("the root of the reputations", found, end["reputations"])
    if config.get("rules", 2) >= 10:
        check_outages(turn, config, evidence, manifest, blobs)
    hidden = ["privacy" in config, "privacy" in config or config["exchange"] == "sum"]
    same("whether a round has a secure sum", ["opened" in evidence, "sums" in manifest], hidden)
    if has_messages(config):
        model, fit = message_step(turn, config, manifest, openings, blobs, home), None
        found = model, None, {"flagged": 0, "of": 0, "declared": False}
    elif config["exchange"] == "sum":
        model, fit = planned_sum(turn, config, evidence, manifest, openings, blobs, home), None
        found = model, None, {"flagged": 0, "of": 0, "declared": False}
    elif "privacy" in config:
        model, fit = secure_sum(turn, config, evidence, manifest, openings, blobs, home)
        found = model, None, {"flagged": 0, "of": 0, "declared": False}
    elif config["exchange"] == "vector":
        check_course(turn, config, manifest, openings, blobs)
        model, fit = turn["network"].advance(config, manifest, openings, blobs), None
        found = model, None, {"flagged": 0, "of": 0, "declared": False}
    elif config["exchange"] == "newton":
        model, fit = newton_step(turn, config, manifest, openings, blobs)
        found = model, None, {"flagged": 0, "of": 0, "declared": False}
    else:
        weights = {verdict["index"]: verdict["weight"] for verdict in verdicts if verdict["weight"]}
        payloads = [blobs[openings[index]["update_hash"]] for index in weights]
        found, fit = aggregate(config, weights.values(), payloads), None
    told = end["model"], manifest["stabilised"], manifest["drift"]
    same(f"the model of round {turn['number']}", found, told)
    same(f"the fit of round {turn['number']}", fit, manifest.get("fit"))


def check_trust(known, found, has_proofs):
    """Hold a bundle to what the reader knows, by option, and say what that settles."""
    for option in ("block", "code"):
        instead = "give --transcript in its place" if option == "block" else "leave it out"
        need(
            has_proofs or not known[option],
            f"what you know (--{option}) cannot be checked: the bundle has no proofs, so it only asserts "
            f"that value; {instead}, or have the bundle exported from an endpoint that gives proofs",
        )
    end = "block" if has_proofs and not known["transcript"] else "transcript"
    questions = {
        "genesis": "this is the federation that you mean",
        "checkpoint": "nothing up to the bundle's last certified round was invented or left out",
        "block": "the chain has the newest block, so nothing was cut off",
        "transcript": "the contract held the last transcript, so nothing was invented or cut off",
        "code": "the contract is the one that you know, and kept its rules",
    }
    for option, what in questions.items():
        if known[option]:
            same(f"what you know (--{option})", found[option], known[option])
            yield "PASS", what
        elif option in ("genesis", end) or (option == "code" and has_proofs):
            yield "SKIPPED", f"whether {what}: give --{option}"


def from_hex(option, text):
    value = text.strip().removeprefix("0x")
    need(
        not text or re.fullmatch("([0-9a-fA-F]{2})+", value),
        f"--{option} is not in hexadecimal: {text[:70]!r}",
    )
    return bytes.fromhex(value)


def check_holders(config):
    """Check that two or three holders have rules 7, and that no sum of theirs is smaller than they are."""
    holders = len(config["committee"])
    if "privacy" in config and holders < 4:
        need(is_unanimous(config), f"secure sums have no committee of {holders} under these rules")
        need(config["min_updates"] >= (2 if "roster" in config else holders), "a sum has too few members")


def bounds_cases(config):
    return "steps" in config.get("privacy", {}) and config["rules"] >= 10


def check_sizes(configs):
    """Check the agreed sizes of a fit by descent in a federation's configurations, oldest first."""
    for config in configs:
        need("sizes" not in config or bounds_cases(config), "sizes are for a descent under rules 10")
    for before, after in pairwise(configs):
        need("sizes" in after or "sizes" not in before, "an epoch drops all agreed sizes")


def kind_of_rounds(config):
    """Return what the rounds of a configuration do, as a key of FIRST_RULES."""
    exchange = config["exchange"]
    same("whether the configuration has a roster", "roster" in config, exchange == "sum")
    if "steps" in config.get("privacy", {}):
        may_descend = (
            exchange == "newton" and config.get("rules", 2) >= 7 and "noise" not in config["privacy"]
        )
        need(may_descend, "steps of descent are for risk models under rules 7, without noise")
    if exchange == "sum":
        need("task" in config and "predecessor" not in config, "a plan has a task, and no predecessor")
        need("noise" not in config.get("privacy", {}), "the totals of a plan have no noise")
        need("round_to" not in config["basis"] or config["rules"] >= 8, "a plan with round_to needs rules 8")
        need(config["basis"].get("rules", 0) <= config["rules"], "a plan needs the rules that it names")
        if has_messages(config):
            check_message_plan(config)
        return "plans"
    if "privacy" in config:
        due = "newton" if config["basis"].get("task") == "risk" else "information"
        same("what members exchange", exchange, due)
        return "secure sums"
    tasks = {"information": "forecasts", "predictions": "forecasts", "newton": "risks", "vector": "networks"}
    need(exchange in tasks, f"this verifier does not know the exchange {exchange!r}")
    return tasks[exchange]


def plug_in_of(config):
    """Return the name and the version of the plug-in task that a configuration names, or None."""
    if "task" not in config:
        return None
    named = config["task"]
    need(config.get("rules", 2) >= 7, "a configuration that names its task needs rules 7")
    need(isinstance(named, dict) and sorted(named) == ["name", "version"], "a task has a name and a version")
    name, version = named["name"], named["version"]
    need(re.fullmatch("[a-z][a-z0-9_-]{0,39}", name), f"{name!r:.80} is no name of a task")
    need(name not in UNNAMED_TASKS, f"the task {name} is never named")
    need(re.fullmatch("[0-9][0-9A-Za-z.]{0,19}", version), f"{version!r:.80} is no version of a task")
    if name == "statistics":
        same(
            "the basis of the task statistics",
            [config["exchange"], config["basis"].get("plan")],
            ["sum", name],
        )
        return None
    return None if name in ("linked", "consortium") else f"{name} {version}"


def task_name_of(config):
    if "task" in config:
        return config["task"]["name"]
    if config["exchange"] == "vector":
        return "transformer" if config["basis"].get("builtin") else "network"
    return "risk" if config["exchange"] == "newton" else "forecast"


def signed_part(signed, key, kind, proposal):
    """Return the proposal or the answer under `key`, if its author has signed it in the consortium."""
    same(f"the keys of a signed {key}", sorted(signed), [key, "signature"])
    part, home = signed[key], words(proposal["chain_id"], proposal["contract"])
    same(f"the kind of a signed {key}", part["kind"], kind)
    author = part["invited"][0] if key == "proposal" else part["author"]
    same(f"who signed the {key}", signer(home, STUDY, H(canonical(part)), signed["signature"]), author)
    if key == "answer":
        same("the proposal of an answer", part["proposal"], H(canonical(proposal)))
    return part


def with_further_rules(basis, proposals):
    """Return a risk model's basis with its own rules and those of the approvals, taken in turns."""
    bare = [column for column in basis["columns"] if "rule" not in column]
    own = [column["rule"] for column in basis["columns"] if "rule" in column]
    known = {(column["modality"], column["feature"]) for column in bare if column["shape"] == "linear"}
    lists = [
        [rule for rule in rules if all((rule["modality"], x["feature"]) in known for x in rule["conditions"])]
        for rules in [own, *proposals]
    ]

    def order(rule):
        return rule["modality"], [
            (x["feature"], x["above"], x["threshold"] or "") for x in rule["conditions"]
        ]

    def words(x):
        if x["threshold"] is None:
            return "not " * (not x["above"]) + x["feature"]
        return f"{x['feature']} {'not ' * (not x['above'])}above {x['threshold']}"

    turns = (sorted((one[k] for one in lists if k < len(one)), key=order) for k in range(len(own) and 128))
    rules = [*{canonical(rule): rule for turn in turns for rule in turn}.values()]
    flag = {"centre": "0", "scale": "0.5", "log_shift": None, "shape": "rule", "flag": True}
    flag["group"] = min(63, 1 + max(column["group"] for column in bare))
    added = [
        flag
        | {"modality": one["modality"], "feature": " and ".join(map(words, one["conditions"])), "rule": one}
        for one in rules[: min(128, 1024 - len(bare) - basis["intervals"])]
    ]
    return basis | {"columns": bare + added}


def check_approved(config, settings):
    """Check that a study's first configuration has the privacy mode and the plan of the signed settings."""
    wanted, basis, task = settings.get("privacy"), config["basis"], task_name_of(config)
    same("whether updates are hidden, as approved", "privacy" in config, wanted is not None)
    if wanted is not None:
        noise = config["privacy"].get("noise", {"epsilon": 0, "delta": 0})
        stated = [wanted.get("epsilon") or 0, wanted.get("delta") or noise["delta"]]
        same("the approved noise", [float(noise["epsilon"]), float(noise["delta"])], [*map(float, stated)])
    if has_messages(config):
        declared = [basis["epsilon"], basis["delta"]]
        same("the approved epsilon and delta", declared, [settings.get("epsilon"), settings.get("delta")])
    elif task in ("statistics", "risk", "network", "transformer"):
        approved = settings["plan" if task == "statistics" else "basis"]
        need(canonical(approved) == canonical(basis), "the study ran another plan than was approved")
    elif task == "forecast":
        named = settings["columns"] + settings["flags"] + [x["column"] for x in settings.get("observed", [])]
        read = {name for one in basis["channels"] for name in one["channels"]} - {"public holiday"}
        found = [basis["target"]["name"], basis.get("encodings", []), config.get("min_series", 1)]
        approved = [settings["target"], settings.get("encodings", []), settings["min_series"]]
        need(found == approved and read <= {*named}, "the study ran another plan than was approved")


def check_charter(config, chain, charter, later):
    """Check who agreed to a study, and that only quorums changed its contract; yield what was found."""
    same(
        "the charter", [sorted(charter), charter["kind"]], [["approvals", "kind", "signed"], "study charter"]
    )
    proposal, events = charter["signed"]["proposal"], chain["events"]
    signed_part(charter["signed"], "proposal", "study proposal", proposal)
    approvals = [signed_part(one, "answer", "study answer", proposal) for one in charter["approvals"]]
    members, invited = [one["author"] for one in approvals], proposal["invited"]
    same("what the founding members said", {one["stance"] for one in approvals} == {"approve"}, True)
    guests = sorted({*members} - {*invited})
    same("the founding members", members, [one for one in dict.fromkeys(invited) if one in members] + guests)
    need(all({*guests} <= {*one.get("invites", ())} for one in approvals), "not all have invited a guest")
    same("the first member, who must be the proposer", members[0], invited[0])
    least = max(max(one["least"], 0 if one.get("lowers") else proposal["least"]) for one in approvals)
    need(enough(members, invited + guests, least), f"the study was approved for {least} members or more")
    registered = [event for event in events if event["name"] == "MemberRegistered"]
    same("the first registry", [event["member"] for event in registered if not event["epoch"]], members)
    about = [chain["chain_id"], config["name"], task_name_of(config)]
    same("the study's chain, name and task", about, [proposal[key] for key in ("chain_id", "name", "task")])
    settings, rules = document(proposal["settings"].encode()), [one.get("rules", []) for one in approvals]
    need(max(map(len, rules)) <= -(-128 // len(invited)), "an approval has more than its share of the rules")
    if task_name_of(config) == "risk" and any(rules):
        settings["basis"] = with_further_rules(settings["basis"], rules)
    check_approved(config, settings)
    if "roster" in config:
        same("the stakes of the roster", config["roster"], [one["stake"] for one in approvals])
    if "training" in config or bounds_cases(config):
        stated = [one["stake"]["size"] if one["stake"] else 0 for one in approvals]
        most = max(stated) if config["rules"] >= 10 else 2 * median_low(stated)
        agreed = [size if size <= most else 0 for size in stated]
        sizes = config.get("training", config).get("sizes", [])
        same("the first agreed sizes", sizes, agreed if any(agreed) else [])
    owners = [event["owner"] for event in events if event["name"] == "OwnershipTransferred"]
    same("the first owner", owners[0], chain["contract"])
    same("the keys of answers.json", sorted(later), ["answers"])
    order = []
    for answer in (signed_part(one, "answer", "study answer", proposal) for one in later["answers"]):
        need(answer["author"] in members, "a later answer is not a founding member's")
        index = members.index(answer["author"])
        is_later = answer != approvals[index] and answer["number"] >= approvals[index]["number"]
        need(is_later, f"an answer of member {index} is no later than its approval")
        order.append((index, answer["number"], H(canonical(answer))))
    need(order == sorted({*order}), "the later answers are not in their order, once each")
    yield "PASS", f"all {len(members)} founding members signed the charter, and its contract owned itself"
    approved = "privacy mode" if plug_in_of(config) else "privacy mode and plan"
    yield (
        "PASS",
        f"the study ran with the approved {'epsilon and delta' if has_messages(config) else approved}",
    )
    for answer in (one["answer"] for one in later["answers"]):
        yield "NOTE", f"member {members.index(answer['author'])} later signed {answer['stance']!r:.20}"
    for event in (event for event in registered if event["epoch"]):
        yield "NOTE", f"the key of member {event['index']} since epoch {event['epoch']} has not signed it"
    if owners[-1] != chain["contract"]:
        yield "NOTE", f"a quorum has handed the contract to the owner 0x{owners[-1].hex()}"
    yield from (("SKIPPED", question) for question in LEFT_OPEN_OF_CHARTERS)


def verify(path, genesis="", block="", code="", transcript="", checkpoint=""):
    """Yield a status and a sentence for each part of a bundle; raise one of BROKEN where it fails."""
    told, files, blobs, shards = read_archive(path)
    yield "PASS", f"{len(files) + len(shards)} files are whole"
    chain, config = document(files["chain.json"]), document(files["config.json"])
    home, events, head = words(chain["chain_id"], chain["contract"]), chain["events"], chain["head"]
    same("the federation", words(told["chain_id"], told["contract"]), home)
    rules = config.get("rules", 2)
    need(rules <= 13, f"this verifier does not know rules {rules}; take a newer one")
    task = kind_of_rounds(config)
    need(rules in (*FIRST_RULES[task], 7, 8, 9, 10, 11, 12, 13), f"rules {rules} do not decide {task}")
    plug_in = plug_in_of(config)
    certified = [event for event in events if event["name"] == "Certified"]
    for event, certificate in zip(certified, chain["certificates"], strict=True):
        same("the round of a certificate", certificate["round"], event["round"])
        event["signatures"] = certificate["signatures"]
    proofs = Proofs(files.get("proofs.rlp", b"\xc0"))
    if proofs.nodes:
        check_blocks(chain, proofs)
        yield "PASS", f"{len(events)} events stand in their blocks, and lead to what the contract held"
    else:
        yield (
            "SKIPPED",
            "in which blocks the events stand, and how the contract ended: no proofs are enclosed",
        )

    first = next(event for event in events if event["name"] == "Genesis")
    fixed = [config["depth"], *(config["windows"][name] for name in WINDOWS), config["leaves_on_chain"]]
    same("what never changes", [first["depth"], *first["windows"], first["leaves_on_chain"]], fixed)
    founders = sum("member" in event and event["epoch"] == 0 for event in events)
    (model, initial), rows = first_model(config), [config["genesis_reputation"]] * founders
    network = Network(path, shards, config, initial) if initial else None
    if "predecessor" in config:
        rows = config["predecessor"]["reputations"]
        yield (
            "SKIPPED",
            "what it took over from its predecessor: `ledgerfed audit verify --predecessor` tells",
        )
    same("the first model", model, first["model"])
    found = reputation_root(rows, [EMPTY] * founders, config["depth"])
    same("the first reputations", found, first["reputations"])
    given = {"genesis": genesis, "block": block, "code": code, "transcript": transcript}
    given["checkpoint"] = checkpoint
    trusted = {option: from_hex(option, text) for option, text in given.items()}
    is_first = H(trusted["code"]) == FIRST_CONTRACT if code else "proofs.rlp" not in files
    trusted["code"] = trusted["code"] and H(trusted["code"] + words(*fixed))
    rounds, epochs, t = follow(events, home)
    same("the last transcript", t, head["transcript"])
    found = {
        "genesis": first["transcript"],
        "checkpoint": (rounds[-1]["end"] if rounds else first)["transcript"],
        "block": head["hash"],
        "code": chain["code_hash"],
        "transcript": t,
    }
    yield from check_trust(trusted, found, bool(proofs.nodes))
    yield "PASS", f"a quorum signed the outcome of {len(rounds)} rounds"
    if decided := sum(event["name"] == "QuorumSigned" for event in events):
        yield "PASS", f"a quorum, not the owner, signed {decided} changes of epoch or owner"
    same("the configuration", H(files["config.json"]), first["config_hash"])
    base, configs, documents = first["model"], {}, {first["config_hash"]: files["config.json"], **blobs}
    kept, was_small = config, False
    for name, *seats in epochs:
        was_small = was_small or len(seats[0]) in (2, 3)
        if name in documents:
            configs[name] = now = document(documents[name])
            if was_small and now.get("rules") == 7 and rules < 7:
                kept = config | {"rules": 7}
            same("what no epoch changes", *([one.get(key) for key in FIXED] for one in (now, kept)))
            same("the optimizer and proximal_mu of an epoch", method_of(now), method_of(config))
            check_holders(now)
            if task == "networks":
                check_scoring(now)
            same("the committee of an epoch", [now["committee"], now["min_updates"]], seats)
    in_order = [configs[name] for name, *_ in epochs if name in configs]
    check_sizes(in_order)
    if task == "plans":
        check_stakes(in_order)
    if "noise" in config.get("privacy", {}):
        yield "PASS", check_epsilon(config["privacy"]["noise"])
        yield "SKIPPED", LEFT_OPEN_OF_NOISE
    known, last, scored, run = {base, *(name for name, *_ in epochs)}, EMPTY, {}, None
    same("whether the bundle is a study's", "answers.json" in files, "charter" in config)
    if "charter" in config:
        need(config["charter"] in blobs, "the charter that the configuration names is not in the bundle")
        known.add(config["charter"])
        charter, later = document(blobs[config["charter"]]), document(files["answers.json"])
        yield from check_charter(config, chain, charter, later)
    for turn in rounds:
        end, now = turn["end"], configs[turn["rules"]]
        manifest = document(blobs[end["manifest"]])
        evidence = document(blobs[manifest["evidence"]])
        about = [manifest[name] for name in ("chain_id", "contract", "round", "base_model", "model")]
        same("what a manifest is about", words(*about), home + words(turn["number"], base, end["model"]))
        turn["silenced"] = turn["removed"] | (set() if is_first else turn["faulted"])
        openings = check_evidence(turn, evidence, config["depth"], home, blobs)
        turn |= {"base": base, "last": last, "network": network, "reputations": rows, "run": run}
        check_outcome(turn, now, evidence, manifest, openings, blobs, home)
        if task == "risks":
            scored[turn["number"]] = check_scores(turn, now, evidence, manifest, openings, blobs)
        last, rows, run = end["manifest"], manifest["reputations"], turn["run"]
        base, salts = end["model"], {item["salt"] for item in evidence["openings"]} & {*blobs}
        known |= {end["manifest"], manifest["evidence"], base, *salts, *(blobs[salt][:32] for salt in salts)}
        known |= {item["update_hash"] for item in evidence["openings"]}
    if has_messages(config):
        run = run or MessageRun(config)
        known |= {
            name for messages in run.sent for message in messages.values() for name in message["hashes"]
        }
    same("blobs that belong to nothing", [*{*blobs} - known], [])
    same("shards that belong to nothing", [*{*shards} - (network.used if network else set())], [])
    if has_messages(config):
        yield from told_of_messages(run, in_order[-1], blobs, home)
        yield from uncertified_rounds(events, rounds, config["basis"])
    elif task == "plans":
        yield from told_of_plan(config, run)
    elif task == "secure sums":
        yield "PASS", "signatures, openings and receipts hold, and a quorum signed each roster"
        yield "PASS", "each update on a roster is proved to be bounded, and each total is their sum"
        yield "PASS", "each model is what the totals make of the one before, bit for bit"
        if "steps" in config["privacy"]:
            yield "PASS", "each level of agreement is proved, and the levels give who was rejected"
            yield "SKIPPED", LEFT_OPEN_OF_DESCENT
        yield "SKIPPED", LEFT_OPEN_OF_SUMS
    else:
        yield "PASS", "signatures and openings hold, and each median is that of signed scores"
        yield "PASS", "each model is what the certified weights make of the updates, bit for bit"
    if task == "risks":
        yield "PASS", "each fit has members' votes as its ridge, and its counts, step and convergence hold"
        yield from told_of_scores(scored)
    if task_name_of(config) == "consortium":
        yield "SKIPPED", "the consortium's studies: each has a bundle of its own"
    elif task == "forecasts":
        yield "SKIPPED", LEFT_OPEN_OF_FORECASTS
    if task == "networks":
        yield "SKIPPED", LEFT_OPEN_OF_NETWORKS
    if plug_in:
        result = "the totals" if task == "plans" else "its model"
        result = "its messages" if has_messages(config) else result
        yield "SKIPPED", f"task {plug_in} is a plug-in; the meaning of {result} is not verified"
    yield from (("SKIPPED", question) for question in LEFT_OPEN)
    yield from told_of_unsigned(events)
    if "lacking.json" in files:
        yield "NOTE", check_lacking(document(files["lacking.json"]), rounds[-1]["number"] if rounds else 0)


def check_lacking(lacking, last):
    """Return what the exporter says of the certified rounds that follow the bundle's `last` one."""
    need(isinstance(lacking, dict) and [*lacking] == ["rounds"], "lacking.json has one key, rounds")
    rounds, rule = lacking["rounds"], f"lacking.json must name rounds after round {last} in ascending order"
    need(isinstance(rounds, list) and all(type(at) is int and last < at < 1 << 32 for at in rounds), rule)
    need(rounds and rounds == sorted({*rounds}), rule)
    noun = "round" if len(rounds) == 1 else "rounds"
    return f"INCOMPLETE: it lacks {len(rounds)} certified {noun}, from round {rounds[0]} on"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("bundle")
    for name in ("genesis", "checkpoint", "block", "transcript", "code"):
        parser.add_argument(f"--{name}")
    options = vars(parser.parse_args())
    bundle, given = options.pop("bundle"), {name: text for name, text in options.items() if text is not None}
    try:
        if given.get("code"):
            given["code"] = Path(given["code"]).read_text()
        for name, text in given.items():
            need(text, f"--{name} is empty; give its value, or leave the option out")
        for status, found in verify(bundle, **given):
            print(f"{status:<8}{found}")
    except BROKEN as error:
        print(f"FAIL    {error or type(error).__name__}")
        return 3
    return 0


if __name__ == "__main__":
    sys.exit(main())
