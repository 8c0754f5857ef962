"""Rounds without a chain follow the rules of real ones."""

import numpy as np
from support.consensus.dry_runs import dry_rounds
from support.forecast.daily_series import NAMES, daily

from ledgerfed.cli.evaluation.demo import TRANSIT, demo_config
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.regression import model_to_theta
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.regression.random_effects import claimed_share
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.model.training.local import fit_local, prepare, prepare_and_fit
from ledgerfed.tasks.forecast.model.training.update import inform


def test_only_the_committee_scores():
    panels = read_series(daily(90, NAMES[:6]), 1).panels
    basis = shared_columns("y", "", DAY, 89)
    ready = [prepare_and_fit(panel, basis, 1) for panel in panels]
    config = configuration("test", basis, len(panels), committee=4)
    (outcome,) = dry_rounds(config, [prepared for prepared, _ in ready], [local for _, local in ready], {}, 1)
    assert [scorer.index for scorer in outcome.scorers] == [0, 1, 2, 3]
    assert [len(verdict.heard) for verdict in outcome.verdicts] == [3, 3, 3, 3, 4, 4]


def test_a_round_of_honest_members_is_the_fit_that_a_server_with_all_rows_would_make():
    """Least squares on everybody's rows, weighed by what each claims over its noise; integers cost little."""
    panels = load_transit()[:6]
    series = [prepare(panel, TRANSIT.windows(panel), TRANSIT.basis) for panel in panels]
    locals_ = [fit_local(prepared, load_family("arx")) for prepared in series]
    config = demo_config(len(panels))
    (outcome,) = dry_rounds(config, series, locals_, {}, 1)
    base = config.genesis_model()
    rows = [np.eye(TRANSIT.basis.width)], [np.zeros(TRANSIT.basis.width)]  # a model that knows nothing
    for prepared, local, verdict in zip(series, locals_, outcome.verdicts, strict=True):
        info, sample = inform(prepared, local, base), prepared.train.sample()
        weight = verdict.weight / ONE * claimed_share(info, model_to_theta(base)) / info.s2
        for kept, own in zip(rows, sample, strict=True):
            kept.append(np.sqrt(weight) * own)
    everybodys, *_ = np.linalg.lstsq(*map(np.concatenate, rows))
    np.testing.assert_allclose(model_to_theta(outcome.model), everybodys, atol=1e-3)
