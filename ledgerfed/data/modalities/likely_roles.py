"""Guesses what the columns of a table of patients or machines are for, from their headings and values.

Rules:
- an outcome has two values, or a few under a heading that says so. Headings such as `died` go before those
  such as `status`, and these before diseases; otherwise the last column wins. Sex and treatment never do;
- the event is the value that says so, such as `dead`; else all that are not 0, or the rarer one;
- sites, ids, survival times and visits are known by their headings, if their values fit.

These are proposals for the user to confirm. Nothing here changes a table.

Internal: it may change in any release.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass
from enum import IntEnum
from functools import cached_property
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cells import read_cells
from ledgerfed.data.modalities.id_columns import usual_id
from ledgerfed.data.modalities.labels import labels
from ledgerfed.data.modalities.named_events import UNKNOWN
from ledgerfed.data.modalities.source import Source
from ledgerfed.data.tables.answers import answers_of
from ledgerfed.data.tables.headings import has_word, is_called
from ledgerfed.limits import MOST_MEMBERS

_EVENTS: Final = (
    r"outcome|[a-z]?(died|dead|death)|dth|deceased|mort(ality)?|expire\w*|surviv\w*|alive|fail(ed|ure)?|"
    r"fault\w?|broken?|breakdown|defect(ive)?|verstorben|ausfall"
)
_LABELS: Final = (
    r"target|label|event|endpoint|cens\w*|fu?stat|response|diagnosis|relapse\w?|recur\w*|readmi\w*"
)
_LABELS_ALONE: Final = r"y|((vital|os|patient|machine) )?status|sta|class|delta|d|case|result|num|surv|resp"
_CONDITIONS: Final = (
    r"status|disease|stroke|chd|cvd|cardio|diabetes|cancer|malignant|sepsis|"
    r"infect\w*|complications?|remission|improved|cured?|success|default|churn|attrition|anomaly|alarm"
)
_PERSONS: Final = r"age|sex|gender|male|female|bmi|patient|alter|geschlecht"
_BASELINE: Final = (
    r"age\w*|sex|gender|male|female|geschlecht|race|marital|married|smok\w*|treat\w*|trt|rx|arm|group|prior|"
    r"previous|history"
)
_BAD: Final = (
    r"d|dead|died|death|deceased|expired|fail\w*|fault\w*|broken|malignant|pos(itive)?|presen(t|ce)|poor|bad|"
    r"sick|ill|case|event|relapse\w?|recurr\w*|abnormal|impaired"
)
_GOOD: Final = (
    r"(no|not|non) .*|no|none|a|alive|living|lived?|surviv\w*|censored|benign|b|neg(ative)?|absen(t|ce)|good|"
    r"healthy|normal|ok|control|pass(ed)?|recover\w*"
)
_NO_EVENT: Final = r"censored|alive|survived?"
_SITES: Final = (
    r"(\w+ )?(member|site|cent(er|re)|hosp(ital)?|clinic|inst(itution)?|facility|practice|provider|ward|"
    r"plant|factory|klinik|zentrum|standort) ?(id|no|nr|num|number|name|code)?"
)
_OF_THE_BODY: Final = r"tumou?r|primary|cancer|body|lesion|infection|surgical|injection|family|days"
_UNITS: Final = r"(patient|subject|participant|person|machine|device|unit|engine|serial) ?(id|no|nr|number)?"
_SURVIVAL: Final = (
    r"((f|fu|s|surv|survival|os|rfs|pfs|dfs|event|obs|life|follow ?up) ?)?(times?|days|weeks|months|years)|"
    r"(time|days|weeks|months|years) (to \w+|days|weeks|months|years)|fu|follow ?up|lenfol|"
    r"surv(ival)?|t|tt[efpr]|os|[derp]fs"
)
_VISITS: Final = r"visit|time|date|day|week|month|year|cycle|period|occasion|wave|age"
_STRAY: Final = 0.1
_MOST_GRADES: Final = 6
_ROWS_OF_A_SITE: Final = 5


class Evidence(IntEnum):
    """How strongly a column's heading and values say that it is the outcome."""

    TWO_VALUES = 1
    CONDITION = 2
    LABEL = 3
    EVENT = 4


