"""docs/tutorial/statistics.md: seven nodes go from files to tables, and no site's own figures are seen."""

from __future__ import annotations

import re
import struct
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from itertools import islice
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from statsmodels.duration.hazard_regression import PHReg
from statsmodels.duration.survfunc import SurvfuncRight
from support.consensus.number_search import encodings, files_in, found, needles, spellings
from support.federations.recorded_nodes import recorded, recording
from support.harness.command_line import commands_of, run_in_shell
from support.histories.second_verifier import refusal

import ledgerfed as lf
from ledgerfed.consensus.scheme import sum_rules
from ledgerfed.consensus.secure.rules import BatchStart
from ledgerfed.consensus.totals.plan import replay
from ledgerfed.consensus.totals.steps import SALT
from ledgerfed.data.tables.source import Source
from ledgerfed.node.rounds.archive import Archive
from ledgerfed.node.runtime.storage.directory import own_signer, require_founded
from ledgerfed.node.runtime.task import task_named
from ledgerfed.node.training.answers import AnsweringTask
from ledgerfed.node.training.spent import Spent
from ledgerfed.node.training.sum_task import SumStart
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.totals import REAL, Answered, progress_of, totals_model
from ledgerfed.store import BlobStore
from ledgerfed.tasks.statistics.answers import SiteAnswers
from ledgerfed.tasks.statistics.site_file import read_rows

PAGE = Path(__file__).parents[2] / "docs" / "tutorial" / "statistics.md"
MEMBERS, KILLED = range(7), 3
ROWS, SIZES = [420, 350, 290, 240, 200, 150, 45], [512, 512, 512, 256, 256, 256, 64]
SECONDS = 900

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(SECONDS + 600)]


def until(condition: str, nodes: int) -> str:
    """Return a shell line that waits, and fails once a node has ended or time is up."""
    alive = f"[ $(jobs -pr | wc -l) -ge {nodes} ]; [ $SECONDS -lt {SECONDS} ]"
    return f"until {condition}; do {alive}; sleep 0.5; done\n"


def said(words: str, times: int) -> str:
    return f"[ $(grep -c '{words}' said) -ge {times} ]"


def run_page(folder: Path, options: str = "") -> Hospitals:
    """Run the page's commands, waiting where it says so; their output goes to `printed` and `said`."""
    awaited = "ledgerfed status --dir h1/node > status && grep -q 'Not heard: h4' status"
    script = commands_of(PAGE).replace("--task statistics", f"--task statistics {options}")
    for command, wait in (
        ("kill -9", until(said(" sum 1 ", 1), 7)),
        ("ledgerfed up --dir h4", until(f"sleep 4; {awaited}", 6) + "cp said said-without-h4\n"),
        ("ledgerfed results --dir", until(said(" converged ", 7), 7)),
    ):
        assert command in script
        script = script.replace(command, wait + command, 1)
    start = f"exec >> printed 2>> said\nexport no_proxy=127.0.0.1\n{recording(folder)}"
    assert run_in_shell(start + script, folder, SECONDS + 300).code == 0, (folder / "said").read_text("utf-8")
    return Hospitals(folder)


def whole(values: tuple[int, ...]) -> set[bytes]:
    """Return all of a vector in every encoding: counts are too small for a short run to give them away."""
    return {one for data in encodings(values).values() if len(data) >= 8 for one in spellings(data)}


