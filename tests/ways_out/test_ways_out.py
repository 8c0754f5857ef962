"""The table of `test_walk_on_nodes.py` has every command and route, and its search finds every spelling."""

import io
import struct
import zipfile
from email.message import EmailMessage

import pandas as pd
import pytest
from ledgerfed_api.route_contents import CONTENT_OF
from ways_out import patient, table
from ways_out.commands import command_in, program_commands
from ways_out.search import Trace, traces_in

from ledgerfed.report.pdf.document import pdf_of

HOW = "list it in tests/ways_out/table.py, as tests/README.md says"


def test_every_command_is_run_or_has_a_reason():
    run = {*map(command_in, table.COMMANDS), *table.IN_THE_STUDIES, *table.SERVERS}
    left_out = {command for commands in table.NOT_RUN.values() for command in commands}
    assert run | left_out == program_commands().keys(), HOW
    assert not run & left_out


def test_every_route_is_asked_for():
    """A route that has no kind of content answers nobody."""
    assert sorted(table.ROUTES) == sorted(CONTENT_OF), HOW


@pytest.mark.parametrize(
    "text",
    [
        *("55391327", "a,55391327,1", '{"mean":55391327.00000191}', "55391328.0", "55,391,327", "55 391 327"),
        *(
            "5.539e+07",
            "5.54E7",
            "55400000",
            "55,390,000",
            "55.4M",
            "55.39 million",
            "55&#8239;391&#8239;327",
        ),
        "erdheim-chester",
    ],
)
def test_the_search_finds_a_value_however_it_is_spelled_or_rounded(text):
    assert traces_in(text.encode()) == Trace.VALUE


@pytest.mark.parametrize("text", ["55391400.5", "5.5e7", "55300000", "0x55391327", "155391327", "0.55391327"])
def test_the_search_passes_over_other_numbers(text):
    assert traces_in(text.encode()) == Trace.NONE


def test_the_search_opens_what_is_packed():
    words = f"{patient.ID} is {patient.AGE:.3g} minutes old"
    pdf = pdf_of(f"<html><head/><body><p>{words}</p></body></html>")
    parquet = pd.DataFrame({"id": [patient.ID] * 99, "age": patient.AGE}).to_parquet(compression="gzip")
    mail = EmailMessage()
    mail.set_content(words, cte="base64")
    binary = patient.ID.encode() + struct.pack("<d", patient.AGE)

    for content in (pdf, parquet, bytes(mail), binary):
        with zipfile.ZipFile(packed := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as archive:
            archive.writestr("member", content)
        assert traces_in(packed.getvalue()) == Trace.ID | Trace.VALUE


def test_no_other_patient_is_taken_for_the_planted_one():
    for site in patient.SITES:
        rows = patient.patients(site).to_csv() + patient.readings(site).to_csv()
        assert traces_in(rows.encode()) == (Trace.ID | Trace.VALUE if site == patient.OWN else Trace.NONE)
