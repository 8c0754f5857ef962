"""The form's choices give the intended plan, and a plan gives the choices back without a loss."""

import tomllib
from dataclasses import replace

import numpy as np
import pytest
from support.statistics.drafted_plans import CODEBOOK, ODD, RANGES, registry

import ledgerfed as lf
from ledgerfed.sdk.drafting.answers import FormError
from ledgerfed.sdk.drafting.changes import apply_action
from ledgerfed.sdk.drafting.choices import (
    AnalysisChoices,
    ColumnChoices,
    Condition,
    Derivation,
    Event,
    PlanChoices,
    Term,
)
from ledgerfed.sdk.drafting.plan_reading import read_plan
from ledgerfed.sdk.drafting.plan_words import describe_plan
from ledgerfed.sdk.drafting.plan_writing import merge_plan, write_plan
from ledgerfed.sdk.drafting.preview import GENERATED, preview_draft
from ledgerfed.sdk.drafting.questions import CONTROLS, KEEP, KEEP_PATIENTS, LEAVE, METHODS
from ledgerfed.sdk.drafts import FieldError, SavedDraft, offered_settings
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.tasks.statistics.kinds.table import kinds_by_name

DEAD, RELAPSE, SMOKES = Event("status", "dead"), Event("status", "relapse"), Event("smoker", "yes")
AGE, SEX, ARM = Term("age"), Term("sex", reference="female"), Term("arm", reference=ODD)
ADULTS = Condition("age", ">=", "40")
NO_DRUGS = Condition("arm", "not in", levels=("Drugs alone",))
SURVIVAL = {"time": "days", "event": DEAD}
ANALYSES = {
    "describe": {
        "columns": ("sex", "age"),
        "by": "arm",
        "subset": (
            ADULTS,
            Condition("status", "not in", levels=("relapse",)),
            Condition("arm", "in", levels=("Bypass", ODD)),
            Condition("admitted", "<", "2024-01-31"),
            Condition("crp", "present"),
        ),
    },
    "kaplan_meier": {**SURVIVAL, "by": "sex", "times": ("30", "365.5"), "weights_col": "weight"},
    "cumulative_incidence": {
        **{"time": "days", "event": RELAPSE, "competing": DEAD, "by": "smoker", "estimand": "ATT"},
        **{"treatment": SMOKES, "confounders": (AGE, SEX), "confounder_interactions": (("age", "sex"),)},
    },
    "logistic": {
        "outcome": Event("vital", "died"),
        "predictors": (Term("age", "rcs", knots=("35", "50", "65.5", "80")), ARM, SEX, Term("crp", "log")),
        "interactions": (("arm", "sex"),),
        "site_effects": "none",
        "heterogeneity": ("arm",),
        **{"contrasts": "arm", "by": "sex"},
    },
    "linear": {
        **{"outcome": Event("crp"), "outcome_shape": "log", "predictors": (Term("age", "cube"), SEX)},
        **{"interactions": (("age", "sex"),), "site_effects": "random", "offset": "weight"},
    },
    "mmrm": {
        **{"outcome": Event("crp"), "visit": "status", "contrasts": "sex", "covariance": "exchangeable"},
        **{"predictors": (AGE, SEX, Term("status", reference="alive")), "interactions": (("sex", "status"),)},
    },
    "poisson": {
        **{"outcome": Event("admissions"), "exposure": "crp", "predictors": (Term("age", "square"),)},
        **{"freq_weights": "weight", "cov_type": "HC1"},
    },
    "cox": {**SURVIVAL, "predictors": (AGE, ARM), "strata": ("sex",), "entry": "entered", "ph_test": "km"},
    "fine_gray": {
        "time": "days",
        "event": RELAPSE,
        "competing": DEAD,
        "predictors": (SEX,),
        "cov_type": "HC0",
    },
    "validate": {
        **{"outcome": DEAD, "risk": "predicted", "against": "age", "by": "sex", "trained": SMOKES},
        **{"thresholds": ("0.1", "0.25"), "time": "days", "horizon": "900", "competing": RELAPSE},
    },
}
UPLOADED = """\
min_cell = 10
subset = "age >= 18 and (gender == 'F' or bmi > 30)"
cluster_col = "pid"
[columns]
age = {range = [0, 120], unit = "months", skewed = true}
gender = {levels = ["F", "M"]}
grade = {range = [1, 3], levels = [1, 2, 3]}
"body mass" = {range = [10, 60]}
dead = {range = [0, 1]}
bmi = {expression = "Q('body mass') * 1", range = [10, 60], label = "BMI"}
old = "cut(age, [0, 65, 120], right=False)"
[[analysis]]
kind = "glm"
formula = "dead ~ I(age**2) + C(grade, Treatment(2))"
family = "binomial"
[[analysis]]
name = "plain"
kind = "glm"
formula = "dead ~ old * gender + factor(grade) + Q('body mass')"
family = "binomial"
subset = ["20 < bmi < 50", "grade != 3"]
[[analysis]]
kind = "describe"
columns = ["grade", "bmi"]
categorical = ["grade"]
"""


