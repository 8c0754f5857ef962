"""Checks the model of ADR 81 with Spin, by exhaustive search: `make test-model`."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

MODEL = Path(__file__).parents[1] / "docs" / "adr" / "0081-finality.pml"
INVARIANTS = {1: "ONE_RESULT", 2: "NO_REMOVAL", 3: "NO_LOSS", 4: "STANDSTILL"}
# Small committees, as bit masks. All their members sign each round, so committees with a common honest member
# would be safe without any handover. The successor, member 4, has none with the founders or the rival.
THREE_HONEST = "FOUNDERS=14 SUCCESSOR=16 RIVAL=8"
THREE_WITH_THE_HOST = "FOUNDERS=13 SUCCESSOR=16 RIVAL=8"
PAIR = "FOUNDERS=12 SUCCESSOR=16 RIVAL=8"
MEGABYTES = 3000

pytestmark = [pytest.mark.slow, pytest.mark.integration]


class UnfinishedSearchError(Exception):
    """Spin has run out of memory or depth; it counts no error then, and exits with 0."""


@pytest.fixture
def broken(tmp_path):
    """Return what searches the model under some settings, and names the invariant that breaks, or None."""
    for program in ("spin", "gcc"):
        assert shutil.which(program), f"{program} is missing; on Debian: make spin"
    shutil.copy(MODEL, tmp_path)

    def run(*command):
        ended = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert ended.returncode == 0, ended.stdout + ended.stderr
        return ended.stdout

    def search(settings, *, is_large=False, depth=1000):
        run("spin", *(f"-D{setting}" for setting in settings.split()), "-a", MODEL.name)
        # Optimising takes longer than a small search. All steps touch shared state, so no reduction applies.
        optimisation, table_bits = ("-O2", 24) if is_large else ("-O0", 20)
        run(
            "gcc", optimisation, "-w", "-DSAFETY", "-DNOREDUCE", f"-DMEMLIM={MEGABYTES}", "-o", "pan", "pan.c"
        )
        said = run("./pan", "-n", f"-w{table_bits}", f"-m{depth}")
        if violated := re.search(r"assertion violated \(0==(\d)\)", said):
            return INVARIANTS[int(violated[1])]
        assert "errors: 0" in said, said
        if re.search("Search not completed|too small|MEMLIM|out of memory", said):
            raise UnfinishedSearchError(said)
        return None

    return search


@pytest.mark.parametrize(
    "settings",
    [
        pytest.param("ROUNDS=2", marks=pytest.mark.ci),
        pytest.param("CHANGES=2", marks=pytest.mark.ci),
        pytest.param(f"ROUNDS=2 CHANGES=2 {THREE_HONEST}", marks=pytest.mark.ci),
        "ROUNDS=2 CHANGES=2 CHALLENGES=0",  # half a minute, and 2 GB
    ],
)
def test_every_invariant_holds_under_the_rules(broken, settings):
    assert broken(settings, is_large=True) is None


@pytest.mark.ci
@pytest.mark.parametrize(
    ("settings", "invariant"),
    [
        ("WITHOUT=EXECUTE", "ONE_RESULT"),
        ("WITHOUT=EXECUTE", "NO_REMOVAL"),
        ("WITHOUT=EXECUTE", "NO_LOSS"),
        ("WITHOUT=KEEP", "NO_LOSS"),
        ("WITHOUT=ONE_HISTORY", "ONE_RESULT"),
        ("WITHOUT=QUORUM", "ONE_RESULT"),
        ("WITHOUT=AFTER", "ONE_RESULT"),
        ("WITHOUT=BEFORE", "ONE_RESULT"),
        ("WITHOUT=ONCE", "ONE_RESULT"),
        ("WITHOUT=EARLIER CHANGES=2 CHALLENGES=0", "ONE_RESULT"),
        ("WITHOUT=UNCHANGED CHANGES=2 CHALLENGES=0", "ONE_RESULT"),
        (f"WITHOUT=QUORUM {THREE_HONEST}", "ONE_RESULT"),
    ],
)
def test_each_rule_is_needed(broken, settings, invariant):
    assert broken(f"{settings} ONLY={invariant}") == invariant


@pytest.mark.ci
@pytest.mark.parametrize("settings", ["CHANGES=1", "CHANGES=2 CHALLENGES=0", f"CHANGES=2 {THREE_HONEST}"])
def test_rounds_go_on_after_the_committee_has_changed(broken, settings):
    """Rules under which nobody signs anything would keep every other invariant."""
    assert broken(f"{settings} ROUNDS=2 ONLY=STANDSTILL") == "STANDSTILL"


@pytest.mark.ci
@pytest.mark.parametrize(
    ("settings", "invariant"),
    [
        ("BEYOND=OWNER", "ONE_RESULT"),
        ("BEYOND=WINDOW", "NO_LOSS"),
        pytest.param(THREE_WITH_THE_HOST, "ONE_RESULT", id="a faulty validator among three"),
        pytest.param(PAIR, "ONE_RESULT", id="a pair that hands over to two committees"),
    ],
)
def test_the_guarantee_ends_at_its_limits(broken, settings, invariant):
    assert broken(f"{settings} ONLY={invariant}") == invariant


@pytest.mark.ci
def test_an_unfinished_search_proves_nothing(broken):
    with pytest.raises(UnfinishedSearchError, match="depth too small"):
        broken("ROUNDS=1", depth=5)
