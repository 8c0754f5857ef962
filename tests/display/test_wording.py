"""A wording is the terminal's text everywhere, and keeps its plain form when texts are put together."""

import copy
import json
import pickle

from ledgerfed.display.labels import Label
from ledgerfed.display.remedies import in_study
from ledgerfed.display.wording import (
    Wording,
    change_both,
    column_name,
    compose,
    error_wording,
    is_for_it,
    join,
    plain_of,
    setting_key,
)
from ledgerfed.errors import NotFoundError

START = Wording("run `ledgerfed status`", "ask your IT", is_for_it=True)


def test_programs_get_the_text_for_a_terminal():
    assert json.dumps([START]) == '["run `ledgerfed status`"]'
    assert plain_of(START) == "ask your IT"
    assert plain_of("any text") == "any text"


def test_a_composed_text_has_both_wordings():
    text = compose("{:,} rows of {} are merged{}; {}", 1200, "{0}", setting_key("min_cell"), START)
    assert text == "1,200 rows of {0} are merged (min_cell); run `ledgerfed status`"
    assert text.plain == "1,200 rows of {0} are merged; ask your IT"
    assert is_for_it(text)
    assert not is_for_it(setting_key("min_cell"), "any text")


def test_a_part_without_a_plain_form_leaves_no_separator():
    text = change_both(str.capitalize, join("; ", ["it waits", Wording("see --help"), START]))
    assert text == "It waits; see --help; run `ledgerfed status`"
    assert text.plain == "It waits; ask your it"


def test_copies_and_a_studys_option_keep_the_plain_form():
    for same in (copy.deepcopy(START), pickle.loads(pickle.dumps(START)), in_study(START, "liver")):
        assert (same.plain, same.is_for_it) == ("ask your IT", True)
    assert in_study(START, "liver") == "run `ledgerfed status --study liver`"


def test_an_error_is_plain_only_if_it_was_raised_so():
    unknown = error_wording(NotFoundError("/srv/a.csv is missing"), "the data cannot be read")
    assert (unknown, unknown.plain) == ("/srv/a.csv is missing", "the data cannot be read")
    known = error_wording(NotFoundError("see /v1/studies", plain="there is no such study"), "it failed")
    assert (known.plain, known.is_for_it, unknown.is_for_it) == ("there is no such study", False, True)


def test_a_page_fills_in_the_label_of_a_column_that_a_text_mentions():
    text = compose("{} is withheld", join(" and ", map(column_name, ["bili", "age"])))
    assert text == text.plain == "bili and age is withheld"
    assert plain_of(text, {"bili": Label(title="Serum bilirubin")}) == "Serum bilirubin and age is withheld"
