"""A predictor that is inert within sites gets no unqualified claim, and a real one keeps its own."""

import json
from itertools import product

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit

import ledgerfed as lf
from ledgerfed.cli.app import run
from ledgerfed.data.gain import gain_over_units
from ledgerfed.tasks.risk.model.data_checks.checks import separation
from ledgerfed.tasks.risk.model.measures.time_alone import TIME_ALONE
from ledgerfed.tasks.risk.model.personalisation.personal import own_comparison
from ledgerfed.tasks.transformer.model.risk_ensemble import LINEAR, comparison

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
seeds = pytest.mark.parametrize(
    "seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in (1, 2, 3))]
)


def by_site(seed, patients=200):
    """The outcome depends on the site alone; `assay` has offsets by site, and `scan` is missing by site."""
    rng = np.random.default_rng(seed)
    site = np.repeat(range(4), patients)
    table = pd.DataFrame(rng.normal(size=(len(site), 3)).round(2), columns=["assay", "scan", "b"])
    return table.assign(
        unique_id=[f"p{seed}-{row}" for row in table.index],
        member=site,
        assay=table.assay + 2 * site,
        scan=table.scan.mask(rng.random(len(site)) < 0.3 * site),
        y=rng.binomial(1, 0.1 + 0.18 * site),
    )


def machines(seed, noise=1.0, warning=0.0, spread=0.0):
    """Sensors drift alike in all machines; the first rises by `warning` before a failure."""
    rng, runs = np.random.default_rng(seed), []
    for number in range(32):
        life = int(200 * np.exp(spread * (number % 4 - 1.5)) * rng.weibull(5)) + 30
        cycle = np.arange(10, life + 1, 10)
        y = 1 * (life - cycle <= 30)
        sensors = noise * rng.normal(size=(len(cycle), 2)) + cycle[:, None] / 100 + np.outer(y, [warning, 0])
        run_ = pd.DataFrame(sensors.round(3)).add_prefix("s")
        runs.append(run_.assign(unique_id=f"m{number}", member=f"plant{number % 4}", ds=cycle, y=y))
    return pd.concat(runs, ignore_index=True)


def twice(seed, jitter=0.0):
    """Predictors of noise; each patient is also in one other site's table."""
    rng = np.random.default_rng(seed)
    values = pd.DataFrame(rng.normal(size=(200, 40)).round(2)).add_prefix("x")
    roles = {"unique_id": np.arange(200), "y": rng.binomial(1, 0.35, 200)}
    table = values.assign(**roles, member=np.arange(200) % 4)
    again = (values + rng.normal(0, jitter, values.shape)).round(2)
    again = again.assign(**roles, member=(table.member + rng.integers(1, 4, 200)) % 4)
    return pd.concat([table, again.sample(frac=1, random_state=seed)], ignore_index=True)


def in_modalities(table, **columns):
    keys = [name for name in ("unique_id", "ds") if name in table]
    return table[[*keys, "member", "y"]], {name: table[[*keys, *own]] for name, own in columns.items()}


def pays(fed):
    return fed.splits.gain().shown() == 1 and not fed.splits.gains_without_signal()


def notes_on_copies(fed):
    return [note for note in fed.notes if "listed again" in note]


@pytest.mark.parametrize("seed", range(5))
def test_the_auroc_within_sites_is_the_concordant_share_of_their_pairs(seed):
    rng = np.random.default_rng(seed)
    sites, values, w = rng.integers(0, 4, 60), rng.integers(0, 6, 60).astype(float), rng.uniform(1, 2, 60)
    y = rng.binomial(1, 0.2 * sites).astype(float)  # the first site has no pair
    pairs = [(i, j) for i, j in product(range(60), repeat=2) if sites[i] == sites[j] and y[i] > y[j]]
    signs = [np.sign(values[i] - values[j]) for i, j in pairs]
    lead = np.average(signs, weights=[w[i] * w[j] for i, j in pairs]) / 2
    assert separation(y, values, w, sites) == pytest.approx(0.5 + abs(lead))