def plan_of(*analyses, **more):
    ranges = {name: ColumnChoices(low=str(low), high=str(high)) for name, (low, high) in RANGES.items()}
    if any(analysis.visit for analysis in analyses):
        more = {"rows": "clustered", "id_col": "patient"} | more
    return PlanChoices(analyses=analyses, **more | {"columns": ranges | more.get("columns", {})})


def analysis_of(method, **changes):
    return AnalysisChoices(method=method, **ANALYSES[method] | changes)


def written(choices, earlier=None):
    return tomllib.loads(toml_text(write_plan(choices, CODEBOOK, earlier)))


def fitted(analysis):
    """Return the result of an analysis on the registry, as the plan's entry has it."""
    document = written(plan_of(analysis))
    [entry] = document["analysis"]
    frame = registry().assign(member=lambda rows: np.arange(len(rows)) % 4)
    study = lf.simulate_statistics(frame, "member", columns=document["columns"])
    return getattr(study, entry.pop("kind"))(**entry)


def test_the_questions_reach_every_kind_and_argument_of_a_plan():
    reached = {}
    for method in METHODS.values():
        keys = {"treatment": "propensity", "predictors": "formula"}
        asked = {keys.get(question.key, question.key) for question in method.questions}
        reached.setdefault(method.fixed["kind"], set()).update(asked, method.fixed)
    unreached = {name: {*kind.keys[name]} - reached[name] for name, kind in kinds_by_name().items()}
    assert {kind: keys for kind, keys in unreached.items() if keys} == {"cox": {"site_effects"}}  # a synonym
    of_rows = {"subset", "id_col", "cluster_col", "visit_col", "visit"}
    assert {question.key for question in (*CONTROLS, KEEP_PATIENTS)} | of_rows == offered_settings(
        "statistics"
    ).keys()


@pytest.mark.parametrize("method", METHODS)
def test_the_choices_come_back_from_their_plan(method):
    analysis = analysis_of(method, name="A, “named”")
    document = written(plan_of(analysis))
    again = read_plan(document, CODEBOOK)
    assert again.analyses == (analysis,)
    assert written(again) == document
    assert all(column.expression for column in again.defined)


@pytest.mark.parametrize(
    "event", [Event("vital", "died"), Event("vital", "survived"), DEAD, Event("smoker", "no")]
)
def test_the_model_has_the_chosen_event_and_reference(event):
    result = fitted(AnalysisChoices(method="logistic", outcome=event, predictors=(ARM,), site_effects="none"))
    rows = registry()
    shares = (rows[event.column] == event.level).groupby(rows["arm"]).mean()
    logits = np.log(shares / (1 - shares))
    expected = [logits[ODD], logits["Drugs alone"] - logits[ODD], logits["Bypass"] - logits[ODD]]
    assert [*result.params] == pytest.approx(expected, abs=1e-5)


def test_repeated_measures_get_a_mean_for_each_group_and_visit_and_need_the_patients_ids():
    analysis = analysis_of("mmrm", predictors=(AGE,), interactions=())
    [entry] = written(plan_of(analysis))["analysis"]
    assert entry["formula"] == "crp ~ age + C(sex) + C(status) + C(sex) * C(status)"
    assert (entry["contrasts"], entry["by"]) == ("sex", "status")
    with pytest.raises(FormError, match="need each visit's row"):
        written(plan_of(analysis, rows=""))


def test_a_condition_keeps_the_rows_of_a_level_with_any_text():
    subset = (ADULTS, Condition("arm", "in", levels=(ODD,)))
    rows = registry().query("age >= 40")
    assert fitted(AnalysisChoices(columns=("age",), subset=subset)).nobs == (rows["arm"] == ODD).sum()


def test_a_linear_model_of_a_level_gives_its_share():
    result = fitted(AnalysisChoices(method="linear", outcome=Event("vital", "survived")))
    assert result.params["Intercept"] == pytest.approx((registry()["vital"] == "survived").mean(), abs=1e-5)


