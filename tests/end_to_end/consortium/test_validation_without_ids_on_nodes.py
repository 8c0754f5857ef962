"""Four real nodes validate a model on new, generated patients; one has ids under `nhc`, and one has none."""

import numpy as np
import pandas as pd
import pytest
from support.federations import consortium

import ledgerfed as lf
from ledgerfed.results.statistics.tables import table_of
from ledgerfed.results.statistics.validation.headline import headline

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]
ID_HEADINGS = {"north": "patient_id", "south": "nhc", "east": "mrn", "west": None}
SURVEYED, LATER = 900, 300


def patients(seed, heading):
    """Return rows of which hardly any repeats among the later ones, while many match a surveyed one."""
    random, count = np.random.default_rng(seed), SURVEYED + LATER
    rows = pd.DataFrame({"age": random.integers(50, 90, count), "school": random.integers(0, 18, count)})
    rows["sex"], rows["insured"] = random.choice(["f", "m"], count), random.choice(["yes", "no"], count)
    rows["y"] = (random.logistic(size=count) < (rows.age - 75) / 10).astype(int)
    if heading:
        rows.insert(0, heading, [f"P{70000 + number}" for number in range(count)])
    return rows


def declare(home, rows):
    rows[:SURVEYED].to_csv(home / "survey.csv", index=False)
    rows[SURVEYED:].to_csv(home / "later.csv", index=False)
    (home / "site.toml").write_text(
        'url = "https://node.example"\ndata.survey.path = "survey.csv"\ndata.later.path = "later.csv"\n'
    )
    for data in lf.consortium(home).datasets.values():
        suggestion = data.suggest_codebook()
        data.confirm(suggestion.entries, id_column=suggestion.id_column or "")


def test_no_new_patient_is_said_to_have_been_in_the_training(tmp_path):
    with consortium.running(tmp_path, tuple(ID_HEADINGS)) as sites:
        for seed, (name, heading) in enumerate(ID_HEADINGS.items()):
            declare(sites.home(name), patients(seed, heading))
        at = {name: lf.consortium(sites.home(name)) for name in ID_HEADINGS}

        def run(study, data):
            notes = {}
            for name in ("south", "east", "west"):
                sites.hear(name, "proposed", study)
                notes[name] = " ".join(at[name].studies[study].review(data).notes)
                at[name].studies[study].approve(data)
            for site in at.values():
                site.studies[study].wait(timeout=600)
            assert [name for name in notes if "nobody can be withdrawn" in notes[name]] == ["west"]

        at["north"].propose("risk", "survey", task="risk", purpose="Why", privacy="open", publish_units=True)
        run("risk", "survey")
        name = at["north"].studies["risk"].validate("later").name
        run(name, "later")
        shown = at["south"].studies[name].open(exact=True).shown()[-1]
        reaches = {one.study: one.reach for one in at["south"].withdraw("P70007", wait=0).studies}

    assert shown.inputs == {"not in training": 3 * LATER, "perhaps in training": LATER, "all": 4 * LATER}
    assert "those who perhaps were are shown apart" in " ".join(headline(shown))
    assert "perhaps in the training" in str(table_of(shown))
    assert reaches["risk"] == "reached"
