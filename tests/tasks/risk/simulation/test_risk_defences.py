"""A risk result says what the defences did to it, from all rows and from the ledger's documents alone."""

from __future__ import annotations

import json
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
import statsmodels.api as sm
from support.risk.replayed import Ledger
from support.risk.risk_sites import sites, trained

from ledgerfed.consensus.gates import decoded
from ledgerfed.data.metrics import expit
from ledgerfed.display.notes import Weight, weight_of
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.risk.newton import Summary, read_summary
from ledgerfed.results.risk.defence_notes import notes_on
from ledgerfed.results.risk.defences import Defences
from ledgerfed.results.risk.odds_ratios import NO_INTERVALS, OWN_INTERVALS
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.model.column_marks import column_marks
from ledgerfed.tasks.risk.model.measures.own_defences import notes_on_own
from ledgerfed.tasks.risk.model.privacy.masking import masked
from ledgerfed.tasks.risk.model.privacy.rare_cases import without_rare
from ledgerfed.tasks.risk.simulation import rounds as risk_rounds

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
EACH, MEMBERS = 120, 4
N = EACH * MEMBERS


def generated(members=MEMBERS, each=EACH):
    """Return outcomes, one table, and a generator for further columns."""
    outcomes, tables = sites(members, each)
    return outcomes, tables["patients"].merge(tables["labs"]), np.random.default_rng(1)


def fit(outcomes, table, **options):
    return trained(outcomes, {"t": table}, **{"nonlinear": False} | options)


def withheld(terms) -> dict[str, str]:
    """Return the reasons by feature, of a frame or of terms; exactly these have no odds ratio."""
    frame = terms if isinstance(terms, pd.DataFrame) else pd.DataFrame([t.document() for t in terms])
    figures = frame[["odds_ratio", "lower", "upper", "std_error"]]
    assert figures.isna().eq(frame.withheld != "", axis=0).all(axis=None)
    return dict(frame.query("withheld != ''")[["feature", "withheld"]].to_numpy())


def note(notes, words: str) -> str:
    (found,) = (line for line in notes if words in line)
    return found


def with_rare_exposure(counts):
    """Return data in which so many cases of each member are exposed, with an odds ratio of 12."""
    outcomes, table, rng = generated(len(counts))
    table["exposed"] = np.concatenate([np.arange(EACH) < count for count in counts]).astype(int)
    odds = outcomes.true / (1 - outcomes.true) * 12.0**table.exposed
    outcomes["y"] = (rng.random(len(table)) < odds / (1 + odds)).astype(int)
    return outcomes, table


@pytest.mark.slow
def test_nothing_is_said_where_nothing_happened():
    fed = fit(*generated()[:2], ridge=0)
    assert fed.notes == ()
    assert notes_on(Ledger(fed).published()) == []
    assert withheld(fed.coefficients()) == {}
    assert (fed.coefficients().shrinkage == 0).all()
    assert fed.cases()[["cases", "sent", "counted"]].eq(EACH).all(axis=None)


@pytest.mark.slow
@pytest.mark.parametrize("ridge", [0, "auto"])
def test_a_column_that_most_members_mask_gets_no_odds_ratio(ridge):
    with pytest.warns(UserWarning, match="no odds ratio for 'exposed'") as warned:
        fed = fit(*with_rare_exposure([12, 4, 4, 4]), ridge=ridge)
    assert len(note([str(warning.message) for warning in warned], "masked")) < 150
    assert "'exposed' (12 of 24 cases, at 3 members)" in note(fed.notes, "is masked")
    assert withheld(fed.coefficients()) == {"exposed": "masked"}
    for rules in (7, None):
        found = Ledger(fed, rules).published()
        assert withheld(found.terms()) == {"exposed": "masked"}
        assert "'exposed' (up to 12 cases, at 3 members)" in note(notes_on(found), "is masked")
    own = notes_on_own(found, fed.trained.cohorts["s1"], 1)
    assert "4 values of 'exposed'" in note(own, "too rare")