@seeds
def test_a_predictor_that_tells_the_site_is_at_chance_within_sites(seed):
    fed = lf.simulate_risk(by_site(seed), privacy="open")
    assert np.mean([one.auroc_within_sites for one in fed.single_predictors]) < 0.58
    assert max(one.auroc for one in fed.single_predictors) > 0.6
    assert "within sites (and pooled)" in fed.summary()[-1]
    assert not pays(fed)


def test_a_real_predictor_is_named_before_one_that_tells_the_site():
    table = by_site(0)
    first, *others = lf.simulate_risk(
        table.assign(b=table.b + 0.6 * table.y), privacy="open"
    ).single_predictors
    assert first.feature == "b"
    assert first.auroc < max(one.auroc for one in others)


def test_random_members_have_one_auroc():
    fed = lf.simulate_risk(by_site(0).drop(columns="member"), n_members=4, privacy="open")
    assert all(one.auroc == one.auroc_within_sites for one in fed.single_predictors)


def test_the_refusal_of_a_leak_gives_both_aurocs():
    table = by_site(0)
    leaking = in_modalities(table.assign(b=table.b + 20 * table.y), lab=["assay", "b"])
    with pytest.raises(lf.InvalidValueError, match=r"\(AUROC 1.000 pooled, 1.000 within sites\)"):
        lf.simulate_risk(*leaking, privacy="open")


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "effect"), list(product(range(3), [0, 1.5])))
def test_a_modality_that_tells_the_site_is_not_said_to_add_anything(seed, effect):
    table = by_site(seed, patients=80)
    table["b"] += effect * table.y
    fed = lf.simulate_risk(*in_modalities(table, lab=["assay", "scan"], own=["b"]), privacy="open")
    over_lab, over_own = fed.summary(by="modality")
    assert "smaller" not in over_own or "; but " in over_own
    assert ("smaller" in over_lab and "; but " not in over_lab) == bool(effect)


