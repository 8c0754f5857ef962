"""Tells from a table's headings and layout which columns are known only with the outcome, or after it.

Rules:
- a heading such as `cause of death` or `follow-up` says so. One such as `status` or `discharge` counts only
  if the column is associated with the outcome, and one such as `days` if events have the shorter times;
- so does a heading that contains the outcome's, and a column that is 1 or filled in only with the event;
- so does a number with shorter values for events, if the outcome is called its status, as `srvstat` is;
- so do the end of follow-up, from which a start is subtracted, and an event beside its `time to`;
- headings of a history or a score, such as `prior failure` or `mortality score`, never count;
- ADaM names such columns by its standard, and REDCap by the event at which they are first filled in.

Most of the known headings are English. `risk.model.data_checks.follow_up_leakage` also looks at the values
alone.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import dataclass
from statistics import NormalDist
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.metrics import auroc
from ledgerfed.data.modalities.cases.named_events import UNKNOWN
from ledgerfed.data.modalities.patients.id_columns import value_codes
from ledgerfed.data.modalities.reading import adam
from ledgerfed.data.modalities.reading.redcap import follow_up_fields, is_own
from ledgerfed.data.modalities.table_encoders.cells import read_cells
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.layout.headings import has_word, is_called, plain, words_of
from ledgerfed.data.tables.values.answers import answers_of
from ledgerfed.data.tables.values.labels import Codes, coded

if TYPE_CHECKING:
    import pandas as pd

DEATH: Final = (
    r"[a-z]?(died|dead|death)|die|dth\w*|deceased|mort(ality)?|expire\w*|surviv\w*|alive|verstorben|tod|deces|"
    r"morte|obito|muerte|fallecido"
)
FAILURE: Final = r"fail(ed|ure)?|fault\w?|broken?|breakdown|defect(ive)?|ausfall"
ORGANS: Final = r"heart|cardiac|renal|kidney|liver|hepatic|respiratory|organ"
"""The failure of one of these is a diagnosis."""
BEFORE: Final = r"prior|prev(ious)?|past|history|hx|family|baseline|predicted|risk|score|prob(ability)?"
_UNITS: Final = r"(days?|weeks?|months?|years?|yrs?|mos?|hours?)"
_ENDPOINT: Final = (
    r"(surv(ival)?|overall survival|\w+ free survival|os|[derp]fs|dss|[dp]fi|follow ?up|fup?|event|obs|life|"
    r"death|relapse|recurrence|failure|beobachtungs|uberlebens)"
)
_FOLLOW_UP_TIMES: Final = (
    rf"({_ENDPOINT} ?|[fst])?(times?|zeit|tempo|tiempo|temps)( (in )?{_UNITS})?|"
    rf"(?!osmo$){_ENDPOINT} ?(period|duration|(in )?{_UNITS})|"
    rf"(time|{_UNITS}) ?(to|until|till|of) ?(last \w+( \w+)?|censor\w*|progression|{_ENDPOINT})( {_UNITS})?|"
    r"surv(ival)?|overall survival|os|[derp]fs|follow ?up|fup?|lenfol|tt[efpr]"
)
"""`osmo` is an osmolarity, and not OS in months."""
_MAY_BE_ANYTHING: Final = r"times?|zeit|tempo|tiempo|temps"
"""Such a heading may also be that of a loan's term, or of a count."""
_PERIODS: Final = r"(n )?(days|weeks|months|years|hours)|t|duration|[a-z]{1,2} ?time"
_STATUS: Final = r"s|stat(us)?|event|cens"
_AFTERWARDS: Final = rf"{DEATH}|cens(or(ed|ing)?)?|cnsr|[fd]u?stat(us)?|followup|autopsy|rul|after"
_PERHAPS_AFTERWARDS: Final = (
    rf"{FAILURE}|outcome|discharge\w*|disch|los|stay|readmi\w*|relapse\w?|recur\w*|progression|"
    r"os|[derp]fs|dss|[dp]fi|follow|fu|compl(ications?)?|post(op\w*)?|reop\w*|recovery|remission|toxicity|"
    r"adverse|withdra\w+|dropout|excluded|cost"
)
_PERHAPS_ALONE: Final = r"(.*vital )?status|event|cause|time in hospital|(hospital|icu) days"
TELLING: Final = 0.6
"""Below this AUROC, a column with a suspicious heading hardly flatters a model; most such are innocent."""
_FEWEST_TIMES: Final = 7
"""With fewer different values, a column counts visits or is a category."""
_AT_TERM: Final = (36, 41)
"""Weeks with such a median are those of pregnancies."""
_SIGNIFICANCE: Final = 0.01
_CHANCE_OF_A_PART, _CHANCE_OF_PARTS = 0.05, 1e-4
_NEARLY_ALL: Final = 0.9
_CLASSES: Final = 4


