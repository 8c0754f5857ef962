"""Text that people saved is read by its mark, as UTF-8, or as Windows-1252 with a note; or it is refused."""

import codecs
import subprocess
import sys
from types import SimpleNamespace

import pytest
from bs4 import dammit

from ledgerfed.data.modalities.reading.source import open_source
from ledgerfed.data.tables.formats.first_lines import read_beginning
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.files import read_toml
from ledgerfed.saved_text import SavedText, decode_text

TEXT = "Größe;café – 12 €\r\n"
UNICODE = ["utf-8", "utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"]
NOT_IN_1252 = "Müller".encode("cp850")
"""Its ü is one of the five bytes that Windows-1252 lacks."""


def with_mark(text, encoding):
    return f"\ufeff{text}".encode(encoding)


@pytest.mark.parametrize("encoding", UNICODE)
def test_a_mark_names_the_encoding_and_is_no_part_of_the_text(encoding):
    data = with_mark(TEXT, encoding)
    saved = decode_text("a.csv", data)
    assert (saved.text, saved.notes) == (TEXT, ())
    assert data.decode(saved.encoding) == TEXT


def test_only_windows_1252_gets_a_note():
    assert decode_text("a.csv", TEXT.encode()) == SavedText(TEXT, "utf-8")
    note = "a.csv was read as Windows-1252; if its letters look wrong, save it as UTF-8"
    assert decode_text("a.csv", TEXT.encode("cp1252")) == SavedText(TEXT, "cp1252", (note,))


@pytest.mark.parametrize("data", [b"", codecs.BOM_UTF8])
def test_an_empty_file_is_an_empty_text_and_nothing_is_logged(data, caplog):
    assert decode_text("a.toml", data).text == ""
    assert caplog.records == []


@pytest.mark.parametrize("start", ['<?xml version="1.0" encoding="koi8-r"?>', '<meta charset="koi8-r">'])
def test_a_cell_cannot_declare_an_encoding(start):
    for encoding in ("utf-8", "cp1252"):
        assert decode_text("a.csv", (start + TEXT).encode(encoding)).text == start + TEXT
    with pytest.raises(InvalidValueError, match="is no text in UTF-8 or Windows-1252"):
        decode_text("a.csv", start.encode() + NOT_IN_1252)


@pytest.mark.parametrize("guess", [None, "cp850", "utf-8", "Windows-1252", "utf-16le"])
def test_an_installed_detector_changes_nothing(guess, monkeypatch, caplog):
    detector = SimpleNamespace(detect=lambda _: {"encoding": guess}) if guess else None
    monkeypatch.setattr(dammit, "chardet_module", detector)
    assert decode_text("a.csv", TEXT.encode("cp1252")).text == TEXT
    with pytest.raises(InvalidValueError, match=r"^a.csv is no text in UTF-8 or Windows-1252; save it as"):
        decode_text("a.csv", NOT_IN_1252)
    assert caplog.records == []


@pytest.mark.parametrize(
    ("data", "expected"),
    [(codecs.BOM_UTF8 + TEXT.encode("cp1252"), "UTF-8"), (with_mark(TEXT, "utf-16-le")[:-1], "UTF-16LE")],
)
def test_a_file_that_does_not_fit_its_mark_is_refused(data, expected):
    with pytest.raises(InvalidValueError, match=f"is no text in {expected};"):
        decode_text("a.csv", data)


@pytest.mark.parametrize("letter", ["é", "Ü", "€", "Ж", "中"])
def test_rows_in_windows_1252_after_rows_in_utf_8_are_refused_with_their_line(letter):
    data = f"id\n{letter}1533\n".encode() + "é9999\n".encode("cp1252")
    with pytest.raises(InvalidValueError, match="letters in line 3 that are not in UTF-8"):
        decode_text("a.csv", data)


@pytest.mark.parametrize("text", ["Größe", "café…", "Besançon-é€", "SÃO PAULO", "20 °C", "5 µg/m³"])
def test_western_words_are_not_taken_for_another_encoding(text):
    assert decode_text("a.csv", text.encode("cp1252")).text == text


def test_settings_in_windows_1252_are_read_with_a_note(tmp_path):
    (path := tmp_path / "site.toml").write_text('name = "Zürich"', "cp1252")
    with pytest.warns(UserWarning, match="site.toml was read as Windows-1252"):
        assert read_toml(path, "") == {"name": "Zürich"}
    path.write_bytes(b'name = "' + NOT_IN_1252 + b'"')
    with pytest.raises(ConfigurationError, match="save it as UTF-8"):
        read_toml(path, "")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
def test_a_list_of_ids_is_read_as_any_table(tmp_path, encoding):
    (path := tmp_path / "ids.csv").write_text("id\nZoë\n007\n", encoding)
    source = open_source("ids", path, ["id"], "ds")
    assert source.frame["id"].tolist() == ["Zoë", "007"]
    assert ["Windows-1252" in note for note in source.notes] == ([True] if encoding == "cp1252" else [])


@pytest.mark.parametrize("encoding", UNICODE)
def test_a_files_beginning_never_ends_within_a_letter(tmp_path, encoding):
    text = "ä€€\n" * 20
    (path := tmp_path / "a.csv").write_bytes(with_mark(text, encoding))
    for size in range(40, 60):
        assert set(read_beginning(path, size).splitlines()) == {"ä€€"}


@pytest.mark.integration
def test_the_library_is_loaded_only_when_text_is_read():
    program = "import sys, ledgerfed.cli.app, ledgerfed.files; print('bs4' in sys.modules)"
    assert subprocess.check_output([sys.executable, "-c", program], text=True) == "False\n"
