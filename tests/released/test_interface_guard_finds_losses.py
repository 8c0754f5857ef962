"""The comparison with a release's interface fails when something is taken away, and only then."""

from __future__ import annotations

import copy
import functools
import inspect
import os
import sys
import warnings
from dataclasses import replace
from types import ModuleType

import pytest
from ledgerfed_api.application import bare_app
from ledgerfed_api.problems import CATALOGUE
from released.lister import facts
from released.lister.commands import command_facts
from released.lister.compare import losses, require_kept
from released.lister.experiment_commands import experiment_facts
from released.lister.imports import import_facts
from released.lister.names import error_facts, python_facts
from released.lister.routes import problem_facts, route_facts
from released.lister.session import CommandFailedError, Session
from released.lister.settings import setting_facts, site_facts
from released.lister.signatures import refused_calls, signature_of

import ledgerfed
from ledgerfed import errors
from ledgerfed.cli import app as command_line
from ledgerfed.compat.evaluate_studies import MOVED
from ledgerfed.membership import settings_file as founder_file
from ledgerfed.store import site_setup

RELEASE = "f92c6ee"
RELEASED = facts.read(facts.snapshot(RELEASE))
WITH_CODES = facts.read(facts.snapshot("d8bc4538"))


def part(*beginnings, of=RELEASED):
    found = {fact: detail for fact, detail in of.items() if fact.startswith(beginnings)}
    assert found
    return found


def change_devnet(monkeypatch, change):
    """Give the live command `devnet` other parameters."""
    (entry,) = (e for e in command_line.app.registered_commands if e.callback.__name__ == "devnet")
    parameters = inspect.signature(entry.callback, eval_str=True).parameters.values()
    changed = change({p.name: p.replace(kind=p.KEYWORD_ONLY) for p in parameters})

    def devnet(): ...

    devnet.__signature__ = inspect.Signature(changed.values())
    devnet.__annotations__ = {name: p.annotation for name, p in changed.items()}
    monkeypatch.setattr(entry, "callback", devnet)


def test_a_removed_flag_fails_with_the_fact_the_release_and_the_remedy(monkeypatch):
    released = part("option ledgerfed devnet")
    require_kept(RELEASE, released, command_facts())
    change_devnet(monkeypatch, lambda known: {name: p for name, p in known.items() if name != "in_memory"})
    said = (
        r"(?s)Release f92c6ee .*option ledgerfed devnet --in-memory = switch: it is gone.*ledgerfed/compat/"
    )
    with pytest.raises(AssertionError, match=said):
        require_kept(RELEASE, released, command_facts())


def test_a_flag_that_became_required_is_a_loss(monkeypatch):
    empty = inspect.Parameter.empty
    change_devnet(monkeypatch, lambda known: known | {"port": known["port"].replace(default=empty)})
    lost = losses(part("command ledgerfed devnet"), command_facts())
    assert lost == {"command ledgerfed devnet": "--port is required now"}


def test_a_removed_exported_name_is_a_loss(monkeypatch):
    released = part("python ledgerfed:simulate", "python ledgerfed:open")
    monkeypatch.delitem(ledgerfed._HOME, "simulate")
    monkeypatch.delitem(vars(ledgerfed), "simulate", raising=False)
    lost = losses(released, python_facts(facts.subjects(released, "python")))
    assert lost == {"python ledgerfed:simulate": "it is gone"}


def test_a_removed_method_is_a_loss(monkeypatch):
    monkeypatch.delattr(ledgerfed.Member, "rounds")
    lost = losses(part("member ledgerfed:Member."), python_facts(["ledgerfed:Member"]))
    assert lost == {"member ledgerfed:Member.rounds": "it is gone"}


def test_a_method_that_plug_ins_must_newly_have_is_a_loss(monkeypatch):
    monkeypatch.setattr(ledgerfed.Fitted, "explain", lambda self: None, raising=False)
    lost = losses(part("protocol ledgerfed:Fitted"), python_facts(["ledgerfed:Fitted"]))
    assert lost == {"protocol ledgerfed:Fitted": "explain is required now"}


