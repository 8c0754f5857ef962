"""Users' text steers no display, and different names stay different."""

from unicodedata import bidirectional, category

import pytest
from hypothesis import given
from hypothesis import strategies as st
from markupsafe import Markup

from ledgerfed.display.numbers import readable
from ledgerfed.display.text import is_formula, on_page, visible


@given(st.text(st.characters(categories=["Cc", "Cf", "Cs", "Zl", "Zp", "Lo"])))
def test_nothing_that_steers_a_terminal_is_left(text):
    shown = visible(text)
    assert not {category(letter) for letter in shown} & {"Cc", "Cs", "Zl", "Zp"}
    assert not {*map(bidirectional, shown)} & {"LRE", "RLE", "LRO", "RLO", "PDF", "LRI", "RLI", "FSI", "PDI"}


def test_a_control_code_is_shown_and_not_dropped():
    assert visible("\x1b[31mred\u202e\n\x9b") == r"\x1b[31mred\u202e\n\x9b"


@pytest.mark.parametrize("name", ["東京駅", "می\u200cخانه", "👩\u200d🔧", "a\xa0b", r"C:\shop [b]$5$"])
def test_letters_of_any_script_and_their_joiners_stay(name):
    assert visible(name) == name


def test_a_page_keeps_its_markup_and_escapes_the_rest():
    assert on_page(Markup("<b>\x1b</b>\n")).__html__() == "<b>\\x1b</b>\n"
    assert not hasattr(on_page("<b>\x1b"), "__html__")


def test_a_negative_number_is_no_formula():
    assert all(map(is_formula, ["=1+1", "+49 30", "-2+3", "@SUM(A1)", "  =A1", "\n=A1", "\uff1dA1"]))
    assert not any(map(is_formula, ["-5", "-0,25", "a=b", ""]))


def test_numbers_of_any_size_are_readable():
    assert [*map(readable, [12345.6, 98.5, 1.04e-9, -3e20, 0.0])] == [
        "12,346",
        "98.5",
        "1.04e-09",
        "-3e+20",
        "0",
    ]
