"""Methods in a plan: which go together, how a member checks and reads them, and what a successor keeps."""

import tomllib
from dataclasses import replace

import pytest
from support.statistics.method_studies import COLUMNS, COX, CURVES, LINEAR, LOGISTIC, POISSON, TABLE, WEIGHTED

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import read_plan
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.plans.planning import make_plan, require_derivable
from ledgerfed.tasks.statistics.plans.successor import as_written
from ledgerfed.tasks.statistics.settings import analysis_in_words

CODEBOOK = COLUMNS | {
    "grade": {"range": [1, 9], "levels": [*range(1, 10)]},
    "log years": {"range": [-1, 2], "visit": "baseline"},
    "cost": {"range": [0, 5000]},
    "seen": {"date": True},
    "born": {"date": True, "range": [-20_000, 15_000]},
    "old": "age >= 70",
    "band": "cut(age, [18, 60, 100])",
}
GRADES = {"kind": "describe", "columns": ["grade"]}
RANDOM = {"site_effects": "random"}
METHODS = [
    (LOGISTIC, "an intercept for each member"),
    (LOGISTIC | RANDOM, "a random intercept"),
    (LOGISTIC | {"cov_type": "HC0"}, "(HC0)"),
    (LOGISTIC | {"cov_type": "HC1"}, "(HC1)"),
    (LOGISTIC | {"cov_type": "cluster"}, "errors by site"),
    (LOGISTIC | {"heterogeneity": "age"}, "heterogeneity of age between"),
    (LOGISTIC | {"heterogeneity": True, "site_effects": "fixed"}, "heterogeneity of arm[T.treated] and age"),
    (LOGISTIC | {"freq_weights": "w"}, "the frequency weights w"),
    (LINEAR | {"var_weights": "w"}, "the weights w"),
    (LINEAR | {"offset": "log years"}, 'the offset Q("log years")'),
    (POISSON | {"exposure": "years"}, "the offset np.log(years)"),
    (LINEAR | WEIGHTED, "among all from arm ~ age, an intercept for each member, robust errors by row (HC0)"),
    (LINEAR | WEIGHTED | {"estimand": "ATT", "cov_type": "nonrobust"}, "among the treated"),
    (COX | {"strata": ["stage", "band"]}, "stratified by member and stage and band"),
    (COX | {"baseline": "common", "strata": "stage"}, "a common baseline in each stratum of stage"),
    (COX | {"entry": "start"}, "delayed entry at start"),
    (COX | {"weights_col": "w"}, "the weights w"),
    (COX | {"ph_test": True}, "proportional hazards (km)"),
    (COX | {"ph_test": "identity"}, "proportional hazards (identity)"),
    (GRADES | {"categorical": "grade"}, "grade counted by level"),
    (TABLE | {"subset": ["old or dead", "age < 90"]}, "only rows with (old or dead) and age < 90"),
    (TABLE | {"subset": ["(old)or(dead)", "age < 90"]}, "only rows with ((old)or(dead)) and age < 90"),
    (CURVES | {"times": [0, 2.5], "subset": "seen > '2020-01-01'"}, "only rows with seen > '2020-01-01'"),
    (CURVES | {"subset": "born < '2000-01-01'"}, "only rows with born < '2000-01-01'"),
]
EACH_METHOD = pytest.mark.parametrize(("analysis", "words"), METHODS, ids=[words for _, words in METHODS])


@EACH_METHOD
def test_every_method_is_named_to_those_who_approve_it(analysis, words):
    assert words in analysis_in_words(make_plan([analysis], CODEBOOK).analyses[0])


@EACH_METHOD
def test_members_accept_every_method_and_a_successor_keeps_it(analysis, words):
    plan = make_plan([analysis], CODEBOOK, min_sites=3, id_col="", visit_col="event", visit=2)
    require_derivable(read_plan(plan.to_bytes()))
    assert WrittenPlan.taken_from(tomllib.loads(as_written(plan).text())).finished() == plan


