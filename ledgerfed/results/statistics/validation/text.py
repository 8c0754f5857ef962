"""The tables of a validation as journals print them: each a `Grid`, in which every cell is a text.

The result may be exact or redacted. Each record of its main table (`groups`) has counts and *measures*:
`auroc`; `against`, the AUROC of an existing score, and the model's `gain` over that; the `observed` share
with an event, and `oe_ratio`, that share over the mean risk (`expected`); the calibration `intercept` and
`slope`; and the `brier` score. A measure's 95 % interval is in the columns that end in `_lower` and `_upper`.
A figure that is missing or redacted is None, and is printed as NO_FIGURE.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from functools import partial
from math import ceil
from typing import Final

from ledgerfed.display.numbers import share_decimals
from ledgerfed.protocol.statistics.certified_model import RiskKind
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics.methods import HETEROGENEITY
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.validation.cells import CALIBRATION, NET_BENEFIT
from ledgerfed.results.statistics.validation.groups import EXTERNAL, TRAINED, WITHIN, Record, is_subgroup
from ledgerfed.results.statistics.validation.model import name_apparent
from ledgerfed.results.statistics.validation.spread import MEASURE_NAMES
from ledgerfed.results.statistics.words import p_value
from ledgerfed.results.value import NO_FIGURE, Grid

_DECIMALS: Final = {"auroc": 3, "against": 3, "gain": 3, "oe_ratio": 2, "intercept": 2, "slope": 2}
"""The Brier score is not among them, since it needs more decimals where events are rare."""
_BENEFIT_DECIMALS: Final = 4
_Formatters = dict[str, Callable[[Record], str]]
"""By the heading of a column or a line, the function that makes its text from a record."""


def percent(share: float | None) -> str:
    """Return a share in per cent, with a decimal and at least two digits."""
    if share is None:
        return NO_FIGURE
    decimals = share_decimals(share, 3) - 2  # a percentage has two fewer than the share
    return f"{100 * share:.{decimals}f} %"


def measure_text(measure: str, value: float | None) -> str:
    """Return a value with the digits that are usual for its measure."""
    if value is None:
        return NO_FIGURE
    if measure == "observed":
        return percent(value)
    decimals = _DECIMALS.get(measure.removesuffix("_within")) or share_decimals(value, 3)
    return f"{value:z.{decimals}f}"  # `z` prints no negative zero


def range_text(measure: str, lower: float | None, upper: float | None) -> str:
    """Return the two ends of an interval, as in "0.701 to 0.752"."""
    return NO_FIGURE if lower is None else f"{measure_text(measure, lower)} to {measure_text(measure, upper)}"


def estimate_text(measure: str, record: Record) -> str:
    """Return a group's measure with its interval, as in "0.727 (0.701 to 0.752)"."""
    return _format_with_interval(
        measure, record[measure], record[f"{measure}_lower"], record[f"{measure}_upper"]
    )


def performance_grid(
    analysis: Validation, records: Sequence[Record], inputs: Collection[str], *, is_pooled: bool
) -> Grid:
    """Return a line for each measure: of all patients, and of those outside and inside the training."""
    groups = [record for record in records if not is_subgroup(record)]
    lines: _Formatters = {
        "patients": partial(_format_number, "patients", ","),
        "with an event": partial(_format_number, "events", ","),
        **_format_areas("auroc", "AUROC", groups, is_pooled=is_pooled),
    }
    if analysis.against is not None:
        lines |= _format_areas("against", f"AUROC of {analysis.against}", groups, is_pooled=is_pooled)
        lines |= _format_areas("gain", "gain in AUROC", groups, is_pooled=is_pooled)
    lines |= {
        "observed": partial(estimate_text, "observed"),
        "expected (mean risk)": lambda record: percent(record["expected"]),
        "observed / expected": partial(estimate_text, "oe_ratio"),
        "calibration intercept": partial(estimate_text, "intercept"),
        "calibration slope": partial(estimate_text, "slope"),
        "Brier score": partial(estimate_text, "brier"),
    }
    header = ("measure (95 % CI)", *(_name_group(record["group"], inputs) for record in groups))
    rows = tuple((heading, *map(format_cell, groups)) for heading, format_cell in lines.items())
    return Grid(header, rows, "Performance")


def _name_group(group: str, inputs: Collection[str]) -> str:
    """Return the heading of a group's column, which says if its performance is the apparent one."""
    if group == EXTERNAL:
        return group
    apparent = name_apparent(inputs, has_external=group != TRAINED and RiskKind.NEW in inputs)
    if group == TRAINED and RiskKind.UNCERTAIN in inputs:
        group = f"perhaps {TRAINED}"
    return f"{group} ({apparent})" if apparent else group


