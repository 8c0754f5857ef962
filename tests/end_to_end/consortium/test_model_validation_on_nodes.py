"""Three real nodes train a risk model, and four validate it."""

import json
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from support.federations import consortium
from support.harness.node_processes import called
from support.risk.trial_tables import BASELINE, trial

import ledgerfed as lf
from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.node.runtime.studies.proposals.model_origin import require_certified
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.results.statistics.validation.headline import headline

pytestmark = [pytest.mark.integration, pytest.mark.slow]
TRAINERS = ("north", "south", "east")
EACH = 500


def patients(seed, *, count=EACH):
    rows = trial(count, "A", seed)
    random = np.random.default_rng(seed)
    return rows[[*BASELINE, "DIED", "TD"]].assign(
        unique_id=[f"P{seed}-{k}" for k in rows.index],
        WEIGHT=random.normal(75, 10, count).round(3),
        WARD=random.choice(["a", "b"], count),
    )


@pytest.fixture(scope="module")
def sites(tmp_path_factory):
    with consortium.running(tmp_path_factory.mktemp("validation"), (*TRAINERS, "west")) as running:
        yield running


def write(sites, name, frame):
    frame.to_csv(path := sites.root / f"{name}.csv", index=False)
    return path


def train(sites, study, files, *settings):
    """Run a risk study; `files` has each trainer's table and options."""
    offer = "--task", "risk", "--purpose", "Predict", "--invite", "south,east"
    sites.done("north", "study", "propose", study, *files["north"], *offer, *settings)
    for name in TRAINERS[1:]:
        sites.hear(name, "proposed", study)
        sites.done(name, "study", "approve", study, *files[name], "--yes")
    for name in TRAINERS:
        sites.hear(name, "converged", study)


def approve_and_wait(sites, study, files):
    for name, words in files.items():
        sites.hear(name, "proposed", study)
        sites.done(name, "study", "approve", study, *words, "--yes")
    sites.hear("south", "converged", study)
    return lf.consortium(sites.home("south")).studies[study].open(exact=True).shown()[-1]


def test_one_table_under_secure_aggregation(sites):
    frames = [patients(seed).drop(columns="TD") for seed in range(5)]
    files = {name: [write(sites, name, frame)] for name, frame in zip(TRAINERS, frames, strict=False)}
    write(sites, "south", frames[1].rename(columns={"AGE": "YEARS"}))
    (sites.root / "south.columns.toml").write_text('[outcomes]\nYEARS = {name = "AGE"}\n')
    train(sites, "death", files, "--target", "DIED", "--ignore", "WARD")

    home = str(sites.home("north"))
    assert "such as WARD=A,B" in called("study", "validate", "death", "--by", "WARD", "--dir", home).err
    assert "no certified model" in called("study", "validate", "death", "--model", "0x12", "--dir", home).err
    assert "add --yes" in called("study", "validate", "death", "--dir", home).err
    said = sites.done(
        "north", "study", "validate", "death", "--by", "WARD=a,b", "--against", "AGE=0..130", "--yes"
    )
    assert "shows the model to all members of the consortium" in said
    assert "the external figures are that site's own" in said

    extended = pd.concat([frames[1], frames[4].head(100)]).sample(frac=1, random_state=0)
    renamed = write(sites, "renamed", extended.rename(columns={"AGE": "YEARS"}).assign(NEW=1).iloc[:, ::-1])
    west = write(sites, "west", frames[3])
    brought = {"south": [renamed], "east": [], "west": [west, "--expose", "west"]}
    shown = approve_and_wait(sites, "death-validation", brought)
    assert (shown.inputs["not in training"], shown.inputs["held out"]) == (EACH + 100, 3 * EACH)
    assert any(
        "rows of training patients with held-out risks" in note for note in release_analysis(shown).notes
    )

    sites.done("north", "models", "--export", model := sites.root / "death.json")
    alone = lf.validate_model(model, pd.concat([frames[3], frames[4].head(100)])).table.iloc[0]
    apparent = lf.validate_model(model, pd.concat(frames[:3])).table.iloc[0]
    _, external, training, *_ = shown.records()
    for measure in ("expected", "observed", "brier", "intercept", "slope"):
        assert external[measure] == pytest.approx(alone[measure], abs=1e-5)
    assert apparent["brier"] < training["brier"] < apparent["brier"] + 0.01

    sites.done(
        "south", "audit", "export", "--study", "death-validation", "-o", bundle := sites.root / "v.zip"
    )
    assert json.loads(model.read_text())["model"] in called("results", "--bundle", str(bundle)).out

    certified, folder = shown.plan.risk_model, sites.record("west", "death-validation").folder
    with pytest.raises(InvalidValueError, match="is not that of"):
        replace(certified, encoded=certified.encoded[4:])
    manifest, config = json.loads(certified.manifest), json.loads(certified.configuration)
    manifest["fit"]["offset"], config["basis"]["limit"] = 12345, 3
    for change, fault in (
        ({"manifest": canonical_json(manifest).decode()}, "another model or manifest"),
        ({"configuration": canonical_json(config).decode()}, "another configuration"),
        ({"round": 999, "manifest": canonical_json(manifest | {"round": 999}).decode()}, "no certificate"),
        ({"study": "other"}, "not that study's"),
    ):
        with pytest.raises(VerificationError, match=fault):
            require_certified(folder, replace(certified, **change))


