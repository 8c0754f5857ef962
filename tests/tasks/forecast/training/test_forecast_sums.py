"""A forecasting member's batches share no value, and their sums make a model."""

from dataclasses import replace

import numpy as np
import pytest

from ledgerfed.consensus.information.stability import is_stable
from ledgerfed.consensus.information.sums import LEAST_SQUARES, plan_of
from ledgerfed.consensus.secure.rules import BatchStart, OpenedTotal
from ledgerfed.data.regression import model_to_precision, model_to_theta
from ledgerfed.data.regression.basis import HELD, PAST, ChannelTerm
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.regression.observed import Observed, with_readings
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import ONE_SECOND
from ledgerfed.data.series.frequency import DAY, HOUR, WEEK, Frequency, Rule
from ledgerfed.data.series.panel import Modality
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.secure_defaults import with_privacy
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.node.simulation.loop import play_task
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.spent import Spent
from ledgerfed.node.training.sum_task import SumStart
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.model import decode_model, encode_model
from ledgerfed.protocol.sums import Sums
from ledgerfed.protocol.versions import RULES_12
from ledgerfed.tasks.forecast.defaults import configuration, forecast_privacy
from ledgerfed.tasks.forecast.model.shared_year import _mean_variation
from ledgerfed.tasks.forecast.model.training.batches import next_batch
from ledgerfed.tasks.forecast.model.training.sums import ForecastSums
from ledgerfed.tasks.forecast.settings import Decisions
from ledgerfed.tasks.forecast.simulation.secure_rounds import ALL_BATCHES, sum_tasks

DAILY, MONTHLY = Frequency(DAY), Frequency(1, Rule.MONTHS)
HISTORIES = {
    "hours": (Frequency(HOUR), 1300),
    "quarters of an hour": (Frequency(900), 2200),
    "days": (DAILY, 400),
    "business days": (Frequency(1, Rule.BUSINESS_DAYS), 200),
    "weeks": (Frequency(WEEK), 130),
    "months": (MONTHLY, 80),
    "counted rows": (Frequency(1, Rule.STEPS), 100),
}


def series(frequency, rows, seed=0, first="2020-01-06", stays=0.7):
    """Return a generated autoregression of order one around 20."""
    values = np.random.default_rng(seed).standard_normal(rows)
    for row in range(1, rows):
        values[row] += stays * values[row - 1]
    first = "2020-01-01" if frequency == MONTHLY and first == "2020-01-06" else first
    times = frequency.grid(np.array([first], "datetime64[s]"), np.arange(rows))
    return Panel(f"s{seed}", frequency.period, times, 20 + values, "y", "", rule=frequency.rule)


def federation(frequency, rows, members=4, **columns):
    basis = shared_columns("y", "", frequency, rows, **columns)
    return basis, with_privacy(configuration("sums", basis, members), forecast_privacy(basis, rows))


def start(config, spent=(), opened=0):
    before = BatchStart(config, config.genesis_model(), Sums(opened=opened))
    return SumStart(before, LEAST_SQUARES.blocks(before), 0, Spent().plus(spent))


def summands(panels, config):
    """Return all of a member's updates, each at the first model."""
    task, found = ForecastSums(lambda: panels), []
    while not task.lacks(now := start(config, [one.spends[0] for one in found], len(found))):
        found.append(task.summand(now))
    return found


def changed(panel, row):
    return replace(panel, target=panel.target + 5 * (np.arange(len(panel)) == row))


def touched(before, after):
    return [k for k, (a, b) in enumerate(zip(before, after, strict=True)) if a.values != b.values]


