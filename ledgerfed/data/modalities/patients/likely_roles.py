"""Tells which columns of a table of patients or machines could be the outcome and the sites.

Rules:
- an outcome has two values, or a few words or grades. Headings such as `died` go before those
  such as `status`, and these before diseases. Sex, treatment, ids and REDCap's own columns never are one;
- it is clear if its heading names an outcome, and no other column's does so as strongly;
- its event is clear if the values say it, as `dead` does. Codes such as 1 and 2 never do;
- sites are known by their headings, if their values fit.

Nothing here changes a table.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass
from enum import IntEnum
from functools import cached_property
from typing import Final

from ledgerfed.data.modalities.cases.later_columns import BEFORE, DEATH, FAILURE, ORGANS
from ledgerfed.data.modalities.cases.named_events import UNKNOWN
from ledgerfed.data.modalities.cases.outcome_checks import CENSORING, MOST_GRADES, NO_EVENT
from ledgerfed.data.modalities.reading import adam
from ledgerfed.data.modalities.reading.redcap import is_export, is_own
from ledgerfed.data.modalities.reading.source import Source
from ledgerfed.data.tables.layout.headings import has_word, is_called, words_of
from ledgerfed.data.tables.values.answers import answers_of
from ledgerfed.data.tables.values.labels import labels
from ledgerfed.limits import MOST_MEMBERS

EVENTS: Final = rf"outcome|cnsr|{DEATH}|{FAILURE}"
PERSONS: Final = r"age|sex|gender|male|female|bmi|patient|alter|geschlecht|idade|edad|sexo"
_LABELS: Final = (
    r"target|label|event|evento|evenement|endpoint|cens\w*|fu?stat|relapsed?|recur(red|rence)?|readmi\w*"
)
_LABELS_ALONE: Final = r"y|((vital|os|patient|machine) )?status|class|diagnosis|response"
_CONDITIONS: Final = (
    r"status|result|disease|stroke|chd|cvd|cardio|diabetes|cancer|malignant|sepsis|response|diagnosis|"
    r"infect\w*|complications?|remission|improved|cured?|success|default|churn|attrition|anomaly|alarm"
)
_BASELINE: Final = (
    r"age\w*|sexo?|gender|male|female|geschlecht|race|marital|married|smok\w*|treat\w*|trt\w*|rx|arm"
)
_DEAD: Final = r"dead|died|death|deceased|expired|failed|(machine )?failure|broken"
BAD: Final = (
    r"dead|died|death|deceased|expired|fail\w*|fault\w*|broken|malignant|pos(itive)?|presen(t|ce)|poor|bad|"
    r"sick|ill|event|relapse\w?|recurr\w*|abnormal|impaired"
)
GOOD: Final = (
    r"(no|not|non) .*|no|none|alive|living|lived?|surviv\w*|censored|benign|neg(ative)?|absen(t|ce)|good|"
    r"healthy|normal|ok|recover\w*"
)
_SITES: Final = (
    r"(\w+ )?(member|site|cent(er|re|ro)|hosp(ital)?|hopital|clinic|inst(itution)?|facility|practice|"
    r"provider|ward|plant|factory|klinik|zentrum|standort) ?(id|no|nr|num|number|name|code)?"
)
_ACCESS_GROUPS: Final = r"(redcap )?data access group"
_OF_THE_BODY: Final = (
    r"tumou?r|primary|cancer|body|lesion|infection|surgical|injection|family|days|head|neck|trunk|limb|"
    r"extremity|lung|liver|colon|rectum|breast|left|right"
)
_SEXES: Final = ({"m", "f"}, {"male", "female"})
_ROWS_OF_A_SITE: Final = 5
_FEWEST_EVENTS: Final = 10
"""Two members of a federation need so many, so a rarer event is not what a table is about."""


class Evidence(IntEnum):
    """How strongly a column's heading and values say that it is the outcome."""

    FEW_WORDS = 1
    TWO_VALUES = 2
    CONDITION = 3
    LABEL = 4
    EVENT = 5