@dataclass(frozen=True)
class Hospitals:
    """The folder in which the page has run."""

    folder: Path

    def home(self, member: int) -> Path:
        return self.folder / f"h{member + 1}" / "node"

    def text(self, name: str) -> str:
        return (self.folder / name).read_text("utf-8")

    @cached_property
    def config(self) -> FederationConfig:
        return require_founded(self.home(0)).config

    @cached_property
    def sums(self) -> tuple[Answered, ...]:
        return progress_of(task_named("statistics").kept_model(self.home(0))).sums

    def pooled(self) -> pd.DataFrame:
        return pd.concat(pd.read_csv(self.home(m).parent / "patients.csv").assign(site=m) for m in MEMBERS)

    def answers(self, member: int) -> SiteAnswers:
        """Return a member's answers, from its file and its key alone."""
        home, plan = self.home(member), self.config.plan
        subject = b"ledgerfed secret flags" + require_founded(home).federation.words()
        rows = read_rows(Source(str(home.parent / "patients.csv")), plan)
        return SiteAnswers(plan, rows, keccak(own_signer(home).sign_digest(keccak(subject))))

    def summands(self, member: int) -> list[tuple[int, ...]]:
        """Return the integers that a member has put into each sum."""
        task, made = AnsweringTask(self.answers(member)), []
        for at in range(len(self.sums)):
            model = totals_model(self.config.schema, 7, replay(self.config, self.sums[:at]))
            before = BatchStart.of(self.config, model, None)
            made.append(
                task.summand(SumStart(before, sum_rules(before).blocks(before), member, Spent())).values
            )
        return made

    def sent(self, member: int) -> Iterator[tuple[str, set[bytes]]]:
        """Yield the needles of what a member has sent: each summand, and by itself each quantity in it."""
        for at, values in enumerate(self.summands(member)):
            yield f"{member}: sum {at}", whole(values)
            rest = iter(values)
            for place, quantity in enumerate(replay(self.config, self.sums[:at]).quantities):
                own = tuple(islice(rest, quantity.integers))
                is_telling = len({*own}) >= 4  # a few zeros stand anywhere
                if is_telling:
                    yield f"{member}: sum {at}, quantity {place}", whole(own)
                if quantity.kind == REAL and quantity.size >= 6:
                    yield f"{member}: sum {at}, part of quantity {place}", needles(own)

    def unencoded(self, member: int) -> Iterator[tuple[str, set[bytes]]]:
        """Yield the needles of a member's gradients and matrices as floats and as decimals, one by one."""
        answers = self.answers(member)
        for at in range(len(self.sums)):
            progress = replay(self.config, self.sums[:at])
            for ask in (ask for ask in progress.asks if ask.step != SALT):
                numbers = [float(x) for part in answers.answer(ask, progress) for x in part]
                for x in filter(lambda x: len(repr(x)) >= 16, numbers):
                    yield f"{member}: {x}", {repr(abs(x))[:13].encode(), *spellings(struct.pack("<d", x))}

    def messages(self) -> dict[str, bytes]:
        sent = enumerate(recorded(self.folder, "message"))
        return {f"{kind} {topic} from {sender} #{at}": data for at, (sender, kind, topic, data) in sent}

    def everything(self) -> dict[str, bytes]:
        """Return all messages, the bundle, the report, what was printed, and every file of every node."""
        shared = ("bundle.zip", "report.html", "federation.toml", "tables", "printed", "said")
        places = [*map(self.home, MEMBERS), *(self.folder / name for name in shared)]
        return self.messages() | {path: data for at in places for path, data in files_in(at).items()}


@pytest.fixture(scope="module")
def hidden(tmp_path_factory: pytest.TempPathFactory) -> Hospitals:
    return run_page(tmp_path_factory.mktemp("hidden"))


@pytest.fixture(scope="module")
def shown(tmp_path_factory: pytest.TempPathFactory) -> Hospitals:
    return run_page(tmp_path_factory.mktemp("open"), "--privacy open")


@pytest.fixture(params=["hidden", "shown"])
def hospitals(request: pytest.FixtureRequest) -> Hospitals:
    return request.getfixturevalue(request.param)


def test_the_others_wait_for_a_killed_node_and_every_sum_has_all_seven(hospitals: Hospitals) -> None:
    assert " converged " not in hospitals.text("said-without-h4")
    assert [stake.size for stake in hospitals.config.roster] == SIZES
    assert 3 < len(hospitals.sums) <= 10
    summands = [hospitals.summands(member) for member in MEMBERS]
    for at, answered in enumerate(hospitals.sums):
        assert tuple(map(sum, zip(*(own[at] for own in summands), strict=True))) == answered.total


