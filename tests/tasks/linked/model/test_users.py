"""The service's users are encoded without outcomes, and mapped to rows of bounded norm."""

import numpy as np
import pandas as pd
import pytest
from support.linked import HOUR, linked_data

from ledgerfed.consensus.intersection.layout import DIRECTIONS, RADIUS
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.data.modalities.patients.withdrawn import Withdrawn
from ledgerfed.data.tables.source import Source
from ledgerfed.display.notes import kind_of
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.tasks.linked.model.directions import Directions
from ledgerfed.tasks.linked.model.users import Users, read_users
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.units import design_of
from ledgerfed.tasks.risk.model.features.founding import basis_of, survey
from ledgerfed.tasks.risk.model.features.options import RiskOptions

DATA = linked_data(users=60, new=0)


def read(users=DATA.users, vitals=DATA.vitals, **options):
    return read_users(users, {"vitals": vitals}, **options)


def test_the_columns_are_those_of_a_risk_study():
    outcomes = DATA.users.assign(y=np.arange(60) % 2)
    surveyed = survey(RiskData(outcomes, {"vitals": DATA.vitals}), RiskOptions(regime="none"), Work())
    basis, _ = basis_of(surveyed, [np.ones(60, bool)], by_descent=True)
    np.testing.assert_array_equal(read().columns, design_of(basis, surveyed.encoded, 60).X)


def test_only_signals_up_to_a_users_time_count():
    def shifted(is_shifted):
        return DATA.vitals.assign(pulse=DATA.vitals.pulse + 9 * (is_shifted & (DATA.vitals.index < 50)))

    np.testing.assert_array_equal(read(vitals=shifted(DATA.vitals.ds > HOUR)).columns, read().columns)
    assert not np.array_equal(read(vitals=shifted(DATA.vitals.ds == HOUR)).columns, read().columns)


def test_users_come_back_from_their_bytes_with_digest_and_notes():
    users = read(DATA.users.assign(y=1))
    again = Users.from_bytes(users.to_bytes())
    assert (again.ids, again.names, again.basis, again.digest()) == (
        users.ids,
        users.names,
        users.basis,
        users.digest(),
    )
    assert [*map(kind_of, again.notes)] == ["predictors left out"]
    assert users.without(np.arange(60) == 3).digest() != users.digest()
    assert len(Users.from_bytes(users.without(np.ones(60, bool)).to_bytes())) == 0
    for damaged in (b"", b"[]\n", users.to_bytes()[:-8], users.to_bytes()[9:]):
        with pytest.raises(ConfigurationError, match="damaged"):
            Users.from_bytes(damaged)


def test_other_columns_are_attributes_but_for_an_outcome():
    users = read(DATA.users.assign(age=20 + np.arange(60) % 40, y=np.arange(60) % 2))
    assert users.signals == ("vitals", "attributes")
    assert {column.feature for column in users.basis.columns if column.modality == "attributes"} == {"age"}
    assert "left out 'y'" in users.notes[0]


@pytest.mark.parametrize("column", ["the same", [f"Name {number} Smith" for number in range(60)]])
def test_attributes_that_cannot_be_used_are_named_and_not_asked_for(column):
    users = read(DATA.users.assign(remark=column))
    assert users.signals == ("vitals",)
    assert "'remark'" in " ".join(users.notes)


def test_users_without_a_signal_are_left_out_with_a_note():
    users = read(vitals=DATA.vitals[DATA.vitals.unique_id != DATA.users.unique_id[2]])
    assert users.ids == tuple(DATA.users.unique_id.drop(2))
    assert f"1 user without any signal by their time, such as '{DATA.users.unique_id[2]}'" in users.notes[-1]


