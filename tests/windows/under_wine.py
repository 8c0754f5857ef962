"""The wheel in Windows' Python under Wine. Only `make test-windows` runs this file, and installs its needs.

Wine is not Windows: it has other rules for open files and rights, and no PowerShell or virus scanner.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path

import httpx
import numpy as np
import pandas as pd
import pytest
from statsmodels.duration.hazard_regression import PHReg
from support.harness.command_line import PROGRAM
from support.harness.node_processes import called
from support.harness.processes import finished, kill, started
from support.harness.waiting import PATIENCE, until
from test_readme import ROOT, blocks, pattern_of

import ledgerfed as lf
from ledgerfed.display.shell import shell_words
from ledgerfed.version import VERSION

pytestmark = [pytest.mark.integration, pytest.mark.timeout(1800)]

HOME = Path(os.environ["WINDOWS_PYTHON"])
PYTHON = "wine", HOME / "python.exe"
LEDGERFED = "wine", HOME / "Scripts/ledgerfed.exe"
RANDOM_BYTES = "LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n"
"""Rust's programs need this library, which Wine 8 lacks. Ours forwards its one function to RtlGenRandom."""
SESSIONS = [
    session.splitlines() for session in re.split(r"^\$ ", "".join(blocks("console")), flags=re.MULTILINE)[1:]
]
"""Each command of the README, followed by the lines that it prints."""
PLAN = """\
[columns]
age = {range = [18, 100]}
days = {range = [0, 6000]}
event = {range = [0, 1]}
[[analysis]]
name = "hazards"
kind = "cox"
formula = "days ~ age"
event = "event"
"""


class Windows:
    """Runs programs in a Wine of its own, in a folder outside the checkout, with their output in files."""

    def __init__(self, base):
        self.folder, self._logs = base / "Büro Nord", base / "logs"
        self.folder.mkdir()
        self._logs.mkdir()
        self.environment = {
            **{name: value for name, value in os.environ.items() if not name.startswith(("PYTHON", "PIP_"))},
            "LC_ALL": "C.UTF-8",
            "WINEPREFIX": str(base / "wine"),
            "WINEDEBUG": "-all",
            "WINEPATH": f"Z:{HOME};Z:{HOME}/Library/bin;Z:{HOME}/Scripts",
            # No .NET, browser, debugger or menus. Microsoft's C runtime, since Wine's lacks `crealf`.
            # No WMI: `platform` reads its answers with `VariantToString`, at which Wine 8 ends the program.
            "WINEDLLOVERRIDES": "mscoree,mshtml,wbemprox,winedbg.exe,winemenubuilder.exe=;ucrtbase=n,b",
        }

    @contextmanager
    def start(self, *command):
        """Yield a process, and the files of its stdout and stderr."""
        number = len(list(self._logs.iterdir()))
        out, err = self._logs / f"{number}.out", self._logs / f"{number}.err"
        options = {"cwd": self.folder, "env": self.environment, "stdin": subprocess.DEVNULL}
        # Through pipes, since Wine 8 gives Python no valid handle for a file that Linux has opened.
        with started(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, **options) as process:
            with out.open("wb") as stdout, err.open("wb") as stderr:
                copiers = [
                    subprocess.Popen(["cat"], stdin=process.stdout, stdout=stdout),
                    subprocess.Popen(["cat"], stdin=process.stderr, stdout=stderr),
                ]
            try:
                yield process, out, err
            finally:
                is_running = process.poll() is None
                kill(process)
                for copier in copiers:
                    if is_running:  # its children may hold the pipes until Wine ends
                        copier.kill()
                    copier.wait(PATIENCE)

    def run(self, *command):
        """Return what a command has printed; it must succeed."""
        with self.start(*command) as (process, out, err):
            process.wait(4 * PATIENCE)
        said = err.read_text("utf-8", "replace")
        assert process.returncode == 0, f"{command}\n{out.read_text('utf-8', 'replace')}\n{said}"
        assert "Traceback" not in said
        return out.read_text("utf-8")

    def paste(self, line):
        """Return what a line prints in cmd.exe."""
        (self.folder / "pasted.bat").write_text(f"@{line}\n", "ascii")
        return self.run("wine", "cmd", "/c", "pasted.bat")

    @contextmanager
    def booted(self):
        """Keep Wine's services running, which would else start with a program and hold its pipes."""
        Path(self.environment["WINEPREFIX"]).mkdir()
        silent = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        control = partial(subprocess.run, env=self.environment, timeout=PATIENCE, check=True, **silent)
        control(["wineserver", "--persistent"])
        try:
            control(["wine", "wineboot", "--init"])
            yield self
        finally:
            control(["wineserver", "--kill"])  # only the programs of this prefix


