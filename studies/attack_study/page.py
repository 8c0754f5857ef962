"""The page and the short table of the attacks, from their results.

    python -m studies.attack_study --plots --dir docs/evaluation
    python -m studies.attack_study.page docs/evaluation/attacks.json

writes `docs/attacks.md` and replaces the table between the two marks in `docs/results.md`.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import InvalidValueError, LedgerFedError
from studies.attack_study.others import FEDAVG, INFINITE, MEDIAN
from studies.attack_study.parts import SHARES, TO_OWN
from studies.attack_study.summary import SIGN_FLIP, admitted_by_strength
from studies.digits.summary import as_markdown

BEGIN: Final = "<!-- attacks: python -m studies.attack_study.page -->"
END: Final = "<!-- /attacks -->"
_TUNED: Final = """\
**These tables do not describe a federation that `ledgerfed init` founds.** They were measured with gates
tuned for each scenario (`studies/attack_study/nodes.py`) and with ring detection on, which is off by default.
The default gates admit most ALIE updates on transit, and abort every round of the health scenario even
without attack: [results.md](results.md#with-the-default-gates) has the figures."""

_OF_RELEASE: Final = {
    "80fc69b": """\
**The data were made by the code of release `80fc69b`.** Two targets that are marked as met below are missed
by today's code, even with the tuned gates: "health: honest rejected without attack", and "industry: worst
(target shift 0.25), MSE / everybody honest". The same table in results.md has today's values."""
}
"""What a reader must know of results that name the `release` that made them; a fresh run names none."""

_METHOD: Final = """\
The scenarios use the [public data that ledgerfed ships](results.md#data). The Byzantine nodes collude, and
see the honest updates of a round before they send their own. Every attack is tried at several strengths, and
between the worst and its neighbours; a seed draws who is Byzantine. A run is {rounds} rounds of the real
decision: gates, scores on private hold-out rows, reputations. Errors are one step ahead, by the study's own
forecaster (`studies/attack_study/play.py`), not by the ensemble that members get. Figures are the worst over
one or two seeds, and have no confidence intervals.

| column | meaning |
|---|---|
| MSE / honest | the honest nodes' test MSE (geometric mean), relative to that with everybody honest |
| MSE / without them | the same, relative to a federation of the honest nodes only |
| FedAvg, median | that growth under plain averaging and the quality-weighted median; "-": not applicable |
| admitted | the share of Byzantine updates that got any weight, over all strengths |
| worst node | the RMSE of the worst honest node, relative to its local model |

No committee withstands *more than f* lying or silent scorers; those rows are only reported."""

_DIGITS: Final = """\
**No federation can run this**: updates are not gradient vectors, and the rule called "ours" exists only in
`studies/digits/`. The table gives the accuracy in percent of a 64-32-10 network that 17 nodes train on
[UCI's handwritten digits](../studies/digits/images.md), at its worst over attacks and strengths. Columns are
the concentration of the Dirichlet split and the number of Byzantine nodes."""

_TO_OWN: Final = (*TO_OWN.values(), "to_own")


def short_table(found: Mapping[str, Any]) -> Iterator[str]:
    """Yield the short table: by scenario at the largest share, without attack and under four of them.

    The three methods' figures are RMSE over that of the nodes' own models.
    """
    yield "| scenario | attack | FedAvg | median | this federation | its MSE | admitted | worst node |"
    yield "|---|---|---|---|---|---|---|---|"
    for calm in found["without"]:
        name = calm["scenario"]
        most = [a for a in found["attacks"] if a["scenario"] == name and a["share"] == SHARES[-1]]
        if not most:
            continue
        alone = " | ".join(_times(calm[key]) for key in _TO_OWN)
        yield f"| {name} | none | {alone} | 1 | - | {calm['worst_to_own']:.2f} |"
        for title, trials in _headlines(most):
            yield f"| {name} | {title} | {_row(trials)} |"


def page(found: Mapping[str, Any]) -> Iterator[str]:
    """Yield the lines of docs/attacks.md."""
    yield "# Byzantine attacks, measured"
    yield ""
    yield from _TUNED.splitlines()
    yield ""
    if "release" in found:
        yield from _OF_RELEASE[found["release"]].splitlines()
        yield ""
    yield "Written by `python -m studies.attack_study.page docs/evaluation/attacks.json` from"
    yield "the results of `python -m studies.attack_study --plots --dir docs/evaluation`. Do not edit."
    yield ""
    yield "## Method"
    yield ""
    yield from _METHOD.format(rounds=found["rounds"]).splitlines()
    yield ""
    yield "![MSE under each attack at its worst](evaluation/attacks-growth.svg)"
    yield ""
    yield "![Who is admitted](evaluation/attacks-admission.svg)"
    yield ""
    yield from targets_table(found["targets"])
    yield from _without(found["without"])
    for (name, share), attacks in _grouped(found["attacks"]).items():
        yield f"## {name}, {share:.0%} Byzantine"
        yield ""
        yield from _attacks(attacks)
        yield ""
        yield from _matrix(attacks)
        yield ""
    if found["digits"]:
        yield "## digits"
        yield ""
        yield from _DIGITS.splitlines()
        yield ""
        yield from as_markdown(found["digits"])
        yield ""


def replace_table(text: str, table: Sequence[str], begin: str = BEGIN, end: str = END) -> str:
    """Return a page with the table between two marks replaced; raises InvalidValueError without them."""
    before, found, rest = text.partition(begin)
    _, closed, after = rest.partition(end)
    if not (found and closed):
        raise InvalidValueError(f"docs/results.md has no place for the table; put {begin} and {end} there")
    return before + begin + "\n" + "\n".join(table) + "\n" + end + after


def targets_table(targets: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    """Yield the section about what was held to: measured, limit, met or missed."""
    yield "## Targets"
    yield ""
    yield "| target | measured | limit | |"
    yield "|---|---|---|---|"
    for t in targets:
        side = "≥" if t["at_least"] else "≤"
        verdict = "met" if t["met"] else f"**missed by {abs(t['measured'] - t['limit']):.3g}**"
        yield f"| {t['target']} | {t['measured']:.4g} | {side} {t['limit']:g} | {verdict} |"
    yield ""


def main(arguments: Sequence[str]) -> int:
    """Write page and table from the results named in `arguments`; return the exit code."""
    if len(arguments) != 1:
        sys.stderr.write("usage: python -m studies.attack_study.page RESULTS\n")
        return 2
    try:
        found = json.loads(Path(arguments[0]).read_text("utf-8"))
        Path("docs/attacks.md").write_text("\n".join(page(found)).rstrip() + "\n", "utf-8")
        results = Path("docs/results.md")
        table = replace_table(results.read_text("utf-8"), tuple(short_table(found)), BEGIN, END)
        results.write_text(table, "utf-8")
    except (LedgerFedError, OSError, ValueError) as error:
        sys.stderr.write(f"{error}\n")
        return 1
    return 0


def _headlines(attacks: Sequence[Mapping[str, Any]]) -> Iterator[tuple[str, list[Mapping[str, Any]]]]:
    for name, strength in (("sign flip", SIGN_FLIP), ("ALIE", 1.0), ("inner product", 0.5)):
        trials = [t for a in attacks if a["attack"] == name for t in a["trials"] if t["strength"] == strength]
        if trials:
            yield f"{name} {strength:g}", trials
    told = [a for a in attacks if a[FEDAVG] is not None]
    worst = max(told, key=lambda a: a["worst"]["growth"])
    strength = worst["worst"]["strength"]
    yield (
        f"worst found: {worst['attack']} {strength:g}",
        [t for t in worst["trials"] if t["strength"] == strength],
    )


def _row(trials: Sequence[Mapping[str, Any]]) -> str:
    cells = [_times(max(t[key] for t in trials)) for key in (*_TO_OWN, "growth")]
    hostile = sum(t["hostile"] for t in trials)
    admitted = sum(t["hostile_admitted"] for t in trials) / hostile if hostile else 0.0
    return " | ".join([*cells, f"{admitted:.0%}", f"{max(t['worst_to_own'] for t in trials):.2f}"])


def _without(calm: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    yield "## Without attack"
    yield ""
    yield "RMSE relative to the nodes' local models (geometric means), and honest updates rejected."
    yield ""
    yield "| scenario | nodes | FedAvg | median | this federation | worst node | updates rejected |"
    yield "|---|---|---|---|---|---|---|"
    for c in calm:
        yield (
            f"| {c['scenario']} | {c['nodes']} | {c['FedAvg_to_own']:.3f} | {c['median_to_own']:.3f} | "
            f"{c['to_own']:.3f} | {c['worst_to_own']:.3f} | {c['honest_rejected']} of {c['honest']} |"
        )
    yield ""


def _attacks(attacks: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    yield (
        "| attack | worst strength | MSE / honest | MSE / without them | FedAvg | median | admitted | "
        "honest rejected | worst node |"
    )
    yield "|---|---|---|---|---|---|---|---|---|"
    for a in attacks:
        w = a["worst"]
        others = " | ".join("-" if a[key] is None else _times(a[key]) for key in (FEDAVG, MEDIAN))
        unit = f" {a['unit']}" if a["unit"] else ""
        grown = f"{w['growth']:.3f} | {w['growth_honest_only']:.3f}"
        yield (
            f"| {a['attack']} | {w['strength']:g}{unit} | {grown} | {others} | {a['admitted']:.0%} | "
            f"{a['honest_rejected']:.1%} | {a['worst_to_own']:.3f} |"
        )


def _matrix(attacks: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    yield "| attack | admitted, by strength |"
    yield "|---|---|"
    for a in attacks:
        cells = [f"{strength:g}: {share:.0%}" for strength, share in admitted_by_strength(a).items()]
        yield f"| {a['attack']} | {', '.join(cells) or 'no Byzantine update'} |"


def _grouped(
    attacks: Sequence[Mapping[str, Any]],
) -> dict[tuple[str, float], list[Mapping[str, Any]]]:
    found: dict[tuple[str, float], list[Mapping[str, Any]]] = {}
    for attack in attacks:
        found.setdefault((attack["scenario"], attack["share"]), []).append(attack)
    return found


def _times(value: float) -> str:
    if value >= INFINITE**0.5:
        return "diverges"
    return f"{value:.3f}" if value < 100 else f"{value:,.0f}"


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))