def subgroup_grid(subgroups: Sequence[Record], *, is_pooled: bool) -> Grid:
    """Return a line for each subgroup, with its main measures."""
    columns: _Formatters = {
        "subgroup": lambda record: record["group"],
        "patients": partial(_format_number, "patients", ","),
        "observed": lambda record: percent(record["observed"]),
        "expected": lambda record: percent(record["expected"]),
        **_format_areas("auroc", "AUROC", subgroups, " (95 % CI)", is_pooled=is_pooled),
        "intercept (95 % CI)": partial(estimate_text, "intercept"),
        "slope (95 % CI)": partial(estimate_text, "slope"),
    }
    return _make_grid(columns, subgroups, "Subgroups of all patients")


def part_grid(analysis: Validation, part: Part) -> Grid | None:
    """Return a further table: of calibration, of net benefit, or of the differences between sites.

    Any other gives None, since other kinds of analysis have it too, such as the flow of patients.
    """
    records = part.records()
    columns: _Formatters
    if part.name == CALIBRATION:
        columns = {
            "risk group": partial(_format_number, "risk_group", ","),
            "rows": partial(_format_number, "rows", ","),
            "events": partial(_format_number, "events", ","),
            # For outside readers a mean risk is rounded to two digits, of which "12.0 %" would claim three.
            "expected": lambda row: percent(row["expected"]).replace(".0 ", " "),
            "observed (95 % CI)": lambda row: _format_with_interval(
                "observed", row["observed"], row["lower"], row["upper"]
            ),
        }
    elif part.name == NET_BENEFIT:
        columns = {"threshold": lambda row: f"{100 * row['threshold']:g} %"}
        for strategy, label in label_strategies(analysis, records).items():
            columns[label] = partial(_format_number, strategy, f"z.{_BENEFIT_DECIMALS}f")
        if any(row["rounding"] for row in records):  # exact figures have none
            columns["rounding, at most"] = _format_rounding_error
    elif part.name == HETEROGENEITY:
        columns = {
            "measure": lambda row: MEASURE_NAMES[row["measure"]],
            "sites": partial(_format_number, "sites", ","),
            "p": lambda row: p_value(row["p"]),
            "I²": partial(_format_number, "I2", ".0%"),
            "random-effects mean (95 % CI)": lambda row: _format_with_interval(
                row["measure"], row["estimate"], row["lower"], row["upper"]
            ),
            "new site (95 % prediction)": lambda row: range_text(
                row["measure"], row["new_site_lower"], row["new_site_upper"]
            ),
        }
    else:
        return None
    return _make_grid(columns, records, part.title)


def label_strategies(analysis: Validation, benefits: Sequence[Record]) -> dict[str, str]:
    """Return by column the labels of a decision curve's strategies; an existing score needs a figure."""
    labels = {"model": "the model", "against": f"the score {analysis.against}", "treat_all": "treat all"}
    if all(row["against"] is None for row in benefits):
        del labels["against"]
    return labels


def _format_areas(
    measure: str, heading: str, records: Sequence[Record], suffix: str = "", *, is_pooled: bool
) -> _Formatters:
    """Return the formatter of a measure within sites if any record has it, and then of the pooled one."""
    formatters: _Formatters = {}
    if any(record.get(WITHIN[measure]) is not None for record in records):
        formatters[f"{heading} within sites{suffix}"] = partial(estimate_text, WITHIN[measure])
    name = f"pooled {heading}" if is_pooled else heading
    return formatters | {f"{name}{suffix}": partial(estimate_text, measure)}


def _format_rounding_error(row: Record) -> str:
    """Return how far the rounding of counts can have moved a net benefit; a bound, so it is rounded up."""
    scale = 10**_BENEFIT_DECIMALS
    return f"±{ceil(row['rounding'] * scale) / scale:.{_BENEFIT_DECIMALS}f}"


def _make_grid(columns: _Formatters, records: Sequence[Record], title: str) -> Grid:
    """Return a grid with a line for each record."""
    rows = [tuple(format_cell(record) for format_cell in columns.values()) for record in records]
    return Grid(tuple(columns), tuple(rows), title)


def _format_with_interval(measure: str, value: float | None, lower: float | None, upper: float | None) -> str:
    if value is None:
        return NO_FIGURE
    if lower is None:
        return measure_text(measure, value)
    return f"{measure_text(measure, value)} ({range_text(measure, lower, upper)})"


def _format_number(column: str, format_spec: str, record: Record) -> str:
    return NO_FIGURE if record[column] is None else format(record[column], format_spec)
