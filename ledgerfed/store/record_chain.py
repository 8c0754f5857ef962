"""The hash chain of the site's record: how a line is linked, and where a chain is broken. It reads no file.

Rules:
1. a linked line has its number as `line`, and the hash before it as `previous`. It ends with `hash`, the
   SHA-256 of its bytes before that key;
2. any other line, one of release 0.2.0 or one that a crash has cut short, is hashed after the hash before it.
   So the next linked line seals it;
3. the stored head names the newest linked line. It may lag behind the lines, and is never ahead of them;
4. a new line follows the stored head even if that line is gone, so no later entry hides a cut;
5. after a break the check goes on from the next linked line, so an old break hides no new one.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from hashlib import sha256
from typing import Any, Final

from ledgerfed.errors import InvalidValueError

_HASH_KEY: Final = b', "hash": "'
_LINK: Final = re.compile(rb'"line": (\d{1,15}), "previous": "([0-9a-f]{64})"(, "head_lost": true)?$')
_MESSAGES: Final = {
    "changed": "{lines} was changed.",
    "added": "{lines} has no place in the chain: somebody added it, or release 0.2.0 wrote it later.",
    "removed": "One or more lines were removed before line {first}.",
    "reordered": "{lines} is out of order, or repeated.",
    "cut": "The end was cut off: the record had {last} lines, and those from line {first} on are gone.",
    "head-lost": "The stored head was lost or damaged, so lines after line {first} may have been cut off.",
    "head-unknown": (
        "The record does not have the head that you kept at line {first}. It was rewritten, cut off or "
        "restored from an older backup, or the head is another site's."
    ),
}


@dataclass(frozen=True, slots=True)
class Head:
    """The `hash` that covers a record's first `lines`."""

    lines: int = 0
    hash: str = "0" * 64

    def __str__(self) -> str:
        return f"{self.lines}:{self.hash}"

    @classmethod
    def parse(cls, text: str) -> Head:
        """Return the head that `str` has written; InvalidValueError: the text is none."""
        if not (match := re.fullmatch(r"([0-9]{1,15}):([0-9a-f]{64})", text.strip().lower())):
            raise InvalidValueError(
                f"a head is a number, a colon and 64 hexadecimal digits, got {text!a:.90}; copy all of it"
            )
        return cls(int(match[1]), match[2])

    def after(self, line: bytes) -> Head:
        """Return the head after a line without a link (rule 2)."""
        return Head(self.lines + 1, sha256(self.hash.encode() + line).hexdigest())


@dataclass(frozen=True, slots=True)
class Link:
    """A line's own `head`, the hash `previous` to it, and whether its writer found no stored head."""

    head: Head
    previous: str
    was_head_lost: bool


@dataclass(frozen=True, slots=True)
class Break:
    """A `kind` of tampering between the lines `first` and `last`, which count from 1."""

    kind: str
    first: int
    last: int

    def __str__(self) -> str:
        several = f"At least one of the lines {self.first} to {self.last}"
        lines = f"Line {self.first}" if self.first == self.last else several
        return _MESSAGES[self.kind].format(lines=lines, first=self.first, last=self.last)


@dataclass(frozen=True, slots=True)
class Integrity:
    """What a check of a record has found.

    Attributes:
        lines: how many it has.
        head: what to keep elsewhere for a later check.
        breaks: where it was tampered with.
        is_sealed: it has a linked line.
        kept: an earlier head with which it was compared.
    """

    lines: int
    head: Head
    breaks: tuple[Break, ...]
    is_sealed: bool
    kept: Head | None

    @property
    def verdict(self) -> str:
        """The answer for people."""
        if self.breaks:
            return "The record is not intact."
        if not self.lines:
            return "The record is empty."
        if self.kept is not None:
            return (
                f"The record is intact, and agrees up to line {self.kept.lines} with the head that you kept."
            )
        if not self.is_sealed:
            return "The record has no hashes yet, so it cannot be checked. Its next entry seals it."
        return "The record is intact."

    def document(self) -> dict[str, Any]:
        """Return what REST and `--json` give."""
        return {
            "intact": not self.breaks,
            "sealed": self.is_sealed,
            "verdict": self.verdict,
            "lines": self.lines,
            "head": str(self.head),
            "breaks": [
                {"kind": fault.kind, "first": fault.first, "last": fault.last, "message": str(fault)}
                for fault in self.breaks
            ],
        }