@pytest.mark.slow
def test_a_column_with_few_masked_values_is_named_and_keeps_its_odds_ratio():
    fed = fit(*with_rare_exposure([40, 40, 40, 2]))
    assert "2 values of 'exposed'" in note(fed.notes, "masked")
    assert withheld(fed.coefficients()) == withheld(Ledger(fed).published().terms()) == {}


@pytest.mark.slow
def test_masking_is_found_where_some_cases_lack_the_modality():
    outcomes, table = with_rare_exposure([12, 4, 4, 4])
    own = table[["unique_id", "exposed", "age"]][table.index % EACH < 80]
    fed = trained(outcomes, {"t": table.drop(columns=["exposed", "age"]), "own": own}, nonlinear=False)
    assert withheld(Ledger(fed).published().terms()) == {"exposed": "masked"}


@pytest.mark.slow
def test_marks_do_not_tell_a_rare_value_from_none():
    fed = fit(*with_rare_exposure([12, 4, 1, 0]))
    place = [column.feature for column in fed.basis.columns].index("exposed")
    marks = [
        column_marks(masked(own.design, fed.basis), own.rows(fed.basis), fed.basis, 5)[place]
        for own in fed.trained.cohorts.values()
    ]
    assert marks[0] != marks[1] == marks[2] == marks[3]


@pytest.mark.slow
def test_marks_belong_to_rules_7():
    fed = fit(*generated()[:2])
    new, old = Ledger(fed), Ledger(fed, None)
    opening = new.opened.openings[0]
    payload = new.blobs[opening.update_hash]
    assert len(read_summary(payload)[0].marks) == len(fed.basis.columns)
    assert decoded(new.config, opening, payload).reason is None
    assert decoded(old.config, opening, payload).reason is Reason.UNDECODABLE
    assert "marks" not in json.loads(
        read_summary(old.blobs[old.opened.openings[0].update_hash])[0].to_bytes()
    )
    assert Summary.from_bytes(Summary(marks=(1, 63)).to_bytes()).marks == (1, 63)


@pytest.mark.slow
def test_without_a_ridge_rare_cases_are_left_out_so_that_they_bias_no_other_odds_ratio():
    outcomes, table, rng = generated(10, 60)
    table["coma"] = (table.index % 60 < np.where(table.index < 60, 8, 4)).astype(int)
    table["bleed"] = np.maximum(table.coma, rng.random(600) < 0.2).astype(int)
    outcomes["y"] = (rng.random(600) < expit(4 * table.coma - 1)).astype(int)
    table = table[["unique_id", "age", "coma", "bleed"]]
    fed, X = fit(outcomes, table, ridge=0), sm.add_constant(table.drop(columns="unique_id"))
    pooled = sm.Logit(outcomes.y, X).fit(disp=False)
    recoded = sm.Logit(outcomes.y, X.assign(coma=X.coma * (X.index < 60))).fit(disp=False, method="bfgs")
    ours = fed.coefficients().set_index("feature").coefficient.bleed
    assert abs(recoded.params.bleed - pooled.params.bleed) > 2 * pooled.bse.bleed
    assert abs(ours - pooled.params.bleed) < 0.2 * pooled.bse.bleed
    assert note(fed.notes, "left out").startswith("36 cases of 9 members")
    assert fed.cases().iloc[1].tolist() == ["s1", 60, outcomes.y[60:120].sum(), 56, 56, "rare values"]
    assert len(fed.predict(outcomes[["unique_id", "site"]])) == 600
    own, config = fed.trained.cohorts["s1"], risk_configuration("t", fed.basis, 10)
    assert without_rare(own, replace(config, rules=None)) is own
    assert len(without_rare(own[np.arange(60) < 30], config)) == 30  # 4 of 30 are too many to lose