def test_the_tables_are_those_of_the_pooled_rows(hospitals: Hospitals) -> None:
    results, pooled = lf.open(hospitals.home(KILLED)).results, hospitals.pooled()
    pooled["event"] = pooled["dead"] == "yes"
    assert [*results] == ["table1", "survival", "hazards"]

    table = (
        pd.read_csv(hospitals.folder / "tables" / "table1.csv").set_index(["column", "group"]).sort_index()
    )
    curves = pd.read_csv(hospitals.folder / "tables" / "survival.csv")
    for arm, own in pooled.groupby("arm"):
        age = table.loc[[("age", arm)]].iloc[0]
        assert (age["count"], age["missing"]) == (own["age"].count(), own["age"].isna().sum())
        assert (age["mean"], age["sd"]) == pytest.approx((own["age"].mean(), own["age"].std()), rel=1e-9)
        for column in ("sex", "stage"):
            counts = table.loc[[(column, arm)]].dropna(subset="level").set_index("level")["count"]
            assert counts.to_dict() == own[column].value_counts().to_dict()
        exact = SurvfuncRight(own["days"], own["event"])
        curve = curves[(curves["group"] == arm) & curves["time"].between(1, 455)]
        expected = exact.surv_prob[np.searchsorted(exact.surv_times, curve["time"], "right") - 1]
        assert len(curve) == 5
        assert curve["survival"].to_numpy() == pytest.approx(expected, abs=0.003)

    rows = pooled.dropna().reset_index(drop=True)
    model = PHReg.from_formula(
        "days ~ C(arm) + age + C(stage)", rows, status=rows["event"], strata=rows["site"], ties="efron"
    )
    fit, ours = model.fit(), results["hazards"]
    assert (ours.nobs, ours.left_out) == (len(rows), len(pooled) - len(rows))
    assert (abs(ours.params[model.exog_names] - fit.params) / fit.bse).max() < 0.01
    assert ours.bse[model.exog_names].to_numpy() == pytest.approx(fit.bse, rel=0.01)
    table_on_page = re.search(r"```text\n(.*?)```", PAGE.read_text("utf-8"), re.DOTALL)[1]
    assert table_on_page in hospitals.text("printed")


def test_both_verifiers_accept_the_bundle_and_it_yields_every_members_tables(hospitals: Hospitals) -> None:
    assert re.search(r"^VERIFIED: ", hospitals.text("printed"), re.MULTILINE)
    assert refusal(hospitals.folder / "bundle.zip") is None
    audited = {path.stem: path.read_bytes() for path in (hospitals.folder / "audited").iterdir()}
    assert audited.keys() == {"table1", "survival", "hazards"}
    for member in MEMBERS:
        results = lf.open(hospitals.home(member)).results
        assert {name: result.to_csv().encode() for name, result in results.items()} == audited


def test_the_tables_for_a_paper_have_rounded_counts(hospitals: Hospitals) -> None:
    exact, paper = (pd.read_csv(hospitals.folder / name / "table1.csv") for name in ("tables", "paper"))
    assert (exact["count"] % 5).any()
    assert (paper["count"] % 5 == 0).all()


def test_no_sites_own_figures_are_in_any_message_directory_or_bundle(hidden: Hospitals) -> None:
    secret = {name: wanted for m in MEMBERS for name, wanted in (*hidden.sent(m), *hidden.unencoded(m))}
    dealt = enumerate(recorded(hidden.folder, "dealing"))
    secret |= {f"{member}: dealing {at}": whole(values) for at, (member, values, _, _) in dealt}
    totals = {f"total {at}": whole(one.total) for at, one in enumerate(hidden.sums)}
    seen = found(secret | totals, hidden.everything())
    assert {(name, place) for name, place in seen if name in secret} == set()
    for where in ("bundle.zip", "h2/node/blobs", " from "):  # the same search finds what is public
        assert {name for name, place in seen if where in place} == {*totals}, where


def test_the_same_search_finds_every_sites_figures_in_an_open_federation(shown: Hospitals) -> None:
    figures = {name: wanted for member in MEMBERS for name, wanted in shown.sent(member)}
    assert len(figures) > 7 * 2 * len(shown.sums)
    for places in (shown.messages(), files_in(shown.folder / "bundle.zip")):
        assert {name for name, _ in found(figures, places)} == {*figures}


def test_a_site_declares_its_size_and_never_its_number_of_rows(hidden: Hospitals) -> None:
    blobs = BlobStore(hidden.home(0) / "blobs")
    rounds = [data for data in files_in(hidden.home(0) / "blobs").values() if b'"verdicts"' in data]
    assert len(rounds) >= len(hidden.sums)
    for manifest in rounds:
        openings = Archive(blobs.get).evidence(keccak(manifest)).openings
        assert [opening.n_samples for opening in openings] == SIZES
    in_words = re.compile(rb"\b(%s) (rows|patients|cases)" % b"|".join(b"%d" % n for n in ROWS))
    assert in_words.search((hidden.folder / "said").read_bytes())  # a site hears its own
    assert not [name for name, data in hidden.messages().items() if in_words.search(data)]
    for name in ("guests.json", "founded.json", "door.json"):
        numbers = re.findall(r": (\d+)", (hidden.home(0) / name).read_text("utf-8"))
        assert not {*map(int, numbers)} & {*ROWS}, name
