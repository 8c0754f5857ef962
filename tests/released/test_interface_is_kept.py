"""Today's program has every fact of each release's interface (interface/, written by lister/)."""

from __future__ import annotations

import pytest
from released.archives import RELEASES
from released.lister import facts
from released.lister.compare import REMEDY, require_kept
from released.lister.declared import PLAYED, declared_facts
from released.lister.imports import import_facts
from released.lister.scenarios import SCENARIOS
from released.lister.session import CommandFailedError, Session

SNAPSHOTS = {release: facts.promised(release) for release in facts.releases()}
IN_CI = (
    "tables",
    "demo",
    "keystores",
    "member",
    "devnet",
    "moving",
    "sums",
    "descents",
    "starting",
    "simulated_statistics",
    "inviting",
    "results",
    "people",
    "exit_codes",
    "linking",
    "checking",
)
KINDS = {
    "commands": ("command", "option", "argument", "experiment"),
    "settings": ("setting", "site", "variable"),
    "routes": ("route", "query", "body", "field", "problem"),
    "python": ("python", "member", "protocol", "family"),
    "errors": ("exit", "caught"),
}


def _of_scenario(released, name):
    played = facts.of_kinds(released, *PLAYED)
    return {fact: detail for fact, detail in played.items() if fact.split()[1] == f"{name}:"}


@pytest.fixture(scope="module", params=SNAPSHOTS)
def declared(request, tmp_path_factory):
    return request.param, declared_facts(tmp_path_factory.mktemp("settings"), SNAPSHOTS[request.param])


@pytest.mark.parametrize("part", KINDS)
def test_what_a_release_declared_is_still_there(declared, part):
    release, today = declared
    require_kept(release, facts.of_kinds(SNAPSHOTS[release], *KINDS[part]), today)


@pytest.mark.parametrize("release", SNAPSHOTS)
def test_the_import_paths_of_a_release_still_import(release):
    released = facts.read(facts.import_paths(release))
    require_kept(release, released, import_facts(facts.subjects(released, "import")))


def _marks(scenario):
    if scenario.name in IN_CI:
        return [pytest.mark.ci]
    return [pytest.mark.slow, pytest.mark.timeout(1200)] if scenario.is_slow else []


@pytest.mark.integration
@pytest.mark.parametrize("scenario", [pytest.param(s, id=s.name, marks=_marks(s)) for s in SCENARIOS])
def test_the_commands_of_a_release_print_their_keys_and_read_their_variables(scenario, tmp_path):
    session, played_by = Session(scenario.name, tmp_path), {}
    for release, released in SNAPSHOTS.items():
        if found := _of_scenario(released, scenario.name):
            played_by[release] = found
    try:
        scenario.play(session)
    except CommandFailedError as error:
        pytest.fail(f"This worked in release {' and '.join(played_by)}: {error}\n{REMEDY}")
    for release, released in played_by.items():
        require_kept(release, released, session.facts)
        back = session.facts.keys() & facts.given_up(release)
        assert not back, f"these facts hold again; take them out of {facts.LOST}"


def test_what_was_given_up_was_released_and_has_a_reason():
    for entry, reason in facts.read(facts.LOST).items():
        release, _, fact = entry.partition(" ")
        assert fact in facts.read(facts.snapshot(release))
        assert reason, entry


def test_every_release_has_a_snapshot():
    assert set(RELEASES) <= set(SNAPSHOTS)


@pytest.mark.parametrize("release", SNAPSHOTS)
def test_no_fact_of_a_snapshot_goes_unchecked(release):
    released = SNAPSHOTS[release]
    checked = facts.of_kinds(released, *(kind for kinds in KINDS.values() for kind in kinds))
    for scenario in SCENARIOS:
        checked |= _of_scenario(released, scenario.name)
    assert checked.keys() == released.keys()


@pytest.mark.parametrize("release", SNAPSHOTS)
def test_a_snapshot_has_the_keys_of_every_command_with_json(release):
    released = SNAPSHOTS[release]
    options = facts.subjects(released, "option")
    commands = {
        o.removeprefix("ledgerfed ").removesuffix(" --json") for o in options if o.endswith(" --json")
    }
    printed = [subject.partition(": ")[2] for subject in facts.subjects(released, "json")]
    assert [c for c in sorted(commands) if not any(p.startswith(f"{c} ") for p in printed)] == []
