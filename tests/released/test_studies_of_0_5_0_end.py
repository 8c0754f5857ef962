"""The studies that 0.5.0 stopped midway end with its results: under today's nodes, and while members upgrade.

Every certified model is the release's, bit for bit, with two exceptions. There it must be near the release's.

- The hospitals of a linked study draw new noise for their replies in every run.
- A node that is restarted for its upgrade drops what rounding has left out of a network's last update.
  On a busy machine, it can also miss one of the network's rounds.
"""

from __future__ import annotations

import numpy as np
import pandas as pd
import pytest
from released.agreement import require_same, require_same_forecast, require_same_statistics, run
from released.clinics import ROUND_SECONDS, TODAY, released, running
from released.plans import FOUNDER
from released.stored_clinics import MIDWAY, MIDWAY_DESCENT, MIDWAY_TRANSFORMER, answers, unpack
from released.stored_midway import (
    DESCENT,
    FORECAST,
    LINKED,
    MEMBERS,
    NETWORK,
    RISK,
    STATISTICS,
    STOPPED_AFTER,
    STUDIES,
    TRANSFORMER,
    await_end,
    end_studies,
    final_answers,
)
from support.harness.waiting import until
from support.histories.second_verifier import refusal

from ledgerfed.audit.trust import TrustInputs

pytestmark = [pytest.mark.integration, pytest.mark.timeout(1800)]

FITTED = 1e-4
"""A member's own models are fitted anew, in floats."""
NOISE_LEVELS = 8
"""Two runs' noisy counts differ by more than so many standard deviations of one in about 1e-8 of runs."""
LEAST_CORRELATION = 0.7
"""Of the scores of two runs of the linked study; it is usually near 0.98."""
ROUNDING = 0.05
"""How far dropped remainders of 8-bit updates may move a network, as a share of its way since round 1."""
MISSED_ROUND = 0.3
"""The same, once a round has gone on without a member that was still starting."""


def certified_models(said):
    return [entry["model_hash"] for entry in said["verify"]["rounds"] if entry["phase"] == "certified"]


def newest_round(node, study):
    """Return the newest certified round that a node has told of, or else that the stored study has."""
    told = (line for line in node.said if (line["event"], line.get("study")) == ("certified", study))
    return max((line["round"] for line in told), default=STOPPED_AFTER.get(study, 1))


def await_further_rounds(node, stored):
    """Wait until a node has a further round of each study that has one left."""
    said, wanted = answers(stored), {}
    for study in STUDIES[stored]:
        last = len(certified_models(said[f"end of {study}"]))
        wanted[study] = min(newest_round(node, study) + 1, last)
    until(
        lambda: all(newest_round(node, study) >= number for study, number in wanted.items()),
        lambda: f"the rounds {wanted}; {node.last_words()}",
        needs=[node.process],
        seconds=ROUND_SECONDS,
        pause=0.05,
    )


def end_while_upgrading(folder, stored, release):
    """South upgrades first, then the founder, then east. The studies certify rounds in between."""
    with running(folder) as clinics:
        if FORECAST in STUDIES[stored]:
            clinics.pass_days(1)
        south = clinics.start("south", TODAY)
        old_nodes = {name: clinics.start(name, release) for name in (FOUNDER, "east")}
        for name, old_node in old_nodes.items():
            await_further_rounds(south, stored)
            clinics.start(name, TODAY).said.extend(old_node.said)  # a node tells of each result once
        for study in STUDIES[stored]:
            await_end(clinics, study)
        clinics.stop()


def require_near_linked_results(found, said):
    """The same patients are linked. The counts and the scores differ only as far as noise explains."""
    assert found["hospital"]["heading"] == said["hospital"]["heading"]
    counts, counts_then = (first_table(answer["service"]).iloc[0] for answer in (found, said))
    assert counts["users"] == counts_then["users"]
    for count in ("linked_patients", "events"):
        noise = counts_then[f"{count}_noise"]
        assert counts[f"{count}_noise"] == noise
        assert abs(counts[count] - counts_then[count]) <= NOISE_LEVELS * noise
    linked_patients = [first_table(answer["hospital"]) for answer in (found, said)]
    new_users = [pd.DataFrame(answer["predict"]["risks"]) for answer in (found, said)]
    for tables in (linked_patients, new_users):
        scores, scores_then = (table.set_index("unique_id")["score"] for table in tables)
        assert set(scores.index) == set(scores_then.index)
        assert scores.corr(scores_then) > LEAST_CORRELATION


