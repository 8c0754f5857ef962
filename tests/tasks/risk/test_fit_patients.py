"""How often a patient goes into a fit by descent, under any of its names."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from support.risk.risk_sites import cohorts, sites

from ledgerfed.consensus.secure.rules import BatchStart
from ledgerfed.data.modalities.patients.same_ids import plain
from ledgerfed.node.simulation.loop import Until, play_task
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.spent import Span, Spent
from ledgerfed.node.training.sum_task import SumStart, in_doubt
from ledgerfed.protocol.risk.descent import Descent, Stage
from ledgerfed.protocol.sums import Sums
from ledgerfed.tasks.risk.model.secure.descent_task import DescentSums
from ledgerfed.tasks.risk.model.secure.fit_patients import MOST_FITS, FitPatients
from ledgerfed.tasks.risk.simulation.sums import Hidden


def row(parts: str) -> str:
    """Return the name of a row without an id, from a letter for each group of predictors and the outcome."""
    return f"row-{'-'.join(letter * 12 for letter in parts)}-1"


def after(*fits: tuple[str, ...]) -> Spent:
    """Return the journal of a member that had these patients in its fits."""
    spent = Spent()
    for number, present in enumerate(fits, 1):
        spent = spent.plus(FitPatients(present, spent, number).spends())
    return spent


@pytest.mark.parametrize(
    "names",
    [
        ["P007", "p7", "P07", "p7", "P7", "p007", "P0007"],
        [*map(row, ("aaaaa", "baaaa", "bbaaa", "bbbaa", "bbbba", "bbbbb", "cbbbb"))],
        ["P7", "P7", "P7", *[row("aaaaa")] * 4],
    ],
)
def test_a_patient_is_retired_after_its_last_fit_whatever_it_was_called(names):
    fits = [(name,) for name in names]
    assert not FitPatients(fits[-2], after(*fits[:-2]), MOST_FITS).retired
    assert FitPatients(fits[-1], after(*fits[:-1]), MOST_FITS + 1).retired == fits[-1]


def test_rows_without_ids_enter_a_refit_and_a_new_one_has_no_uses():
    old, new = (row("aaaaa"), row("bbbbb")), row("ccccc")
    assert FitPatients(old, after(old), 2).chosen == old
    assert FitPatients((old[0], new), after(*[old] * MOST_FITS), MOST_FITS + 1).chosen == (new,)


@pytest.fixture(scope="module")
def member():
    basis, own = cohorts(*sites(4, 40), nonlinear=False)
    config = Hidden().configuration(basis, dict(zip("abcd", own, strict=True)))
    config = replace(config, privacy=replace(config.privacy, shared_units=False))

    def start(fit, stage, spent):
        sums = Sums(opened=1, descent=Descent(fit, config.hash(), stage, members=(0, 1, 2)))
        return SumStart(BatchStart(config, config.genesis_model(), sums), (), 0, spent)

    return DescentSums(lambda: own[0], basis, b"secret"), start


@pytest.mark.parametrize(("retired", "joins"), [(20, True), (21, False)])
def test_a_member_with_most_patients_retired_joins_no_refit(member, retired, joins):
    task, start = member
    spent = Spent().plus(Span(one, 1, MOST_FITS) for one in task.read().patients[:retired])
    why = task.lacks(start(MOST_FITS, Stage.DONE, spent))
    assert why is None if joins else f"21 of 40 units have been in {MOST_FITS} fits" in why


def test_a_journal_in_doubt_leaves_the_fit_under_way_and_joins_until_the_limit(member):
    task, start = member

    def restored(fit, stage):
        return Spent().plus(in_doubt(start(fit, stage, Spent()).before, task.everything()))

    assert "cannot tell who is in the fit" in task.lacks(start(2, Stage.STEP, restored(2, Stage.STEP)))
    assert task.summand(start(2, Stage.DONE, restored(2, Stage.STEP))).cases == 40
    assert task.lacks(start(MOST_FITS - 1, Stage.DONE, restored(MOST_FITS - 1, Stage.DONE))) is None
    assert "40 of 40 units" in task.lacks(start(MOST_FITS, Stage.DONE, restored(MOST_FITS, Stage.DONE)))


@pytest.fixture(scope="module")
def midway():
    """Return a basis, a member's cohort, and what it knew in two consecutive steps of a simulated fit."""
    basis, own = cohorts(*sites(4, 40), nonlinear=False)
    config = Hidden().configuration(basis, dict(zip("abcd", own, strict=True)))
    steps = []

    class Watched(DescentSums):
        def summand(self, start):
            descent = start.before.sums.descent
            if start.index == 0 and descent and descent.stage is Stage.STEP:
                steps.append(start)
            return super().summand(start)

    tasks = [Watched(lambda cohort=cohort: cohort, basis, b"secret") for cohort in own]
    play_task(SumRun(config, tasks), Until(rounds=8), lambda *_: None)
    return basis, own[0], steps[0], steps[1]


def answer(basis, cohort, start):
    """Return the answer of a member that has kept nothing from earlier sums."""
    return DescentSums(lambda: cohort, basis, b"secret").summand(start).values


def test_a_withdrawal_in_the_middle_of_a_fit_takes_effect_in_the_next_sum(midway):
    basis, cohort, first, second = midway
    files = [cohort]
    task = DescentSums(lambda: files[-1], basis, b"secret")
    task.summand(first)

    files.append(cohort[np.arange(40) != np.argmax(cohort.y)])
    assert task.summand(second).values == answer(basis, files[-1], second) != answer(basis, cohort, second)

    min_cases = second.before.privacy.min_cases
    files.append(cohort[np.arange(40) < min_cases - 1])
    assert f"may be used, and a fit needs {min_cases}" in task.lacks(second)


def test_a_doubt_in_the_middle_of_a_fit_takes_effect_in_the_next_sum(midway):
    basis, cohort, first, second = midway
    task = DescentSums(lambda: cohort, basis, b"secret")
    task.summand(first)

    def in_doubt_with(spans):
        return replace(second, spent=Spent(spans).plus(in_doubt(second.before, task.everything())))

    # A journal that has lost one patient's use leaves that patient out.
    lost = plain(cohort.patients[np.argmax(cohort.y)])
    doubted = in_doubt_with({name: spans for name, spans in second.spent.spans.items() if name != lost})
    with_all = answer(basis, cohort, in_doubt_with(second.spent.spans))
    assert task.summand(doubted).values == answer(basis, cohort, doubted) != with_all
    assert "cannot tell who is in the fit" in task.lacks(in_doubt_with({}))