@pytest.mark.slow
def test_members_with_too_few_events_share_one_line_that_names_the_selection():
    outcomes, table, _ = generated(24, 20)
    outcomes["y"] = (outcomes.index % 20 < np.where(outcomes.index < 160, 8, 2)).astype(int)
    fed = fit(outcomes, table[["unique_id", "age"]], ridge=0)
    (line,) = fed.notes
    assert line.startswith("16 of 24 members sent nothing")
    assert "selects on the outcome: 10.0% of their 320 cases have the event, and 40.0% of the others" in line
    assert fed.cases().why.tolist() == [""] * 8 + ["too few events"] * 16
    (public,) = notes_on(Ledger(fed).published())
    assert public.startswith("16 of 24 members sent nothing: member 8, ")
    assert "the model has the event rate of the others" in public


@pytest.mark.slow
def test_weights_and_refusals_are_told_by_member():
    outcomes, table, _ = generated(6)
    outcomes["site"] = np.where(outcomes.index < 520, "large", "s" + (outcomes.index % 5).astype(str))
    fed = fit(outcomes, table)
    old = Ledger(fed, None)
    counted = 520 * old.last.verdicts[0].weight / 65536
    assert counted <= 80
    loss = f"member 0 has 520 cases with the weight of {counted:.0f} (a large member's weight is capped"
    assert loss in note(notes_on(old.published()), "weight")
    fed = fit(*generated(6)[:2], byzantine={"s5": "flip"})
    assert "'s5'" in note(fed.notes, "rejected in round")
    weights = fed.verdicts().groupby("member").weight.last()
    assert fed.cases().counted.tolist() == pytest.approx((EACH * weights).tolist())


@pytest.mark.slow
def test_sums_in_one_pass_say_what_counts_and_what_cannot_be_known():
    outcomes, table, _ = generated(8)
    outcomes["site"] = np.where(outcomes.index < 420, "large", "s" + (outcomes.index % 5).astype(str))
    fed = fit(outcomes, table, privacy="secure-sum", batches=2)
    cases, rounds = fed.cases().set_index("member"), fed.trained.rounds
    assert cases.counted.sum() == pytest.approx(rounds.decided[-1].sums.state[0] / 65536, rel=1e-3)
    assert cases.sent.sum() == rounds.fit.cases < len(outcomes)
    assert "bounds of a sum" in cases.why.large
    assert f"'large' has 420 cases with the weight of {cases.counted.large:.0f}" in note(
        fed.notes, "hidden sums"
    )
    last = fed.trained.secure, fed.basis, rounds.decided[-1], rounds.model
    public = notes_on(Defences.published(*last, {}.__getitem__))
    assert f"count for {cases.counted.sum():.0f}" in note(public, "hidden sums")
    assert note(public, "shared units").startswith(str(len(outcomes) - rounds.fit.cases))
    assert "not known" in note(public, "updates are hidden")
    noisy = fit(outcomes, table, epsilon=3)
    assert [line for line in noisy.notes if "differential privacy" in line and "clipped" in line]
    assert noisy.cases().counted.isna().all()
    assert noisy.coefficients().shrinkage.isna().all()