@pytest.fixture(scope="module")
def windows(tmp_path_factory):
    base = tmp_path_factory.mktemp("windows")
    built = finished([sys.executable, "-m", "build", "--wheel", "--no-isolation", "--outdir", base, ROOT])
    assert built.returncode == 0, built.stderr
    (wheel,) = base.glob("*.whl")
    with Windows(base).booted() as windows:
        library = base / "wine/drive_c/windows/system32/bcryptprimitives.dll"
        if not library.exists():
            (exports := base / "exports.def").write_text(RANDOM_BYTES)
            windows.run("ld", "-m", "i386pep", "--shared", "--entry", "0", exports, "-o", library)
        only_the_wheel = "--no-index", "--no-deps", "--no-compile", "--force-reinstall"
        windows.run(*PYTHON, "-m", "pip", "install", *only_the_wheel, wheel)
        windows.run(*PYTHON, "-m", "pip", "check")
        shutil.copytree(ROOT / "examples", windows.folder / "examples")
        windows.run(*PYTHON, "examples/tables.py")
        yield windows


def said(process, log, pattern):
    """Wait until a running program has written something; return the match."""
    return until(
        lambda: re.search(pattern, log.read_text("utf-8", "replace")),
        lambda: f"{pattern!r} in {log}: {log.with_suffix('.err').read_text('utf-8', 'replace')[-2000:]}",
        needs=[process],
        seconds=2 * PATIENCE,
        pause=0.5,
    )


def assert_shown(shown, output):
    printed = [" ".join(line.split()) for line in output.replace("\\", "/").splitlines()]
    assert [line for line in shown if line and not any(map(pattern_of(line).match, printed))] == [], output


@pytest.mark.parametrize("system", ["aarch64-apple-darwin", "x86_64-apple-darwin", "x86_64-pc-windows-msvc"])
def test_every_dependency_has_a_wheel(system):
    version = (ROOT / ".python-version").read_text().strip()
    resolve = os.environ["UV"], "pip", "compile", ROOT / "pyproject.toml", "--python", sys.executable
    target = "--python-platform", system, "--python-version", version
    done = finished([*resolve, *target, "--only-binary", ":all:", "--no-python-downloads"])
    assert done.returncode == 0, done.stderr
    assert "eclipse-zenoh==" in done.stdout


def test_the_module_is_the_command_of_the_installed_wheel(windows):
    assert windows.run(*PYTHON, "-m", "ledgerfed", "--version") == f"ledgerfed {VERSION}\n"
    found = windows.run(*PYTHON, "-c", "import sys, ledgerfed; print(sys.platform, ledgerfed.__file__)")
    assert re.fullmatch(r"win32 .*site-packages\\ledgerfed\\__init__.py\n", found)


def test_cmd_hands_each_quoted_word_to_the_program(windows, monkeypatch):
    words = [
        "a\\b",
        "my data\\",
        "St Mary's",
        'a "b" c',
        "R&D",
        "a|b>c",
        "x^2",
        "(a,b;c)",
        "",
        "\\\\host\\c$\\x",
    ]
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", "win32")
        line = shell_words("python", "-c", "import json, sys; print(json.dumps(sys.argv[1:]))", *words)
    assert json.loads(windows.paste(line)) == words


@pytest.fixture(scope="module")
def demo(windows):
    """What the README's demo has written to a file."""
    windows.paste("ledgerfed demo > demo.txt")
    return (windows.folder / "demo.txt").read_text("utf-8")


@pytest.mark.parametrize("session", SESSIONS, ids=lambda session: session[0][:40])
def test_the_readmes_command_prints_what_the_page_shows(windows, demo, session):
    command, *shown = session
    program, *arguments = shlex.split(command)
    if arguments == ["demo"]:
        assert_shown(shown, demo)
    elif program == "curl":
        with windows.start(*LEDGERFED, "serve", "--dir", "ledgerfed-demo", "--port", "0") as (server, out, _):
            url = said(server, out, r"http://127\.0\.0\.1:\d+")[0]
            assert httpx.get(url, timeout=PATIENCE).is_success  # the dashboard
            answer = httpx.get(arguments[0].replace("http://127.0.0.1:8080", url), timeout=PATIENCE)
        pairs = re.findall(r'("\w+"): ("[^"…]+")', "".join(shown))
        assert pairs
        assert [pair for pair in pairs if ": ".join(pair) not in json.dumps(answer.json())] == []
    else:
        assert_shown(shown, windows.run(*{"python": PYTHON, "ledgerfed": LEDGERFED}[program], *arguments))


