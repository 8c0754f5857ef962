"""`help()` stands alone: each public call documents its parameters and its result, and its example runs."""

from __future__ import annotations

import doctest
import inspect
import os
import re
import sysconfig
from collections.abc import Callable
from dataclasses import dataclass, fields, is_dataclass
from functools import cached_property
from typing import Any

import pytest
from docs_site.declared_help import declared_help

import ledgerfed as lf
from ledgerfed.ledger.reader import LedgerReader
from ledgerfed.options import setting, simulates

CONSTRUCTED = ("Consortium", "TorchClient", "TrustInputs")
"""The classes that users call themselves, outside a node of their own assembly."""
BUILDING_BLOCKS = (
    *("Basis", "ChannelTerm", "Design", "Information", "Modality", "Panel"),
    *("NodeAgent", "Ports", "LedgerGateway", "LocalSigner"),
    *("FederationConfig", "Gates", "Windows", "RoundInput"),
    *("AuditReport", "NodeEvent"),
)
"""The other classes whose help has each field, or each of today's parameters of the constructor."""
INTERNAL_METHODS = {
    "AuditReport": "",
    "Basis": "",
    "ChannelTerm": "",
    "Consortium": "",
    "ConsortiumStudy": "",
    "CrossSiteEvaluation": "lines",
    "CumulativeIncidence": "",
    "Description": "",
    "Design": "",
    "Family": "",
    "FederationConfig": "completed",
    "Fitted": "",
    "Gates": "completed",
    "Information": "",
    "LedgerGateway": " ".join([*vars(LedgerReader), "read_events_of", "sealed_leaves", "wait_for_block"]),
    "LinkedMember": "hospital_report model names predictions score_rows service_report",
    "LinkedSimulation": "",
    "LocalSigner": "",
    "Member": "forecasts forecasts_from global_model read rows warnings withdraw",
    "Modality": "",
    "NetworkMember": "last_round manifests model rows stored_metrics withdraw",
    "NetworkSimulation": "manifests",
    "NodeAgent": "for_task local_model personal_model",
    "NodeEvent": "",
    "Panel": "",
    "Ports": "",
    "RegressionResult": "",
    "RepeatedMeasures": "",
    "RiskMember": (
        "basis_of certified cohort has_model manifests model_notes predictions predictor progress unlearned"
    ),
    "RiskSimulation": "held_out",
    "RiskTransformerSimulation": "",
    "RoundInput": "",
    "Simulation": "compare_rows forecasts frames_for not_compared with_keys worth_rows",
    "StatisticsMember": "shown withdraw",
    "Study": "",
    "SurvivalCurves": "",
    "TorchClient": "",
    "TrustInputs": "",
    "ValidationResult": "",
    "Windows": "completed",
}
"""The classes whose methods are public, each with the methods that are not."""
SLOW, TORCH = pytest.mark.slow, pytest.mark.torch
ENTRY_POINTS = {
    "consortium": [SLOW],
    "init": [SLOW],
    "join": [SLOW],
    "load_family": [],
    "load_liver": [],
    "load_transformer": [SLOW, TORCH],
    "load_transit": [],
    "simulate": [SLOW],
    "simulate_linked": [SLOW],
    "simulate_network": [SLOW],
    "simulate_risk": [SLOW],
    "simulate_risk_transformer": [SLOW, TORCH],
    "simulate_statistics": [SLOW],
    "verify_bundle": [SLOW],
}
SAME_EXAMPLE = {"Consortium": "consortium", "open": "join", "up": "join"}


def is_method(member: object) -> bool:
    return inspect.isfunction(member) or inspect.ismethod(member)  # the latter is a class method


def exported_classes() -> dict[str, type]:
    """Return the classes of `ledgerfed` by their own names, without the errors."""
    classes = [getattr(lf, name) for name in dir(lf) if inspect.isclass(getattr(lf, name))]
    return {kind.__name__: kind for kind in classes if not issubclass(kind, Exception)}


def public_calls() -> dict[str, Callable[..., Any]]:
    calls = {name: getattr(lf, name) for name in dir(lf)}
    calls = {name: call for name, call in calls.items() if name in CONSTRUCTED or inspect.isfunction(call)}
    for owner, internal in INTERNAL_METHODS.items():
        for name, method in inspect.getmembers(getattr(lf, owner), is_method):
            if not name.startswith("_") and name not in internal.split():
                calls[f"{owner}.{name}"] = method
    return calls


def section(call: Callable[..., Any], title: str) -> str:
    """Return the text of a numpydoc section, up to the next empty line."""
    match = re.search(rf"\n\n{title}\n-{{{len(title)}}}\n((?:.+\n?)+)", inspect.getdoc(call) or "")
    return match[1] if match else ""


def docstring_from_examples(name: str) -> str:
    return inspect.getdoc(getattr(lf, name)).partition("\nExamples\n")[2]


