"""The lines of `federation.toml` that only the founder of a forecasting federation has."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from ledgerfed.data.regression.basis import PAST
from ledgerfed.data.regression.observed import Observed
from ledgerfed.data.series.frequency import Frequency, Rule
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.founder_file import (
    FounderFile,
    Lines,
    comments_of,
    declared_lines,
    privacy_lines,
    setting_lines,
    spelled_values,
)
from ledgerfed.membership.modality_tables import spelled
from ledgerfed.membership.secure_settings import OF_RISK
from ledgerfed.membership.table_options import OPTIONS
from ledgerfed.options import settings_of
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.task import RISK
from ledgerfed.tasks.forecast.options import ForecastOptions
from ledgerfed.tasks.forecast.settings import VARIATION_IS_TOLD, Decisions

_FORECAST: Final = """\
target = {target}  # the column that every member forecasts
{unit}{magnitude}\
logarithm = {logarithm}  # true: ups and downs grow with the level, as sales do; false: they do not
step = {step}  # from one row to the next
columns = {columns}  # further columns, known for the days to come; every member needs them
flags = {flags}  # the same, for columns of 0 and 1 such as holidays
{calendar}{observed}rows = {rows}  # how many rows an ordinary member has
{horizon}every = {every}  # {of_every}
"""
_COUNTRY: Final = """\
country = {}  # its public holidays are a column; a member may name its own country, or a region as "DE-BY"
"""
_YEARLY: Final = f"""\
# With the next line, {VARIATION_IS_TOLD}.
yearly = true  # members share their yearly seasonality, so that one with a short history gets it too
"""
_SHORT_TERM: Final = """\
short_term = true  # the global model is not linear in the newest values, and serves from the first hours on
"""
_LAST_WEEK: Final = """\
last_week = true  # it tells weekends from working days
"""
_OBSERVED: Final = """\
observed = [  # known up to the present, and used so many rows later; a member may lack them
{}]
"""
_SIZE: Final = (
    "magnitude = {}  # tells partners that your values are around 10^{}, and warns who counts otherwise\n"
)


def forecast_lines(decisions: Decisions, family: str, size: int | None) -> Lines:
    """Return the lines of a new file; `size` is the power of ten of the founder's values, for a comment."""
    of_every = comments_of(ForecastOptions)["every"]
    if decisions.privacy is not None:
        of_every = (
            "no effect under secure aggregation: there is a round when enough members have a whole batch"
        )
    return Lines(
        model=series_text(decisions, of_every, size),
        least=_line(decisions, "min_series"),
        privacy=privacy_lines(decisions.privacy),
        own=family_line(family),
    )


def series_text(decisions: Decisions, of_every: str, size: int | None = None) -> str:
    """Return the lines on what is forecast from what; `of_every` is the comment on `every`."""
    values = spelled_values(decisions.own_document())
    for name in ("step", "every"):
        values[name] = spelled(_in_words(getattr(decisions, name), decisions.rule))
    country = _COUNTRY.format(spelled(decisions.country)) if decisions.country else ""
    yearly = _YEARLY if decisions.yearly else ""
    short_term = _SHORT_TERM if decisions.short_term else ""
    last_week = _LAST_WEEK if decisions.last_week else ""
    optional = {
        "unit": _line(decisions, "unit"),
        "horizon": _line(decisions, "horizon"),
        "magnitude": _magnitude_text(decisions.magnitude, size),
        "calendar": country + yearly + short_term + last_week,
        "observed": _observed_text(decisions.observed),
        "of_every": of_every,
    }
    return _FORECAST.format_map(values | optional)


def family_line(family: str) -> str:
    """Return the line of `[own]` on the member's local model."""
    return declared_lines(ForecastOptions(family=family), "family")