def test_a_withdrawn_user_leaves_no_trace():
    gone = DATA.users.unique_id[0]
    withdrawn = Withdrawn(b"salt", frozenset({Withdrawn(b"salt").mark(gone)}))
    users = read(work=Work(withdrawn=lambda: withdrawn))
    assert users.digest() == read(DATA.users[1:], DATA.vitals[DATA.vitals.unique_id != gone]).digest()
    assert gone not in " ".join(users.notes)


@pytest.mark.parametrize(
    ("tables", "cause"),
    [
        ({"vitals": DATA.vitals.assign(unique_id="v" + DATA.vitals.unique_id)}, "no id of"),
        ({"users": DATA.users.assign(ds=1)}, "0 of 60 users have a row by then"),
        ({"vitals": DATA.vitals.assign(pulse=70, breaths=12)}, "nothing that differs"),
        ({"users": DATA.users[:3]}, "5 or more users"),
        ({"users": DATA.users.assign(ds="2026-01-31")}, "give both as dates"),
    ],
)
def test_signals_that_say_nothing_of_the_users_are_refused(tables, cause):
    with pytest.raises(InvalidValueError, match=cause):
        read(**tables)


def test_a_service_needs_signals_or_attributes():
    with pytest.raises(InvalidValueError, match="no attributes, and there are no signals"):
        read_users(DATA.users, {})
    assert read_users(DATA.users.assign(age=np.arange(60) % 40), {}).signals == ("attributes",)


def test_files_with_other_headings_give_the_same_columns(tmp_path):
    for name, frame in {"users": DATA.users, "vitals": DATA.vitals}.items():
        frame.rename(columns={"unique_id": "nhs", "ds": "hour"}).to_csv(tmp_path / f"{name}.csv", index=False)
    users = read(Source(str(tmp_path / "users.csv"), series="nhs", time="hour"), str(tmp_path / "vitals.csv"))
    assert users.names == read().names
    np.testing.assert_array_equal(users.columns, read().columns)


def test_column_settings_are_refused_at_the_service(tmp_path):
    DATA.users.to_csv(tmp_path / "users.csv", index=False)
    (tmp_path / "users.columns.toml").write_text("vitals.pulse = {factor = 60}")
    with pytest.raises(InvalidValueError, match="takes no column settings"):
        read(Source(str(tmp_path / "users.csv")))


@pytest.mark.parametrize("shape", [(500, 60), (500, 24), (200, 3), (200, 1), (5, 40), (2, 2)])
def test_integer_rows_are_within_the_radius_and_near_the_true_ones(shape):
    rng = np.random.default_rng(shape)
    columns = pd.DataFrame(rng.standard_t(3, shape)).assign(constant=1.0).to_numpy()
    directions = Directions.of(columns)
    asked = np.vstack([columns, 1e6 * rng.normal(size=(300, columns.shape[1]))])
    rows = directions.integer_rows(asked)
    assert (rows.dtype, rows.shape) == (np.int64, (len(asked), DIRECTIONS))
    assert (rows**2).sum(axis=1).max() <= RADIUS**2
    assert len(directions) == min(DIRECTIONS, shape[0] - 1, shape[1])
    assert np.abs(rows[:, : len(directions)] - RADIUS * directions.rows(asked)).max() < 1
    assert not rows[:, len(directions) :].any()


@pytest.mark.parametrize("users", [0, 1, 7])
def test_users_that_do_not_differ_have_rows_of_zeros(users):
    columns = np.full((users, 3), 0.1)
    assert Directions.of(columns).integer_rows(columns).tolist() == [[0] * DIRECTIONS] * users


def test_signs_do_not_depend_on_the_order_of_users():
    columns = read().columns
    np.testing.assert_allclose(
        Directions.of(columns[::-1]).vectors, Directions.of(columns).vectors, atol=1e-8
    )


def test_a_single_feature_is_not_reduced_to_its_sign():
    columns = np.random.default_rng(0).normal(size=(1000, 1))
    assert np.mean(np.abs(Directions.of(columns).rows(columns)) < 1) > 0.85
