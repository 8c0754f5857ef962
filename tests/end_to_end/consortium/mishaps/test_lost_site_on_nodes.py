"""Real nodes lose a site in the middle of a plan, and finish its successor by what they are told.

With SCREENSHOTS=DIRECTORY, the pages are kept as pictures.
"""

import json
import signal
from contextlib import contextmanager

import numpy as np
import pytest
import statsmodels.api as sm
from support.federations.consortium import NAMES, Sites, running
from support.federations.following_status import next_commands
from support.harness.chromium import visiting
from support.harness.draft_form import DraftForm
from support.harness.node_processes import running_devnet
from support.harness.ports import reserved_port
from support.harness.review_forms import confirm_codebook, look, sign
from support.harness.waiting import until
from support.statistics.generated_studies import condition

import ledgerfed as lf
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.sdk.toml_text import toml_text

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1200)]
PLAN = """\
columns.age.range = [18, 100]
columns.days.range = [0, 6000]
columns.dead.levels = ["0", "1"]
analysis = [{name = "survival", kind = "cox", formula = "days ~ age", event = "dead"}]
"""


def write_liver_tables(root, names):
    """Write each site's patients of the liver trial, and return them all."""
    log, modalities = lf.load_liver(len(names), event_log=True)
    rows = log.merge(modalities["patients"]).rename(columns={"ds": "days", "y": "dead"})
    rows["site"] = [names[int(clinic.removeprefix("clinic-")) - 1] for clinic in rows["clinic"]]
    for name, own in rows.groupby("site"):
        own[["days", "dead", "age"]].to_csv(root / f"{name}.csv", index=False)
    return rows


def lose_the_proposer_after_a_sum(sites, lost):
    """Return the other members, once the lost one's node and its files are gone."""
    (plan := sites.root / "plan.toml").write_text(PLAN)
    table, survivors = sites.root / f"{lost}.csv", [name for name in sites.names if name != lost]
    settings = "--task", "statistics", "--option", f"plan={plan}", "--purpose", "Survival by age"
    sites.done(lost, "study", "propose", "liver", table, *settings)
    for name in survivors:
        sites.hear(name, "proposed", "liver")
        sites.done(name, "study", "approve", "liver", sites.root / f"{name}.csv", "--yes")
    until(lambda: condition(sites, lost, "liver").certified, seconds=300, pause=0.05)
    sites.nodes[lost].kill()
    plan.unlink()
    table.unlink()
    return survivors


def assert_pooled(sites, rows, survivors):
    rows = rows[rows["site"].isin(survivors)]
    pooled = sm.PHReg(rows["days"], rows[["age"]], rows["dead"], strata=rows["site"], ties="efron").fit()
    tolerance = 0.001 * pooled.bse[0]  # the accuracy that docs/measurements/statistics.md states
    for name in survivors:
        fit = lf.open(sites.home(name) / "studies" / "liver-2", exact=True).results["survival"]
        np.testing.assert_allclose([fit.params, fit.bse], [pooled.params, pooled.bse], atol=tolerance)


@contextmanager
def running_on(url, root, names):
    """Found a consortium on the chain at this URL; its second member listens, too."""
    sites, (founder, second, *others) = Sites(root, names), names
    lf.init(consortium=True, members=len(names), file=(file := root / "federation.toml"))
    named = file.read_text().replace(f'member = "{read_founder(file).member}"', f'member = "{founder}"')
    file.write_text(named)
    try:
        sites.start(founder, "up", "--file", str(file), "--rpc", url)
        sites.hear(founder, "partners")
        for name in (second, *others):
            listening = ("--listen", f"127.0.0.1:{reserved_port()}") if name == second else ()
            sites.start(name, *sites.done(founder, "invite", name, "--file", file).split()[1:], *listening)
        for name in (second, *others):
            sites.hear(name, "asked")
        sites.done(founder, "approve", second, *others, "--yes")
        for name in names:
            sites.hear(name, "started")
        yield sites
    finally:
        for node in sites.nodes.values():
            node.end(signal.SIGKILL)


