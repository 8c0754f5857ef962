"""Readable labels for a regression's terms, which have statsmodels' names, from the plan's codebook.

Internal: it may change in any release.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from ledgerfed.protocol.analysis_plan import Variable

_BETWEEN_FACTORS: Final = re.compile(r":(?![^\[]*\])(?![^(]*\))")
_CONTRAST: Final = re.compile(r"(?P<factor>.+?)\[T\.(?P<level>.*)\]")
_CALL: Final = re.compile(r"(?:np\.)?(?P<function>\w+)\((?P<inner>.*)\)")


def term_labels(terms: Sequence[str], codebook: Sequence[Variable], *, short: bool = False) -> dict[str, str]:
    """Return labels such as "treatment: penicillamine against placebo"; a term that has none is left out.

    `short` ones, for a plot, lack the reference level.
    """
    factors = {term: _BETWEEN_FACTORS.split(term) for term in terms}
    known = {factor for parts in factors.values() for factor in parts}
    found = {
        term: [_label(factor, None if short else known, codebook) for factor in parts]
        for term, parts in factors.items()
    }
    labels = {
        term: " \N{MULTIPLICATION SIGN} ".join(filter(None, parts))
        for term, parts in found.items()
        if all(parts)
    }
    return labels if len({*labels.values()}) == len(labels) else {}


def _label(factor: str, known: set[str] | None, codebook: Sequence[Variable]) -> str | None:
    contrast = _CONTRAST.fullmatch(factor)
    spelled = contrast["factor"] if contrast else factor
    named = [
        one for one in codebook if re.search(rf"(?:^|[(\"']){re.escape(one.name)}(?:$|[),\"'* ])", spelled)
    ]
    if not named:
        return None
    variable = max(named, key=lambda one: (one.name == spelled, len(one.name)))
    name = variable.label or variable.name
    if contrast and known is None:
        return f"{name}: {contrast['level']}"
    if contrast and known is not None:
        others = [level for level in variable.levels if f"{spelled}[T.{level}]" not in known]
        return f"{name}: {contrast['level']} against {others[0]}" if len(others) == 1 else None
    call = _CALL.fullmatch(spelled)
    if call is None or call["function"] == "Q" or spelled == variable.name:
        return f"{name} ({variable.measured_in})" if variable.measured_in else name
    if call["function"] == "I":
        return None
    return f"{call['function']} of {name}" + f" ({variable.measured_in})" * bool(variable.measured_in)
