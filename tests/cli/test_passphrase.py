"""A file gives the passphrase or password that it gave to release 0.5.0; else a backup or a key is lost."""

import codecs

import pytest

from ledgerfed.cli.passphrase import passphrase_for
from ledgerfed.errors import ConfigurationError

WORDS = "Grüße aus dem Süden €"
LINES = f"\r\n {WORDS} \r\nanother line\r\n"


@pytest.fixture
def read(tmp_path):
    def passphrase_in(data, *, is_new):
        (tmp_path / "words").write_bytes(data)
        return passphrase_for(tmp_path / "member.backup", tmp_path / "words", is_new=is_new)

    return passphrase_in


@pytest.mark.parametrize("is_new", [True, False])
@pytest.mark.parametrize(
    ("data", "expected"),
    [
        (LINES.encode(), WORDS),
        (codecs.BOM_UTF8 + LINES.encode(), WORDS),
        (codecs.BOM_UTF16_LE + LINES.encode("utf-16-le"), WORDS),
        (codecs.BOM_UTF16_BE + LINES.encode("utf-16-be"), WORDS),
        ("пароль 🔑\n".encode("utf-16"), "пароль 🔑"),
        ('<?xml encoding="koi8-r"?>é'.encode(), '<?xml encoding="koi8-r"?>é'),
        # Release 0.5.0 misread these, and locked backups with what it had read.
        (codecs.BOM_UTF32_LE + "Süd\r\n".encode("utf-32-le"), "\0S\0ü\0d\0"),
        ("key\r\n".encode("utf-16-le"), "k\0e\0y\0"),
        (2 * codecs.BOM_UTF8 + b"key", "\ufeffkey"),
    ],
)
def test_a_file_gives_the_passphrase_that_it_always_gave(read, data, expected, is_new):
    assert read(data, is_new=is_new) == expected


def test_windows_1252_opens_a_backup_with_a_note(read):
    with pytest.warns(UserWarning, match="words was read as Windows-1252"):
        assert read(LINES.encode("cp1252"), is_new=False) == WORDS


@pytest.mark.parametrize(
    "data", [LINES.encode("cp1252"), "пароль".encode("cp1251"), b"M\x81ller", codecs.BOM_UTF16_LE]
)
def test_no_backup_is_locked_with_guessed_letters(read, data):
    with pytest.raises(ConfigurationError, match=r"words; save it as UTF-8$"):
        read(data, is_new=True)