@pytest.mark.slow
def test_a_gain_from_telling_tiny_sites_apart_is_called_so():
    table = by_site(1, patients=150)
    table = table.assign(b=table.b + 1.5 * table.y, assay=table.assay + 4 * table.member)
    tiny = in_modalities(table.assign(member=table.index // 12), lab=["assay"], own=["b"])
    over_lab, over_own = lf.simulate_risk(*tiny, privacy="secure-sum").summary(by="modality")
    assert "smaller" in over_own
    assert over_own.endswith("may only tell the sites apart")
    assert "smaller" in over_lab
    assert "; but " not in over_lab


@seeds
@pytest.mark.parametrize(("noise", "spread"), [(1, 0), (0.02, 0), (0.02, 0.3)])
def test_sensors_that_only_drift_do_not_beat_elapsed_time(seed, noise, spread):
    fed = lf.simulate_risk(machines(seed, noise, spread=spread), privacy="open")
    compared = fed.compare().query("model == 'federated'")
    assert compared.auroc_time_alone.mean() > max(0.8, compared.auroc.mean() - 0.02)
    assert not pays(fed)


@pytest.mark.parametrize("privacy", ["open", pytest.param("secure-sum", marks=pytest.mark.slow)])
def test_a_node_and_the_transformer_show_elapsed_time_beside_ready_labels(privacy):
    fed = lf.simulate_risk(machines(0), privacy=privacy)
    cohort, rounds = fed.trained.cohorts["plant0"], fed.trained.rounds
    own = own_comparison(cohort, fed.basis, rounds.model, 1.0, rounds.fit)
    beside_network = comparison(cohort, {LINEAR: expit(cohort.design.X[:, 0])}, fed.basis)
    for compared in (own, beside_network, fed.compare()):
        assert compared.auroc_time_alone.mean() > max(0.8, compared.auroc.mean())


@pytest.mark.slow
def test_the_command_claims_no_gain_of_drifting_sensors_with_dates(tmp_path, capsys):
    log = machines(1)
    days = log.ds + 37 * log.unique_id.str[1:].astype(int)
    log["ds"] = pd.Timestamp("2020-01-01") + pd.to_timedelta(days, unit="D")
    outcomes, modalities = in_modalities(log, sensors=["s0", "s1"])
    outcomes.to_csv(tmp_path / "labels.csv", index=False)
    modalities["sensors"].to_csv(tmp_path / "sensors.csv", index=False)
    words = [
        "simulate",
        f"{tmp_path}/labels.csv",
        "--task",
        "risk",
        "--modality",
        f"s={tmp_path}/sensors.csv",
    ]
    assert not run(words)
    text = capsys.readouterr().out
    assert "time alone" in text
    assert "Joining pays" not in text
    assert not run([*words, "--json"])
    assert np.mean(json.loads(capsys.readouterr().out)["compare"]["auroc_time_alone"]) > 0.85


@pytest.mark.slow
def test_a_gain_on_test_machines_is_held_against_elapsed_time_too():
    fed = lf.simulate_risk(*in_modalities(machines(1), sensors=["s0", "s1"]), privacy="open")
    new = pd.concat(
        machines(seed).assign(unique_id=lambda log, seed=seed: f"{seed}" + log.unique_id)
        for seed in (5, 6, 7)
    )
    gain, caveat, *_ = fed.summary(*in_modalities(new, sensors=["s0", "s1"]))
    assert "smaller" in gain
    assert "not shown to predict better than elapsed time" in caveat


@seeds
def test_a_sensor_that_warns_beats_elapsed_time(seed):
    losses = lf.simulate_risk(machines(seed, warning=3), privacy="open").held_out().losses()
    assert gain_over_units([*losses.values()], "federated", TIME_ALONE).shown() == 1


def test_visits_with_one_outcome_have_no_baseline_of_time():
    visits = pd.concat(by_site(0, patients=40).assign(ds=day, b=by_site(day, 40).b) for day in range(3))
    assert "auroc_time_alone" not in lf.simulate_risk(visits, privacy="open").compare()


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("layout", ["no ids", "one id, other values", "modalities", "random members"])
def test_noise_of_patients_at_two_sites_is_at_chance(seed, layout):
    table = twice(seed, jitter=0.3 * (layout == "one id, other values"))
    if layout == "no ids":
        fed = lf.simulate_risk(table.drop(columns="unique_id"), privacy="open")
    elif layout == "one id, other values":
        fed = lf.simulate_risk(table, privacy="open")
    else:
        outcomes, modalities = in_modalities(table.assign(unique_id=table.index), lab=table.filter(like="x"))
        fed = lf.simulate_risk(
            outcomes, modalities, n_members=4 if layout == "random members" else None, privacy="open"
        )
    (note,) = notes_on_copies(fed)
    assert note.startswith("200 subjects")
    assert not pays(fed)
    for split in fed.splits.each:
        assert split.table().query("model == 'federated'").auroc.mean() < 0.62
        assert len({key for losses in split.losses().values() for key in losses.keys}) == 200


def test_copies_change_no_model(monkeypatch):
    table = twice(0).iloc[:, 35:]
    fed = lf.simulate_risk(table, privacy="open")
    monkeypatch.setattr("ledgerfed.tasks.risk.simulation.simulate.find_copies", lambda _: {})
    assert notes_on_copies(fed)
    assert lf.simulate_risk(table, privacy="open").model_hash == fed.model_hash


@pytest.mark.parametrize("seed", range(8))
def test_rows_that_are_equal_by_chance_and_ids_from_1_are_no_copies(seed):
    rng = np.random.default_rng(seed)
    table = pd.DataFrame({f"x{k}": rng.choice([*"abcdef"][: rng.integers(2, 7)], 600) for k in range(seed)})
    table = table.assign(
        age=rng.integers(40, 90, 600), y=rng.binomial(1, 0.15, 600), member=np.arange(600) % 4
    )
    if seed % 2:
        table = table.sort_values(["y", "age"])
    assert not notes_on_copies(
        lf.simulate_risk(table.assign(unique_id=table.groupby("member").cumcount() + 1), privacy="open")
    )
