"""A first table gets a result, a command to confirm, or a question. The tables are generated."""

import re
import shlex
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.cli.output import aligned
from ledgerfed.cli.simulations.line import Line
from ledgerfed.cli.simulations.text import verdict
from ledgerfed.data.gain import Gain
from ledgerfed.data.modalities.cases.outcomes import read_outcomes
from ledgerfed.data.modalities.patients.likely_roles import LikelyRoles
from ledgerfed.data.modalities.reading.source import Source
from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.data.tables.formats.simulation_files import read_files
from ledgerfed.tasks.risk.simulation.federation import RiskFederation
from ledgerfed.tasks.risk.simulation.random_members import with_random_members

README = Path(__file__).parents[2] / "README.md"
RNG, N = np.random.default_rng(0), 160
BASE = pd.DataFrame({"age": RNG.normal(60, 10, N).round(), "cholesterol": RNG.normal(245, 45, N).round()})
Y = (RNG.random(N) < 1 / (1 + np.exp((63 - BASE["age"]) / 8))).astype(int)
SITES, ROW = np.tile([*"ABCD"], N // 4), np.arange(N)
GRADES = BASE.assign(site=SITES, outcome=Y * RNG.integers(1, 5, N))
DAYS = pd.date_range("2024-01-01", periods=40)
WALKS = pd.DataFrame(100 + RNG.normal(size=(40, 4)).cumsum(0).round(2), columns=[*"abcd"])
SALES = pd.DataFrame(
    {
        "Branch": RNG.choice([*"AB"], 400),
        "Total": RNG.gamma(3, 90, 400).round(2),
        "Date": RNG.choice(DAYS.strftime("%m/%d/%Y"), 400),
        "Time": (RNG.integers(10, 21, 400) + RNG.integers(0, 60, 400) / 100).round(2),
    }
)
RISK = "--task risk --target"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("ledgerfed.tasks.risk.simulation.splits.SPLITS", 1)


def simulated(table, flags=""):
    table.to_csv("t.csv", index=False)
    return called("simulate", "t.csv", *shlex.split(flags))


TIMES = RNG.permutation(N) * 3 + 1
ADTTE = pd.DataFrame(
    {"SITEID": ROW % 2 + 701, "USUBJID": ROW, "AGE": BASE["age"], "STARTDT": DAYS[ROW % 40], "PARAMCD": "OS"}
).assign(AVAL=TIMES, CNSR=1 - Y, EVNTDESC=Y.map({0: "completed", 1: "fatal"}))
RECORDS = BASE.assign(record_id=ROW, redcap_event_name="baseline_arm_1", redcap_data_access_group=SITES)
REDCAP = pd.concat(
    [RECORDS, RECORDS.drop(columns=[*BASE]).assign(redcap_event_name="end_arm_1", died=Y, ef=ROW)]
)
HOURS = pd.date_range("2018-01-01", periods=1200, freq="h")
METER = pd.DataFrame({"date": HOURS.strftime("%d/%m/%Y %H:%M"), "Usage_kWh": RNG.gamma(4, 2, 1200).round(1)})
METER = METER.assign(
    kVarh=METER["Usage_kWh"][::-1].to_numpy(), day=np.where(HOURS.day_of_week > 4, "end", "week")
)
PROPOSALS = [
    (BASE.assign(died=Y), "--predictors age", f"{RISK} died --predictors age --members 4"),
    (BASE.assign(died=Y), "--target died --plot p.png", f"{RISK} died --members 4"),
    (BASE.assign(died=Y), f"{RISK} died", f"{RISK} died --members 4"),
    (BASE.assign(rownames=ROW + 1, died=Y), "", f"{RISK} died --members 4"),
    (BASE.assign(outcome=Y, site=SITES), "", f"{RISK} outcome --member-col site"),
    (
        BASE.assign(**{"state $(now)": Y.map({0: "alive", 1: "dead"})}),
        "--members 2",
        f"{RISK} 'state $(now)' --event dead --members 2",
    ),
    (BASE.assign(time=TIMES, status=Y), "", f"{RISK} status --time time --horizon 240 --members 4"),
    (BASE.assign(id=ROW % 150, died=Y), "", f"{RISK} died --series rows --members 4"),
    (
        BASE.assign(rtime=TIMES - 100 * Y + 100, OS=TIMES, death=Y.map({0: "no", 1: "yes"})),
        "",
        f"{RISK} death --time OS --horizon 240 --members 4 --ignore rtime",
    ),
    (ADTTE, "", f"{RISK} CNSR --event 0 --time AVAL --horizon 240 --member-col SITEID --ignore EVNTDESC"),
    (
        BASE.assign(USUBJID=ROW, SITEID=ROW % 2 + 701, EOSSTT=SITES, DTHFL=np.where(Y, "Y", "")),
        "",
        f"{RISK} DTHFL --event Y --member-col SITEID --ignore EOSSTT",
    ),
    (REDCAP, "", f"{RISK} died --member-col redcap_data_access_group --ignore ef"),
    (
        pd.concat(
            [
                BASE.assign(id=ROW, start=0, stop=1, died=0),
                BASE.assign(id=ROW, start=1, stop=TIMES + 1, died=Y),
            ]
        ),
        "",
        f"{RISK} died --time stop --horizon 240 --members 4 --ignore start",
    ),
    (WALKS, "", "--time rows"),
    (METER[:100], "", "--target Usage_kWh"),
    (METER, "", "--target Usage_kWh"),
]


@pytest.fixture
def _no_training(monkeypatch):
    monkeypatch.setattr(RiskFederation, "train", lambda *_, **__: pytest.fail("a question waits for a fit"))


def command_of(ended):
    assert (ended.code, ended.out) == (2, "")
    return ended.err.splitlines()[-1].removeprefix("  ledgerfed simulate t.csv ")


@pytest.mark.usefixtures("_no_training")
@pytest.mark.parametrize(("table", "given", "proposed"), PROPOSALS)
def test_clear_roles_are_proposed_as_a_command(table, given, proposed):
    assert command_of(simulated(table, given)) == proposed


@pytest.mark.slow
@pytest.mark.parametrize(("table", "proposed"), [(table, command) for table, _, command in PROPOSALS])
def test_a_proposed_command_runs_without_an_alarm(table, proposed):
    ran = simulated(table, proposed)
    assert (ran.code, ran.err) == (0, "")
    assert "joining" in ran.out.lower()
    assert "warning:" not in ran.out


@pytest.mark.usefixtures("_no_training")
@pytest.mark.parametrize(
    ("table", "command", "listed"),
    [
        (BASE.assign(id=ROW, stroke=Y), f"{RISK} COLUMN", "'stroke' (0, 1)"),
        (BASE.assign(died=Y, dead30=Y * (ROW % 2)), f"{RISK} COLUMN", "'dead30' (0, 1), 'died' (0, 1)"),
        (BASE.assign(died=(ROW < 3) * 1, ill=Y), f"{RISK} COLUMN", "'died' (0, 1), 'ill' (0, 1)"),
        (REDCAP.rename(columns={"died": "mace"}), f"{RISK} COLUMN --member-col", "be 'mace' (0, 1)."),
        (GRADES, f"{RISK} outcome --event VALUE --member-col site", "'4' ("),
        (BASE.assign(time=TIMES, status=Y + 1), f"{RISK} status --event VALUE --time time", "'2' ("),
        (BASE.assign(time=TIMES, cens=Y), f"{RISK} cens --event VALUE --time time", "'0' ("),
        (BASE.assign(died=Y, site=SITES, ward=ROW % 3), f"{RISK} died --member-col COLUMN", "'site', 'ward'"),
        (pd.concat([ADTTE, ADTTE.assign(PARAMCD="PFS")]), "--keep PARAMCD=VALUE", "'OS', 'PFS'"),
        (pd.DataFrame(RNG.normal(size=(N, 4))).add_prefix("x").reset_index(), f"{RISK} COLUMN", "'x3'"),
        (
            pd.DataFrame({"rownames": ROW, "time": np.sort(TIMES), "delta": Y}),
            "COLUMN --time time",
            "'delta'",
        ),
        (
            pd.concat([BASE.assign(outcome=name, event=Y) for name in "ab"]),
            "--keep outcome=VALUE",
            "'a', 'b'",
        ),
        (SALES.rename(columns={"Total": "x"}).assign(z=1.5), "--target COLUMN --agg HOW", "'x'"),
    ],
)
def test_unclear_roles_are_asked_for_with_the_likely_answers(table, command, listed):
    ended = simulated(table)
    assert command in command_of(ended)
    assert listed in ended.err


def test_a_follow_up_time_among_the_predictors_is_refused():
    table = BASE.assign(hospital=ROW % 2, time=TIMES // (1 + Y) + 1, died=Y)
    ended = simulated(table, f"{RISK} died --member-col hospital")
    assert not ended.out
    assert "t.csv: the predictor 'time' seems to be the follow-up time" in ended.err
    assert all(flag in ended.err for flag in ("--time", "--ignore", "--predictors"))


@pytest.mark.parametrize(
    ("headings", "differ"),
    [
        (["rain (mm)", "beer (l)"], True),
        (["temperature", "pressure"], True),
        (["north (kWh)", "south (kWh)"], False),
    ],
)
def test_different_quantities_are_members_only_if_that_is_asked_for(headings, differ):
    WALKS[[*"ab"]].set_axis(headings, axis=1).assign(date=DAYS).to_csv("t.csv", index=False)
    if differ:
        with pytest.raises(lf.InvalidValueError, match=r"--target.*--series columns"):
            read_files([Path("t.csv")])
    found = read_files([Path("t.csv")], series="columns" if differ else None)
    assert {*found.frame[found.names.series]} == {*headings}


def test_rows_are_not_counted_beside_dates_that_cannot_be_read():
    ended = simulated(WALKS.assign(label=[f"D-{day}/3/90" for day in range(40)]))
    assert ended.code == 2
    assert "--time rows" not in ended.err


def test_a_constant_series_has_no_gain_and_does_not_decide_the_verdict():
    noise = pd.DataFrame(np.random.default_rng(1).normal(50, 5, (90, 3))).add_prefix("s")
    table = noise.assign(closed=7.0, date=pd.date_range("2024-01-01", periods=90))
    document = simulated(table, "--family ar --json").document
    gains = {row["series"]: row["gain"] for row in document["errors"]}
    assert gains.pop("closed") is None
    assert min(gains.values()) <= document["gain"]["gain"] <= max(gains.values())


def test_ids_are_never_summed_and_forecast():
    ended = simulated(SALES[["Date"]].assign(machineID=np.arange(400) % 7), "--agg sum")
    assert ended.code == 2
    assert "in 'machineID', seem to be ids" in ended.err


def test_each_file_is_a_member_whatever_its_order_of_columns_and_its_ids():
    table = BASE.assign(id=ROW // 2, died=Y)
    table[::2].to_csv("north.csv")
    table[1::2].iloc[:, ::-1].rename(columns=str.upper).to_csv("south.csv", index=False)
    members = called("simulate", "north.csv", "south.csv", "--target", "died", "--json").document["members"]
    assert (members["member"], members["cases"]) == (["north", "south"], [80, 80])
    assert members["events"] == [Y[::2].sum(), Y[1::2].sum()]


@pytest.mark.parametrize("sites", [{}, {"site": SITES}])
def test_a_continuous_outcome_gets_a_call_that_gives_its_regression(sites):
    ended = simulated(
        BASE.assign(**{"blood pressure": 90 + BASE["age"] + ROW % 7}, **sites), "--target 'blood pressure'"
    )
    call = ended.err.partition("in Python: ")[2].replace(".summary()", "")
    slopes = np.linalg.lstsq(BASE.assign(intercept=1), 90 + BASE["age"] + ROW % 7)[0]
    assert ended.code == 2
    assert [*eval(call, {"ledgerfed": lf}).params.index] == [*BASE]
    pooled = eval(call.strip().removesuffix(")") + ", site_effects='none')", {"ledgerfed": lf})
    np.testing.assert_allclose(pooled.params[[*BASE]], slopes[:2], atol=1e-4)


def test_one_endpoint_is_kept_and_a_wrong_one_is_named():
    table = pd.concat([ADTTE, ADTTE.assign(PARAMCD="PFS", CNSR=0)])
    flags = f"{RISK} CNSR --event 0 --time AVAL --horizon 500 --predictors AGE --json --keep PARAMCD="
    assert sum(simulated(table, flags + "os").document["members"]["events"]) == Y.sum()
    assert "'PARAMCD' is never 'DFS'; keep one of 'OS', 'PFS'" in simulated(table, flags + "DFS").err


def test_a_command_is_quoted_for_a_shell_and_keeps_every_option():
    line = Line([Path("-a  b.csv")], {"nonlinear": False}, target="it's", level=[80, 95], time=None)
    words = ["./-a  b.csv", "--target", "it's", "--level", "80", "--level", "95", "--no-nonlinear"]
    assert shlex.split(str(line))[2:] == words


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("flags", "said"),
    [
        ("--event dead --members 2", "'died' is never 'dead'; name the event among '0', '1'"),
        ("--members 1", "is from 2 to 160, got 1"),
        ("--members 2 --member-col site", "not both"),
    ],
)
def test_what_the_user_gave_is_not_replaced(flags, said):
    (line,) = simulated(BASE.assign(died=Y, site=SITES), f"{RISK} died {flags}").err.splitlines()
    assert said in line


@pytest.mark.slow
def test_outcome_and_site_are_found_and_a_site_of_zeros_is_named_once():
    table = BASE.assign(outcome=Y, site=SITES, cholesterol=BASE["cholesterol"] * (SITES != "D"))
    ended = simulated(table, "--task risk --details")
    assert (ended.code, ended.err) == (0, "")
    assert "'outcome' is taken for the outcome" in ended.out
    assert "each 'site' is a member" in ended.out
    assert ended.out.count("all values of 'cholesterol' are 0; they count as missing") == 1
    assert "temperature" not in ended.out


@pytest.mark.slow
def test_the_named_file_with_the_named_line_reads_grades_as_the_flag_does():
    GRADES.to_csv("t.csv", index=False)
    with pytest.raises(lf.LedgerFedError) as refusal:
        lf.simulate_risk("t.csv", outcome="outcome", member_col="site", privacy="open")
    by_flag = simulated(GRADES, "--task risk --event 1,2,3,4 --json").document
    file, text = re.search(r"in (\S+), with the line (.*\}\})", str(refusal.value)).groups()
    Path(file).write_text(text)
    assert file == "t.columns.toml"
    assert simulated(GRADES, "--task risk --json").document["compare"] == by_flag["compare"]


def test_random_members_keep_a_patient_together_and_share_the_events():
    visits = pd.DataFrame({"unique_id": ROW // 2, "ds": ROW % 2, "y": (ROW < 24).astype(int)})
    visits["member"] = with_random_members(read_outcomes(visits), 4).members
    assert visits.groupby("unique_id")["member"].nunique().eq(1).all()
    assert visits.groupby("member")["y"].agg(["sum", "size"]).to_numpy().tolist() == [[6, 40]] * 4


@pytest.mark.parametrize(
    ("name", "values", "events"),
    [
        ("class", ["no-recurrence-events", "recurrence-events"], ["recurrence-events"]),
        ("status", ["alive", "dead", "NA"], ["dead"]),
        ("status", ["alive", "dead", "transplant"], None),
        ("diagnosis", ["cad", "no cad"], ["cad"]),
        ("DTHFL", ["Y", None], ["Y"]),
        ("censored", ["no", "yes"], ["no"]),
        ("DEATH_EVENT", [0, 1], []),
    ],
)
def test_the_outcome_and_its_event_are_told_from_their_words(name, values, events):
    others = {"sex": ROW % 2, "heart_failure": ROW % 2, "tumour site": SITES}
    likely = LikelyRoles(Source("t", BASE.assign(**{name: np.resize(values, N)}, **others)))
    assert (next(iter(likely.outcomes)), likely.sites) == (name, [])
    assert likely.events(name, survival=True) == events


@pytest.mark.parametrize("options", [{}, {"time": "Date"}, {"ignore": ["time"]}])
def test_a_time_of_day_that_was_saved_as_a_number_loses_no_sale(options):
    SALES.to_csv("t.csv", index=False)
    frame = read_files([Path("t.csv")], "Total", timing=Timing("D", "sum"), **options).frame
    assert [*frame["Date"].dt.strftime("%m/%d/%Y")] == [*SALES["Date"]]
    clock = frame["Date"].dt.hour + frame["Date"].dt.minute / 100
    np.testing.assert_allclose(clock, SALES["Time"] * ("ignore" not in options))


def test_each_series_has_the_digits_that_its_interval_needs():
    lines = aligned(
        {
            "series": ["co2", "temperature", "pressure"],
            "forecast": [1124.2, 24.421, 1013.251],
            "80 % from": [1101.0, 24.392, 1013.212],
            "80 % to": [1147.0, 24.451, 1013.293],
        }
    )
    shown = [" ".join(line.split()[1:]) for line in lines[1:]]
    assert shown == ["1124 1101 1147", "24.42 24.39 24.45", "1013.25 1013.21 1013.29"]


@pytest.mark.parametrize(
    ("gain", "answer"),
    [
        (Gain(-0.1, 0.01, 30), "Joining pays: it is 10 % smaller"),
        (Gain(0.1, 0.01, 30), "Joining does not pay: it is 11 % larger"),
        (Gain(-0.1, 0.1, 30), "It is not clear"),
        (Gain(-0.01, 0.001, 30), "Joining makes practically no difference"),
        (Gain(-0.5), "Whether joining pays cannot be told"),
    ],
)
def test_the_verdict_claims_only_what_its_interval_shows(gain, answer):
    assert verdict(gain, "it", 4, least=2)[0].startswith(answer)


@pytest.mark.slow
def test_the_verdict_is_followed_by_at_most_15_rows_and_then_the_notes():
    table = WALKS.assign(date=DAYS)
    _mode, first, *tables, notes = simulated(table, "--family ar").out.split("\n\n")
    assert "joining" in first.lower()
    assert 4 <= len(re.findall(r"(?m)^[abcd]  ", "\n".join(tables))) <= 15
    assert 1 <= sum(line.startswith("note: ") for line in notes.splitlines()) <= 3
    assert len(re.findall(r"(?m)^[abcd] +2024", simulated(table, "--family ar --details").out)) == 28


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_the_readme_shows_risk_and_auroc_in_80_columns():
    fed = lf.simulate_risk(*lf.load_liver(), member_col="clinic", privacy="open")
    for method, column in (("predict", "risk"), ("compare", "auroc")):
        shown = eval(re.search(rf"(?m)^fed\.{method}\(.*", README.read_text())[0], {"fed": fed})
        heading = shown.to_string().splitlines()[0]
        assert column in heading.split()
        assert len(heading) <= 80


def test_table_1_from_a_path_has_the_levels_of_that_from_a_frame():
    table = BASE.assign(died=Y, site=SITES)
    table.to_csv("t.csv", index=False)
    for data in ("t.csv", table):
        assert "died = 0, n" in str(lf.simulate_statistics(data, member_col="site").describe(["died"]))
