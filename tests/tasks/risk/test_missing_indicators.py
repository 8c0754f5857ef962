"""Attributes that are often missing get an indicator; all data are generated."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
RNG = np.random.default_rng(0)
IDS, SKIPPED = np.arange(400), RNG.random(400) < 0.4
WHOLE = pd.DataFrame({"unique_id": IDS, "age": RNG.normal(60, 9, 400), "gait": RNG.normal(3, 0.5, 400)})
GAPS = WHOLE.assign(gait=WHOLE.gait.mask(SKIPPED))
OUTCOMES = pd.DataFrame({"unique_id": IDS, "y": (RNG.random(400) < 0.1 + 0.6 * SKIPPED) * 1})


def has_indicator(table, **options):
    basis, _ = propose_basis(RiskData(OUTCOMES, {"a": table}), RiskOptions(**options))
    return "gait=missing" in [column.feature for column in basis.columns]


def test_an_empty_cell_is_a_reason_and_a_lacking_column_is_not():
    fed, cases = (
        lf.simulate_risk(OUTCOMES.assign(member=IDS % 2), {"a": GAPS}, privacy="open"),
        OUTCOMES[["unique_id"]],
    )
    found = fed.predict(cases)
    assert found.risk[SKIPPED].mean() > 0.6 > 0.2 > found.risk[~SKIPPED].mean()
    assert found.reasons[SKIPPED].str.startswith("gait is missing (+").all()
    assert not fed.predict(cases, {"a": GAPS.drop(columns="gait")}).reasons.str.contains("gait").any()


def test_there_is_none_for_rare_gaps_a_plain_model_units_by_hand_or_an_empty_list():
    assert has_indicator(GAPS)
    assert not has_indicator(WHOLE.assign(gait=WHOLE.gait.mask(IDS < 30)))
    assert not has_indicator(GAPS, ridge=0)
    assert not has_indicator(GAPS, units={"a": {"gait": (3, 1)}})
    assert not has_indicator(GAPS, encoders={"a": {"indicators": []}})


def test_a_proposer_names_an_attribute_that_only_its_partners_miss():
    assert has_indicator(WHOLE, encoders={"a": {"indicators": ["gait"]}})
    with pytest.raises(InvalidValueError, match=r"indicators.*gate"):
        has_indicator(WHOLE, encoders={"a": {"indicators": ["gate"]}})
