"""Three network namespaces: a hospital, whose only neighbour is its proxy, and the internet beyond that.

The proxy is squid. It wants a password, allows port 443 alone, and opens TLS under the company's authority.
It passes no packets on, and the hospital knows no name of the internet. Nothing leads out of the three.
"""

import json
import os
import shutil
import subprocess
from contextlib import ExitStack, contextmanager
from pathlib import Path
from urllib.parse import quote

from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running
from support.harness.processes import finished, started
from support.harness.waiting import until
from support.transport.authorities import Authority

INTERNET, PROXY, HOSPITAL = "internet", "proxy", "hospital"
PASSWORD = "s3cr@t/word#1"
PROXY_URL = f"http://west:{quote(PASSWORD, safe='')}@proxy.hospital:3128"
NO_WEBSOCKETS_URL = PROXY_URL.replace("3128", "3129")
PARTNERS = ("south", "east", "west")
_HELPERS = Path("/usr/lib/squid")
_PUBLIC = "10.78.0.2 north.example\n10.78.0.3 relay.example\n"
_HOSTS = {INTERNET: _PUBLIC, PROXY: _PUBLIC, HOSPITAL: "10.77.0.1 proxy.hospital\n"}
_SQUID = """
http_port 10.77.0.1:3128 name=open ssl-bump tls-cert={company} generate-host-certificates=on
http_port 10.77.0.1:3129 ssl-bump tls-cert={company} generate-host-certificates=on
sslcrtd_program {helpers}/security_file_certgen
sslcrtd_children 2
tls_outgoing_options cafile={public} default-ca=off
acl first at_step SslBump1
ssl_bump stare first
ssl_bump bump all
acl open myportname open
http_upgrade_request_protocols websocket allow open
auth_param basic program {helpers}/basic_ncsa_auth {folder}/passwords
acl known proxy_auth REQUIRED
acl https port 443
http_access deny !known
http_access allow https
http_access deny all
access_log stdio:{folder}/access.log
cache_log {folder}/squid.log
cache deny all
pid_filename none
pinger_enable off
dns_nameservers 127.0.0.1
visible_hostname proxy.hospital
"""


def system_program(name):
    """Return the path of a program that only the system's packages have."""
    found = shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin:{_HELPERS}")
    assert found, f"{name} is missing; on Debian: apt-get install squid-openssl socat iproute2 openssl"
    return found