def test_a_plan_has_labels_and_only_the_columns_that_it_uses():
    assert written(plan_of(AnalysisChoices(columns=("age",), by="smoker")))["columns"] == {
        "age": {"range": [18, 100], "label": "Age", "unit": "years"},
        "smoker": {"levels": ["no", "yes"], "label": "Smoker"},
    }


def test_an_analysis_without_a_name_gets_one_that_replaces_no_other():
    table = AnalysisChoices(columns=("sex",))
    first = written(plan_of(table, replace(table, name="Table 1"), table))
    assert [entry["name"] for entry in first["analysis"]] == ["Table 1 (2)", "Table 1", "Table 1 (3)"]
    [added] = written(plan_of(table), merge_plan(first, None))["analysis"]
    assert added["name"] == "Table 1 (4)"


def test_derived_days_and_groups_count_the_right_rows():
    plan = plan_of(derivation=Derivation(start="admitted", end="discharged"))
    plan = replace(
        apply_action(plan, "days", CODEBOOK), derivation=Derivation(number="age", cuts=("50", "70"))
    )
    plan = apply_action(plan, "groups", CODEBOOK)
    table = AnalysisChoices(columns=("days_between",), by="age_group")
    stay = {"days_between": ColumnChoices(low="0", high="60")}
    columns = written(plan_of(table, defined=plan.defined, columns=stay))["columns"]
    rows = registry().assign(member=lambda rows: np.arange(len(rows)) % 4)
    figures = lf.simulate_statistics(rows, columns=columns).describe("days_between", "age_group").table
    middle = rows.query("50 <= age < 70")
    [mean] = figures.query("group == '50 to below 70'")["mean"]
    assert mean == pytest.approx((middle["discharged"] - middle["admitted"]).dt.days.mean(), abs=1e-4)


@pytest.mark.parametrize("codebook", [CODEBOOK, None])
def test_a_plan_that_the_lists_cannot_express_loses_nothing(codebook):
    document = tomllib.loads(UPLOADED)
    choices = read_plan(document, codebook)
    assert [analysis.kept is not None for analysis in choices.analyses] == [True, False, False]
    before, after = (merge_plan(own, None).finished() for own in (document, write_plan(choices, codebook)))
    assert {*after.variables} == {*before.variables}
    assert replace(after, variables=before.variables, regressions=before.regressions) == before
    assert after.regressions[0] == before.regressions[0]
    assert [(fit.subset, len(fit.terms)) for fit in after.regressions] == [
        (fit.subset, len(fit.terms)) for fit in before.regressions
    ]


def test_a_plan_whose_filter_excludes_the_first_level_opens_with_its_true_reference():
    document = written(plan_of(analysis_of("cox", subset=(NO_DRUGS,))))
    document["analysis"][0]["formula"] = "days ~ arm"
    assert read_plan(document, CODEBOOK).analyses[0].predictors == (Term("arm", reference="Bypass"),)


def test_a_column_that_a_kept_part_of_the_plan_uses_keeps_its_unit():
    with pytest.raises(FieldError, match="has numbers in months"):
        apply_action(read_plan(tomllib.loads(UPLOADED), CODEBOOK), "reset:age", CODEBOOK)


@pytest.mark.parametrize("choice", [KEEP, LEAVE])
def test_the_choice_to_keep_all_patients_comes_back_from_its_plan_and_is_told(choice):
    document = written(replace(plan_of(analysis_of("cox")), controls={"keep_patients": choice}))
    whole = merge_plan(document, None)
    assert whole.finished().keep_patients == (choice == KEEP)
    assert read_plan(document, CODEBOOK).controls.get("keep_patients", LEAVE) == choice
    assert (
        dict(describe_plan(document, whole, {}).general)[KEEP_PATIENTS.label] == KEEP_PATIENTS.options[choice]
    )


def test_a_plan_is_told_in_words():
    document = written(plan_of(analysis_of("cox", subset=(Condition("sex", "in", levels=("male",)),))))
    facts = dict(describe_plan(document, merge_plan(document, None), {}).analyses["Cox model"])
    assert facts["Event"] == "Status is “dead”"
    assert facts["Predictors"] == f"Age (years)\nTreatment, against “{ODD}”"
    assert facts["Only patients for whom"] == "Sex is “male”"
    uploaded = tomllib.loads(UPLOADED)
    words = describe_plan(uploaded, merge_plan(uploaded, None), {})
    assert dict(words.analyses["glm"])["Predictors"] == "square of age (months)\ngrade, against “2”"
    assert "gender is “F” or BMI is above 30" in dict(words.general)["Only patients for whom"]