@pytest.mark.slow
def test_a_descent_says_whom_it_left_out_what_counts_and_where_intervals_come_from():
    outcomes, table, _ = generated(8)
    outcomes["site"] = np.where(outcomes.index < 360, "large", "s" + (outcomes.index % 5).astype(str))
    outcomes.loc[:1, "site"] = "tiny"
    with pytest.warns(UserWarning, match="the test left 's2' out of fit 1.*coded the other way"):
        fed = fit(outcomes, table, privacy="secure-sum", byzantine={"s2": "flip"})
    cases = fed.cases().set_index("member")
    assert cases.counted.to_dict() == {"large": int((120 * 358) ** 0.5), "s2": 0, "tiny": 0} | dict.fromkeys(
        ("s0", "s1", "s3", "s4"), 120
    )
    assert cases.why[["large", "s2", "tiny"]].tolist() == ["size cap", "failed the test", "not in the fit"]
    assert "'large' has 358 cases with the weight of 207" in note(fed.notes, "usual size")
    assert "'tiny'" in note(fed.notes, "ended without 1 of 7 members")
    assert not any("differential privacy" in line or "batch" in line for line in fed.notes)
    assert 0.4 < fed._defences.unclipped < 0.95
    rounds = fed.rounds()
    assert rounds["sum"][:6].tolist() == ["shared units", *["directions", "test"] * 2, "step"]
    assert (rounds.steps.iloc[-1], rounds.converged.sum(), rounds.step.isna().all()) == (16, 1, True)
    levels = fed.verdicts().query("round == 3").set_index("member").agreement.dropna()
    assert levels.s2 < -1 < 0 < levels.drop("s2").min()
    assert fed.coefficients().lower.notna().all()
    assert OWN_INTERVALS in fed.notes
    last = fed.trained.secure, fed.basis, fed.trained.rounds.decided[-1], fed.trained.rounds.model
    public = Defences.published(*last, {}.__getitem__)
    assert [term.odds_ratio for term in public.terms()] == fed.coefficients().odds_ratio.tolist()
    assert np.isnan([term.lower for term in public.terms()]).all()
    assert NO_INTERVALS in notes_on(public)


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"batches": 2}, "needs privacy"),
        ({"batches": 2, "epsilon": 3}, "epsilon sets the sums"),
        *(({"batches": bad, "privacy": "secure-sum"}, "from 1 to 64") for bad in (0, 65, 2.5, True, "2")),
    ],
)
def test_batches_that_cannot_be_are_refused(options, words):
    with pytest.raises(InvalidValueError, match=words):
        fit(*generated()[:2], **options)


@pytest.mark.slow
def test_shrinkage_is_the_share_that_the_ridge_takes_off_an_independent_column():
    outcomes, table, _ = generated()
    plain, shrunk = (fit(outcomes, table[["unique_id", "age"]], ridge=ridge) for ridge in (0, 40))
    one, other = plain.coefficients().iloc[0], shrunk.coefficients().iloc[0]
    assert other.shrinkage == pytest.approx(1 - other.coefficient / one.coefficient, abs=0.05)
    assert f"by about {other.shrinkage:.0%} on the log scale" in note(shrunk.notes, "ridge = 0")


@pytest.mark.slow
def test_cut_values_are_counted_and_a_column_that_is_mostly_cut_gets_no_odds_ratio():
    outcomes, table, rng = generated()
    table.loc[:5, "sodium"], table["age"] = 170, table.age.clip(40, 80)
    table["dose"] = np.where(table.index % 15 == 0, rng.uniform(50, 60, N), 0)
    fed = fit(outcomes, table, units={"t": {"dose": (0, 5), "sodium": (140, 3)}})
    assert "cut 38 values at 4 standard deviations from the mean, in 'dose', 'sodium'" in note(
        fed.notes, "cut"
    )
    found = Ledger(fed).published()
    assert withheld(fed.coefficients()) == withheld(found.terms()) == {"dose": "cut"}
    assert "in 'dose', 'sodium'" in note(notes_on(found), "cut")


def _sign(outcomes, table, rng):
    table["sign"] = outcomes.y * (rng.random(N) < 0.5)
    return {"sign"}, "every case with 'sign' has the event"


def _level(outcomes, table, _):
    outcomes.loc[table.ward == "c", "y"] = 0
    table.loc[table.index % 4 == 0, "ward"] = "a"
    return {"ward=c"}, "no case with 'ward=c' has the event"


def _reference(outcomes, table, _):
    table.loc[table.index % 4 == 0, "ward"] = "a"
    outcomes.loc[table.ward == "a", "y"] = 0
    return {"ward=b", "ward=c"}, "no case at the reference level of 'ward' has the event"


def _threshold(outcomes, table, _):
    outcomes["y"] = (table.age > 65).astype(int)
    return {"age"}, "'age' divides the events from the non-events"