@pytest.mark.ci
@pytest.mark.threat("H2")
@pytest.mark.parametrize("name", HISTORIES)
def test_a_value_changes_one_update_at_most_and_lies_in_its_span(name):
    frequency, rows = HISTORIES[name]
    _, config = federation(frequency, rows, logarithm=True)
    config = replace(config, privacy=replace(config.privacy, rows=rows // 8, min_cases=3))
    panel = series(frequency, rows)
    panel = replace(panel, target=np.where(np.arange(rows) % 23 == 11, np.nan, panel.target))
    sent, seconds = summands([panel], config), panel.times.astype(np.int64)
    assert len(sent) > 1
    border = int(np.searchsorted(seconds, sent[1].spends[0].first))
    for row in (0, border - 30, *range(border - 3, border + 2), rows - 1):
        for k in (found := touched(sent, summands([changed(panel, row % rows)], config))):
            assert sent[k].spends[0].first <= seconds[row] <= sent[k].spends[0].last
        assert len(found) <= 1
    known = border + 1 + int(np.isnan(panel.target[border + 1]))
    assert touched(sent, summands([changed(panel, known)], config)) == [1]


@pytest.mark.threat("H2")
def test_covariates_that_are_held_or_look_back_bring_no_value_into_a_later_batch():
    window = Encoding("log", "window", {"window": "10 days", "delay": ""})
    observed = [Observed("rare", (1, 3)), Observed("mean", (1,), "log")]
    known = [ChannelTerm("known", ("price",), 0, HELD)]
    _, config = federation(DAILY, 300, known_ahead=known, observed=observed, encodings=[window])
    plain, rng = series(DAILY, 300), np.random.default_rng(1)

    def member(raw):
        panel = replace(
            plain, modalities=(Modality("known", ("price",), plain.times[::9], raw[::9, :1], True),)
        )
        rare = np.where(np.arange(300) % 9 == 0, raw[:, 1], np.nan)
        panel = with_readings(panel, PAST, ["rare"], rare[:, None])
        return [with_readings(panel, "log", ["mean"], np.convolve(raw[:, 2], np.ones(10))[:300, None])]

    raw = rng.standard_normal((300, 3))
    sent = summands(member(raw), config)
    old = plain.times.astype(np.int64) < sent[1].spends[0].first
    for column in range(3):
        other = raw.copy()
        other[old, column] = rng.standard_normal(old.sum())
        assert touched(sent, summands(member(other), config)) == [0]


@pytest.mark.parametrize("encoding", [Encoding("log", "window", {"window": ""}), Encoding("log", "plugin")])
def test_a_modality_whose_features_may_reach_back_without_limit_is_not_sent(encoding):
    _, config = federation(DAILY, 200, observed=[Observed("mean", (1,), "log")], encodings=[encoding])
    plain = series(DAILY, 200)
    with_it = with_readings(plain, "log", ["mean"], plain.target[:, None])
    assert summands([with_it], config) == summands([plain], config) != []


@pytest.mark.threat("H2")
@pytest.mark.parametrize("name", ["hours", "days", "months"])
def test_corrected_renamed_added_and_redated_series_bring_no_old_value_back(name):
    frequency, rows = HISTORIES[name]
    basis, config = federation(frequency, rows)
    longer = series(frequency, 2 * rows)
    spent = Spent().plus(one.spends[0] for one in summands([longer.head(rows)], config))
    later = {"hours": 26 * HOUR, "days": DAY, "months": 27 * DAY}[name]
    moved = replace(changed(longer, 3), name="renamed", times=longer.times + later * ONE_SECOND)
    with pytest.raises(InvalidValueError, match="there are 0; the next is complete with the row of 20"):
        next_batch([moved.head(rows), series(frequency, rows, 1)], basis, config.privacy, spent, 4)
    (new,) = next_batch([moved], basis, config.privacy, spent, 4).series
    assert new.times[0] > moved.times[rows - 1]


@pytest.mark.parametrize("name", ["hours", "days", "weeks", "months"])
@pytest.mark.parametrize("new", [0, 5])
def test_a_member_has_its_next_batch_with_the_row_that_it_was_told(name, new):
    frequency, rows = HISTORIES[name]
    (_, config), whole = federation(frequency, rows), series(frequency, 2 * rows)
    now = start(config, [one.spends[0] for one in summands([whole.head(rows)], config)], 4)

    def lacks(stop):
        return ForecastSums(lambda: [whole.head(stop)]).lacks(now)

    told = lacks(rows + new).split("the row of ")[1].split()[0]
    stop = int(np.searchsorted(whole.times, np.datetime64(told))) + 1
    assert lacks(stop - 1)
    assert lacks(stop) is None


@pytest.mark.threat("H3")
def test_a_batch_has_min_series_that_vary():
    _, config = federation(DAILY, 200)
    config, flat = replace(config, min_series=3), replace(series(DAILY, 200), target=np.ones(200))
    few = [series(DAILY, 200, 1), series(DAILY, 200, 2), flat, series(DAILY, 10, 3)]
    assert ForecastSums(lambda: few).lacks(start(config)).startswith("2 series with")
    assert len(summands([*few, series(DAILY, 200, 4)], config)) > 1
    assert "no series has rows enough" in ForecastSums(tuple).lacks(start(config))


def test_after_a_lost_journal_everything_up_to_the_newest_value_is_spent():
    _, config = federation(DAILY, 200)
    task = ForecastSums(lambda: [series(DAILY, 100), series(DAILY, 200, 1)])
    assert task.lacks(start(config)) is None
    assert "there are 0" in task.lacks(start(config, task.everything()))


def trained(config, members):
    run = SumRun(config, sum_tasks(members, {}))
    assert play_task(run, ALL_BATCHES, lambda *_: None).decided
    return run


@pytest.mark.parametrize("rows", [100, 600])
def test_the_sums_find_the_members_autoregression_with_its_precision(rows):
    steps = Frequency(1, Rule.STEPS)
    _, config = federation(steps, rows)
    config = replace(config, privacy=replace(config.privacy, rows=90))
    model = trained(config, [[series(steps, rows, 3 * m + s) for s in range(3)] for m in range(4)]).models[-1]
    assert model_to_theta(model) == pytest.approx([0.7, 0, 0, 0, 0], abs=0.08)
    a_row = model_to_precision(model) / (model.contributors * 8 * 5)
    assert (model.contributors, a_row[0, 0]) == (4, pytest.approx(1 / (1 - 0.7**2), rel=0.2))


@pytest.mark.ci
def test_new_batches_replace_what_old_ones_taught():
    steps = Frequency(1, Rule.STEPS)
    _, config = federation(steps, 4000)
    config = replace(config, privacy=replace(config.privacy, batches=40, rows=90))

    def turning(seed):
        old, new = series(steps, 4000, seed, stays=0.8), series(steps, 4000, seed, stays=0.1)
        return [replace(old, target=np.where(np.arange(4000) < 2800, old.target, new.target))]

    lag = [model_to_theta(m)[0] for m in trained(config, [turning(seed) for seed in range(4)]).models]
    assert lag[28] > 0.7
    assert abs(lag[40] - 0.1) < 0.1


@pytest.mark.parametrize(
    ("frequency", "rows"),
    [(DAILY, 790), (DAILY, 1600), (Frequency(WEEK), 115), (Frequency(1, Rule.BUSINESS_DAYS), 570)],
)
def test_every_day_of_the_year_is_a_target_in_each_batch(frequency, rows):
    basis, config = federation(frequency, rows, yearly=True)
    panels, spent, opened = [series(frequency, rows)], Spent(), 0
    while not ForecastSums(lambda: panels).lacks(start(config, spent.spans.get("", ()), opened)):
        batch = next_batch(panels, basis, config.privacy, spent, opened)
        assert batch.cases >= frequency.year  # its targets are consecutive rows
        spent, opened = spent.plus([batch.span]), opened + 1
    assert opened
    assert config.privacy.rows >= frequency.year  # so also in batches of later rows


def swinging(variation, seed):
    """Return 800 generated days with a yearly wave and this ratio of deviation to root mean square."""
    panel = series(DAILY, 800, seed)
    values = panel.target - 20 + 6 * np.sin(2 * np.pi * np.arange(800) / 365.25)
    return replace(panel, target=values + values.std() * np.sqrt(1 / variation**2 - 1))


@pytest.mark.parametrize("variation", [0.1, 0.3, 0.85])
def test_the_precision_tells_the_members_variation_for_the_yearly_profile(variation):
    basis, config = federation(DAILY, 800, yearly=True)
    model = trained(config, [[swinging(variation, seed)] for seed in range(4)]).models[-1]
    assert _mean_variation(basis, model) == pytest.approx(variation, rel=0.05)


def test_a_short_history_of_days_repeats_less_of_a_holiday_than_under_rules_12():
    days, week = Frequency(DAY), np.resize([10, 10, 10, 10, 10, 0, -3], 77)
    members = [[replace(one, target=one.target + week)] for one in (series(days, 77, m) for m in range(4))]
    basis, config = federation(days, 77)
    earlier = with_privacy(config, forecast_privacy(basis, 77, RULES_12))
    now, before = (
        model_to_theta(trained(terms, members).models[-1])[basis.lags.index(7)] for terms in (config, earlier)
    )
    assert now < before - 0.15  # the true weight of the value a week before is 0


@pytest.mark.parametrize(("step", "rows"), [(DAY, 224), (HOUR, 200)])
def test_other_histories_start_as_under_rules_12(step, rows):
    basis = shared_columns("y", "", step, rows)
    assert forecast_privacy(basis, rows) == forecast_privacy(basis, rows, RULES_12)


def test_a_study_under_rules_12_keeps_the_terms_and_the_update_of_its_release():
    settings = Decisions(
        name="sums", members=4, target="y", unit="", step=DAY, columns=(), flags=(), rows=800, horizon=7,
        every=DAY, yearly=True, privacy=SecureSettings(), rules=12,
    )  # fmt: skip
    config = settings.configuration(4, 1.0)
    assert (config.privacy.rows, sum(config.privacy.start)) == (335, pytest.approx(4_139_612, abs=50))
    values = summands([swinging(0.85, 0)], config)[0].values
    assert values[:3] == pytest.approx((1_432_948, -336_040, -408_245), rel=1e-4)


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.threat("H7")
@pytest.mark.parametrize("lie", ["first", "random", "shrinking", "growing"])
@pytest.mark.parametrize("begins", ["public", "none", "absurd"])
def test_any_bounded_totals_give_a_stable_model_with_a_precision(lie, begins):
    _, config = federation(MONTHLY, 60)
    rng, size = np.random.default_rng(0), len(config.privacy.start)
    absurd = tuple(rng.integers(-(1 << 52), 1 << 52, size).tolist())
    first = {"public": config.privacy.start, "none": (), "absurd": absurd}[begins]
    config = replace(config, privacy=replace(config.privacy, start=first))
    before, on_diagonal = start(config).before, np.eye(5)[np.triu_indices(5)]
    for opened in range(1, 50):
        total = []
        for block in plan_of(before).bounds.blocks:
            shaped = {"first": np.eye(block.size)[0], "shrinking": -on_diagonal, "growing": on_diagonal}
            vector = shaped.get(lie, rng.standard_normal(block.size))[: block.size]
            total += (4 * block.radius * vector / np.linalg.norm(vector)).astype(np.int64).tolist()
        model = LEAST_SQUARES.advance(before, OpenedTotal(tuple(total), 4, (9,) * 4, ((),) * 4)).model
        before = BatchStart(config, decode_model(encode_model(model)), Sums(opened=opened))
        assert is_stable(
            model.theta.values[:4], model.theta.scale, config.lags, config.gates.model_root_bound
        )
        assert np.linalg.cholesky(model_to_precision(model)).diagonal().min() > 0
