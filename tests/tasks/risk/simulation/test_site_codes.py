"""Levels and outcomes that a site writes with its own codes are refused until read as the others'."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
RANDOM = np.random.default_rng(0)
TRIAL = pd.DataFrame(
    {
        "site": np.repeat([*"ABCD"], 80),
        "arm": RANDOM.choice(["drug", "placebo"], 320, p=[0.6, 0.4]),
        "male": RANDOM.integers(0, 2, 320),
        "age": RANDOM.normal(60, 9, 320).round(),
    }
)
TRIAL["y"] = (RANDOM.random(320) < 0.2 + 0.3 * (TRIAL.arm == "placebo")).astype(int)
AT_B = TRIAL.site == "B"
OTHER = TRIAL.assign(arm=TRIAL.arm.mask(AT_B, TRIAL.arm.str[0].str.upper()), male=TRIAL.male + AT_B)


def fitted(table, **options):
    return lf.simulate_risk(table, member_col="site", **{"privacy": "open", **options})


def coded(fed):
    return [note for note in fed.notes if "other codes" in note]


@pytest.fixture(scope="module")
def clean():
    return fitted(TRIAL)


@pytest.mark.slow
def test_a_site_with_other_codes_is_refused(clean):
    for name in ("arm", "male"):
        with pytest.raises(lf.InvalidValueError, match=f"'{name}' has other codes at 'B' than"):
            fitted(TRIAL.assign(**{name: OTHER[name]}))
    confirmed = {"outcomes": {name: {"unit_confirmed": True} for name in ("arm", "male")}}
    assert coded(fitted(OTHER, columns=confirmed)) == coded(clean) == []


def test_the_sites_settings_give_the_model_of_the_same_codes(clean):
    own = {"arm": {"values": {"d": "drug", "p": "placebo"}}, "male": {"values": {1: 0, 2: 1}}}
    fed = fitted(OTHER, columns={"members": {"B": {"outcomes": own}}})
    assert (fed.model_hash, coded(fed)) == (clean.model_hash, [])
    assert any("'1' read as '0'; '2' read as '1'" in note for note in fed.notes)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(("event", "none"), [("Dead", "Alive"), (2, 1), (1, 2)])
def test_an_outcome_in_other_words_is_refused_until_the_settings_name_the_event(clean, event, none, tmp_path):
    TRIAL.assign(y=np.where(TRIAL.y, event, none)).to_csv(file := tmp_path / "trial.csv", index=False)
    remedy = r"trial\.columns\.toml, with the line outcomes\.y = \{values = \{EVENT = 1, NONE = 0"
    with pytest.raises(lf.InvalidValueError, match=remedy):
        fitted(file)
    (tmp_path / "trial.columns.toml").write_text(f"outcomes.y.values = {{{event} = 1, {none} = 0}}")
    assert fitted(file).model_hash == clean.model_hash


def test_values_are_pairs():
    with pytest.raises(lf.InvalidValueError, match="values says how each is to be read"):
        fitted(TRIAL, columns={"outcomes": {"y": {"values": ["dead"]}}})


def test_a_count_that_is_nearly_always_0_has_no_other_codes_where_it_is_once_2():
    arrears = np.zeros(len(TRIAL), int)
    arrears[[3, 5, 9, 170, 171, 250]], arrears[100] = 1, 2
    assert len(fitted(TRIAL.assign(arrears=arrears)).cases()) == 4
