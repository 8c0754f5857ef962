"""How much of a unit's log a model needs. That follows from the basis alone, whichever release made it.

Rules, for a modality whose encoder reads a history:
- with a `window`, the model needs the rows in it;
- without one, a column such as `change` or `count` depends on the first rows, so it needs all since entry;
- if its columns take only the newest values, it needs those.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.data.modalities.labels import label
from ledgerfed.data.modalities.named import names_of
from ledgerfed.data.modalities.window import RECENT
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import RiskBasis

_OF_HISTORIES: Final = ("window", "autoregression", "events")
_OF_NEWEST: Final = frozenset(("last", "age"))
_OF_RECENT: Final = frozenset(("recent", "recent_std"))
_CODES: Final = "codes"


@dataclass(frozen=True, slots=True)
class Need:
    """What a model needs of a `modality`: the rows of the last `window`, or without one all since entry.

    If `values` is not 0, so many of each of the `variables` suffice. `features` are the statistics that need
    more. The window ends `delay` before the case; both are durations, or empty.
    """

    modality: str
    window: str
    delay: str
    values: int
    variables: frozenset[str]
    features: tuple[str, ...]

    @property
    def words(self) -> str:
        """The need for people, such as "the rows of the last 48 hours"."""
        end = f", counted from {self.delay} before the case" if self.delay else ""
        if self.values:
            newest = "value" if self.values == 1 else f"{self.values} values"
            within = f" within {self.window}{end}" if self.window else ""
            return f"the last {newest} of each variable{within}"
        if self.window:
            unit = " units of ds" if self.window.replace(".", "").isdecimal() else ""
            return f"the rows of the last {self.window}{unit}{end}"
        return f"all rows since the entry, to compute the features {', '.join(map(repr, self.features))}"


def needs_of(basis: RiskBasis) -> list[Need]:
    """Return the need of each modality that has columns made from a history."""
    found = (_need(one, basis) for one in basis.encodings if one.encoder in _OF_HISTORIES)
    return [need for need in found if need is not None]


def history_in_words(basis: RiskBasis) -> dict[str, str]:
    """Return `Need.words` by modality; a part of a log does not tell the entry, on which a hazard depends."""
    entry = ", and the unit's entry" if basis.knots else ""
    words = {}
    for need in needs_of(basis):
        words[need.modality] = need.words + (entry if need.window or need.values else "")
    return words


def _need(encoding: Encoding, basis: RiskBasis) -> Need | None:
    settings, columns = encoding.settings, [c for c in basis.columns if c.modality == encoding.name]
    if not columns:
        return None
    variables, codes = (names_of(settings.get(key)) or () for key in ("variables", _CODES))
    parts = (column.feature.rpartition(".") for column in columns if not column.flag)
    used = [(name, statistic) for name, _, statistic in parts if name in variables]
    statistics = dict.fromkeys(statistic for _, statistic in used)
    features = [name for name in statistics if name not in _OF_NEWEST | _OF_RECENT]
    if any(column.feature in codes for column in columns):
        features.append(_CODES)
    recent = label(settings.get("recent", RECENT))
    newest = int(recent) if statistics.keys() & _OF_RECENT and recent.isdecimal() else 1
    return Need(
        encoding.name,
        window=str(settings.get("window", "")),
        delay=str(settings.get("delay", "")),
        values=0 if features else newest,
        variables=frozenset(name for name, _ in used),
        features=tuple(features),
    )
