"""Letters are drawn with an installed font that has them, or one line says which font to install."""

import pytest
from support.harness.generated_fonts import font_file, install_only

from ledgerfed.display.fonts import BASE, MissingFontWarning, fonts_for

pytestmark = pytest.mark.filterwarnings("error::ledgerfed.display.fonts.MissingFontWarning")


def test_greek_cyrillic_arabic_and_hebrew_need_no_installed_font(monkeypatch):
    install_only(monkeypatch)
    fonts = fonts_for(["Ναύπλιο", "Москва", "القاهرة", "חיפה", "\x1b[31m"])
    assert (fonts.families, fonts.note) == ((BASE,), "")


def test_the_fewest_installed_fonts_are_taken_and_a_damaged_one_is_passed_over(tmp_path, monkeypatch):
    (tmp_path / "Torn.ttf").write_bytes(b"torn")
    made = {"Few.ttf": "東", "Han.otf": "東京駅", "Indic.ttf": "नई", "LastResort.ttf": "東京駅नई"}
    install_only(monkeypatch, tmp_path / "Torn.ttf", *(font_file(tmp_path / n, c) for n, c in made.items()))
    assert fonts_for(["東京駅", "नई"]).families == (BASE, "Han", "Indic")


@pytest.mark.parametrize(
    ("letters", "package"), [("東京駅", "fonts-noto-cjk"), ("नई", "fonts-noto-core"), ("🍕", "fonts-symbola")]
)
def test_letters_without_a_font_are_named_once_with_what_to_install(monkeypatch, letters, package):
    install_only(monkeypatch)
    with pytest.warns(MissingFontWarning, match=f"the letters {letters}, .*install .*{package}") as warned:
        fonts = fonts_for([f"a {letters}", letters])
    assert len(warned) == 1
    assert fonts.drawn(f"a {letters}") == ascii(f"a {letters}").strip("'")
