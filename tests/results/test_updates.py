"""The table of updates says why an update was rejected, and why an admitted one has little weight."""

from types import SimpleNamespace

import pytest

from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.score import ONE
from ledgerfed.results.updates import _explain_verdict

LIGHTER = "passed the checks, but has a reduced weight: "
ERROR = "its squared error on the committee's held-out rows is 75 % above the median update's"


def words(verdict: Verdict, **task: object) -> str:
    forecast = {"message_plan": None, "has_sums": False, "network": None, "risk": None}
    config = SimpleNamespace(gates=SimpleNamespace(regret_scale=ONE // 4), **forecast | task)
    return _explain_verdict(config, verdict, has_left=False)


@pytest.mark.parametrize(
    ("weight", "regret", "expected"),
    [
        (0.95, 0.04, "passed the checks"),
        (0.009, 0.75, f"passed the checks, but has almost no weight: {ERROR}"),
        (0.4, 0.75, LIGHTER + ERROR),
        (0.25, 0.01, LIGHTER + "its member has little reputation, or is late, large or unusual"),
    ],
)
def test_a_small_weight_of_a_forecast_has_its_cause(weight: float, regret: float, expected: str) -> None:
    measures = (("regret", int(regret * ONE)),)
    assert words(Verdict(0, Reason.ADMITTED, weight=int(weight * ONE), measures=measures)) == expected


def test_a_low_score_explains_the_weight_of_a_risk_model_and_not_of_a_network() -> None:
    verdict = Verdict(0, Reason.ADMITTED, score=ONE // 5, weight=ONE // 5, heard=(ONE // 5,))
    assert words(verdict, risk=object()).endswith("its data differ from the others'")
    assert words(verdict, network=object()) == "passed the checks"


def test_an_inconsistent_update_is_not_said_to_be_compared_with_data() -> None:
    verdict = Verdict(0, Reason.INCONSISTENT_INFORMATION)
    assert words(verdict) == "sent an update whose numbers contradict each other"