@dataclass(frozen=True, eq=False)
class LikelyRoles:
    """The candidates for each role among the columns of a table that are not `taken`, the likeliest first."""

    source: Source
    taken: Collection[str] = ()

    def values(self, name: str) -> Counter[str]:
        """Return how often a column has each known value."""
        counts = Counter(labels(self.source.frame[name]))
        return Counter({value: rows for value, rows in counts.items() if value.lower() not in UNKNOWN})

    @cached_property
    def outcomes(self) -> dict[str, Evidence]:
        """The columns that could be the outcome; of equally likely ones, those at the table's ends first."""
        names = [name for name in self._free if name not in self.sites and not is_own(name)]
        names = [name for name in names if not has_word(name, r"rownames|unnamed|id")]
        names = [*dict.fromkeys([*names[-1:], *names[:1], *reversed(names)])]
        evidence = {name: own for name in names if (own := self._evidence(name))}
        return dict(sorted(evidence.items(), key=lambda pair: -pair[1]))

    @property
    def evidence(self) -> int:
        """The strongest evidence for any outcome; 0 if no column could be one."""
        return max(self.outcomes.values(), default=0)

    @property
    def clear_outcome(self) -> str | None:
        """The only column whose heading names an outcome most strongly, if there is one."""
        if adam.is_adam(self._free) and (censoring := self.source.find(adam.CENSORING)):
            return censoring
        strongest = [name for name, evidence in self.outcomes.items() if evidence == self.evidence]
        if len(strongest) != 1 or self.evidence < Evidence.LABEL:
            return None
        values = self.values(strongest[0])
        is_rare = len(values) > 1 and values.total() - max(values.values()) < _FEWEST_EVENTS
        return None if is_rare else strongest[0]

    @cached_property
    def sites(self) -> list[str]:
        """The columns that could name the members; REDCap's access groups go before all others."""
        groups = [name for name in self._free if is_called(name, _ACCESS_GROUPS) and self._has_sites(name)]
        named = [n for n in self._free if is_called(n, _SITES) and not has_word(n, _OF_THE_BODY)]
        return groups or [name for name in named if self._has_sites(name) and not self.is_yes_or_no(name)]

    @property
    def has_persons(self) -> bool:
        """Whether a column such as age or sex says that the rows are people."""
        return any(has_word(name, PERSONS) for name in self.source.frame)

    @property
    def is_standard(self) -> bool:
        """Whether the table is one of ADaM or an export of REDCap."""
        return adam.is_adam(self.source.frame.columns) or is_export(self.source.frame)

    def is_yes_or_no(self, name: str) -> bool:
        """Return whether a column is read as an outcome as it stands."""
        values = self.values(name)
        return len(values) > 1 and values.keys() <= {"0", "1", *answers_of(values)}

    def events(self, outcome: str, *, survival: bool) -> list[str] | None:
        """Return the values that mean the event: none if 1 or yes does, and None if that is not clear."""
        values = sorted(self.values(outcome))
        if outcome.upper() == adam.CENSORING and "0" in values:
            return ["0"]
        if self.is_yes_or_no(outcome):
            if survival and is_called(outcome, NO_EVENT):
                return self.answering(outcome, 0)
            return None if survival and has_word(outcome, CENSORING) else []
        if len(values) == 1:  # a flag that is Y or empty
            return self.answering(outcome, 1) or None
        negations = [["no", *words_of(value)] for value in values]
        affirmed = [
            v for v, negation in zip(values, negations, strict=True) if negation in map(words_of, values)
        ]
        if len(values) == 2 and affirmed and not is_called(affirmed[0], GOOD):  # such as cad and no cad
            return affirmed
        good = [value for value in values if is_called(value, GOOD)]
        bad = [value for value in values if value not in good and has_word(value, BAD)]
        return bad if bad and good and len(bad) + len(good) == len(values) else None

    def answering(self, outcome: str, answer: int) -> list[str]:
        """Return a column's values that say yes (1) or no (0)."""
        values = sorted(self.values(outcome))
        answers = {"0": 0.0, "1": 1.0} | answers_of(values)
        return [value for value in values if answers.get(value) == answer]

    @property
    def _free(self) -> list[str]:
        return [name for name in self.source.frame if name not in self.taken]

    def _has_sites(self, name: str) -> bool:
        values = self.values(name)
        most = min(MOST_MEMBERS, len(self.source.frame) // _ROWS_OF_A_SITE)
        of_the_body = sum(has_word(value, _OF_THE_BODY) for value in values)
        return 1 < len(values) <= most and 2 * of_the_body < len(values)

    def _evidence(self, name: str) -> Evidence | None:
        cells = self.source.frame[name]
        if cells.dtype.kind == "M" or cells.nunique() > MOST_GRADES + len(UNKNOWN):
            return None
        if cells.dtype.kind == "f" and (cells.dropna() % 1).any():
            return None
        if has_word(name, _BASELINE) and not has_word(name, "outcome|response"):
            return None
        values = self.values(name)
        if {value.lower() for value in values} in _SEXES:
            return None
        is_flag = len(values) == 1 and has_word(name, DEATH) and bool(self.answering(name, 1))
        if not 1 < len(values) <= MOST_GRADES and not is_flag:
            return None
        has_two = len(values) <= 2 or self.is_yes_or_no(name)
        if has_word(name, BEFORE):
            return Evidence.TWO_VALUES if has_two else None
        says_death = any(is_called(value, _DEAD) for value in values)
        if says_death or (has_word(name, EVENTS) and not has_word(name, ORGANS)):
            return Evidence.EVENT if has_two else Evidence.LABEL
        if has_word(name, _LABELS) or is_called(name, _LABELS_ALONE):
            return Evidence.LABEL
        if not has_two:
            return Evidence.FEW_WORDS if cells.dtype.kind == "O" else None
        return Evidence.CONDITION if has_word(name, _CONDITIONS) else Evidence.TWO_VALUES
