"""Finds what a release had and today's program lacks. Whatever was added is fine.

Rules, by the kind of a fact that both have:
- `command`, `route`, `body`, `protocol`, `setting`, `site`: nothing more is required than in the release;
- `option`, `argument`: a switch stays one, and what took a value or several still does;
- `python`, `member`: every call that the release took is taken, with the same meaning of each position;
- `field`: it has no new type; `json`, `answer`: its value has one of the types that it had;
- `caught`: an error is caught by the same classes; `exit`: it has the same exit code;
- `ends`, `status`, `problem`: a command line has the same exit code, a request or a problem the same status.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from released.lister.facts import Facts, line
from released.lister.signatures import refused_calls

REMEDY = (
    "Programs written against a release must keep working. Bring each fact back with an adapter in "
    "ledgerfed/compat/ (docs/how-to/upgrading.md), and do not edit the snapshot."
)


def losses(released: Facts, today: Facts) -> dict[str, str]:
    """Return what has happened to each released fact that does not hold today."""
    found = {}
    for fact, detail in released.items():
        rule = _RULES.get(fact.partition(" ")[0], _same)
        if fact not in today:
            found[fact] = "it is gone"
        elif today[fact] != detail and (broken := "; ".join(rule(detail, today[fact]))):
            found[fact] = broken
    return found


def require_kept(release: str, released: Facts, today: Facts) -> None:
    """Raise an AssertionError that names each lost fact, the release and the remedy."""
    if lost := losses(released, today):
        lines = "".join(f"  {line(fact, released[fact])}: {what}\n" for fact, what in lost.items())
        raise AssertionError(f"Release {release} had what today's program lacks:\n{lines}{REMEDY}")


def _same(old: str, new: str) -> Iterator[str]:
    yield f"it is {new} now"


def _requires_no_more(old: str, new: str) -> Iterator[str]:
    known = {"requires", *old.replace("|", " ").split()}
    yield from (f"{name} is required now" for name in new.split() if known.isdisjoint(name.split("|")))


def _stays_optional(old: str, new: str) -> Iterator[str]:
    if new != "optional":
        yield from _same(old, new)


def _keeps_words(old: str, new: str) -> Iterator[str]:
    if not set(old.split()) <= set(new.split()):
        yield from _same(old, new)


def _has_no_other_type(old: str, new: str) -> Iterator[str]:
    known = set(old.replace("number", "number integer").split())
    if old and not (new and set(new.split()) <= known):
        yield from _same(old, new or "anything")


def _shares_a_type(old: str, new: str) -> Iterator[str]:
    """One run shows only some values, and a null shows no type."""
    if old and new and set(old.split()).isdisjoint(new.split()):
        yield from _same(old, new)


def _takes_calls(old: str, new: str) -> Iterator[str]:
    if old.startswith("(") and new.startswith("("):
        yield from refused_calls(old, new)
    elif old:
        yield from _same(old, new or "not callable")


_RULES: dict[str, Callable[[str, str], Iterator[str]]] = {
    **dict.fromkeys(("command", "route", "body", "protocol"), _requires_no_more),
    **dict.fromkeys(("option", "argument", "caught"), _keeps_words),
    **dict.fromkeys(("python", "member"), _takes_calls),
    **dict.fromkeys(("json", "answer"), _shares_a_type),
    **dict.fromkeys(("setting", "site"), _stays_optional),
    "field": _has_no_other_type,
}
