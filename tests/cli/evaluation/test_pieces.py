"""Work in pieces: kept, resumed, the same by however many processes, and what may be torn or killed."""

from __future__ import annotations

import os
import signal
import warnings
from multiprocessing import active_children
from pathlib import Path

import pytest
from support.harness.worker_calls import die_while_answering, threads_of_linear_algebra

from ledgerfed.cli.evaluation.pieces import Piece, compute
from ledgerfed.errors import ConfigurationError

pytestmark = pytest.mark.integration

DOCUMENTS = [{"rows": i, "more": "ü"} for i in range(3)]
PIECES = tuple(Piece(f"piece-{d['rows']}", tuple(d.items()), dict) for d in DOCUMENTS)


def quiet(_: Piece) -> None:
    """Nobody listens."""


def held(directory: Path) -> dict[str, tuple[bytes, int]]:
    """The files of a directory, with the moment when each was written."""
    return {path.name: (path.read_bytes(), path.stat().st_mtime_ns) for path in directory.iterdir()}


@pytest.mark.slow_after_first
@pytest.mark.parametrize("workers", [1, 2])
def test_documents_come_in_the_order_asked_for_and_are_not_computed_again(
    tmp_path: Path, workers: int
) -> None:
    found = compute(PIECES, tmp_path, workers, quiet)
    assert list(found) == list(PIECES)
    assert list(found.values()) == DOCUMENTS
    before = held(tmp_path)
    assert len(before) == len(PIECES)
    assert compute(PIECES, tmp_path, workers, quiet) == found
    assert held(tmp_path) == before


def test_a_run_that_stopped_goes_on_and_ends_alike(tmp_path: Path) -> None:
    class StoppedError(Exception):
        pass

    def stop(_: Piece) -> None:
        raise StoppedError

    with pytest.raises(StoppedError):
        compute(PIECES, tmp_path, 1, stop)
    left = held(tmp_path)
    assert 1 <= len(left) < len(PIECES)
    told: list[Piece] = []
    assert list(compute(PIECES, tmp_path, 1, told.append).values()) == DOCUMENTS
    assert sorted(piece.name for piece in told) == [piece.name for piece in PIECES]
    assert held(tmp_path).items() >= left.items()


def test_a_torn_piece_is_named_and_not_believed(tmp_path: Path) -> None:
    compute(PIECES[:1], tmp_path, 1, quiet)
    (kept,) = tmp_path.iterdir()
    for torn in ('{"rows": [', ""):
        kept.write_text(torn, "utf-8")
        with pytest.raises(ConfigurationError, match=rf"{kept.name}.*delete it, or give --fresh"):
            compute(PIECES[:1], tmp_path, 1, quiet)


def test_pieces_of_another_program_are_not_taken_for_its_own(tmp_path: Path) -> None:
    compute(PIECES[:1], tmp_path, 1, quiet)
    (kept,) = tmp_path.iterdir()
    stem, _, program = kept.stem.rpartition("-")
    assert len(program) == 8
    kept.rename(tmp_path / f"{stem}-00000000.json").write_text('{"rows": "others"}', "utf-8")
    assert list(compute(PIECES[:1], tmp_path, 1, quiet).values()) == DOCUMENTS[:1]


def test_a_worker_computes_on_one_thread(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("OPENBLAS_NUM_THREADS", raising=False)
    piece = Piece("threads", None, threads_of_linear_algebra, independent=True)
    assert compute([piece], tmp_path, 1, quiet) == {piece: {"further threads": 0}}


def test_an_interrupt_ends_the_workers_and_what_is_done_stays(tmp_path: Path) -> None:
    def interrupt(_: Piece) -> None:
        signal.raise_signal(signal.SIGINT)

    slow = Piece("slow", "__import__('time').sleep(600)", eval)
    with pytest.raises(KeyboardInterrupt):
        compute((PIECES[0], slow), tmp_path, 2, interrupt)
    assert not active_children()
    assert [path.name.rpartition("-")[0] for path in tmp_path.iterdir()] == [PIECES[0].name]


def test_a_killed_worker_is_reported_and_what_is_done_stays(tmp_path: Path) -> None:
    def kill(_: Piece) -> None:
        for child in active_children():
            os.kill(child.pid or 0, signal.SIGKILL)

    slow = Piece("slow", "__import__('time').sleep(600)", eval)
    with pytest.raises(ConfigurationError, match=r"a worker process was killed.*fewer --workers"):
        compute((PIECES[0], slow), tmp_path, 1, kill)
    assert [path.name.rpartition("-")[0] for path in tmp_path.iterdir()] == [PIECES[0].name]


@pytest.mark.slow
def test_a_worker_that_dies_in_the_middle_of_its_answer_is_reported(tmp_path: Path) -> None:
    with pytest.raises(ConfigurationError, match="a worker process was killed"):
        compute([Piece("torn", None, die_while_answering, independent=True)], tmp_path, 2, quiet)
    assert not active_children()
    assert not any(tmp_path.iterdir())


def test_a_workers_warning_is_a_note(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    compute([Piece("warned", "a value is masked", warnings.warn, independent=True)], tmp_path, 1, quiet)
    assert capfd.readouterr().err == "note: a value is masked\n"
