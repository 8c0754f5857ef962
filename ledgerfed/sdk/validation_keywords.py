"""The keywords of `ledgerfed validate` and `ledgerfed study validate`."""

from collections.abc import Mapping, Sequence
from typing import Annotated, Any, TypedDict

from ledgerfed.errors import InvalidValueError
from ledgerfed.sdk.keywords import ApproveKeywords, InitKeywords, Place, ProposeKeywords
from ledgerfed.sdk.signature import Option, declared


def _like(group: type, keyword: str) -> Option:
    return declared(group)[keyword][1]


def _read_numbers(text: str, separator: str, example: str) -> list[float]:
    try:
        return [float(part) for part in text.split(separator)]
    except ValueError as error:
        raise InvalidValueError(f"{text!r:.80} are no numbers; write them as {example}") from error


def _read_columns(texts: Sequence[str]) -> dict[str, Any]:
    """Return the codebook's entries of texts such as "age=18..110" and "sex=F,M"."""
    columns: dict[str, Any] = {}
    for text in texts:
        name, _, values = (part.strip() for part in text.partition("="))
        if not name or not values:
            raise InvalidValueError(f"a column is written as age=18..110 or sex=F,M, got {text!r:.80}")
        if ".." in values:
            columns[name] = {"range": _read_numbers(values, "..", "18..110")}
        else:
            columns[name] = {"levels": [level.strip() for level in values.split(",")]}
    return columns


class MeasureKeywords(TypedDict, total=False):
    """What a validation measures, and how its tables are read."""

    by: Annotated[str | None, Option("The column of subgroups; for a study with its levels, as in sex=F,M.")]
    against: Annotated[
        str | None,
        Option("An existing score, higher for more risk; for a study with its range, as in nihss=0..42."),
    ]
    thresholds: Annotated[
        Sequence[float] | None,
        Option(
            "The risks of the decision curve, such as 0.1,0.2.",
            python_help="The risks of the decision curve, such as [0.1, 0.2].",
            written=str | None,
            read=lambda text: _read_numbers(text, ",", "0.1,0.2"),
        ),
    ]
    subset: Annotated[
        str | Sequence[str] | None,
        Option('Only the cases that meet this condition, such as "age >= 65".', written=list[str] | None),
    ]
    columns: Annotated[
        Mapping[str, Any] | None,
        Option(
            "The range or levels of a further column, such as age=18..110; repeatable.",
            python_help='The range or levels of further columns, such as {"age": {"range": [18, 110]}}.',
            name="column",
            flag="--column",
            written=list[str] | None,
            read=_read_columns,
        ),
    ]
    modalities: Annotated[Mapping[str, Place] | None, _like(InitKeywords, "modalities")]
    target: Annotated[str | None, Option("Your column of outcomes; default: the model's.")]
    time: Annotated[str | None, Option("Your column of times; default: ds.")]
    series: Annotated[str | None, Option("Your column of patients' ids; default: detected.")]
    mapping: Annotated[str | None, _like(ApproveKeywords, "mapping")]
    time_format: Annotated[str | None, _like(ApproveKeywords, "time_format")]
    where: Annotated[str | None, _like(ApproveKeywords, "where")]


class LocalValidationKeywords(MeasureKeywords, total=False):
    """What `validate` takes beside model and table."""

    every: Annotated[str | None, Option("The time between the cases of an event log; default: the horizon.")]


class ValidationKeywords(MeasureKeywords, total=False):
    """What `study validate` takes beside study and table."""

    name: Annotated[str | None, Option("The new study's name; default: STUDY-validation.")]
    purpose: Annotated[str | None, Option("What it is to find out; default: that it validates the model.")]
    model: Annotated[str | None, Option("The model's hash; default: that of the newest finished fit.")]
    privacy: Annotated[str | None, _like(ProposeKeywords, "privacy")]
    invite: Annotated[Sequence[str], _like(ProposeKeywords, "invite")]
    least: Annotated[int | None, _like(ProposeKeywords, "least")]
    days: Annotated[float, _like(ProposeKeywords, "days")]
    options: Annotated[Mapping[str, Any] | None, _like(ApproveKeywords, "options")]


def chosen_measures(given: Mapping[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the keys of the `[[analysis]]` among these keywords, and the entries of the codebook."""
    if not isinstance(given["columns"], Mapping | None):
        raise InvalidValueError(
            f"columns is a codebook such as {{'age': {{'range': [18, 110]}}}}, got {given['columns']!r:.80}"
        )
    keys: dict[str, Any] = {key: given[key] or None for key in ("by", "against", "subset")}
    thresholds = given["thresholds"]
    keys["thresholds"] = thresholds.tolist() if hasattr(thresholds, "tolist") else thresholds
    columns = dict(given["columns"] or {})
    for key in ("by", "against"):
        if isinstance(keys[key], str) and "=" in keys[key] and keys[key] not in columns:
            [(keys[key], entry)] = _read_columns([keys[key]]).items()
            columns[keys[key]] = entry
    return keys, columns
