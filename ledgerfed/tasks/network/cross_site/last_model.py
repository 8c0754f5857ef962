"""Tells from each site's own score whether the last certified model works there. It only warns.

The gate asks whether an update harms the others, which a small site's wrong labels hardly do. But each site
can see that the model does not fit its labels. That is no proof of a mistake there: its data may differ.

Rules:
1. the model is no better than a guess if its agreement is below one standard error at most sites;
2. among FEWEST_SITES or more, it does not work at a site whose agreement is STANDARD_ERRORS below half of the
   others' median.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from math import isqrt
from typing import Any, Final

from ledgerfed.display.notes import alarm
from ledgerfed.display.text import visible
from ledgerfed.limits import some_of
from ledgerfed.protocol.score import lower_median
from ledgerfed.tasks.network.cross_site.local import CROSS_SITE, Gap, Score

LAST_MODEL: Final = {**CROSS_SITE, "last_model": True}
"""What a client's `config` has for this check."""
STANDARD_ERRORS: Final = 3
"""A correlation on n rows has a standard error of at most 1 / sqrt(n), so chance passes this in 0.13 %."""
FEWEST_SITES: Final = 3
_THOUSAND: Final = 1000
_GAPS: Final = {
    Gap.NO_METRIC: "evaluate returns no metric 'agreement' there, or the client trains with DP-SGD",
    Gap.CONSTANT_LABELS: "the evaluated rows there have only one class or value",
    Gap.UNDEFINED: "its predictions there do not vary, are not finite, or cannot be paired with the labels",
    Gap.FAILED: "the client failed there",
}


@dataclass(frozen=True, slots=True)
class LastModelCheck:
    """The `scores` by member of the model of a `round`, who is `awaited`, and `problems` with files."""

    round: int
    scores: Mapping[str, Score]
    awaited: tuple[str, ...]
    problems: tuple[str, ...]

    def document(self) -> dict[str, Any]:
        """Return the check as a JSON object."""
        return {
            "round": self.round,
            "agreements": {site: score.agreement for site, score in self.scores.items() if score.gap is None},
            "warnings": [*last_model_warnings(self.scores)],
            "notes": [*unchecked_notes(self.scores), *self.problems],
            "awaited": [*self.awaited],
        }

    def lines(self) -> list[str]:
        """Return each site's agreement, and then the warnings, the notes and who is awaited."""
        found = self.document()
        agreements = ", ".join(f"{visible(site)} {value:z.2f}" for site, value in found["agreements"].items())
        lines = [f"agreement of the model of round {self.round} with each site's labels: {agreements or '-'}"]
        lines += [*(f"warning: {warning}" for warning in found["warnings"]), *found["notes"]]
        if self.awaited:
            lines.append(f"not complete: {', '.join(self.awaited)} must still score that model")
        return lines


def last_model_warnings(scores: Mapping[str, Score]) -> Iterator[str]:
    """Yield the warnings from each site's score of the model on its own rows."""
    measured = {site: score for site, score in scores.items() if score.gap is None}
    guessing = sum(score.thousandths * isqrt(score.rows) < _THOUSAND for score in measured.values())
    if 2 * guessing > len(measured):
        yield alarm(
            f"the last model is no better than a guess at {guessing} of {len(measured)} sites, so do not use "
            "it; check the learning rate and the rounds, and the sites' labels with a cross-site evaluation",
            "last model",
        )
    if len(measured) < FEWEST_SITES:
        return
    for site, score in measured.items():
        usual = lower_median([other.thousandths for name, other in measured.items() if name != site])
        shortfall = (usual // 2 - score.thousandths) * isqrt(score.rows)
        if usual > 0 and shortfall > STANDARD_ERRORS * _THOUSAND:
            yield alarm(
                f"the last model does not work at {site!r}: its agreement with the labels is "
                f"{score.agreement:z.2f} there, and {usual / _THOUSAND:.2f} elsewhere. Check that site's "
                "labels and inputs; if they are right, it should not use this model",
                "last model",
            )


def unchecked_notes(scores: Mapping[str, Score]) -> Iterator[str]:
    """Yield at which sites the model could not be checked, and why."""
    for gap, why in _GAPS.items():
        if sites := [site for site, score in scores.items() if score.gap is gap]:
            yield f"the last model was not checked at {some_of(sites)}: {why}"