@dataclass(frozen=True, slots=True)
class LaterColumns:
    """The columns that could hold the follow-up `times`, and the `others` that are filled in later."""

    times: tuple[str, ...] = ()
    others: tuple[str, ...] = ()


def find_later_columns(
    frame: pd.DataFrame, outcome: str | None, id_col: str | None = None, taken: Collection[str | None] = ()
) -> LaterColumns:
    """Return such columns but for those `taken`; without an `outcome`, those whose headings alone say so."""
    names = [name for name in frame.columns if name not in (outcome, id_col, *taken) and not is_own(name)]
    names = [name for name in names if frame[name].dtype.kind != "M" and not has_word(name, BEFORE)]
    y = np.full(len(frame), np.nan) if outcome is None else events_in(frame[outcome])
    times = [name for name in names if _is_follow_up_time(frame, name, outcome, y)]
    by_layout = [*adam.columns_after_baseline(frame.columns), *_parts_of_event(frame, names, y)]
    by_layout += [*_ends_of_follow_up(frame, names, [*times, *filter(None, taken)]), *_timed_events(names)]
    if (end := end_of_intervals(frame)) is not None:
        by_layout.append(end)
    if outcome is not None and id_col is not None:
        by_layout += follow_up_fields(frame, id_col, outcome)
    others = [name for name in names if name in by_layout or _is_filled_in_later(frame, name, outcome)]
    return LaterColumns(tuple(times), tuple(name for name in others if name not in times))


def end_of_intervals(frame: pd.DataFrame) -> str | None:
    """Return the column of the intervals' ends, if the rows are those of a counting process."""
    numbers = frame.select_dtypes("number").columns
    if not any(is_called(name, "t?start( ?time)?|time start") for name in numbers):
        return None
    return next((name for name in numbers if is_called(name, "t?(stop|end)( ?time)?|time (stop|end)")), None)


def events_in(cells: pd.Series) -> Floats:
    """Return 1 for yes, 0 for no and NaN for unknown; all are NaN if the column has other values too."""
    codes, texts = coded(cells)
    answers = {"0": 0.0, "1": 1.0} | dict.fromkeys(texts[[t.lower() in UNKNOWN for t in texts]], np.nan)
    answers |= answers_of(texts)
    if not answers.keys() >= {*texts}:
        return np.full(len(cells), np.nan)
    return np.asarray(np.array([answers[text] for text in texts])[codes])


def has_shorter_times(times: Floats, y: Floats) -> bool:
    """Return whether the rows with `y` = 1 have shorter times beyond chance, by the Mann-Whitney test."""
    known = ~np.isnan(times) & ~np.isnan(y)
    events, others = int(np.sum(y[known] == 1)), int(np.sum(y[known] == 0))
    if not events or not others:
        return False
    error = np.sqrt((events + others + 1) / (12 * events * others))
    return bool((auroc(y[known], times[known]) - 0.5) / error < NormalDist().inv_cdf(_SIGNIFICANCE))


def names_follow_up(name: str) -> bool:
    """Return whether a heading is one that follow-up times have."""
    return is_called(name, _FOLLOW_UP_TIMES)


def is_surely_follow_up(name: str, times: Floats, y: Floats) -> bool:
    """Return whether one of the `LaterColumns.times` is no mere guess from a heading such as `time`."""
    if is_called(name, "weeks") and _AT_TERM[0] <= np.nanmedian(times) <= _AT_TERM[1]:
        return False
    if not is_called(name, _MAY_BE_ANYTHING) or has_shorter_times(times, y):
        return True
    # Where 1 stands for survival its times are longer. So are the terms of bad loans, but by less.
    known = ~np.isnan(times) & ~np.isnan(y)
    return has_shorter_times(times, 1 - y) and auroc(y[known], times[known]) >= TELLING


def _is_follow_up_time(frame: pd.DataFrame, name: str, outcome: str | None, y: Floats) -> bool:
    is_standard = name.upper() == adam.TIME and any(other.upper() == adam.CENSORING for other in frame)
    is_named = is_standard or names_follow_up(name)
    its_status = f"{re.escape(plain(name))}[._]?({_STATUS})"
    has_status = re.fullmatch(its_status, plain(outcome or "")) is not None
    if not is_named and not has_status and not is_called(name, _PERIODS):
        return False
    times = read_cells(frame[name]).numbers
    known = times[~np.isnan(times)]
    if len(np.unique(known)) < _FEWEST_TIMES or np.median(known) <= 0:
        return False
    return is_named or has_shorter_times(times, y)


