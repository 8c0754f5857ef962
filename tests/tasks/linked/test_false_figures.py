"""What a hospital's scores show of its outcomes, and what a service or a quorum gains by a false figure."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from scipy.stats import ks_2samp, mannwhitneyu
from support.federations import consortium
from support.federations import linked_on_paper as on_paper

import ledgerfed as lf
from ledgerfed.consensus.intersection.layout import SCORES
from ledgerfed.consensus.intersection.scores import FitSummary
from ledgerfed.consensus.totals.messages import read_log
from ledgerfed.errors import ConflictError
from ledgerfed.membership.studies.policy import policy_path
from ledgerfed.protocol.entry import Entry, encode_entry
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.messages import Content
from ledgerfed.protocol.totals import Answered, DeclaredSize, Progress, totals_model
from ledgerfed.tasks.linked import founding, service
from ledgerfed.tasks.linked.model.scores import without_own_outcomes
from ledgerfed.tasks.linked.settings import LinkedSettings

USERS = 256


def auroc(scores, y):
    return mannwhitneyu(scores[y == 1], scores[y == 0]).statistic / (y.sum() * (1 - y).sum())


def generated():
    random = np.random.default_rng(1)
    users = pd.DataFrame({"unique_id": [f"P{k:05}" for k in range(USERS)], "a": random.normal(size=USERS)})
    return users, users[["unique_id"]].assign(y=(random.logistic(size=USERS) < users.a - 0.5).astype(int))


def test_the_decimals_of_an_honest_studys_scores_tell_nothing():
    users, outcomes = generated()
    scores = lf.simulate_linked({"north": outcomes}, users=users).scores["north"]
    decimals = 16 * scores.set_index("unique_id").score[outcomes.unique_id].to_numpy() % 1
    assert ks_2samp(decimals[outcomes.y == 1], decimals[outcomes.y == 0]).pvalue > 1e-6


@pytest.mark.parametrize("stated", [-32768, -0.3, 0.3, 32768])
def test_no_stated_effect_writes_the_outcomes_into_scores_of_noise(stated):
    random = np.random.default_rng(0)
    noise, y = random.normal(0, 0.3, 20_000), random.integers(0, 2, 20_000)
    assert 0.42 < auroc(without_own_outcomes(noise, y.astype(float), stated), y) < 0.51


@pytest.fixture
def sites(tmp_path):
    return consortium.on_paper(tmp_path, (on_paper.SERVICE, "north"))


def test_without_scores_the_service_states_no_effect(sites, monkeypatch):
    tables, fit_model = on_paper.write_tables(sites.root / "tables", users=128), service.fit_model
    monkeypatch.setattr(
        service,
        "fit_model",
        lambda *given, **named: replace(fit_model(*given, **named), own_event_effect=0.1),
    )
    on_paper.propose(sites, "alarm", tables, no_scores=True, epsilon=30)
    sites.approve("north", "alarm", tables["north"])
    on_paper.start(sites, "alarm")
    (steps := on_paper.Steps(sites, "alarm")).through(SCORES)
    summary = FitSummary.from_bytes(steps.log().content(SCORES, 0).body)
    assert (summary.used, summary.effect_units) == ((1,), 0)


def test_a_limit_on_epsilon_stands_for_one_amount_of_noise(sites, monkeypatch):
    tables = on_paper.write_tables(sites.root / "tables")
    with pytest.raises(lf.InvalidValueError, match=r"delta is at most 1e-06, got 0\.001"):
        on_paper.propose(sites, "alarm", tables, delta=0.001)
    monkeypatch.setattr(founding, "DELTA", 1.0)  # as a node of an earlier release would propose
    on_paper.propose(sites, "alarm", tables, delta=0.001)
    policy_path(sites.home("north")).write_text("max_epsilon = 3\n")
    with pytest.raises(ConflictError, match=r"its delta is 0\.001"):
        sites.approve("north", "alarm", tables["north"])


def test_a_hospital_reads_what_its_epsilon_and_its_approval_do_not_cover(sites):
    on_paper.propose(sites, "alarm", on_paper.write_tables(sites.root / "tables"))
    at_risk = lf.consortium(sites.home("north")).studies["alarm"].show().brief["What is at risk"]
    assert [
        words for words in ("outside epsilon", "never ran the study", "test any id") if words not in at_risk
    ] == []


@pytest.mark.parametrize("appended", [False, True])
def test_a_quorum_cannot_add_hospitals_by_a_model_or_an_epoch(appended):
    first = LinkedSettings(name="alarm", members=4).configuration(4, 0.25)
    first = replace(first, roster=(DeclaredSize(64),) * 4)
    config = replace(first, roster=(DeclaredSize(64),) * 5, min_updates=5) if appended else first
    message = Content().message().to_bytes()
    entry = encode_entry(Entry(base_model=bytes(32), n_samples=64, terms=bytes(32), votes=(), public=message))
    step = Answered((), (), (keccak(entry),) * 276)
    forged = totals_model(config.schema, 4, Progress(sizes=(64,) * 276, sums=(step,)))
    log = read_log(config, Federation(1, b"\7" * 20), forged, lambda _: entry, first)
    assert (log.sizes, [*log.steps[0]], log.present) == ((64,) * 4, [0, 1, 2, 3], {0, 1, 2, 3})
