"""docs/deployment.md: its commands on five machines, which reach each other by name, with TLS between them.

The machines are network namespaces (Linux, iproute2). Small programs play the parts of `sudo` and systemd:
they run what the unit file says.
"""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.command_line import MAIN
from support.waiting import until

PAGE = Path(__file__).parents[1] / "docs" / "deployment.md"
UNIT = PAGE.parent / "deployment" / "ledgerfed.service"
PARTNERS = ("south", "east", "west")
MACHINES = ("relay", "north", *PARTNERS)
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

    def __init__(self, place: Path) -> None:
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
        self.process = subprocess.Popen(
            [*command, "--mount-proc", "bash", "-euc", INTERNET, "internet", str(place), " ".join(MACHINES)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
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
        until(lambda: journal.exists() and re.search(pattern, journal.read_text()))
        return re.search(pattern, journal.read_text())[0]  # type: ignore[index]

    def _answer(self) -> str:
        assert self.process.stdout is not None
        return self.process.stdout.readline().strip()


@pytest.fixture
def machines(tmp_path: Path) -> Iterator[Machines]:
    found = Machines(tmp_path)
    for name in ("north", *PARTNERS):
        shutil.copy(PAGE.parent / "tutorial" / f"{name}.csv", tmp_path / name)
    yield found
    found.process.kill()
    found.process.communicate()


def _steps() -> Iterator[tuple[str, str]]:
    """Yield what the page says to do after the installation: on which machine, "" for a file's lines."""
    text = PAGE.read_text("utf-8").partition("## 2.")[2]
    for kind, block in re.findall(r"^```(sh|toml)\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
        on = re.match(r"# on (\w+)\.example", block)
        if kind == "toml" or on is not None:
            yield (on[1] if on else ""), block


def _edit(file: Path, lines: str) -> None:
    """Put lines in the place of those with the same names."""
    for line in lines.splitlines():
        text, count = re.subn(rf"^{line.split(' = ')[0]} = \S+", line, file.read_text(), flags=re.MULTILINE)
        assert count == 1, line
        file.write_text(text)


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_the_commands_of_the_page_found_a_federation_whose_partners_open_no_port(machines: Machines) -> None:
    relay, invitations = "", dict[str, str]()
    for name, block in _steps():
        block = block.replace("relay.example:9100#0x…", relay)
        if not name:
            _edit(machines.place / "north" / "federation.toml", block)
            continue
        if "/tmp/founded.json" in block:
            machines.journal("north", "founded 'visits'")
        if "a new machine" in block:
            machines.run(name, "systemctl stop ledgerfed && rm -r ledgerfed-node journal")
        for machine in PARTNERS if "join" in block or "every other member" in block else (name,):
            own = block.replace("south:lf1.…", f"{machine}:{invitations.get(machine)}")
            if "ledgerfed forecast" in block:
                machines.journal(machine, "`ledgerfed forecast` has more")
            out = machines.run(machine, own.replace("south.csv", f"{machine}.csv"))
            invitations |= dict(re.findall(r"ledgerfed join (\w+):(lf1\.\S+)", out))
            if "ledgerfed peers" in block:
                assert "through others" in out, out
                assert (machines.place / machine / "week.csv").exists()
        relay = relay or machines.journal("relay", r"relay\.example:9100#0x[0-9a-f]+")
    machines.journal("south", "node 1 of 4 in the federation")
    for name in PARTNERS:
        listening = machines.run(name, "cat /proc/net/tcp /proc/net/tcp6")
        opened = re.search(r"^ *\d+: (?!0100007F:)\S+ \S+ 0A .*$", listening, re.MULTILINE)
        assert not opened, f"{name} has opened a port to others"  # its page is for its own machine