def test_a_moved_name_or_module_is_a_loss(monkeypatch):
    released = dict.fromkeys(("import ledgerfed.errors:StoreError", "import ledgerfed.moved.away"), "")
    monkeypatch.delattr(errors, "StoreError")
    assert losses(released, import_facts(facts.subjects(released, "import"))).keys() == released.keys()


def test_another_exit_code_is_a_loss(monkeypatch):
    monkeypatch.setattr(errors.NotFoundError, "exit_code", 2)
    lost = losses(part("exit NotFoundError"), error_facts(["NotFoundError"]))
    assert lost == {"exit NotFoundError": "it is 2 now"}


def test_another_exit_code_of_a_command_line_is_a_loss(monkeypatch, tmp_path):
    monkeypatch.setattr(errors.NotFoundError, "exit_code", 2)
    session, fact = Session("exit_codes", tmp_path), "ends exit_codes: audit verify missing.zip"
    session.note_exit_code("audit verify missing.zip")
    assert losses(part(fact, of=WITH_CODES), session.facts) == {fact: "it is 2 now"}


def test_another_status_of_a_problem_is_a_loss(monkeypatch):
    monkeypatch.setitem(CATALOGUE, "conflict", CATALOGUE["invalid-value"])
    assert losses(part("problem ", of=WITH_CODES), problem_facts()) == {"problem conflict": "it is 422 now"}


def test_an_experiment_without_its_row_is_a_loss(monkeypatch):
    name = "ledgerfed.evaluation.drift_study"
    monkeypatch.delitem(MOVED, "drift_study")
    monkeypatch.delitem(sys.modules, name, raising=False)
    lost = losses(part(f"experiment {name}", of=WITH_CODES), experiment_facts([name]))
    assert lost == {f"experiment {name}": "it is gone"}


def test_a_key_of_a_site_that_is_ignored_is_a_loss(monkeypatch, tmp_path):
    released, read_setup = part("site ", of=WITH_CODES), site_setup.read_setup
    monkeypatch.setattr(site_setup, "read_setup", lambda home: replace(read_setup(home), listen=""))
    lost = losses(released, site_facts(tmp_path, facts.subjects(released, "site")))
    assert lost == {"site listen": "it is gone"}


@pytest.mark.ci
def test_a_removed_field_and_a_removed_page_are_losses():
    app, released = bare_app(), part("field GET /v1/federations $.items[].contract", "route GET /metrics")
    assert losses(released, route_facts(app)) == {}
    described = copy.deepcopy(app.openapi())
    for schema in described["components"]["schemas"].values():
        schema.get("properties", {}).pop("contract", None)
    app.openapi = lambda: described
    app.router.routes[:] = [route for route in app.routes if "/metrics" not in _paths(route)]
    assert losses(released, route_facts(app)) == dict.fromkeys(released, "it is gone")


def _paths(route):
    """An included router is one route in newer FastAPI."""
    inner = getattr(route, "original_router", None)
    return [route.path] if inner is None else [r.path for r in inner.routes]


def test_a_removed_json_key_is_a_loss(monkeypatch, tmp_path):
    def emit(document, real=command_line.emit, **options):
        real({key: value for key, value in document.items() if key != "protocol"}, **options)

    monkeypatch.setattr(command_line, "emit", emit)
    session = Session("demo", tmp_path)
    session.run("version")
    assert losses(part("json demo: version "), session.facts) == {
        "json demo: version $.protocol": "it is gone"
    }


def test_a_command_line_that_fails_is_named(tmp_path):
    with pytest.raises(CommandFailedError, match="`ledgerfed version --gone --json` ends with 2"):
        Session("demo", tmp_path).run("version", "--gone")


def test_a_variable_counts_only_when_the_program_reads_it(monkeypatch, tmp_path):
    (tmp_path / "weights").touch()
    session = Session("tables", tmp_path)
    session.run("pretrained", LEDGERFED_PRETRAINED="weights", LEDGERFED_MODEL="unread.py")
    assert list(facts.of_kinds(session.facts, "reads")) == ["reads tables: LEDGERFED_PRETRAINED"]
    assert "LEDGERFED_MODEL" not in os.environ