@pytest.mark.parametrize("code", blocks("python"), ids=["risk", "statistics"])
def test_the_readmes_python_runs(windows, code):
    assert windows.run(*PYTHON, "-c", f"{code}print('done')").endswith("done\n")


def test_the_demos_next_steps_run_in_cmd(windows, demo):
    steps = re.findall(r"  (ledgerfed (?:forecast|predict|results) .*)", demo)
    assert len(steps) == 3
    for step in steps:
        assert windows.paste(step)


def test_each_system_verifies_the_others_bundles(windows, demo):
    on_linux = windows.folder / "linux-demo"
    assert called("demo", "--dir", str(on_linux)).code == 0
    from_windows = sorted((windows.folder / "ledgerfed-demo").rglob("bundles/*.zip"))
    from_linux = sorted(on_linux.rglob("bundles/*.zip"))
    assert len(from_windows) == len(from_linux) >= 3
    for bundle in from_windows:
        assert re.search("^VERIFIED", called("audit", "verify", str(bundle)).out, re.MULTILINE)
    for bundle in from_linux:
        assert re.search("^VERIFIED", windows.run(*LEDGERFED, "audit", "verify", bundle), re.MULTILINE)


def test_three_nodes_on_windows_and_one_on_linux_fit_the_cox_model_of_the_pooled_rows(windows):
    programs = {"north": LEDGERFED, "east": LEDGERFED, "south": LEDGERFED, "west": PROGRAM}
    founder, *partners = programs
    patients = pd.read_csv(windows.folder / "patients.csv")
    sites = np.resize(list(programs), len(patients))
    for site, rows in patients.groupby(sites):
        rows[["age", "days", "event"]].to_csv(windows.folder / f"{site}.csv", index=False)
    (windows.folder / "plan.toml").write_text(PLAN)

    def at(site, *arguments):
        return *programs[site], *arguments, "--dir", site

    windows.run(*LEDGERFED, "init", "--consortium", "--name", "liver", "--members", "4")
    settings = windows.folder / "federation.toml"
    named = re.sub("(?m)^member = .*", f'member = "{founder}"', settings.read_text("utf-8"))
    settings.write_text(named, "utf-8")
    with ExitStack() as stack:
        nodes = {founder: stack.enter_context(windows.start(*at(founder, "up", "--json")))[:2]}
        said(*nodes[founder], '"event": "partners"')
        for site, line in zip(
            partners, windows.run(*at(founder, "invite", *partners)).splitlines(), strict=True
        ):
            nodes[site] = stack.enter_context(windows.start(*at(site, *line.split()[1:], "--json")))[:2]
        for site in partners:
            said(*nodes[site], '"event": "key"')
        windows.run(*at(founder, "approve", *partners, "--yes"))
        for node in nodes.values():
            said(*node, '"event": "page"')

        study = "--task", "statistics", "--option", "plan=plan.toml", "--purpose", "Age and survival"
        windows.run(*at(founder, "study", "propose", "age", f"{founder}.csv", *study))
        for site in partners:
            said(*nodes[site], "proposes the study")
            windows.run(*at(site, "study", "approve", "age", f"{site}.csv", "--yes"))
        for node in nodes.values():
            said(*node, "converged")
        for site in (founder, "west"):
            windows.run(*at(site, "results", "--csv", f"{site}-tables"))
            windows.run(*at(site, "audit", "export", "-o", f"{site}.zip"))

    on_windows, on_linux = (
        {file.name: pd.read_csv(file) for file in (windows.folder / f"{site}-tables").iterdir()}
        for site in (founder, "west")
    )
    assert on_windows.keys() == on_linux.keys() >= {"hazards.csv"}
    for name, table in on_windows.items():  # a p-value's last bit is that of the system's C library
        pd.testing.assert_frame_equal(table, on_linux[name], rtol=1e-13, atol=0)
    pooled = PHReg(patients["days"], patients[["age"]], patients["event"], strata=sites, ties="efron").fit()
    fitted = lf.open(windows.folder / "west", study="age").results["hazards"]
    np.testing.assert_allclose(fitted.params, pooled.params, rtol=1e-4)
    for program, bundle in ((PROGRAM, "north.zip"), (LEDGERFED, "west.zip")):
        assert re.search("^VERIFIED", windows.run(*program, "audit", "verify", bundle), re.MULTILINE)


def test_the_demos_consortium_serves_four_dashboards(windows):
    """It comes last, since its nodes run until Wine ends."""
    with windows.start(*LEDGERFED, "demo", "--consortium", "--dir", "clinics", "--json") as (demo, out, _):
        links = json.loads(said(demo, out, r'.*"links".*\n')[0])["links"]
        assert [httpx.get(link, timeout=PATIENCE).status_code for link in links.values()] == [200] * 4
