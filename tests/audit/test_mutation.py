"""Change any one byte of a bundle and the verification must fail, whatever the attacker repairs afterwards.

Three attackers: the clumsy one changes a file and nothing else; the careful one also recomputes the digests
of the archive; the clever one also gives a changed blob its new name.

`make test` changes one value and one byte of every kind in one bundle. `make test-all` changes several in
every file of three bundles, that of the demonstration among them; LEDGERFED_BUNDLE=path adds another one.
"""

from __future__ import annotations

import json
import os
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from random import Random

import pytest
from support.histories.second_verifier import verify_bundle

from ledgerfed.audit.bundle import (
    BLOBS,
    CHAIN,
    CONFIG,
    MANIFEST,
    PROOFS,
    encode_archive,
    manifest_bytes,
    open_archive,
)
from ledgerfed.audit.report import Status
from ledgerfed.audit.round_checks import standing, unfold
from ledgerfed.audit.verify import STEPS
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import from_hex, keccak
from ledgerfed.protocol.replay.events import EpochOpened, Genesis

DOCUMENTS = {CONFIG: "config", CHAIN: "chain", PROOFS: "proofs"}
PER_CLASS = 2
BYTES = 16
FLIPS = 300
SEED = 20261123

PLACES = {"block_number", "block_hash", "tx_hash", "timestamp"}
"""Where an event stands: headers and receipts say so; in another block it may break a rule as well."""

REPAIRED = {
    "config": {2, 3},
    "epoch": {2},
    "chain.chain_id": {4},
    "chain.contract": {4},
    "chain.code_hash": {3},
    "chain.events.MemberRegistered": {4, 6},
    "chain.events.OwnershipTransferred.previous": {4, 6},
    "chain.events.Disputed.contested": {2, 6},
    "chain.events.Disputed.round": {2, 6},
    "chain.events.EpochOpened.config_hash": {2},
    "chain.events.Genesis.config_hash": {3},
    "chain.events.Genesis.registry_hash": {4},
    "chain.events.Genesis.model": {2},
    "chain.events.Genesis.reputations": {4},
    "chain.events.Genesis.transcript": {4},
    "chain.events.Genesis": {3},
    "chain.events.Certified.manifest": {2, 6},  # 6: of a certificate that fell
    "chain.events.Certified.model": {2, 6},
    "chain.events.Certified.round": {2, 6},  # 2: a certificate that fell seems to stand
    "chain.events": {6},
    "chain.certificates.round": {2},
    "chain.certificates.signatures": {6},
    "chain.events.OwnershipProposed": {6, 13},
    "chain.events.OwnershipTransferred.owner": {6, 13},
    "chain.events.EpochProposed.change": {2, 13},
    "chain.head.transcript": {12},
    "chain.head": {13},
    "proofs": {2, 13},
    "manifest": {2},
    "evidence": {2},
    "model": {2},
    "payload": {8},
}
"""Which step refuses what the clever attacker changed; the longest prefix counts."""


@dataclass(frozen=True)
class Mutation:
    """A byte or a value of the file `name` that changes; `kind` is the class of the field.

    `place` is the position of the byte, or the path of the value in its document.
    """

    kind: str
    name: str
    place: int | tuple

    def of(self, data: bytes) -> bytes:
        """Return the changed file."""
        random = Random(f"{SEED} {self.name} {self.place}")
        if isinstance(self.place, int):
            flipped = bytearray(data)
            flipped[self.place] ^= 1 << random.randrange(8)
            return bytes(flipped)
        document = json.loads(data)
        at(document, self.place[:-1])[self.place[-1]] = changed(at(document, self.place), random)
        return canonical_json(document)

    @property
    def cause(self) -> str:
        """The longest prefix of `kind` in REPAIRED."""
        parts = self.kind.split(".")
        prefixes = [".".join(parts[:n]) for n in range(len(parts), 0, -1)]
        return next((prefix for prefix in prefixes if prefix in REPAIRED), parts[0])

    @property
    def step(self) -> set[int]:
        if self.kind.endswith(".name") and self.kind.startswith("chain.events."):
            return {2}
        if self.place_of_event:
            return {2, 4, 6, 13}
        return REPAIRED[self.cause]

    @property
    def place_of_event(self) -> bool:
        return self.kind.startswith("chain.events.") and self.kind.rsplit(".", 1)[-1] in PLACES


