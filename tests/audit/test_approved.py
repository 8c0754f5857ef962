"""Both verifiers compare what a study ran with the plan and the privacy mode that its members signed."""

import json
from dataclasses import replace
from pathlib import Path

import pytest
from support.federations.site_studies import patients
from support.histories.chartered import PROPOSAL, StudyWalk, answer, charter_of, signed_proposal
from support.histories.plan_walk import plan_config
from support.histories.second_verifier import second_verifier
from support.statistics.shown_studies import COLUMNS, TABLE_ONE

from ledgerfed.audit.approved import require_as_approved
from ledgerfed.audit.claims import CHARTER, Standing
from ledgerfed.errors import VerificationError
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.task import task_named
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.charter import Charter
from ledgerfed.protocol.task import STATISTICS, TaskId
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.sdk.functions import init
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.settings import StatisticsSettings

APPROVED = make_plan([TABLE_ONE], COLUMNS)
SERIES = Path(__file__).parents[2] / "docs" / "tutorial" / "south.csv"


def report_on(verify, plan, *, hidden):
    """Return the audit of a study whose members have approved APPROVED under secure aggregation."""
    settings = StatisticsSettings(name="plants", members=4, privacy=SecureSettings(), plan=APPROVED)
    text = canonical_json(settings.document()).decode()
    proposal, stakes = (
        replace(PROPOSAL, name="plants", task=STATISTICS, settings=text),
        [DeclaredSize(128)] * 4,
    )
    approvals = tuple(answer(k, proposal=proposal, stake=stake) for k, stake in enumerate(stakes))
    config = plan_config(hidden=hidden, basis=plan.to_bytes(), stakes=stakes, task=TaskId(STATISTICS, "1"))
    return verify(StudyWalk(Charter(signed_proposal(proposal), approvals), config).history())


def test_a_study_that_ran_what_was_approved_has_that_proved(verify):
    claims = report_on(verify, APPROVED, hidden=True).claims
    assert {claim.about: claim.standing for claim in claims}["approved"] is Standing.PROVED


@pytest.mark.threat("A6")
@pytest.mark.parametrize(
    ("plan", "hidden", "words"),
    [
        (APPROVED, False, "another privacy mode"),
        (replace(APPROVED, min_cell=0), True, "another plan than"),
        (make_plan([TABLE_ONE | {"columns": ["stay"]}], COLUMNS), False, "another plan and privacy mode"),
    ],
)
def test_another_plan_or_privacy_mode_is_refused(verify, plan, hidden, words):
    failure = report_on(verify, plan, hidden=hidden).failure
    assert (failure.number, words in failure.found) == (CHARTER, True)


@pytest.mark.parametrize(
    "changed", [{"flags": []}, {"target": "fares"}, {"min_series": 3}, {"columns": 7}], ids=str
)
def test_a_forecast_reads_only_what_was_approved(verify, changed):
    settings = canonical_json(json.loads(PROPOSAL.settings) | changed).decode()
    assert (
        verify(StudyWalk(charter_of(replace(PROPOSAL, settings=settings))).history()).failure.number
        == CHARTER
    )


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(
    "keywords",
    [
        {"target": "visits", "country": "DE", "privacy": "secure-sum"},
        {"task": "risk", "target": "dead", "publish_units": True},
        {"task": "risk", "target": "dead", "privacy": "secure-sum"},
        {"task": "risk", "target": "dead", "epsilon": 4},
    ],
    ids=str,
)
def test_real_settings_agree_with_their_configuration_and_another_epsilon_does_not(tmp_path, keywords):
    table = patients(tmp_path / "patients.csv", range(120)) if "task" in keywords else SERIES
    init(table, file=tmp_path / "federation.toml", members=5, **keywords)
    founder = read_founder(tmp_path / "federation.toml")
    settings = (
        task_named(founder.task_name).found(tmp_path, founder, CallbackReporter(lambda _: None)).decisions
    )
    config, second = settings.configuration(4, 0.25), second_verifier()
    other = settings.document() | {"privacy": SecureSettings(epsilon="1").document()}
    for document, holds in ((settings.document(), True), (other, False)):
        proposal = replace(PROPOSAL, settings=canonical_json(document).decode())
        given = second.document(config.to_bytes()), second.document(canonical_json(document))
        if holds:
            require_as_approved(proposal, config)
            second.check_approved(*given)
            continue
        with pytest.raises(VerificationError, match="another privacy mode"):
            require_as_approved(proposal, config)
        with pytest.raises(ValueError, match="approved"):
            second.check_approved(*given)
