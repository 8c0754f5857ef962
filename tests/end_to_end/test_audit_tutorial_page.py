"""docs/tutorial/audit.md: the demo's bundle verifies against pinned hashes, and a changed one does not."""

from __future__ import annotations

import re
from pathlib import Path
from zipfile import ZipFile

import pytest
from support.harness.command_line import commands_of, run_in_shell

PAGE = Path(__file__).parents[2] / "docs" / "tutorial" / "audit.md"
PASTED = r"\1=$(grep -i '^ *\1' hashes.txt | grep -o '0x.*')"


def contents(bundle: Path) -> bytes:
    with ZipFile(bundle) as archive:
        return b"".join(archive.read(name) for name in archive.namelist())


@pytest.mark.integration
@pytest.mark.slow
def test_the_bundle_verifies_and_fails_with_one_other_byte_or_another_checkpoint(tmp_path: Path) -> None:
    script = commands_of(PAGE).replace("--round 3\n", "--round 3 | tee hashes.txt\n")
    script = re.sub(r"^(\w+)=0x.*", PASTED, script, flags=re.M)
    done = run_in_shell(script, tmp_path, seconds=600)
    assert done.code == 0, done.out + done.err

    audits = done.out[re.search(r"^ 1  PASS", done.out, re.M).start() :]
    verdicts = re.findall(r"^(?:VERIFIED: 3 rounds|REJECTED|exit code \d+)", audits, re.M)
    assert verdicts == ["VERIFIED: 3 rounds", *["REJECTED", "exit code 3"] * 2], audits
    assert re.findall(r"^ ?(\d+)  FAIL", audits, re.M) == ["1", "12"], audits
    assert re.search(r"^REJECTED .*blobs/", audits, re.M), audits  # for that file, and not for the packing

    sound, changed = (contents(tmp_path / "auditor" / name) for name in ("bundle.zip", "changed.zip"))
    assert sum(a != b for a, b in zip(sound, changed, strict=True)) == 1
