"""In the PDF every member has its own name, in any script."""

from io import BytesIO

import pytest
from fontTools.ttLib import TTFont
from reportlab.pdfbase.pdfmetrics import getFont, stringWidth
from support.harness.generated_fonts import font_file, install_only

from ledgerfed.display.fonts import MissingFontWarning
from ledgerfed.report.pdf.document import pdf_of
from ledgerfed.report.pdf.lettering import lettering_for


def page(*names):
    cells = "".join(f"<tr><td>{name}</td></tr>" for name in ("member", *names))
    return f"<html><head><title>Audit</title></head><body><table>{cells}</table></body></html>"


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("file", ["Squares.ttf", "CubicSquares.otf"])
def test_letters_are_embedded_from_an_installed_font_of_either_kind(tmp_path, monkeypatch, recwarn, file):
    install_only(monkeypatch, font_file(tmp_path / file, "東京駅"))
    letters = lettering_for(["東京駅 <1>"])
    assert letters.markup("東京駅 <1>") == f'<font name="{letters.made}">東京駅</font> &lt;1&gt;'
    shape = TTFont(BytesIO(getFont(letters.made).face._ttf_data))["glyf"]["u6771"]
    assert (shape.xMin, shape.yMin, shape.xMax, shape.yMax) == (50, 0, 450, 400)
    assert stringWidth("東京駅", letters.made, 10) == pytest.approx(30)
    made = pdf_of(page("東京駅"))
    assert letters.made.encode() in made
    assert made == pdf_of(page("東京駅"))
    assert not [one for one in recwarn if one.category is MissingFontWarning]


def test_words_that_run_from_right_to_left_are_set_as_a_whole(monkeypatch):
    install_only(monkeypatch)
    letters = lettering_for(["فرع القاهرة, North"])
    _, (font, codes), (usual, rest) = letters.runs("فرع القاهرة, North")
    assert (font, usual, rest) == (letters.made, "", ", North")
    assert codes == "\ue000" + "فرع\xa0القاهرة"[::-1]
    assert 35 < stringWidth(codes, font, 10) < 70


def test_without_a_font_members_are_told_apart_by_code_points(monkeypatch):
    install_only(monkeypatch)
    with pytest.warns(MissingFontWarning, match="東京駅大阪"):
        letters = lettering_for(["東京駅", "大阪駅"])
    assert [*map(letters.markup, ["東京駅", "大阪駅"])] == [r"\u6771\u4eac\u99c5", r"\u5927\u962a\u99c5"]
    with pytest.warns(MissingFontWarning):
        assert pdf_of(page("東京駅")) != pdf_of(page("大阪駅"))


def test_names_that_differ_by_a_control_code_differ_in_the_pdf():
    assert pdf_of(page("red\x1b")) == pdf_of(page(r"red\x1b")) != pdf_of(page("red"))
