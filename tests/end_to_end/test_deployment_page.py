"""docs/operate/deploy.md and recover.md: their commands on six machines, which dial each other over TLS.

The machines are network namespaces (Linux, iproute2). Small programs play the parts of `sudo` and systemd:
they run what the unit file says.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.harness.command_line import MAIN, text_of
from support.harness.processes import started
from support.harness.waiting import until

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import pooled_glm

PAGE = Path(__file__).parents[2] / "docs" / "operate" / "deploy.md"
SECTIONS = {
    PAGE: ("2. The relay", "3. The founder", "4. The partners", "5. Approve the partners", "6. A study"),
    PAGE.with_name("recover.md"): ("Make backups", "Restore a lost node", "Go on without the founder"),
}
UNIT = PAGE.parents[1] / "deployment" / "ledgerfed.service"
PARTNERS = ("south", "east", "west")
MACHINES = ("relay", "north", *PARTNERS, "centre")
INTERNET = """
mount --bind $1/hosts /etc/hosts
ip link add internet type bridge && ip link set internet up
number=0
for name in $2; do
  number=$((number + 1))
  unshare --net sleep infinity & inside=$!
  until [ "$(readlink /proc/$inside/ns/net)" != "$(readlink /proc/self/ns/net)" ]; do sleep 0.05; done
  ip link add $name type veth peer name eth0 netns $inside
  ip link set $name master internet up
  nsenter --net --target $inside sh -c \
    "ip link set lo up && ip address add 10.77.0.$number/24 dev eth0 && ip link set eth0 up"
  echo $inside > $1/$name.pid
done
echo ready
while read -r name; do
  nsenter --net --target $(cat $1/$name.pid) sh -euc "cd $1/$name && PATH=$1/$name/bin:\\$PATH && . ./now" \
    > $1/out 2> $1/err < /dev/null && echo done || echo failed
