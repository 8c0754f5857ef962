"""The scheme `sum` gives the same model among nodes as in memory, and its bundle verifies."""

import pytest
from support.histories.second_verifier import verify_bundle
from support.statistics.small_study import small_study, small_totals, study_run, totals_run

from ledgerfed.node.simulation.loop import Until, play_rounds
from ledgerfed.protocol.totals import progress_of


@pytest.mark.slow
@pytest.mark.parametrize("hidden", [True, False])
@pytest.mark.parametrize(("on_chain", "in_memory"), [(small_totals, totals_run), (small_study, study_run)])
def test_nodes_certify_the_model_of_a_run_in_memory(tmp_path_factory, on_chain, in_memory, hidden):
    played = on_chain(tmp_path_factory, hidden=hidden)
    expected = play_rounds(in_memory(hidden=not hidden), Until(spent=True, aborted=True), lambda *_: None)
    assert played.model.hash() == expected.model.hash()
    assert not progress_of(played.model).asks
    assert all(table.get("status", "done") == "done" for table in progress_of(played.model).tables)
    assert verify_bundle(played.bundle).failure is None