@dataclass(frozen=True, eq=False)
class LikelyRoles:
    """The candidates for each role among the columns of a table that are not `taken`, the likeliest first."""

    source: Source
    taken: Collection[str] = ()

    @cached_property
    def values(self) -> dict[str, Counter[str]]:
        """How often each column has each known value."""
        counts = {name: Counter(labels(cells)) for name, cells in self.source.frame.items()}
        return {
            name: Counter({value: rows for value, rows in own.items() if value.lower() not in UNKNOWN})
            for name, own in counts.items()
        }

    @cached_property
    def outcomes(self) -> dict[str, Evidence]:
        """The columns that could be the outcome."""
        names = [name for name in self._free if name not in self.sites]
        measured = [name for name in names if not has_word(name, r"rownames|unnamed|id")]
        order = dict.fromkeys([*measured[-1:], *measured[:1], *reversed(measured)])
        found = {name: evidence for name in order if (evidence := self._evidence(name))}
        return dict(sorted(found.items(), key=lambda one: (-one[1], *self._doubts(one[0]))))

    @cached_property
    def sites(self) -> list[str]:
        """The columns that could name the members."""
        most = min(MOST_MEMBERS, len(self.source.frame) // _ROWS_OF_A_SITE)
        named = (n for n in self._free if is_called(n, _SITES) and not has_word(n, _OF_THE_BODY))
        return [n for n in named if 1 < len(self.values[n]) <= most and not self.is_yes_or_no(n)]

    @cached_property
    def unit(self) -> str | None:
        """The column of ids."""
        return usual_id(self._free) or next((name for name in self._free if is_called(name, _UNITS)), None)

    @cached_property
    def survival_times(self) -> list[str]:
        """The columns that could hold the time to the event or to censoring."""
        named = (n for n in self._free if is_called(n, _SURVIVAL) and len(self.values[n]) > _MOST_GRADES)
        frame = self.source.frame
        return [name for name in named if frame[name].dtype.kind in "iuf" and frame[name].min() >= 0]

    @property
    def has_persons(self) -> bool:
        """Whether a column such as age or sex says that the rows are people."""
        return any(has_word(name, _PERSONS) for name in self.source.frame)

    @property
    def has_dates(self) -> bool:
        """Whether a column holds dates."""
        return any(kind.kind == "M" for kind in self.source.frame.dtypes)

    def rivals(self, outcome: str) -> list[str]:
        """Return the other likely outcomes; two values alone count only beside an outcome with no more."""
        least = min(self.outcomes.get(outcome, Evidence.LABEL), Evidence.CONDITION)
        return [name for name, evidence in self.outcomes.items() if name != outcome and evidence >= least]

    def has_visits(self, unit: str, site: str | None) -> bool:
        """Return whether ids have several rows at one site, and more of them than by a slip."""
        return bool(self.source.frame.duplicated([unit, *filter(None, [site])]).mean() > _STRAY)

    def visits(self, unit: str) -> list[str]:
        """Return the columns of times that tell the rows of each id apart."""
        frame = self.source.frame
        timed = (n for n in self._free if frame[n].dtype.kind == "M" or has_word(n, _VISITS))
        apart = (name for name in timed if name != unit and not frame.duplicated([unit, name]).any())
        return sorted(apart, key=lambda name: has_word(name, "age"))  # as the time, it is no predictor

    def is_yes_or_no(self, name: str) -> bool:
        """Return whether a column is read as an outcome as it stands."""
        return self.values[name].keys() <= {"0", "1", *answers_of(self.values[name])}

    def has_grades(self, name: str) -> bool:
        """Return whether a column has few enough values for an outcome."""
        return 1 < len(self.values[name]) <= _MOST_GRADES

    def events(self, outcome: str, *, survival: bool) -> list[str]:
        """Return the values that mean the event; none if 1 or yes does, or the column is no outcome."""
        values = sorted(self.values[outcome])
        if self.is_yes_or_no(outcome):
            is_reversed = survival and is_called(outcome, _NO_EVENT)
            return self._answering(outcome, 0) if is_reversed else []
        if not self.has_grades(outcome):
            return []
        not_good = [value for value in values if value != "0" and not is_called(value, _GOOD)]
        bad = [value for value in not_good if has_word(value, _BAD)]
        for chosen in (bad, not_good):
            if 0 < len(chosen) < len(values):
                return chosen
        if survival and values == ["1", "2"]:  # as R's Surv reads them
            return ["2"]
        return [self.values[outcome].most_common()[1][0]]

    def fewer_outcomes(self, outcome: str, events: Collection[str]) -> int:
        """Return the number of rows with the event, or of those without it if they are fewer."""
        values = self.values[outcome]
        count = sum(values[value] for value in events or self._answering(outcome, 1))
        return min(count, values.total() - count)

    def horizon(self, time: str) -> str | None:
        """Return the median of a column's positive times, to two digits."""
        times = read_cells(self.source.frame[time]).numbers
        if not (times > 0).any():
            return None
        return np.format_float_positional(np.median(times[times > 0]), 2, fractional=False, trim="-")

    @property
    def _free(self) -> list[str]:
        return [name for name in self.source.frame if name not in self.taken]

    def _doubts(self, outcome: str) -> tuple[bool, bool, int]:
        """Rank outcomes with equal evidence: 1 may mean either in `censor`, and `dead3` is one of a set."""
        return has_word(outcome, r"cens\w*"), outcome[-1].isdigit(), len(self.values[outcome])

    def _answering(self, outcome: str, answer: int) -> list[str]:
        read = {"0": 0.0, "1": 1.0} | answers_of(self.values[outcome])
        return [value for value in sorted(self.values[outcome]) if read.get(value) == answer]

    def _evidence(self, name: str) -> Evidence | None:
        if not self.has_grades(name):
            return None
        values = self.values[name]
        has_two = len(values) == 2 or self.is_yes_or_no(name)
        if has_word(name, _BASELINE) and not has_word(name, "outcome|response"):
            return None
        is_organ = has_word(name, "heart|renal|kidney|liver|respiratory")  # whose failure is a diagnosis
        says_death = any(re.fullmatch("(?i)dead|died|deceased|failed", value) for value in values)
        if says_death or (has_word(name, _EVENTS) and not is_organ):
            return Evidence.EVENT if has_two else Evidence.LABEL
        if has_word(name, _LABELS) or is_called(name, _LABELS_ALONE):
            return Evidence.LABEL
        if not has_two:
            return None
        return Evidence.CONDITION if has_word(name, _CONDITIONS) else Evidence.TWO_VALUES
