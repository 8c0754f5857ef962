"""A page takes a label, a unit or the words for a code only where it cannot be wrong."""

from dataclasses import replace

import pytest
from ledgerfed_api.pages.column_labels import labels_for
from ledgerfed_api.pages.result_sections import page_sections
from support.harness.crawling import Page
from support.statistics.shown_studies import COLUMNS, MARKUP, TABLE_ONE, study_of, walk_of

from ledgerfed.display.labels import Label
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import Column, RiskBasis
from ledgerfed.report.page_reader import PageReader
from ledgerfed.sdk.codebook.entries import ColumnKind, Entry
from ledgerfed.tasks.risk.defaults import risk_configuration

AGE = Entry(column="age", name="age", kind=ColumnKind.NUMBER, label="Age", unit="months")


def risk_study(*columns):
    encodings = Encoding("table", "columns", {"levels": {"cp": ["1", "2"]}}), Encoding("labs", "window")
    return risk_configuration("heart", RiskBasis("died", encodings, columns), 4)


@pytest.mark.parametrize(
    ("codes", "words"),
    [
        ({"1": "none", "2": "angina"}, {"1": "none", "2": "angina"}),
        ({"0": "1", "1": "2"}, {}),
        ({"1": "2", "2": "1"}, {}),
        ({"1": "none"}, {}),
        ({"1": "pain", "2": "pain"}, {}),
    ],
    ids=["all in words", "recoded", "swapped", "one lacks", "merged"],
)
def test_codes_are_put_into_words_only_if_they_are_the_studys_own(codes, words):
    entry = Entry(column="cp", name="cp", kind=ColumnKind.CATEGORY, label="Chest pain", codes=codes)
    config = risk_study(Column("table", "cp=2", "0", "0.5", flag=True))
    assert labels_for(config, {"cp": entry}) == {"cp": Label(title="Chest pain", levels=words)}


def test_a_name_that_two_modalities_share_gets_no_label():
    config = risk_study(Column("table", "age", "60", "10"), Column("labs", "age.last", "60", "10"))
    assert labels_for(config, {"age": AGE}) == {}


def test_the_plans_unit_holds_and_a_label_stays_text():
    columns = COLUMNS | {"age": {"range": [18, 100], "unit": "years"}}
    study = study_of(walk_of([TABLE_ONE], columns=columns).finish())
    labels = labels_for(study.config, {"age": replace(AGE, label=MARKUP), "stage": AGE})
    assert labels["stage"].unit == ""
    markup = page_sections(study.results(str), PageReader(labels=labels))
    assert "<script" not in markup
    assert f"{MARKUP} (years), mean (SD)" in Page(markup).text
