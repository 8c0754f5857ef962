"""Any executor gives the results that the calling thread gives."""

import json
import os
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.forecast.daily_series import NAMES, daily

import ledgerfed as lf
from ledgerfed.cli.app import run
from ledgerfed.cli.jobs import default_jobs, pool
from ledgerfed.errors import InvalidValueError, LedgerFedError
from ledgerfed.tasks.forecast.model import predict
from ledgerfed.tasks.forecast.model.parallel import each
from ledgerfed.tasks.forecast.model.plugins import VARIABLE

TABLE = daily(60, NAMES[:4])


def results(executor):
    fed = lf.simulate(TABLE, 2, rounds=1, executor=executor, privacy="open")
    frames = fed.forecast(level=[80]), fed.compare(), fed.cross_validation(n_windows=1)
    return fed.model, [frame.to_dict("list") for frame in frames]


@pytest.fixture(scope="module")
def expected():
    return results(None)


@pytest.mark.slow
def test_threads_do_the_work_and_give_the_same_bits(expected):
    class Counting(ThreadPoolExecutor):
        chunks = 0

        def submit(self, *arguments):
            self.chunks += 1
            return super().submit(*arguments)

    with Counting(3) as threads:
        assert results(threads) == expected
    assert threads.chunks == 4 * 5  # two fits, the forecast, the backtest and a window


def test_chunks_keep_the_order():
    with ThreadPoolExecutor(3) as threads:
        assert list(each(str, range(2001), threads)) == [str(number) for number in range(2001)]


@pytest.mark.slow
def test_processes_give_the_same_bits_also_with_a_model_of_ones_own(expected, tmp_path, monkeypatch):
    (tmp_path / "own.py").write_text("def forecast(df, h, X_df):\n    return [df.y.max()] * h\n")
    with pool(2) as processes:
        assert results(processes) == expected
        monkeypatch.setenv(VARIABLE, str(tmp_path / "own.py"))
        assert results(processes) == results(None) != expected


@pytest.mark.slow
def test_dask_gives_the_same_bits(expected):
    from distributed import Client

    with Client(n_workers=1, threads_per_worker=2, host="127.0.0.1", dashboard_address=None) as client:
        assert results(client.get_executor()) == expected


def test_a_worker_that_dies_is_one_line():
    with pool(2) as processes, pytest.raises(LedgerFedError, match="a worker has died"):
        list(each(os._exit, [1], processes))


@pytest.mark.slow
def test_the_command_prints_the_same_with_two_jobs(tmp_path, capsys):
    daily(60).assign(firm=lambda df: df.unique_id.str[-1]).to_csv(tmp_path / "shops.csv", index=False)
    printed = []
    for jobs in ("1", "2"):
        assert (
            run(["simulate", str(tmp_path / "shops.csv"), "--member-col", "firm", "--jobs", jobs, "--json"])
            == 0
        )
        printed.append(json.loads(capsys.readouterr().out))
    assert printed[0] == printed[1]
    assert [row["firm"] for row in printed[0]["errors"]] == ["d", "h", "r", "t", "w"]
    assert list(printed[0]["forecasts"])[:3] == ["firm", "unique_id", "ds"]


def test_a_small_table_starts_no_process():
    assert default_jobs(199) == 1


def test_what_is_no_executor_is_named():
    with pytest.raises(InvalidValueError, match=r"get_executor\(\), got int"):
        lf.simulate(TABLE, 2, executor=4, privacy="open")


@pytest.mark.slow
def test_a_series_that_fails_in_an_unforeseen_way_does_not_stop_the_others(monkeypatch):
    forecast = predict.forecast
    monkeypatch.setattr(
        predict, "forecast", lambda p, *rest: 1 / 0 if p.name == "far" else forecast(p, *rest)
    )
    found = lf.simulate(TABLE, 2, rounds=1, privacy="open").forecasts()
    assert [forecast.series for forecast in found.found] == ["east", "high", "low"]
    assert found.notes[0].startswith("no forecast: 'far' failed with ZeroDivisionError")