def test_the_commands_in_status_lead_to_a_finished_successor_without_the_founder(tmp_path):
    names, followed = (*NAMES, "coast"), []
    rows = write_liver_tables(tmp_path, names)

    def follow_status():
        """Let each member run what it is told; return whether nothing is left to do."""
        states = []
        for name in survivors:
            status = json.loads(sites.done(name, "status", "--json"))
            states.append({study["name"]: study["state"] for study in status["studies"]})
            for words in next_commands(status, "north"):
                sites.done(name, *words)
                followed.append((name, " ".join(words[1:])))
                if words[1] == "propose":  # one member's proposal is enough
                    for other in {*survivors} - {name}:
                        sites.hear(other, "proposed", words[2])
        return all(state == {"liver": "closed", "liver-2": "finished"} for state in states)

    with running_devnet(1) as url, running_on(url, tmp_path, names) as sites:
        survivors = lose_the_proposer_after_a_sum(sites, "north")
        until(follow_status, lambda: f"the successor's end, after {followed}", seconds=600, pause=1)
        for name in survivors:
            assert (name, "approve liver-2 --expose north --yes") in followed
            concerns = json.loads(sites.done(name, "status", "--json"))["concerns"]
            assert [concern for concern in concerns if concern["kind"].startswith("study-")] == []
            assert sites.done(name, "results", "--study", "liver-2").startswith("These results lack north,")
    assert_pooled(sites, rows, survivors)


def test_the_pages_lead_custodians_without_a_shell_to_the_same(tmp_path):
    rows, urls = write_liver_tables(tmp_path, NAMES), {}
    for name in NAMES:
        address = f"127.0.0.1:{reserved_port()}"
        urls[name] = f"http://{address}"
        setup = {"url": urls[name], "listen": address, "data": {"liver": {"path": f"../{name}.csv"}}}
        (tmp_path / name).mkdir(mode=0o700)
        (tmp_path / name / "site.toml").write_text(toml_text(setup))
    with running(tmp_path) as sites, visiting(tmp_path / "profile") as browser:
        for name in NAMES[:3]:
            browser.get(json.loads(sites.done(name, "key", "link", "--json"))["link"])
            browser.sees("custodian", "#person")
            browser.get(f"{urls[name]}/data/liver/codebook")
            confirm_codebook(browser)
        proposer, *others = survivors = lose_the_proposer_after_a_sum(sites, "west")

        browser.get(f"{urls[proposer]}/studies/liver")
        browser.sees("It has waited for west since", "#standing")
        look(browser, "lost")
        browser.press("Draft a successor")
        browser.sees("This extends liver")
        look(browser, "draft")
        DraftForm(browser).send()
        sign(browser, "Propose and sign")
        for name in others:
            browser.get(f"{urls[name]}/studies/liver")
            browser.sees("Its successor 'liver-2' is proposed, without west.", "#standing")
            browser.get(f"{urls[name]}/studies/liver-2?data=liver")
            sign(browser, "Approve and sign")
        for name in survivors:
            browser.get(f"{urls[name]}/studies/liver-2")
            browser.sees("Accept that the difference from liver shows the figures of west", "#standing")
            assert "check their nodes" not in browser.text("#standing")
            look(browser, f"exposure-{name}")
            browser.press("Accept that the difference", confirms=True)
            until(lambda: "Accept that the difference" not in browser.text("#standing"))
        for name in survivors:
            browser.get(f"{urls[name]}/studies/liver")
            browser.sees("has taken over, without west", "#standing", seconds=300)
            look(browser, f"taken-over-{name}")
            browser.press("Close it for this site", confirms=True)
            browser.sees("The study is closed.", "#standing")
        for name in survivors:
            browser.get(f"{urls[name]}/studies/liver-2")
            browser.sees("The study is finished.", "#standing", seconds=300)
        browser.press("See the results")
        browser.sees("These results lack west")
        look(browser, "results")
    assert_pooled(sites, rows, survivors)