class HospitalNetwork:
    """The three networks, with their files in `folder`; all that runs in them ends with the `stack`."""

    def __init__(self, folder, stack):
        self.folder, self._stack, self._holders = folder, stack, {}
        self.public, self.company = Authority(folder, "public"), Authority(folder, "company")
        self.nodes = {}
        for name in (INTERNET, PROXY, HOSPITAL):
            self._make(name)
        self._cable(INTERNET, "10.78.0.2/24 10.78.0.3/24", "10.78.0.1/24")
        self._cable(HOSPITAL, "10.77.0.2/24", "10.77.0.1/24")
        self.squid = self._start_squid()

    def inside(self, place, *command):
        """Return the command that runs another one in a network."""
        target = ("--target", str(self._holders[place].pid), f"--wd={self.folder}")
        entering = ("nsenter", *target, "--user", "--net", "--mount", "--preserve-credentials")
        unset = [f"--unset={name}" for name in os.environ if name.lower().endswith("_proxy")]
        return [*entering, "env", *unset, *map(str, command)]

    def run(self, place, *command):
        """Run a command to its end, which must be good, and return what it prints."""
        ended = finished(self.inside(place, *command))
        assert ended.returncode == 0, ended.stdout + ended.stderr
        return ended.stdout

    def ledgerfed(self, name, *words, proxy=PROXY_URL):
        """Run a member's command on its machine."""
        place, *variables = _machine(name, proxy)
        return self.run(place, *variables, *PROGRAM, *words, "--dir", name)

    def start(self, name, *words, proxy=PROXY_URL, program=PROGRAM):
        """Start a member's node on its machine."""
        place, *variables = _machine(name, proxy)
        command = self.inside(place, *variables, *program, *words, "--dir", name, "--json")
        self.nodes[name] = self._stack.enter_context(Running(*command))
        return self.nodes[name]

    def hear(self, name, event, words=""):
        """Wait until a member's node reports an event with these words."""
        return self.nodes[name].expect(
            lambda line: line.get("event") == event and words in line["detail"], 400
        )

    def invite(self, program=PROGRAM):
        """Start North behind a port forward, and return the words by which each partner joins its network."""
        shutil.copy(Path(__file__).with_name("million_client.py"), self.folder / "client.py")
        client = ("--client", "client.py:MillionClient", "--option")
        settings = "--privacy", "open", "--address", "north.example:443"
        self.run(INTERNET, *PROGRAM, "init", *client, "seed=0", *settings)
        certificate, key = self.public.issue("north.example")
        own = f'bind = "127.0.0.1:8443"\ncertificate = "{certificate.name}"\ncertificate_key = "{key.name}"\n'
        file = self.folder / "federation.toml"
        file.write_text(file.read_text().replace("\npeers =", f"\n{own}peers ="))
        forward = ("TCP-LISTEN:443,bind=10.78.0.2,fork,reuseaddr,nodelay", "TCP:127.0.0.1:8443,nodelay")
        self._stack.enter_context(
            started(self.inside(INTERNET, system_program("socat"), "-lf/dev/null", *forward))
        )
        self.start("north", "up", program=program)
        self.hear("north", "partners")
        lines = json.loads(self.ledgerfed("north", "invite", *PARTNERS, "--json"))["invitations"]
        return {name: (*lines[name].split()[1:], *client, f"seed={i}") for i, name in enumerate(PARTNERS, 1)}

    def found(self, joining, program=PROGRAM):
        """Let the partners join: West from the hospital, and the others directly."""
        for name, words in joining.items():
            authority = self.company if name == "west" else self.public
            self.start(name, *words, "--outer-ca", authority.file, program=program)
        for name in joining:
            self.hear(name, "asked")
        self.ledgerfed("north", "approve", *joining, "--yes")

    def _make(self, name):
        hosts = self.folder / f"{name}.hosts"
        hosts.write_text(f"127.0.0.1 localhost\n{_HOSTS[name]}")
        script = (
            f"mount --bind {hosts} /etc/hosts; mount -t tmpfs none /dev/shm; ip link set lo up; echo; cat"
        )
        command = ["unshare", "--net", "--mount", "sh", "-ec", script]
        if name == INTERNET:
            command.insert(1, "--map-root-user")
        else:
            command = self.inside(INTERNET, *command)
        holder = self._stack.enter_context(started(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert holder.stdout.readline(), "this needs Linux with user namespaces, and the command `ip`"
        self._holders[name] = holder

    def _cable(self, place, addresses, proxys):
        link = f"ip link add {place} type veth peer name eth0 netns {self._holders[place].pid}"
        self.run(PROXY, "sh", "-ec", f"{link}; ip address add {proxys} dev {place}; ip link set {place} up")
        adding = "".join(f"ip address add {one} dev eth0; " for one in addresses.split())
        self.run(place, "sh", "-ec", f"{adding}ip link set eth0 up")

    def _start_squid(self):
        folder = self.folder
        system_program("security_file_certgen")  # only the build with OpenSSL has it
        hashed = finished([system_program("openssl"), "passwd", "-apr1", PASSWORD]).stdout
        (folder / "passwords").write_text(f"west:{hashed}")
        files = {"company": self.company.whole, "public": self.public.file}
        (folder / "squid.conf").write_text(_SQUID.format(folder=folder, helpers=_HELPERS, **files))
        as_a_user = ("unshare", "--map-user=1000", "--map-group=1000")  # as root it would change its account
        command = self.inside(PROXY, *as_a_user, system_program("squid"), "-N", "-f", folder / "squid.conf")
        squid, log = self._stack.enter_context(started(command)), folder / "squid.log"
        until(lambda: log.exists() and log.read_text().count("Accepting") == 2, "squid", needs=[squid])
        return squid


def _machine(name, proxy):
    if name != "west":
        return (INTERNET,)
    return (HOSPITAL, f"https_proxy={proxy}") if proxy else (HOSPITAL,)


@contextmanager
def hospital_network(folder):
    """Yield a `HospitalNetwork`, and kill what is left of it."""
    with ExitStack() as stack:
        yield HospitalNetwork(folder, stack)