@pytest.mark.parametrize(
    ("method", "changes", "columns", "fields"),
    [
        ("cox", {"event": Event("status")}, {}, ["analyses/1/event/level"]),
        ("cox", {"time": "", "predictors": ()}, {}, ["analyses/1/time", "analyses/1/predictors"]),
        ("cox", {"predictors": (Term("secret"),)}, {}, ["analyses/1/predictors/0/column"]),
        ("cox", {"predictors": (Term("status"),)}, {}, ["analyses/1/event/column"]),
        ("cox", {}, {"days": ("-1", "9"), "age": ("", "")}, ["columns/age/low"]),
        ("cox", {}, {"days": ("-1", "9")}, ["columns/days/low"]),
        ("cox", {}, {"age": ("18", "1,5")}, ["columns/age/high"]),
        (
            "cox",
            {"subset": (Condition("arm", "not in", levels=(ODD,)),)},
            {},
            ["analyses/1/predictors/1/reference"],
        ),
        (
            "fine_gray",
            {"predictors": (Term("arm", reference="Drugs alone"),), "subset": (NO_DRUGS,)},
            {},
            ["analyses/1/predictors/0/reference"],
        ),
        ("cox", {"subset": (Condition("age", ">", "old"),)}, {}, ["analyses/1/subset/0/value"]),
        ("logistic", {}, {"crp": ("0", "9")}, ["columns/crp/low"]),
        ("logistic", {}, {"age": ("40", "99")}, ["analyses/1/predictors/0/knots"]),
        ("logistic", {"interactions": (("arm",),)}, {}, ["analyses/1/interactions/0"]),
        ("logistic", {"heterogeneity": ("smoker",)}, {}, ["analyses/1/heterogeneity"]),
        ("logistic", {"estimand": "ATT"}, {}, ["analyses/1/treatment/column"]),
        ("logistic", {"offset": "days"}, {}, ["analyses/1/offset"]),
        ("linear", {"cov_type": "HC0"}, {}, ["analyses/1/site_effects", "analyses/1/cov_type"]),
        ("poisson", {"var_weights": "age"}, {}, ["analyses/1/freq_weights", "analyses/1/var_weights"]),
        ("kaplan_meier", {"times": ("2001",)}, {}, ["analyses/1/times"]),
        ("fine_gray", {"competing": RELAPSE}, {}, ["analyses/1/competing/column"]),
        ("validate", {}, {"predicted": ("0", "100")}, ["columns/predicted/high"]),
        ("validate", {"thresholds": ("10",)}, {}, ["analyses/1/thresholds"]),
        ("validate", {"horizon": ""}, {}, ["analyses/1/horizon"]),
    ],
)
def test_a_mistake_marks_its_field_in_the_forms_words(method, changes, columns, fields):
    ranges = {name: ColumnChoices(low=low, high=high) for name, (low, high) in columns.items()}
    with pytest.raises(FormError) as refusal:
        written(plan_of(AnalysisChoices(columns=("sex",)), analysis_of(method, **changes), columns=ranges))
    assert ["/".join(mistake.field[1:]) for mistake in refusal.value.mistakes] == fields
    assert not {*"_=[~"} & {*"".join(map(str, refusal.value.mistakes))}


def draft_of(*analyses):
    plan = toml_text(written(plan_of(*analyses)))
    return SavedDraft(name="a", purpose="Why", data="nowhere", task="statistics", plan=plan)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("method", METHODS)
def test_a_preview_has_a_result_whose_tables_and_figures_are_labelled(method):
    [table] = preview_draft(draft_of(analysis_of(method)), None, None).tables
    assert (table.problem, bool(table.rows)) == (None, True)
    assert all(part.title.startswith(GENERATED) for part in (table, *table.parts, *table.figures))


def test_a_preview_is_the_same_each_time_and_ends_at_its_time_limit():
    draft = draft_of(AnalysisChoices(columns=("age",)), AnalysisChoices(columns=("sex",)))
    assert preview_draft(draft, None, None).document() == preview_draft(draft, None, None).document()
    seconds = iter(range(0, 10_000, 10))
    tables = preview_draft(draft, None, None, lambda: next(seconds)).tables
    assert ["time limit" in table.problem for table in tables] == [True, True]