def test_a_setting_that_is_ignored_is_a_loss(monkeypatch, tmp_path):
    released = part("setting ")
    monkeypatch.setattr(founder_file, "_peers", lambda own, **_: ())
    lost = losses(released, setting_facts(tmp_path, facts.subjects(released, "setting")))
    assert lost == {"setting own.peers": "it is gone"}


@pytest.mark.parametrize(
    ("released", "today", "refused"),
    [
        ("(a, b=...)", "(a, b=..., c=..., *, d=...)", []),
        ("(a, b)", "(a, b=...)", []),
        ("(a, *, b=..., c=...)", "(a, c=..., b=...)", []),
        ("(a, b=..., *, c=...)", "(*args, **kwargs)", []),
        ("(a, b=...)", "(a, *args, old=..., **kwargs)", []),
        ("(a, /)", "(renamed)", []),
        ("(a, b=...)", "(a)", ["the parameter b is gone"]),
        ("(a, b=...)", "(a, b)", ["b is required now"]),
        ("(a)", "(a, *, b)", ["b is required now"]),
        ("(a, b=...)", "(a, c=..., b=...)", ["b is no longer at position 2"]),
        ("(a, b=...)", "(a, *, b=...)", ["b is no longer at position 2"]),
        ("(a, b=...)", "(a, **kwargs)", ["b is no longer at position 2"]),
        ("(a)", "(a, /)", ["the parameter a is gone"]),
        ("(a, **kwargs)", "(a)", ["**kwargs is gone"]),
    ],
)
def test_signatures_are_compared_by_the_calls_that_they_take(released, today, refused):
    assert list(refused_calls(released, today)) == refused


@pytest.mark.parametrize(
    ("fact", "released", "today", "is_kept"),
    [
        ("command ledgerfed a", "requires --rpc", "", True),
        ("command ledgerfed a", "requires --rpc", "requires --chain|--rpc", True),
        ("command ledgerfed a", "", "requires #1", False),
        ("option ledgerfed a --b", "value", "value repeatable", True),
        ("option ledgerfed a --b", "value repeatable", "value", False),
        ("option ledgerfed a --b", "switch", "value", False),
        ("field GET /a $.b", "null string", "string", True),
        ("field GET /a $.b", "string", "null string", False),
        ("body POST /a $", "requires b c", "requires b", True),
        ("body POST /a $", "requires b", "requires b c", False),
        ("status a: GET /b (malformed)", "422", "404", False),
        ("json a: b $.c", "", "string", True),
        ("json a: b $.c", "number", "string", False),
        ("setting a", "required", "optional", True),
        ("setting a", "optional", "required", False),
        ("member a:B.c", "()", "attribute", False),
        ("member a:B.c", "attribute", "()", False),
        ("caught A", "Exception ValueError", "Exception", False),
    ],
)
def test_a_fact_may_only_become_more_generous(fact, released, today, is_kept):
    assert (losses({fact: released}, {fact: today}) == {}) is is_kept


def test_a_wrapper_shows_its_own_parameters_if_it_names_any():
    def today(a, b=1): ...

    assert signature_of(functools.wraps(today)(lambda *args, **kwargs: None)) == "(a, b=...)"
    assert signature_of(functools.wraps(today)(lambda a, old=None: None)) == "(a, old=...)"


@pytest.mark.filterwarnings("error")
def test_a_deprecated_name_may_be_unlisted_warn_and_be_a_subclass(monkeypatch):
    class Today:
        __module__ = "ledgerfed.today"
        size: int

        def fit(self, rows): ...

    class Adapter(Today):
        __module__ = "ledgerfed.compat.adapter"

        def __init__(self, size, unit=""):
            self.unit = unit

    def deprecated(name):
        if name != "Old":
            raise AttributeError(name)
        warnings.warn("deprecated", FutureWarning, stacklevel=2)
        return Adapter

    module = ModuleType("adapted")
    module.__getattr__ = deprecated
    monkeypatch.setitem(sys.modules, "adapted", module)
    released = {
        "python adapted:Old": "(size, unit=...)",
        "member adapted:Old.size": "attribute",
        "member adapted:Old.unit": "attribute",
        "member adapted:Old.fit": "(rows)",
    }
    assert losses(released, python_facts(["adapted:Old"])) == {}
