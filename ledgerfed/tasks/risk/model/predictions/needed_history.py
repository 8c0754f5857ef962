"""How much of a unit's log a model needs. That follows from the basis alone, whichever release made it.

Rules, for a modality whose encoder reads a history:
- with a `window`, the model needs the rows in it;
- without one, a column such as `change` or `count` depends on the first rows, so it needs all since entry;
- if its columns take only the newest values, it needs those.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.data.modalities.named import names_of
from ledgerfed.data.modalities.table_encoders.window import RECENT
from ledgerfed.data.tables.values.labels import label
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import RiskBasis

_OF_HISTORIES: Final = ("window", "autoregression", "events")
_OF_NEWEST: Final = frozenset(("last", "age"))
_OF_RECENT: Final = frozenset(("recent", "recent_std"))
_CODES: Final = "codes"


@dataclass(frozen=True, slots=True)
class Need:
    """Which rows of a modality a model needs.

    Attributes:
        modality: the modality's name.
        window: the duration whose rows are needed; if it is empty, all rows since entry are.
        delay: how long before the case the window ends, or empty.
        values: if it is not 0, so many of the newest values of each variable suffice.
        variables: the variables of which the model has statistics.
        features: the statistics that need more than the newest values.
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
    needs = [_find_need(encoding, basis) for encoding in basis.encodings if encoding.encoder in _OF_HISTORIES]
    return [need for need in needs if need is not None]


def history_in_words(basis: RiskBasis) -> dict[str, str]:
    """Return `Need.words` by modality, with the unit's entry where the model needs that too."""
    words = {}
    for need in needs_of(basis):
        words[need.modality] = need.words
        # With knots the hazard depends on the entry, which a part of a log does not tell.
        if basis.knots and (need.window or need.values):
            words[need.modality] += ", and the unit's entry"
    return words


def _find_need(encoding: Encoding, basis: RiskBasis) -> Need | None:
    """Return what the model needs of a modality; None if it has no column of it."""
    settings = encoding.settings
    columns = [column for column in basis.columns if column.modality == encoding.name]
    if not columns:
        return None
    variables = names_of(settings.get("variables")) or ()
    codes = names_of(settings.get(_CODES)) or ()

    # Only the name, such as "pulse.mean", tells which statistic of which variable a column is.
    names = [column.feature.rpartition(".") for column in columns if not column.flag]
    used = [(variable, statistic) for variable, _, statistic in names if variable in variables]
    statistics = dict.fromkeys(statistic for _, statistic in used)
    of_all_rows = [statistic for statistic in statistics if statistic not in _OF_NEWEST | _OF_RECENT]
    if any(column.feature in codes for column in columns):
        of_all_rows.append(_CODES)

    recent = label(settings.get("recent", RECENT))
    if of_all_rows:
        newest_values = 0
    elif statistics.keys() & _OF_RECENT and recent.isdecimal():
        newest_values = int(recent)
    else:
        newest_values = 1
    return Need(
        encoding.name,
        window=str(settings.get("window", "")),
        delay=str(settings.get("delay", "")),
        values=newest_values,
        variables=frozenset(variable for variable, _ in used),
        features=tuple(of_all_rows),
    )
