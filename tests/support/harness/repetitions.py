"""What members can say to be counted more than once, or in another's place."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, replace
from random import Random

from ledgerfed.ledger.keys import DemoSigner, demo_key
from support.chain.signatures import signed_again, with_high_s

HERE = 0
ELSEWHERE = (1, 2, 3)
"""The places of a message in a kind's list of contexts: other rounds, batches, epochs or federations."""


@dataclass(frozen=True)
class Said:
    """Member `sender` says with `key` that member `index` has signed in a `context`."""

    sender: int
    index: int
    key: DemoSigner
    context: int = HERE
    nonce: int = 0
    is_high: bool = False

    def signature(self, digest: bytes) -> bytes:
        signature = signed_again(self.key, digest, self.nonce) if self.nonce else self.key.sign_digest(digest)
        return with_high_s(signature) if self.is_high else signature


def true_word(key_of: Callable[[int], DemoSigner], member: int) -> Said:
    return Said(member, member, key_of(member))


def repetitions(rng: Random, word: Said) -> list[Said]:
    """Return a member's word again, and signed again twice; each is valid."""
    return [word, *(replace(word, nonce=rng.randrange(1, 1 << 64)) for _ in range(2))]


def impostures(
    rng: Random, key_of: Callable[[int], DemoSigner], speakers: Collection[int], silent: Collection[int]
) -> list[Said]:
    """Return messages in the names of the `silent`, none of which is their word here."""
    found = []
    for member in silent:
        word = true_word(key_of, member)
        found += [replace(word, context=context) for context in ELSEWHERE]
        found.append(replace(word, key=demo_key(99, member)))  # the key that had its seat before
        for speaker in rng.sample(sorted(speakers), min(1, len(speakers))):
            found.append(Said(speaker, member, key_of(speaker), nonce=rng.randrange(1, 1 << 64)))
    return found
