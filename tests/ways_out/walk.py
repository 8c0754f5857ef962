"""Takes every way out of the running studies, and returns what each reader has got."""

import json
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path

from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running
from support.linked_nodes import SERVICE
from ways_out import routes
from ways_out.commands import command_in, files_in, run_lines
from ways_out.findings import Finding
from ways_out.patient import OTHER, OWN
from ways_out.table import COMMANDS, DISK, KEPT, LOG, MAIL, Reader

_SITE_OF = {Reader.OWN_SITE: OWN, Reader.PARTNER: OTHER, Reader.SERVICE: SERVICE, Reader.AUDITOR: "auditor"}
_AT_A_SITE = (
    *(Reader.NOBODY, Reader.READER, Reader.RESEARCHER),
    *(Reader.SERVICE_KEY, Reader.EXACT_KEY, Reader.CUSTODIAN),
)
_WITHOUT_SETUP = Reader.NOBODY, Reader.READER, Reader.SERVICE_KEY, Reader.OWN_SITE
_AFTER_A_WITHDRAWAL = "/", "/withdraw", "/record", "/v1/record", "/v1/studies", "/v1/node/health"


def walk(studies):
    """Return all findings. The nodes are changed by it: in the end the patient has withdrawn."""
    sites = studies.sites
    with ExitStack() as stack:

        def server(place, home, url, readers):
            return stack.enter_context(closing(routes.server_of(place, home, url, readers)))

        # 1. The dashboards: that of the patient's site, also as it is without a site.toml, and two partners'.
        plain = _copy_without_setup(sites)
        serving = stack.enter_context(
            Running(*PROGRAM, "serve", "--dir", str(plain), "--port", "0", "--json")
        )
        own = server(OWN, sites.home(OWN), _page_of(sites, OWN), _AT_A_SITE)
        partner = server(OTHER, sites.home(OTHER), _page_of(sites, OTHER), [Reader.PARTNER])
        service = server(SERVICE, sites.home(SERVICE), _page_of(sites, SERVICE), [Reader.SERVICE])
        url = serving.expect(lambda line: "url" in line)["url"]
        without_setup = server(f"{OWN} without site.toml", plain, url, _WITHOUT_SETUP)
        findings = [*routes.draft_a_study(own), *routes.ask_for_linked_risks(service)]
        findings += [*routes.ask_for_risks(own), *routes.ask_for_risks(without_setup)]

        # 2. All that only reads. Commands take this process's streams, so they stay in this thread.
        routes.served_routes()  # once, and not in each thread
        readings = [
            routes.read_everything(own),
            routes.read_everything(partner, ["rare", "risk", "forecast", "network", "linked"]),
            routes.read_everything(service, ["linked"]),
        ]
        with ThreadPoolExecutor(len(readings)) as threads:
            answers = threads.map(list, readings)
            findings += _run_commands(sites.root)
            for of_one_server in answers:
                findings += of_one_server
        findings += routes.read(without_setup, own.telling)

        # 3. Signatures and the withdrawal, and what the site says of them afterwards.
        findings += routes.sign(own, str(sites.root / f"{OWN}.csv"))
        findings += routes.read(own, [(f"GET {path}", path) for path in _AFTER_A_WITHDRAWAL])
        findings += run_lines(["withdraw", "status", "site record"], Reader.OWN_SITE, sites.root, OWN)

    # 4. What has gone out meanwhile, without being asked for.
    for name, node in (*sites.nodes.items(), (OWN, serving)):
        log = "\n".join([*map(json.dumps, node.said), *node.errors])
        findings.append(Finding(LOG, _reader_at(name), name, log.encode()))
    findings += (Finding(MAIL, Reader.ADDRESSEE, OWN, mail) for mail in studies.mails)
    for words, ended in studies.typed:
        line, reader = " ".join(words), _reader_at(Path(words[-1]).name)
        findings.append(Finding(command_in(line), reader, line, (ended.out + ended.err).encode()))
    sites.nodes[OTHER].end(signal.SIGKILL)
    findings += files_in(sites.home(OTHER), DISK, Reader.PARTNER, OTHER)
    return findings


def _reader_at(site):
    return {OWN: Reader.OWN_SITE, SERVICE: Reader.SERVICE}.get(site, Reader.PARTNER)


def _page_of(sites, name):
    return sites.hear(name, "page")["url"]


def _copy_without_setup(sites):
    """Return a copy of the directory of the patient's site, without its site.toml."""
    process, copy = sites.nodes[OWN].process, sites.root / "without-setup"
    process.send_signal(signal.SIGSTOP)  # so that the copy is of one moment
    try:
        shutil.copytree(sites.home(OWN), copy, ignore=shutil.ignore_patterns("site.toml"))
    finally:
        process.send_signal(signal.SIGCONT)
    return copy


def _run_commands(root):
    (root / "passphrase").write_text("a generated passphrase for the walk")
    (root / "kept").mkdir()
    for line, run in COMMANDS.items():
        for reader in run.readers:
            yield from run_lines([line], reader, root, _SITE_OF[reader])
    yield from files_in(root / "kept", KEPT, Reader.AUDITOR, "kept")
