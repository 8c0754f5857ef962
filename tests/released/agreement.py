"""When today's program says the same about stored files as the release that made them."""

import re
from unittest.mock import ANY

import pytest
from support.forecast.served_rows import as_rows
from support.harness.node_processes import called

WORDS = frozenset({"detail", "notes", "sections", "remedy", "leaves", "how_often", "readers", "limits"})
"""Sentences may be worded anew, and some depend on the day."""
_FIGURE = re.compile(r"\d\.\d+")


def run(*arguments):
    """Return the answer of today's command. Of `results`, it asks for what earlier releases gave: all."""
    if arguments[0] == "results" and "--release" not in arguments:
        arguments = (*arguments, "--exact")
    ended = called(*map(str, arguments), "--json")
    assert ended.code == 0, ended.err
    return ended.document


def without_words(said, stored, folder, without=()):
    """Return an answer without its sentences and the keys `without`, as if it had been given in `folder`."""
    if isinstance(said, dict):
        kept = (key for key in said if key not in {*WORDS, *without})
        return {key: without_words(said[key], stored, folder, without) for key in kept}
    if isinstance(said, list):
        return [without_words(part, stored, folder, without) for part in said]
    return said.replace(str(stored.made_in), str(folder)) if isinstance(said, str) else said


def require_same(found, said, tolerance=1e-9, where=""):
    """Require all that was `said`; an object may have more keys now."""
    if isinstance(said, dict):
        for key, value in said.items():
            assert key in found, f"{where}/{key} is gone"
            require_same(found[key], value, tolerance, f"{where}/{key}")
    elif isinstance(said, list):
        if where.endswith("/parts"):  # further tables may follow the released ones, which keep their places
            found = found[: len(said)]
        if where.endswith("/notes"):  # a result may have gained notes
            found = [note for note in found if note in said]
        assert len(found) == len(said), where
        for index, pair in enumerate(zip(found, said, strict=True)):
            require_same(*pair, tolerance, f"{where}/{index}")
    elif "/headline/" in where and said.startswith("The AUROC is"):  # that within sites now comes first
        assert sorted(_FIGURE.findall(found)) == sorted(_FIGURE.findall(said)), where
    elif isinstance(found, str) and "a series took part" in found:  # its study used to speak of patients
        assert found == said.replace("a patient took part", "a series took part"), where
    elif "/doubts" in where:  # the predictors that could not be read now follow the released doubts
        before_0_3_0 = re.sub("(^|; )[^;]*: missing or unreadable, so taken as unknown$", "", found)
        assert said in (found, before_0_3_0), where
    else:
        assert found == (pytest.approx(said, rel=tolerance) if isinstance(said, float) else said), (
            where,
            found,
            said,
        )


def with_earlier_fields(served):
    """Return today's answers of REST, and the fields that they have lost, made from their successors."""
    if "forecasts" in served:
        served["forecasts"]["forecasts"] = as_rows(served["forecasts"])
    for risk in served.get("risks", {}).get("items", ()):
        risk["reasons"] = "; ".join(risk["reason_list"])
    return served


def require_same_forecast(found, said):
    """The global model is the stored one. The local models are selected today, and may be others."""
    forecast = {key: value for key, value in said.items() if key != "notes"}
    today, then = found["forecast"], forecast.pop("forecast")
    require_same(found, forecast | {"forecast": {key: then[key] for key in ("unique_id", "ds")}})
    low, high = "ledgerfed-lo-80", "ledgerfed-hi-80"
    for one, other in ((today, then), (then, today)):
        assert all(a < y < b for a, y, b in zip(other[low], one["ledgerfed"], other[high], strict=True))


def require_same_statistics(found, said, tolerance=1e-9):
    """The exact numbers of every table are the same. Words and figures may change, and parts be added."""
    require_same(found, {key: said[key] for key in ("state", "sums", "model", "members")})
    for table, stored in zip(found["results"], said["results"], strict=True):
        name, lasting = stored["name"], stored.keys() - {"title", "notes", "figures", "parts", "rows"}
        require_same(table, {key: stored[key] for key in lasting}, tolerance, name)
        require_same(table["rows"], _rows_without_spline_ratios(stored), tolerance, name)
        parts = {part["name"]: part for part in table["parts"]}
        for part in stored["parts"]:
            numbers = {"header": part["header"], "rows": part["rows"]}
            require_same(parts, {part["name"]: numbers}, tolerance, name)


def _rows_without_spline_ratios(table):
    """d8bc4538 gave each piece of a spline a ratio, which means nothing: no piece can change alone."""
    splines = [row[0] for part in table["parts"] if part["name"] == "spline_tests" for row in part["rows"]]
    rows = [list(row) for row in table["rows"]]
    for row in rows:
        is_piece = any(row[0] == column or row[0].startswith(f"rcs({column})") for column in splines)
        if is_piece:
            for heading in ("ratio", "ratio_lower", "ratio_upper"):
                row[table["header"].index(heading)] = ANY
    return rows


def require_same_audit(report, said):
    """The history is the same, and each step has the same result; their wording may change."""
    facts = ("passed", "proved_by", "contract", "rounds", "disputes", "epochs", "members", "statements")
    require_same(report, {key: said[key] for key in facts})
    steps = {step["number"]: step["status"] for step in report["steps"]}
    assert all(steps[step["number"]] == step["status"] for step in said["steps"])
