"""A member's metrics on disk: after crashes, damage, restarts, forks and aborted rounds, and when full."""

from __future__ import annotations

import json
import math
import stat

import pytest

from ledgerfed.errors import NewerVersionError
from ledgerfed.store.metrics import METRICS, append_metrics, read_metrics
from ledgerfed.store.round_metrics import EVALUATE, FIT, RoundMetrics, standing
from ledgerfed.tasks.network import metrics
from ledgerfed.tasks.network.clients.learner import Evaluated
from ledgerfed.tasks.network.metrics import MetricsLog


def model(number, branch=0):
    return bytes([branch]) + number.to_bytes(31)


def entry(number, stage=EVALUATE, of=None, **values):
    digest = model(number) if of is None else of
    return RoundMetrics(member=2, round=number, stage=stage, model=digest, examples=9, values=values)


def evaluated(log, number, loss, branch=0):
    log.evaluated(2, number, model(number, branch), Evaluated(loss, 9, {}))


def test_every_line_is_strict_json_and_only_the_owner_reads_it(tmp_path):
    append_metrics(tmp_path, entry(1, **{"a": math.nan, "b": -math.inf, "\ud800\n": 0.1}))
    for line in (tmp_path / METRICS).read_text("ascii").splitlines():
        json.loads(line, parse_constant=pytest.fail)
    assert repr(read_metrics(tmp_path).entries[0].values) == repr(
        {"a": math.nan, "b": -math.inf, "\\ud800\n": 0.1}
    )
    assert stat.S_IMODE((tmp_path / METRICS).stat().st_mode) == 0o600


def test_a_crash_at_any_byte_costs_only_the_line_that_was_being_written(tmp_path):
    first = append_metrics(tmp_path, entry(1, loss=1.0))
    append_metrics(tmp_path, entry(2, loss=2.0))
    whole = (tmp_path / METRICS).read_bytes()
    for cut in (0, 5, first, first + 1, first + 40, len(whole) - 1):
        (tmp_path / METRICS).write_bytes(whole[:cut])
        append_metrics(tmp_path, entry(3, loss=3.0))
        stored = read_metrics(tmp_path)
        assert ([one.round for one in stored.entries], stored.notes) == ([1, 3] if cut >= first else [3], ())
        assert (tmp_path / METRICS).read_bytes().startswith(b'{"format"')


@pytest.mark.parametrize("line", [b"\0\0\0", b"[]", b"7", b'"format"', b'{"round": 1}', b"\xff", b"[" * 9999])
def test_a_damaged_line_is_named_and_the_others_are_read(tmp_path, line):
    append_metrics(tmp_path, entry(1, loss=1.0))
    with (tmp_path / METRICS).open("ab") as file:
        file.write(line + b"\n")
    append_metrics(tmp_path, entry(2, loss=2.0))
    stored = read_metrics(tmp_path)
    assert [one.round for one in stored.entries] == [1, 2]
    assert stored.notes == ("metrics.jsonl is damaged in line 3; the rest is shown",)


def test_the_end_of_a_file_gives_its_whole_lines(tmp_path):
    sizes = [append_metrics(tmp_path, entry(number, loss=1.0)) for number in (1, 2, 3)]
    for more, rounds in ((-1, [3]), (0, [2, 3]), (1, [2, 3]), (10**6, [1, 2, 3])):
        stored = read_metrics(tmp_path, last_bytes=sizes[2] - sizes[0] + more)
        assert ([one.round for one in stored.entries], stored.notes) == (rounds, ())


def test_a_later_releases_file_is_left_as_it_is(tmp_path):
    (tmp_path / METRICS).write_bytes(later := b'{"format": "ledgerfed-metrics-2"}\n')
    with pytest.raises(NewerVersionError):
        read_metrics(tmp_path)
    evaluated(log := MetricsLog(tmp_path), 1, 0.5)
    assert (tmp_path / METRICS).read_bytes() == later
    assert log.losses(2, {1: model(1)}) == {1: 0.5}
    assert "upgrade ledgerfed" in log.new_notes()[0]


def test_a_disk_that_refuses_is_said_once_and_the_losses_stay_known(tmp_path):
    log = MetricsLog(tmp_path / "gone")
    for number in (1, 2):
        evaluated(log, number, 1 / number)
    assert ["cannot be written" in note for note in log.new_notes()] == [True]
    assert log.new_notes() == []
    assert log.losses(2, {1: model(1), 2: model(2)}) == {1: 1.0, 2: 0.5}


def test_a_restarted_log_knows_the_losses_of_whichever_branch_stands(tmp_path):
    log = MetricsLog(tmp_path)
    for number, loss, branch in ((1, 0.9, 0), (2, 0.8, 0), (3, 0.7, 0), (2, 0.5, 1), (1, 0.95, 0)):
        evaluated(log, number, loss, branch)
    again = MetricsLog(tmp_path)
    assert again.losses(2, {1: model(1), 2: model(2, 1)}) == {1: 0.95, 2: 0.5}
    assert again.losses(2, {number: model(number) for number in (1, 2, 3)}) == {1: 0.95, 2: 0.8, 3: 0.7}
    assert again.losses(0, {1: model(1)}) == {}


def test_an_aborted_round_has_its_training_and_a_fallen_branch_has_nothing():
    fallen = [entry(2, of=model(2, 1)), entry(3, FIT, model(2, 1)), entry(4, of=model(4, 1))]
    kept = [entry(1, FIT, model(0)), entry(1), entry(2, FIT, model(1)), entry(3, FIT, model(1)), entry(3)]
    assert standing([*reversed(kept), *fallen], model(0), {1: model(1), 3: model(3)}) == kept


def test_a_full_file_keeps_the_first_the_best_and_the_newest_rounds(tmp_path, monkeypatch):
    monkeypatch.setattr(metrics, "MOST_BYTES", 4000)
    log = MetricsLog(tmp_path)
    for number in range(1, 81):
        evaluated(log, number, abs(number - 6.0))
        assert (tmp_path / METRICS).stat().st_size <= 4000
    rounds = [one.round for one in read_metrics(tmp_path).entries]
    assert {1, 6, *range(72, 81)} <= {*rounds}
    assert [*log.losses(2, {number: model(number) for number in range(81)})] == rounds
    assert ["is full" in note for note in log.new_notes()] == [True]
