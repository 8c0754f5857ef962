"""The reconstructions of secure_leaks.py, small: they read an update, and less from a sum."""

from __future__ import annotations

from functools import partial

import numpy as np
import pytest
from support.risk.risk_sites import sites

from benchmarks.privacy import secure_leaks as study
from benchmarks.privacy import secure_leaks_risk as risk
from benchmarks.privacy import secure_leaks_series as series
from benchmarks.privacy.secure_leaks_views import Batch, closest, in_memory, on_nodes, shares_in, spellings
from experiments.privacy import newest_value
from ledgerfed.consensus.aggregation.bounded_step import RADIUS


@pytest.fixture(scope="module")
def stations():
    return series.Stations.drawn(4, np.random.default_rng(0))


@pytest.fixture(scope="module")
def recording(stations, tmp_path_factory):
    """The first sum can be opened and is never certified; the last member misses the second."""
    directory = tmp_path_factory.mktemp("nodes")
    return on_nodes(directory, stations.config, stations.tasks(), 2, away={3: [2]}, cut=[1])


@pytest.mark.threat("H1")
@pytest.mark.parametrize("readers", [(), (0,)], ids=["auditor", "f holders"])
def test_a_whole_view_gives_the_sum_less_the_own_updates_and_no_more(recording, readers):
    view = recording.view(readers)

    assert [*shares_in(view, recording.dealt[1], 3)] == [*readers]
    assert closest(recording, 1, view, readers, 3) == recording.batches[1].without(readers)


def test_one_holder_more_reads_the_update_and_so_does_whoever_is_shown_it(recording):
    update = recording.batches[1].of([3])

    assert closest(recording, 1, recording.view((0, 1)), (0, 1), 3) == update
    assert closest(recording, 1, recording.bundle + spellings(update.total)[-1], (), 3) == update


@pytest.mark.threat("H2")
def test_the_values_of_a_sum_that_was_opened_and_not_certified_enter_no_other(recording):
    assert (len(recording.dealt), recording.certified) == (2, 1)
    assert recording.repeated() == 0


def test_the_reader_of_series_makes_the_updates_that_members_make_and_inverts_a_single_one(stations):
    (batch,) = in_memory(stations.config, stations.tasks(), most=1)
    reader = series.Reader(stations, batch)

    sent = np.array([summand.values for summand in batch.summands.values()]) / RADIUS
    assert reader.sent(np.array([*reader.true.values()])) == pytest.approx(sent, abs=1e-5)
    assert np.median([reader.newest(batch.of([member]), member)[1] for member in range(3)]) < 0.02


def test_open_updates_show_a_value_a_day_later(stations):
    assert np.median([newest_value(panel, 100)[0] for panel in stations.panels[:3]]) < 0.05


def test_a_members_only_event_is_read_from_its_update_and_not_from_the_sum():
    outcomes, modalities = sites(members=9, each=100)
    found = risk.Hospitals.dealt(
        risk.surveyed(outcomes[["unique_id", "y"]], modalities), 7, 100, 0, coarse=True
    )
    config = found.configuration()
    _, first = in_memory(config, found.tasks(config), most=2)
    lone, true, usual = study.lone_events(found, first, 6)

    def error(sight):
        return risk.error_of(study.mean_events(lone, sight), true, usual)

    assert np.abs(np.subtract(*risk.lone_in_open(found, 6, min_events=1))).max() < 0.05
    assert error(partial(Batch.of, members=[6])) < 0.05
    assert error(partial(Batch.without, readers=(0, 1))) > 0.8 * risk.error_of(usual[None], true, usual)