def read_link(line: bytes) -> Link | None:
    """Return a line's link; None if it has none, or not its own hash (rule 1)."""
    body, _, ending = line.rpartition(_HASH_KEY)
    digest = sha256(body).hexdigest()
    if ending != f'{digest}"}}'.encode() or not (match := _LINK.search(body)):
        return None
    return Link(Head(int(match[1]), digest), match[2].decode(), was_head_lost=bool(match[3]))


def link_entry(entry: Mapping[str, Any], lines: Sequence[bytes], stored: Head | None) -> tuple[bytes, Head]:
    """Return an entry's line and the new head; `lines` may lack those before the `stored` head's."""
    head = stored or Head()
    is_past_stored = head == Head()
    for line in lines:
        link = read_link(line)
        if link is not None and (link.head == head or link.head.lines > head.lines):
            head, is_past_stored = link.head, True
        elif link is None and is_past_stored:
            head = head.after(line)
    linked = {**entry, "line": head.lines + 1, "previous": head.hash}
    if stored is None:
        linked["head_lost"] = True
    body = json.dumps(linked).encode().removesuffix(b"}")
    digest = sha256(body).hexdigest()
    return body + _HASH_KEY + f'{digest}"}}'.encode(), Head(head.lines + 1, digest)


def check_chain(lines: Sequence[bytes], stored: Head | None, kept: Head | None = None) -> Integrity:
    """Return whether the lines agree with each other, with the `stored` head and one `kept` elsewhere."""
    links = {place: link for place, line in enumerate(lines, 1) if (link := read_link(line))}
    heads = [Head()]
    for place, line in enumerate(lines, 1):
        heads.append(links[place].head if place in links else heads[-1].after(line))

    breaks = [*_breaks_between_links(lines, links, heads)]
    newest, end = max(links, default=0), len(lines)
    if stored is None and links:
        breaks.append(Break("head-lost", end, end))
    if stored is None or stored in heads:
        breaks += _added_entries(lines, newest, end + 1)
    elif heads[-1].lines < stored.lines:
        breaks.append(Break("cut", heads[-1].lines + 1, stored.lines))
    else:
        breaks.append(Break("changed", min(newest + 1, end), end))
    if kept is not None and kept not in heads:
        breaks.append(Break("head-unknown", kept.lines, kept.lines))

    may_be_under_way = bool(lines) and not _is_whole(lines[-1])
    head = heads[-2] if may_be_under_way else heads[-1]
    return Integrity(end, head, _merge_neighbours(breaks), is_sealed=bool(links), kept=kept)


def _breaks_between_links(
    lines: Sequence[bytes], links: Mapping[int, Link], heads: Sequence[Head]
) -> Iterator[Break]:
    numbers, before = {link.head.lines for link in links.values()}, 0
    for place, link in links.items():
        expected = heads[before].lines + 1
        skipped, unlinked = link.head.lines - expected, place - before - 1
        if link.previous == heads[place - 1].hash:
            yield from _added_entries(lines, before, place)
        elif skipped < 0 or (skipped > 0 and expected in numbers):
            yield Break("reordered", place, place)
        elif skipped > unlinked:
            yield Break("removed", place, place)
        elif unlinked:
            yield Break("changed" if skipped == unlinked else "added", before + 1, place - 1)
        else:  # one of the two has been given a new hash
            yield Break("changed", max(before, 1), place)
        if link.was_head_lost:
            yield Break("head-lost", place - 1, place - 1)
        before = place


def _added_entries(lines: Sequence[bytes], after: int, before: int) -> list[Break]:
    """Return the whole entries without a link between two lines; a record may only begin with such."""
    places = range(after + 1, before) if after else ()
    return [Break("added", place, place) for place in places if _is_whole(lines[place - 1])]


def _is_whole(line: bytes) -> bool:
    try:
        json.loads(line)
    except ValueError, RecursionError:
        return False
    return True


def _merge_neighbours(breaks: Sequence[Break]) -> tuple[Break, ...]:
    """Return one break for neighbouring lines that are out of order, since one swap breaks three links."""
    merged: list[Break] = []
    for fault in breaks:
        if merged and fault.kind == merged[-1].kind == "reordered" and fault.first == merged[-1].last + 1:
            merged[-1] = Break(fault.kind, merged[-1].first, fault.last)
        else:
            merged.append(fault)
    return tuple(merged)