def with_options(decisions: Decisions, options: Mapping[str, Any]) -> Decisions:
    """Return the decisions with the settings that a founder has chosen; InvalidValueError: one is wrong."""
    declared = settings_of(ForecastOptions)
    chosen = {key: declared[key].read(options[key]) for key in field_names(Decisions) if key in options}
    if "every" in chosen:
        chosen["every"] = _spans({"step": str(decisions.frequency), "every": chosen["every"]})["every"]
    return replace(decisions, **chosen)


def _line(decisions: Decisions, name: str) -> str:
    return setting_lines({name: getattr(decisions, name)}, comments_of(ForecastOptions))


def _magnitude_text(told: int | None, size: int | None) -> str:
    """Return the line that tells partners the magnitude; without it, one that the founder may uncomment."""
    if told is not None:
        return _SIZE.format(told, told)
    return "" if size is None else f"# {_SIZE.format(size, size)}"


def _in_words(seconds: int, rule: Rule) -> str:
    """Return a span in the units of the `rule`, if it is a whole number of them."""
    return str(Frequency(seconds) if seconds % Frequency(1, rule).period else Frequency.of(seconds, rule))


def _observed_text(observed: Sequence[Observed]) -> str:
    """Return the setting `observed` with a line for each covariate; nothing if there is none."""
    documents = [covariate.document() for covariate in observed]
    for document in documents:
        if document["modality"] == PAST:
            del document["modality"]
    return _OBSERVED.format("".join(f"    {spelled(one)},\n" for one in documents)) if observed else ""


def read_decisions(file: FounderFile) -> Decisions:
    """Return the decisions in a founder's file, without its privacy; InvalidValueError: a key is wrong."""
    document, modalities = dict(file.shared), file.modalities
    if of_risk := sorted(file.written & {*OF_RISK}):
        raise InvalidValueError(f'{of_risk[0]} needs task = "{RISK}"; remove it')
    for name, origin in (("encodings", "the modalities"), ("rule", "step")):
        if name in document:
            raise InvalidValueError(f"{name} is no setting: it follows from {origin}; remove it")
    if "rules" in document:
        raise InvalidValueError("rules is no setting: a new federation has the newest; remove it")
    for name in document.keys() & {*OPTIONS} - {"country"}:
        raise InvalidValueError(f"{name} concerns your own table; move it below [own]")
    if not isinstance(observed := document.get("observed", []), list):
        raise InvalidValueError(
            f'observed is a list such as ["sensor", {{column = "rain", lags = [1, 2]}}], got {observed!r}'
        )
    for name, one in modalities.items():
        if one.is_own and not one.data:
            raise InvalidValueError(f'data in [modalities.{name}] names your file, such as "{name}.csv"')
        if one.units:
            raise InvalidValueError(f'units in [modalities.{name}] needs task = "{RISK}"; remove it')
    decisions = Decisions.from_document(document | _spans(document))
    for name in decisions.modalities:
        if name not in modalities:
            raise InvalidValueError(
                f"observed names the modality {name!r}, and there is no [modalities.{name}]; add it with "
                f'data = "{name}.csv", or remove its features'
            )
    return decisions


def _spans(document: Mapping[str, Any]) -> dict[str, object]:
    """Return `step` and `every` in mean seconds, and the `rule` of the step."""
    given = {name: _frequency(name, document[name]) for name in ("step", "every") if name in document}
    if len({span.rule is Rule.STEPS for span in given.values()}) > 1:
        raise InvalidValueError(
            f"step is {given['step']}, and every is {given['every']}; give both in steps, or both as times"
        )
    rule = {"rule": given["step"].rule.value} if "step" in given else {}
    return {**{name: span.period for name, span in given.items()}, **rule}


def _frequency(name: str, text: object) -> Frequency:
    found = Frequency.from_words(text) if isinstance(text, str) else None
    if found is None:
        raise InvalidValueError(
            f'{name} is a time such as "1 day", "15 minutes", "1 business day", "1 month", "1 quarter" or '
            f'"1 year", or "1 step" for counted rows; got {text!r}'
        )
    return found