done
"""
SUDO = """while [ $# -gt 0 ]; do case $1 in -iu) shift 2;; *) break;; esac; done; exec "$@" """
SYSTEMCTL = """set -a; . ./default
[ ! -f pid ] || { kill -INT $(cat pid); while kill -0 $(cat pid) 2> /dev/null; do sleep 0.1; done; rm pid; }
[ $1 = stop ] || { touch journal; EXEC $COMMAND >> journal 2>&1 & echo $! > pid; }
"""


class Machines:
    """Runs commands on machines that reach each other by name, as a person at each of them would."""

    def __init__(self, place: Path, stack: ExitStack) -> None:
        self.place = place
        (start,) = re.findall(r"^ExecStart=(.*) \$COMMAND$", UNIT.read_text(), re.MULTILINE)
        assert start == "/opt/ledgerfed/bin/ledgerfed"
        programs = {
            "ledgerfed": f"exec {sys.executable} -c '{MAIN}' \"$@\"",
            "sudo": SUDO,
            "systemctl": SYSTEMCTL.replace("EXEC", "ledgerfed"),
            "journalctl": "cat journal",
        }
        for name in MACHINES:
            (place / name / "bin").mkdir(parents=True)
            for program, text in programs.items():
                (place / name / "bin" / program).write_text(f"#!/bin/sh\n{text}\n")
                (place / name / "bin" / program).chmod(0o755)
        hosts = [f"10.77.0.{number} {name}.example" for number, name in enumerate(MACHINES, 1)]
        (place / "hosts").write_text("\n".join(["127.0.0.1 localhost", *hosts, ""]))
        command = ["unshare", "--map-root-user", "--net", "--mount", "--pid", "--fork", "--kill-child"]
        command += ["--mount-proc", "bash", "-euc", INTERNET, "internet", str(place), " ".join(MACHINES)]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        self.process = stack.enter_context(started(command, **pipes))
        assert self._answer() == "ready", "this needs Linux with user namespaces, and the command `ip`"

    def run(self, name: str, script: str) -> str:
        """Run a script on a machine, and return what it prints; fail if it does."""
        home = self.place / name
        places = {"/tmp": self.place, "/var/lib/ledgerfed": home, "/etc/default/ledgerfed": home / "default"}
        for path, here in places.items():
            script = script.replace(path, str(here))
        (home / "now").write_text(script)
        assert self.process.stdin is not None
        self.process.stdin.write(f"{name}\n")
        self.process.stdin.flush()
        answer, out = self._answer(), (self.place / "out").read_text()
        assert answer == "done", f"{name}: {script}\n{out}\n{(self.place / 'err').read_text()}"
        return out

    def journal(self, name: str, pattern: str) -> str:
        """Wait until the service on a machine has said something, and return that."""
        journal = self.place / name / "journal"
        return until(
            lambda: journal.exists() and re.search(pattern, journal.read_text(), re.DOTALL),
            f"{pattern!r} in {journal}",
            needs=[self.process],
        )[0]

    def members(self, name: str) -> list[str]:
        """Return the present members, as the federation file on a machine has them."""
        file = self.place / name / "ledgerfed-node" / "founded.json"
        listed = json.loads(file.read_text())["members"] if file.exists() else []
        return [one["name"] for one in listed if int(one["address"], 16)]

    def _answer(self) -> str:
        assert self.process.stdout is not None
        return self.process.stdout.readline().strip()


@pytest.fixture
def machines(tmp_path: Path) -> Iterator[Machines]:
    with ExitStack() as stack:
        found = Machines(tmp_path, stack)
        for name in ("north", *PARTNERS):
            _patients(name, 63).to_csv(tmp_path / name / "patients.csv", index=False)
            (tmp_path / name / "backup.passphrase").write_text(f"the passphrase of {name}\n")
        yield found


def _patients(name: str, rows: int) -> pd.DataFrame:
    """Return a site's generated export; a longer one begins with the same patients."""
    draw = np.random.default_rng(MACHINES.index(name))
    age, is_treated, luck = draw.integers(40, 90, 100), draw.random(100) < 0.5, draw.logistic(size=100)
    is_dead = 0.05 * (age - 70) - is_treated + luck > 0
    arm, dead = np.where(is_treated, "treated", "control"), np.where(is_dead, "yes", "no")
    return pd.DataFrame({"age": age, "arm": arm, "dead": dead})[:rows]


def _steps() -> Iterator[tuple[Sequence[str], str]]:
    """Yield the steps after the installation, and their machines; none for a file's lines."""
    text = "\n".join(text_of(page, *headings) for page, headings in SECTIONS.items())
    for kind, block in re.findall(r"^```(sh|toml)\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
        on = re.findall(r"(\w+)\.example", block.partition("\n")[0]) if kind == "sh" else []
        if "join south:" in block or "every other member" in block:
            on = PARTNERS
        if kind == "toml" or on:
            yield on, block


def _edit(file: Path, lines: str) -> None:
    """Put lines in the place of those with the same names."""
    for line in lines.splitlines():
        text, count = re.subn(rf"^{line.split(' = ')[0]} = \S+", line, file.read_text(), flags=re.MULTILINE)
        assert count == 1, line
        file.write_text(text)


def _before(machines: Machines, block: str) -> None:
    """Do what the page's text says before a block, or wait for it."""
    if "on north.example" in block and "/tmp/founded.json" in block:
        machines.journal("north", "founded 'clinics'")
    if "study propose" in block:
        for name in ("north", *PARTNERS):
            machines.journal(name, f"{name} is in the federation")
    if "study show" in block:
        for name in PARTNERS:
            machines.journal(name, "proposes the study")
    if "study decline" in block:  # past its size of 64
        _patients("south", 68).to_csv(machines.place / "south" / "patients.csv", index=False)
    if "some days later" in block:
        machines.journal("east", "west declines")
        machines.journal("east", "south approves")
    if "calls it finished" in block:
        for name in ("north", "south", "east"):
            machines.journal(name, "the plan is complete")
        assert "through others" in machines.run("south", "ledgerfed peers")
    if "a new machine" in block:
        machines.run("south", "systemctl stop ledgerfed && rm -r ledgerfed-node journal")
    if "once North is gone" in block:
        machines.journal("south", "south is in the federation")
        _require_no_open_port(machines)
        machines.run("north", "kill -KILL $(cat pid) && rm -r ledgerfed-node federation.toml")
        machines.journal("east", "chain away")
    if "remove north" in block:
        machines.journal("centre", "centre is in the federation")
    if "once North is removed" in block:
        until(lambda: machines.members("centre") == [*PARTNERS, "centre"])


def _require_no_open_port(machines: Machines) -> None:
    for name in PARTNERS:
        listening = machines.run(name, "cat /proc/net/tcp /proc/net/tcp6")
        opened = re.search(r"^ *\d+: (?!0100007F:)\S+ \S+ 0A .*$", listening, re.MULTILINE)
        assert not opened, f"{name} has opened a port to others"  # its page is for its own machine


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_the_commands_of_the_page_finish_a_study_in_a_consortium_that_outlives_its_founder(
    machines: Machines,
) -> None:
    relay, invitations, reports = "", dict[str, str](), list[str]()
    for names, block in _steps():
        block = block.replace("wss://relay.example:443#0x…", relay)
        if not names:
            _edit(machines.place / "north" / "federation.toml", block)
            continue
        _before(machines, block)
        for machine in names:
            out = machines.run(machine, re.sub(r"\w+:lf1\.…", f"{machine}:{invitations.get(machine)}", block))
            invitations |= dict(re.findall(r"ledgerfed join (\w+):(lf1\.\S+)", out))
            if "some days later" in block:
                assert "`ledgerfed study approve outcome --least 3`" in out, out
            if "audit report" in block:
                reports.append(out)
        relay = relay or machines.journal("relay", r"wss://relay\.example:443#0x[0-9a-f]+")
    assert len(reports) == 3
    assert all("VERIFIED: " in out for out in reports)
    machines.run("south", re.search(r"ledgerfed audit export .*", reports[0])[0])
    assert "VERIFIED: " in machines.run("south", re.search(r"ledgerfed audit verify .*", reports[0])[0])
    assert "Ask them to start" not in reports[1]
    assert "south" in reports[2].partition("Single points of failure")[2]
    tables = (_patients(name, 63).assign(site=name) for name in ("north", "south", "east"))
    approved = pd.concat(tables, ignore_index=True).eval("died = dead == 'yes'").astype({"died": int})
    pooled, _ = pooled_glm(approved, "died ~ age + arm", "binomial", "site")
    ours = lf.open(machines.place / "east" / "ledgerfed-node", study="outcome").results["odds"].params
    assert ours.to_numpy() == pytest.approx(pooled.to_numpy(), abs=1e-4)


def test_every_variable_of_the_env_file_reaches_the_container():
    compose = (UNIT.parent / "compose.yaml").read_text("utf-8")
    assert re.search(r"^    env_file: \.env\b", compose, re.MULTILINE)