def first_table(results):
    table = results["results"][0]
    return pd.DataFrame(table["rows"], columns=table["header"])


def weights(folder, study, number):
    """Return the weights of a network's round, which are all float32, as one vector."""
    file = folder / f"{study}.safetensors"
    run("models", "--export", file, "--round", number, "--study", study, "--dir", folder / "south")
    content = file.read_bytes()
    header_bytes = int.from_bytes(content[:8], "little")
    return np.frombuffer(content[8 + header_bytes :], "<f4")


def require_near_weights(folder, alone, study, rounds):
    """Round 2 comes before the first restart, and is the same. Later ones differ as restarts explain."""
    assert np.array_equal(weights(folder, study, 2), weights(alone, study, 2)), study
    midway, limit = weights(alone, study, 1), ROUNDING
    for entry in rounds[2:]:
        if len(entry["admitted"]) < len(MEMBERS):
            limit = MISSED_ROUND
        expected = weights(alone, study, entry["number"])
        distance = np.linalg.norm(weights(folder, study, entry["number"]) - expected)
        assert distance < limit * np.linalg.norm(expected - midway), (study, entry)


def require_same_results(study, found, said):
    assert certified_models(found) == certified_models(said), study
    if study in (FORECAST, TRANSFORMER):
        require_same_forecast(found["forecast"], said["forecast"])
    elif study == STATISTICS:
        require_same_statistics(found["results"], said["results"])
    elif study in (RISK, DESCENT):
        require_same(found["predict"], said["predict"], FITTED)
    else:
        require_same(found["models"], said["models"])


def require_results_of_the_release(folder, stored, release, *, had_restarts):
    """Require that each ended study has the release's results, and a bundle that both verifiers accept."""
    stored_answers, alone = answers(stored), folder.with_name("alone")
    for study in STUDIES[stored]:
        found, said = final_answers(run, folder, study), stored_answers[f"end of {study}"]
        assert found["verify"]["passed"], study
        assert refusal(folder / f"{study}.zip", TrustInputs()) is None, study
        first_round = stored_answers[f"verify {study}"]["rounds"][0]
        assert found["verify"]["rounds"][0]["transcript"] == first_round["transcript"], study
        assert len(certified_models(found)) == len(certified_models(said)), study
        if study == LINKED:
            require_near_linked_results(found, said)
            continue
        # A site computes its update in floats, whose last digit can differ from the machine that stored the
        # answers, and these hold no weights. In both cases the release's own nodes end the studies here.
        is_restarted_network = had_restarts and study in (NETWORK, TRANSFORMER)
        if is_restarted_network or certified_models(found) != certified_models(said):
            if not alone.exists():
                unpack(alone, stored)
                end_studies(alone, stored, release)
            said = final_answers(release, alone, study)
        if is_restarted_network:
            require_near_weights(folder, alone, study, found["verify"]["rounds"])
        else:
            require_same_results(study, found, said)


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    return released(MIDWAY.release, tmp_path_factory.mktemp("program"))


each_consortium = pytest.mark.parametrize(
    "stored",
    [
        MIDWAY,
        pytest.param(MIDWAY_TRANSFORMER, marks=pytest.mark.torch),
        pytest.param(MIDWAY_DESCENT, marks=pytest.mark.slow),
    ],
    ids=str,
)


@pytest.mark.ci
@each_consortium
def test_todays_nodes_end_the_studies_with_the_results_of_the_release(tmp_path, stored, release):
    folder = tmp_path / "clinics"
    unpack(folder, stored)
    end_studies(folder, stored, TODAY)
    require_results_of_the_release(folder, stored, release, had_restarts=False)


@pytest.mark.slow
@each_consortium
def test_they_end_alike_while_members_upgrade_one_at_a_time(tmp_path, stored, release):
    folder = tmp_path / "clinics"
    unpack(folder, stored)
    end_while_upgrading(folder, stored, release)
    require_results_of_the_release(folder, stored, release, had_restarts=True)