def test_an_event_log_with_modalities_and_open_updates(sites):
    files = {}
    for seed, name in enumerate((*TRAINERS, "west")):
        frame = patients(seed).rename(columns={"DIED": "y", "TD": "ds"})
        labs = pd.concat([frame[["unique_id", "WEIGHT"]].assign(ds=day) for day in (0, 50)])
        tables = {"patients": frame[["unique_id", *BASELINE]], "labs": labs}
        files[name] = [write(sites, f"{name}-log", frame[["unique_id", "ds", "y", "WARD"]])]
        for modality, table in tables.items():
            files[name] += ["--modality", f"{modality}={write(sites, f'{name}-{modality}', table)}"]
    train(sites, "log", files, "--horizon", "120", "--privacy", "open", "--publish-units")

    plan = sites.root / "log.toml"
    chosen = "--by", "WARD=a,b", "--subset", "AGE >= 20", "--column", "AGE=0..130"
    sites.done("north", "study", "validate", "log", *chosen, "--write", plan)
    sites.done("north", "study", "propose", "log-check", "--file", plan, "--purpose", "Check")
    brought = {"south": [], "east": [], "west": [*files["west"][:3], "--expose", "west"]}
    shown = approve_and_wait(sites, "log-check", brought)
    everybody, external, training, *_ = shown.records()
    assert (external["patients"], training["patients"]) == (EACH, 3 * EACH)
    assert shown.inputs["held out"] > 3 * EACH
    assert shown.inputs["the site lacks some"] == shown.inputs["not in training"]
    assert "lacks a predictor" in " ".join(headline(shown)).partition("Measured on")[0]
    assert everybody["expected"] == pytest.approx(everybody["observed"], abs=0.03)


def test_a_model_with_noise_has_no_held_out_risks_and_no_epsilon(sites):
    frames = [
        patients(seed).drop(columns=["TD", "WARD"]).rename(columns={"DIED": "GONE"}) for seed in range(3)
    ]
    files = {
        name: [write(sites, f"{name}-noise", frame)] for name, frame in zip(TRAINERS, frames, strict=True)
    }
    train(sites, "noise", files, "--target", "GONE", "--epsilon", "8")

    study = lf.consortium(sites.home("north")).studies["noise"]
    review = study.review_validation(invite=TRAINERS)
    assert "outside the epsilon of 8" in review.brief["What is at risk"]
    name = study.validate(invite=TRAINERS, checked=review.checked).name
    sites.done("north", "study", "approve", name, "--expose", "west", "--yes")
    pseudonyms = write(sites, "pseudonyms", frames[2].assign(unique_id=range(EACH)))
    shown = approve_and_wait(
        sites, name, {"south": ["--expose", "west"], "east": [pseudonyms, "--expose", "west"]}
    )
    assert shown.inputs == {"not held out": 2 * EACH, "perhaps in training": EACH, "all": 3 * EACH}
    assert any("outside the epsilon of 8" in note for note in release_analysis(shown).notes)
