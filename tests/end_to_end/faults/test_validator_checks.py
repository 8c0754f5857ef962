"""The parts of `make test-faults ARGS=--validators` that need neither validators nor root."""

import json
from pathlib import Path

import pytest
from support.validators import clique, guide, pace
from support.validators.besu import ENTRY_POINT, besu_command, require_image
from support.validators.faults import FAULTS
from support.validators.machines import founding_step
from support.validators.schedule import KINDS, LOST, OFF, PAUSED, SPLIT, draw_faults, parse_faults

from ledgerfed.membership.besu import OWN, Place, Validator, own_values
from ledgerfed.membership.besu_settings import COMPOSE, IMAGE, compose_text


@pytest.mark.parametrize("seed", range(5))
def test_every_seed_switches_each_machine_off_and_loses_one_last(seed):
    faults = draw_faults(seed)
    assert sorted(fault.site for fault in faults if fault.kind == OFF) == [0, 1, 2, 3, 4]
    assert {PAUSED, SPLIT} <= {fault.kind for fault in faults}
    assert faults[-1].kind == LOST
    assert parse_faults([*map(str, faults)]) == faults == draw_faults(seed) != draw_faults(seed + 1)
    assert FAULTS.keys() == {*KINDS}


@pytest.mark.parametrize(
    ("names", "message"),
    [
        ("false-block:0", "is no fault"),
        ("machine-off:5", "is no fault"),
        ("paused-validator:4", "no validator"),
        ("machine-lost:1 kill:2", "name it last"),
    ],
)
def test_a_fault_that_cannot_be_played_is_refused(names, message):
    with pytest.raises(ValueError, match=message):
        parse_faults(names.split())


def test_only_the_commands_of_the_section_on_founding_are_read():
    text = "```sh\na\n```\n### Found it\n```sh\none\ntwo\n```\n```\noutput\n```\n### Later\n```sh\nz\n```\n"
    assert guide.founding_commands(text) == ["one", "two"]


def test_a_members_own_values_take_the_place_of_the_guides():
    command = "ledgerfed chain init $(cat lines)"
    assert guide.arguments(command, {guide.LINES: "0x01 0x02"}) == ["chain", "init", "0x01", "0x02"]
    with pytest.raises(AssertionError, match="has no INVITATION"):
        guide.arguments(command, {guide.INVITATION: "south:lf1"})


def test_each_command_of_the_guide_has_members_who_run_it():
    steps = [founding_step(command).__name__ for command in guide.founding_commands(guide.GUIDE.read_text())]
    assert steps.index("_start_validators") < steps.index("_start_founder") < steps.index("_approve")
    with pytest.raises(AssertionError, match="who runs"):
        founding_step("ledgerfed leave")


def certified(times):
    return [{"round": number, "at": at} for number, at in times.items()]


def test_a_round_lasts_from_the_one_before_or_its_new_rows_until_the_last_site_has_it():
    sites = [certified({1: 10, 2: 20, 3: 30, 4: 40}), certified({1: 11, 3: 33})]
    assert [(each.number, each.seconds) for each in pace.rounds_of(sites)] == [(2, 22), (3, 0)]
    assert [each.seconds for each in pace.rounds_of(sites[:1], new_rows={2: 24})] == [10, 6, 10]


def test_a_certificate_that_was_on_its_way_does_not_hide_the_wait_after_a_fault():
    rounds = pace.rounds_of([certified({1: 10, 2: 20, 3: 30, 4: 90, 5: 100})])
    assert pace.waits_after(29, rounds) == [1, 60]
    assert pace.waits_after(95, rounds) == []


def test_the_genesis_has_the_validators_as_signers_and_money_for_every_account():
    validator = Validator(b"a" * 20, b"p" * 64, Place.from_text("192.0.2.7"))
    account = f"0x{'b' * 40}"
    genesis = clique.genesis([validator.to_text(), account], chain_id=7, block_seconds=2)
    assert bytes.fromhex(genesis["extraData"][2:])[32:-65] == validator.address
    assert genesis["alloc"].keys() == {f"0x{validator.account.hex()}", account}


def test_the_clients_lock_names_no_registry():
    packages = json.loads((clique.HERE / "package-lock.json").read_text())["packages"]
    assert not [name for name, package in packages.items() if "resolved" in package]
    assert all("integrity" in package for name, package in packages.items() if name)


def test_besu_gets_the_user_and_the_arguments_of_the_compose_file(tmp_path):
    (tmp_path / COMPOSE).write_text(compose_text(IMAGE))
    (tmp_path / OWN).write_text(own_values(Place.from_text("192.0.2.8"), "1000:1001"))
    command = besu_command(Path("image"), tmp_path, Path("data"), [])
    assert "1000:1001" in command
    arguments = command[command.index(ENTRY_POINT) + 1 :]
    assert {"--config-file=/chain/config.toml", "--p2p-host=192.0.2.8", "--p2p-port=30303"} <= {*arguments}
    with pytest.raises(ValueError, match="docker export"):
        require_image(tmp_path)
