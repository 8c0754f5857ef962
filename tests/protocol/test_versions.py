"""A version changes when its subject does. The files in tests/released pin rules, bundles and backups."""

import pytest
from support.harness.node_processes import called

from ledgerfed.audit.contract import transcript_slot
from ledgerfed.errors import InvalidValueError, NewerVersionError
from ledgerfed.ledger.artifact import round_ledger
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.versions import BACKUP, CONTRACTS, DIRECTORY
from ledgerfed.store.migrations import HEAD

CODE = {
    1: "81b83affc3d5e038a95f836574782f861634169b12b026b5d4db0daa5ac8b8c3",
    2: "d034b266059d17c4e8c4ca9c06ccdf88b3770fab3696c8550f8751313c87c443",
    3: "a02e4c0f943b504de72e473d64c5331c6bb542bd9d740300fda59c324a0a49e1",
}
"""Add a line for a new contract, and keep its predecessor's artifact; never change one."""
SCHEMAS = {1: "0003", 2: "0006", 3: "0007", 4: "0007"}


def test_each_version_of_the_contract_has_one_code():
    assert {n: keccak(round_ledger(found).runtime_code).hex() for n, found in CONTRACTS.items()} == CODE


def test_every_contract_keeps_the_first_ones_events_and_slot_of_the_transcript():
    first, *later = (
        {e["name"]: e for e in round_ledger(c).abi if e["type"] == "event"} for c in CONTRACTS.values()
    )
    assert all(events.items() >= first.items() for events in later)
    assert round_ledger(CONTRACTS[1]).layout["storage_layout"]["_transcript"]["slot"] == transcript_slot()


def test_another_schema_is_another_version_of_the_directory():
    assert SCHEMAS[DIRECTORY.version] == HEAD


def test_the_command_prints_every_version():
    expected = {
        "rules": 13,
        "contract": 3,
        "bundle": 5,
        "node_directory": 4,
        "backup": 3,
        "protocol": "LFR-2",
    }
    assert called("version", "--json").document.items() >= expected.items()
    assert "\nnode directory 4\n" in called("version").out


def test_a_format_reads_its_earlier_versions_and_asks_for_an_upgrade_for_later_ones():
    assert BACKUP.read("ledgerfed-backup-1", "a file") == 1
    with pytest.raises(NewerVersionError, match=r"a file has backup version 10, .* upgrade ledgerfed"):
        BACKUP.read("ledgerfed-backup-10", "a file")


@pytest.mark.parametrize(
    "name", ["ledgerfed-backup-0", "ledgerfed-backup-02", "ledgerfed-directory-2", 2, None]
)
def test_another_name_is_no_version(name):
    with pytest.raises(InvalidValueError, match="names the format"):
        BACKUP.read(name, "a file")