def _is_filled_in_later(frame: pd.DataFrame, name: str, outcome: str | None) -> bool:
    if has_word(name, _AFTERWARDS):
        return True
    is_possible = has_word(name, _PERHAPS_AFTERWARDS) or is_called(name, _PERHAPS_ALONE)
    if outcome is None or has_word(name, ORGANS):
        return False
    has_its_name = bool(words_of(outcome)) and {*words_of(outcome)} < {*words_of(name)}
    if not is_possible and not has_its_name:
        return False
    return _is_associated(_classes(frame[name]), value_codes(frame[outcome]))


def _ends_of_follow_up(frame: pd.DataFrame, names: Collection[str], times: Collection[str]) -> list[str]:
    """Return the columns that exceed another by one of the `times` in nearly all rows."""
    numbers = frame.select_dtypes("number")
    durations = numbers[[name for name in times if name in numbers and is_called(name, _FOLLOW_UP_TIMES)]]
    others = numbers[[name for name in names if name in numbers and name not in times]]
    ends = []
    for time in durations:
        for end in others.columns[(others.ge(durations[time], axis=0)).mean() >= _NEARLY_ALL]:
            starts = others.drop(columns=end).add(durations[time], axis=0)
            is_start = starts.sub(others[end], axis=0).abs().le(1).mean() >= _NEARLY_ALL
            if is_start.any():
                ends.append(end)
    return ends


def _timed_events(names: Collection[str]) -> list[str]:
    """Return pairs such as `infection` and `time to infection`, which are further endpoints."""
    by_words = {" ".join(words_of(name)): name for name in names}
    pairs = []
    for words, name in by_words.items():
        event = re.sub(rf"^(time|{_UNITS}) (to|until) ", "", words)
        if event != words and event in by_words:
            pairs += [name, by_words[event]]
    return pairs


def _parts_of_event(frame: pd.DataFrame, names: Collection[str], y: Floats) -> list[str]:
    """Return the columns that are 1, or filled in, only with the event, as the kinds of a failure are.

    Each would be so by chance with the event rate to the power of its rows; Bonferroni's bound allows for
    the number of columns.
    """
    if not (y == 1).any():
        return []
    marks = {}
    for name in names:
        if frame[name].dtype.kind in "biuf" and frame[name].dropna().isin((0, 1)).all():
            marks[name] = read_cells(frame[name]).numbers == 1
        elif (is_empty := frame[name].isna().to_numpy()).any():
            marks[name] = ~is_empty
    log_rate, log_chances = np.log(np.nanmean(y)), {}
    for name, is_marked in marks.items():
        log_chance = np.sum(y[is_marked] == 1) * log_rate
        if not (y[is_marked] == 0).any() and log_chance < np.log(_CHANCE_OF_A_PART):
            log_chances[name] = min(0.0, log_chance + np.log(len(marks)))
    return [*log_chances] if sum(log_chances.values()) < np.log(_CHANCE_OF_PARTS) else []


def _classes(cells: pd.Series) -> Codes:
    """Return each cell's level, or of many numbers its quartile; empty cells are the class 0."""
    codes = value_codes(cells) + 1
    if cells.dtype.kind not in "iuf" or codes.max() <= _CLASSES:
        return codes
    numbers = read_cells(cells).numbers
    bounds = np.nanquantile(numbers, np.linspace(0, 1, _CLASSES + 1)[1:-1])
    return np.where(codes == 0, 0, np.searchsorted(bounds, numbers) + 1)


def _is_associated(classes: Codes, outcome: Codes) -> bool:
    """Return whether Pearson's chi-squared test rejects independence, in the rows with an outcome."""
    from scipy.special import chdtrc

    known = outcome >= 0
    rows, columns = (np.unique(codes[known], return_inverse=True)[1] for codes in (classes, outcome))
    if not rows.any() or not columns.any():
        return False
    sizes, totals = np.bincount(rows), np.bincount(columns)
    cells, counts = np.unique(rows * len(totals) + columns, return_counts=True)
    expected = sizes[cells // len(totals)] * totals[cells % len(totals)] / len(rows)
    statistic = np.sum(counts**2 / expected) - len(rows)
    return bool(chdtrc((len(sizes) - 1) * (len(totals) - 1), statistic) < _SIGNIFICANCE)