@pytest.mark.slow
@pytest.mark.parametrize("ridge", [0, "auto"])
@pytest.mark.parametrize("separated", [_sign, _level, _reference, _threshold])
def test_separation_is_named_and_gets_no_odds_ratio(separated, ridge):
    outcomes, table, rng = generated()
    columns, words = separated(outcomes, table, rng)
    # A column that divides all outcomes is refused, unless the user says that it is known before.
    fed = fit(outcomes, table, ridge=ridge, encoders={"t": {"known_before": ["age"]}})
    found = Ledger(fed).published()
    for notes, terms in ((fed.notes, fed.coefficients()), (notes_on(found), found.terms())):
        assert words in note(notes, "separation")
        reasons = withheld(terms)
        assert {*reasons.values()} == {"separation"}
        if separated is _threshold and not ridge:  # complete separation leaves no estimate of anything
            assert reasons.keys() >= {column.label for column in fed.basis.columns}
        else:
            assert reasons.keys() - {"intercept"} == columns
            assert ("intercept" in reasons) == (separated is _reference and not ridge)


@pytest.mark.slow
@pytest.mark.parametrize("options", [{"ridge": 0}, {}, {"privacy": "secure-sum"}])
def test_columns_that_separate_only_together_are_named(options):
    outcomes, table, _ = generated()
    outcomes["y"] = ((table.age - 60) / 10 + table.lactate - 8 > 0.5).astype(int)
    fed = fit(outcomes, table, **options)
    assert "'age'" in note(fed.notes, "separation")
    assert withheld(fed.coefficients()).items() >= {"age": "separation", "lactate": "separation"}.items()


@pytest.mark.slow
def test_a_federation_without_marks_finds_separation_without_a_ridge():
    outcomes, table, rng = generated()
    _sign(outcomes, table, rng)
    fed = fit(outcomes, table, ridge=0, site_intercepts=False)
    assert withheld(Ledger(fed, None).published().terms()) == {"sign": "separation"}


@pytest.mark.slow
@pytest.mark.parametrize("options", [{"ridge": 0}, {}, {"site_intercepts": True}, {"privacy": "secure-sum"}])
def test_duplicated_and_collinear_columns_are_named_by_group(options):
    outcomes, table, _ = generated()
    table["months"], table["score"] = (12 * table.age).round(), table.lactate + table.sodium / 3
    fed = fit(outcomes, table, **options)
    results = [(fed.notes, fed.coefficients())]
    if "privacy" not in options:
        results.append((notes_on(found := Ledger(fed).published()), found.terms()))
    for notes, terms in results:
        assert "('age', 'months'), ('lactate', 'sodium', 'score')" in note(notes, "collinear")
        assert withheld(terms) == dict.fromkeys(("age", "months", "lactate", "sodium", "score"), "collinear")


@pytest.mark.slow
def test_many_columns_for_few_cases_are_not_called_collinear():
    outcomes, table, rng = generated(4, 40)
    wide = pd.DataFrame(rng.normal(size=(160, 170))).add_prefix("x").assign(again=lambda t: -t.x7)
    fed = fit(outcomes, wide.assign(unique_id=table.unique_id))
    assert withheld(fed.coefficients()) == {"x7": "collinear", "again": "collinear"}


@pytest.mark.slow
def test_a_fit_that_has_not_converged_and_updates_that_are_missing_are_said(monkeypatch):
    monkeypatch.setattr(risk_rounds, "MOST_ROUNDS", 1)
    with pytest.warns(UserWarning, match="has not converged by round 1"):
        fed = fit(*generated()[:2], ridge=0)

    def missing(digest):
        raise NotFoundError(digest.hex())

    assert "cannot be named" in note(notes_on(Ledger(fed).published(missing)), "not here")


@pytest.mark.slow_after_first
@pytest.mark.parametrize(("each", "weight"), [(5, Weight.ORDINARY), (30, Weight.DECISIVE)])
def test_a_level_without_events_is_no_leak_if_chance_explains_it(each, weight):
    outcomes, table, _ = generated()
    outcomes.loc[outcomes.groupby(["site", "y"]).cumcount() >= 10, "y"] = 0
    table["sign"] = ((outcomes.y == 0) & (outcomes.groupby(["site", "y"]).cumcount() < each)).astype(int)
    said = note(fit(outcomes, table).notes, "no case with 'sign' has the event")
    assert weight_of(said) is weight
    assert ("gives the outcome away" in said) == (weight is Weight.DECISIVE)