MISTAKES = [
    (LOGISTIC | RANDOM | {"cov_type": "HC0"}, "neither weights nor robust errors"),
    (LOGISTIC | RANDOM | {"freq_weights": "w"}, "neither weights nor robust errors"),
    (LOGISTIC | RANDOM | WEIGHTED, "neither weights nor robust errors"),
    (LINEAR | {"freq_weights": "w", "var_weights": "w"}, "freq_weights and var_weights both weight"),
    (COX | WEIGHTED | {"weights_col": "w"}, "weights_col and propensity both weight"),
    (LINEAR | {"var_weights": "y"}, "a weight cannot be negative"),
    (LINEAR | {"estimand": "ATT"}, "add one as propensity"),
    (LINEAR | WEIGHTED | {"estimand": "ATC"}, 'estimand is "ATE" or "ATT"'),
    (LINEAR | {"propensity": "stage ~ age"}, "has two values"),
    (LINEAR | {"cov_type": "HC3"}, "got 'HC3'"),
    (LINEAR | {"site_effects": True}, 'site_effects is "fixed" or "random"'),
    (LOGISTIC | {"exposure": "years"}, "of a Poisson model"),
    (POISSON | {"exposure": "years", "offset": "age"}, "give offset alone"),
    (POISSON | {"offset": "C(stage)"}, "an offset is a number"),
    (POISSON | {"offset": "cost"}, "write np.log(cost)"),
    (LINEAR | {"heterogeneity": "age"}, "which is no term; choose among"),
    (LINEAR | {"heterogeneity": "Intercept"}, "which is no term"),
    (LINEAR | {"strata": "stage"}, "'strata'"),
    (LINEAR | {"ph_test": True}, "'ph_test'"),
    (COX | {"freq_weights": "w"}, "'freq_weights'"),
    (COX | RANDOM, "a Cox model has no intercept"),
    (COX | {"site_effects": "fixed", "baseline": "common"}, "a Cox model has no intercept"),
    (COX | {"strata": "age"}, "strata needs the levels of 'age'"),
    (COX | {"baseline": "common", "strata": "grade"}, "has 9 strata"),
    (COX | {"entry": "y"}, "an entry cannot be negative"),
    (COX | {"ph_test": "log"}, 'ph_test is "km" or "identity"'),
    (LINEAR | {"formula": "y ~ 1", "site_effects": "fixed"}, "has 0 terms"),
    (TABLE | {"categorical": "grade"}, "which is not described"),
    (TABLE | {"subset": [f"age > {k}" for k in range(17)]}, "use at most 16"),
]


@pytest.mark.parametrize(("analysis", "words"), MISTAKES, ids=[words for _, words in MISTAKES])
def test_methods_that_do_not_go_together_get_one_line(analysis, words):
    with pytest.raises(InvalidValueError) as raised:
        make_plan([analysis], CODEBOOK)
    [line] = str(raised.value).splitlines()
    assert words in line


def with_methods(**changes):
    return lambda fit: replace(fit, methods=replace(fit.methods, **changes))


def with_propensity(**changes):
    return lambda fit: replace(fit, propensity=replace(fit.propensity, **changes))


def with_last_term_renamed(fit):
    *others, last = fit.propensity.terms
    return with_propensity(terms=(*others, replace(last, name="y")))(fit)


ALTERED = {
    "frequencies without weights": (LOGISTIC, with_methods(frequencies=True)),
    "an estimand without a propensity": (LOGISTIC, with_methods(estimand="ATT")),
    "site effects beside an intercept": (
        LOGISTIC | {"site_effects": "none"},
        with_methods(site_effects="fixed"),
    ),
    "strata of numbers": (COX, with_methods(strata=("age",))),
    "the offset's range": (
        POISSON | {"exposure": "years"},
        lambda fit: replace(fit, offset=replace(fit.offset, low=0)),
    ),
    "the weights' range": (
        COX | {"weights_col": "w"},
        lambda fit: replace(fit, weights=replace(fit.weights, high=1)),
    ),
    "a model's edges": (COX | {"baseline": "common"}, lambda fit: replace(fit, edges=fit.edges[::2])),
    "edges without a use": (COX, lambda fit: replace(fit, edges=(0, 1))),
    "a curve's edges": (CURVES, lambda curves: replace(curves, edges=(0, 1, *curves.edges[1:]))),
    "the propensity's terms": (LINEAR | WEIGHTED, with_last_term_renamed),
    "the propensity's guards": (LINEAR | WEIGHTED, with_propensity(guards=())),
    "a filter of an unknown column": (LINEAR, lambda fit: replace(fit, subset=("age > 50",))),
}


@pytest.mark.parametrize(("analysis", "alter"), ALTERED.values(), ids=ALTERED)
def test_a_member_refuses_a_plan_that_was_altered(analysis, alter):
    plan = make_plan([analysis], CODEBOOK)
    altered = replace(plan, **{"curves" if plan.curves else "regressions": (alter(plan.analyses[0]),)})
    with pytest.raises(InvalidValueError, match=r"^analysis '\w+': [^\n]+$"):
        require_derivable(altered)