def kinds_of_blobs(path: Path) -> dict[str, str]:
    """Return what each blob of a bundle is."""
    history = open_archive(path).history()
    genesis = next(event for event in history.events if isinstance(event, Genesis))
    kinds = {genesis.model: "model"}
    for event in standing(history.events):
        found = unfold(event, history.blobs)
        kinds |= {opening.update_hash: "payload" for opening in found.evidence.openings}
        kinds |= {event.manifest: "manifest", event.model: "model", found.manifest.evidence: "evidence"}
    kinds |= {event.config_hash: "epoch" for event in history.events if isinstance(event, EpochOpened)}
    return {BLOBS + digest.hex(): kind for digest, kind in kinds.items() if digest in history.blobs}


def leaves(value: object, path: tuple = ()) -> Iterator[tuple]:
    """Yield the path of every number, string, boolean and null."""
    if isinstance(value, dict):
        for key, item in value.items():
            yield from leaves(item, (*path, key))
    elif isinstance(value, list):
        for position, item in enumerate(value):
            yield from leaves(item, (*path, position))
    else:
        yield path


def at(document: object, path: tuple) -> object:
    for key in path:
        document = document[key]
    return document


def field_class(kind: str, document: dict, path: tuple) -> str:
    """Return the class of a field: its path without positions, events by name."""
    names = [key for key in path if isinstance(key, str)]
    if kind == "chain" and path[0] == "events":
        names.insert(1, document["events"][path[1]]["name"])
    return ".".join([kind, *names])


def changed(value: object, random: Random) -> object:
    """Return another value of the same shape: one bit of a number, one digit of a hash, one letter."""
    if value is None or isinstance(value, bool):
        return 0 if value is None else not value
    if isinstance(value, int):
        return value ^ (1 << random.randrange(4))
    if value.startswith("0x"):
        position = random.randrange(2, len(value))
        digit = int(value[position], 16) ^ (1 << random.randrange(4))
        return f"{value[:position]}{digit:x}{value[position + 1 :]}"
    position = random.randrange(len(value))
    return value[:position] + chr(ord(value[position]) ^ 1) + value[position + 1 :]


def values(kind: str, name: str, data: bytes, random: Random) -> Iterator[Mutation]:
    """Yield `PER_CLASS` values of every class of field in a document."""
    document = json.loads(data)
    by_class = defaultdict(list)
    for path in leaves(document):
        by_class[field_class(kind, document, path)].append(path)
    for cls, paths in by_class.items():
        for path in random.sample(paths, min(PER_CLASS, len(paths))):
            yield Mutation(cls, name, path)


class Torn:
    """A bundle and what is changed in it: `whole`, or one value and one byte of every kind."""

    def __init__(self, path: Path, whole: bool) -> None:
        self.path = path
        self.whole = whole
        self.files = redigested({**open_archive(path).files})

    @cached_property
    def mutations(self) -> tuple[Mutation, ...]:
        random = Random(SEED)
        found: list[Mutation] = []
        for name, kind in sorted((kinds_of_blobs(self.path) | DOCUMENTS).items()):
            data = self.files[name]
            if kind not in ("payload", "model", "proofs"):
                found += values(kind, name, data, random)
            positions = random.sample(range(len(data)), min(BYTES, len(data)))
            found += [Mutation(kind, name, position) for position in positions]
        if self.whole:
            return tuple(found)
        random.shuffle(found)
        return tuple({(m.cause, m.place_of_event, isinstance(m.place, int)): m for m in found}.values())

    def changed(self, mutation: Mutation) -> dict[str, bytes]:
        """Return the files with one that is changed and keeps its name."""
        return {**self.files, mutation.name: mutation.of(self.files[mutation.name])}


def written(files: dict[str, bytes], target: Path) -> Path:
    target.write_bytes(encode_archive(files))
    return target