def parameter_names(call: Callable[..., Any]) -> list[str]:
    stars = {inspect.Parameter.VAR_POSITIONAL: "*", inspect.Parameter.VAR_KEYWORD: "**"}
    parameters = inspect.signature(call).parameters.values()
    return [stars.get(p.kind, "") + p.name for p in parameters if p.name != "self"]


def assert_entries(text: str, expected: list[str], name: str) -> None:
    """Check that a section has one entry for each expected name, with a type and a description."""
    headings = [line.partition(" : ")[0] for line in text.splitlines() if not line.startswith(" ")]
    described = re.findall(r"^(\S+) : .+\n    \S", text, re.MULTILINE)
    assert sorted(headings) == sorted(described) == sorted(expected), name


def test_each_parameter_has_one_entry_and_each_entry_is_a_parameter():
    for name, call in public_calls().items():
        assert_entries(section(call, "Parameters"), parameter_names(call), name)


def test_no_exported_class_escapes_these_checks():
    assert exported_classes().keys() == INTERNAL_METHODS.keys()


def test_a_building_block_has_an_entry_for_each_field_or_parameter():
    for name in BUILDING_BLOCKS:
        kind = getattr(lf, name)
        if is_dataclass(kind):
            text = section(kind, "Parameters") + section(kind, "Attributes")
            expected = [field.name for field in fields(kind) if not field.name.startswith("_")]
        else:  # without the deprecated parameters, which a wrapper adds
            text, expected = section(kind, "Parameters"), parameter_names(inspect.unwrap(kind.__init__))
        assert_entries(text, expected, name)


def test_each_property_has_a_line():
    for name, kind in exported_classes().items():
        for attribute, member in inspect.getmembers(kind):
            if isinstance(member, (property, cached_property)) and not attribute.startswith("_"):
                assert member.__doc__, f"{name}.{attribute}"


def test_each_call_says_what_it_returns():
    for name, call in public_calls().items():
        has_result = is_method(call) and inspect.signature(call).return_annotation != "None"
        assert bool(section(call, "Returns")) == has_result, name


def test_help_names_no_flag_no_page_of_the_repository_and_no_section_of_another_style():
    foreign = re.compile(
        r"\bdocs/|\.md\b|\bADR \d|(?<![\w-])--[a-z]|[Rr]epeatable|^(?:Args|Raises|Returns):", re.M
    )
    building_blocks = {name: getattr(lf, name) for name in BUILDING_BLOCKS}
    for name, call in (public_calls() | building_blocks).items():
        without_commands = re.sub(r'[`"]ledgerfed\s[^`"]*', "", inspect.getdoc(call))
        assert foreign.findall(without_commands) == [], name


def test_the_source_of_a_call_is_its_own_and_not_a_wrappers():
    for name, call in public_calls().items():
        if hasattr(call, "__signature__"):
            assert f"def {call.__name__}(" in inspect.getsource(call), name


def test_a_declared_setting_joins_the_parameters_unless_it_is_documented_already():
    @dataclass
    class Options:
        folds: int = setting(5, "The number of folds.")
        seed: int | None = setting(None, "The declared help.")

    @simulates(Options)
    def run(**settings):
        """Run.

        Parameters
        ----------
        seed : int
            The function's own help.

        Returns
        -------
        int
        """

    expected = "seed : int\n    The function's own help.\nfolds : int, default 5\n    The number of folds.\n"
    assert section(run, "Parameters") == expected
    assert section(run, "Returns") == "int"


def test_the_site_gets_the_declared_entries():
    for_site = declared_help()
    assert for_site["ledgerfed.sdk.functions.init"] == inspect.getdoc(lf.init)
    assert for_site["ledgerfed.sdk.consortium.Consortium.propose"] == inspect.getdoc(lf.Consortium.propose)


def test_the_entry_points_have_examples_and_no_example_goes_untested():
    with_example = {name for name in dir(lf) if section(getattr(lf, name), "Examples")}
    assert with_example == {*ENTRY_POINTS, *SAME_EXAMPLE}
    for name, tested in SAME_EXAMPLE.items():
        assert docstring_from_examples(name) == docstring_from_examples(tested)
    assert [name for name, call in public_calls().items() if "." in name and section(call, "Examples")] == []


@pytest.mark.parametrize("name", [pytest.param(name, marks=marks) for name, marks in ENTRY_POINTS.items()])
def test_the_example_gives_the_result_that_it_shows(name, tmp_path, monkeypatch):
    if TORCH in ENTRY_POINTS[name]:
        pytest.importorskip("torch")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", sysconfig.get_path("scripts"), prepend=os.pathsep)  # the command `ledgerfed`
    example = doctest.DocTestParser().get_doctest(docstring_from_examples(name), {}, name, None, 0)
    assert any(step.want for step in example.examples)
    runner = doctest.DocTestRunner(
        verbose=False, optionflags=doctest.NORMALIZE_WHITESPACE | doctest.FAIL_FAST
    )
    report: list[str] = []
    try:
        runner.run(example, out=report.append, clear_globs=False)
    finally:
        if "stop" in example.globs:  # the nodes of an example that has failed
            example.globs["stop"].set()
    assert not report, "".join(report)