def redigested(files: dict[str, bytes]) -> dict[str, bytes]:
    """Return the files with a manifest that fits them, the federation as chain.json names it."""
    rest = {name: data for name, data in files.items() if name != MANIFEST}
    chain = json.loads(files[CHAIN])
    federation = Federation(chain["chain_id"], from_hex("contract", chain["contract"], 20))
    return {**rest, MANIFEST: manifest_bytes(rest, federation, "ledgerfed 0.1.0")}


def failed_step(path: Path) -> int | None:
    report = verify_bundle(path)
    failure = report.failure
    assert report.passed is (failure is None)
    if failure is not None:
        after = [step for step in report.steps if failure.number in STEPS[step.number - 1].needs]
        assert all(step.status is Status.SKIPPED for step in after)
    return failure.number if failure else None


WHOLE = ["eventful", "walked", "demonstration", *(["given"] if "LEDGERFED_BUNDLE" in os.environ else [])]


@pytest.fixture(scope="module", params=["spread", *(pytest.param(n, marks=pytest.mark.slow) for n in WHOLE)])
def torn(request: pytest.FixtureRequest) -> Torn:
    if request.param == "given":
        path = Path(os.environ["LEDGERFED_BUNDLE"])
    elif request.param == "demonstration":
        path = Path(request.getfixturevalue("demonstration")[1]["bundle"])
    else:
        path = request.getfixturevalue("bundle" if request.param == "walked" else "eventful_bundle")
    return Torn(path, whole=request.param != "spread")


def test_the_bundle_itself_passes(torn):
    assert verify_bundle(torn.path).passed


def test_every_kind_of_file_and_field_is_mutated(eventful_bundle):
    mutations = Torn(eventful_bundle, whole=False).mutations
    kinds = {mutation.kind.split(".")[0] for mutation in mutations}
    assert kinds == {"config", "chain", "proofs", "epoch", "manifest", "evidence", "model", "payload"}
    assert {mutation.cause for mutation in mutations} >= set(REPAIRED)


@pytest.mark.ci
def test_one_changed_byte_fails_the_digests(torn, tmp_path):
    for mutation in torn.mutations:
        assert failed_step(written(torn.changed(mutation), tmp_path / "torn.zip")) == 1, mutation


def test_one_changed_byte_fails_when_the_digests_are_recomputed(torn, tmp_path):
    for mutation in torn.mutations:
        if mutation.name.startswith(BLOBS):
            repaired = redigested(torn.changed(mutation))
            assert failed_step(written(repaired, tmp_path / "torn.zip")) == 2, mutation


@pytest.mark.ci
@pytest.mark.threat("P2")
def test_one_changed_byte_fails_when_blobs_are_renamed_too(torn, tmp_path):
    for mutation in torn.mutations:
        if mutation.kind == "chain":
            continue
        files = torn.changed(mutation)
        if mutation.name.startswith(BLOBS):
            data = files.pop(mutation.name)
            files[BLOBS + keccak(data).hex()] = data
        found = failed_step(written(redigested(files), tmp_path / "torn.zip"))
        assert found in mutation.step, mutation


def test_a_flipped_byte_of_the_archive_itself_fails(torn, tmp_path):
    random = Random(SEED)
    data = torn.path.read_bytes()
    target = tmp_path / "torn.zip"
    for position in random.sample(range(len(data)), FLIPS if torn.whole else FLIPS // 10):
        flipped = bytearray(data)
        flipped[position] ^= 1 << random.randrange(8)
        target.write_bytes(flipped)
        assert failed_step(target) == 1, position


def test_a_truncated_archive_fails_in_one_line(torn, tmp_path):
    random = Random(SEED)
    data = torn.path.read_bytes()
    target = tmp_path / "torn.zip"
    for length in [0, 1, 21, len(data) - 1, *random.sample(range(len(data)), 30)]:
        target.write_bytes(data[:length])
        report = verify_bundle(target)
        assert report.failure.number == 1
        assert "not a whole audit bundle" in report.failure.found
        assert "\n" not in report.verdict
