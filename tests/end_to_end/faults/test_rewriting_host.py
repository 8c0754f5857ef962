"""Real nodes whose host serves a rewritten, longer chain."""

import shutil
from types import SimpleNamespace

import pytest
import requests
from support.faults import machine, rewriting_host
from support.faults.sites import consortium_in
from support.faults.studies import NETWORK
from support.faults.trial import Trial
from support.harness.waiting import PATIENCE, until

from ledgerfed.audit.bundle import open_archive
from ledgerfed.protocol.replay.events import Certified

pytestmark = [pytest.mark.slow, pytest.mark.threat("C9")]
SIGNED = ("commit", "open", "score", "certify", "seal", "scores", "abort")
BEFORE_THE_STUDY = "from before the study"


@pytest.fixture
def rewritten(tmp_path, request):
    """All partners have stopped; `seen` counts each one's events before that."""
    keeps_contract = getattr(request, "param", None) != BEFORE_THE_STUDY
    with consortium_in(tmp_path, has_disks=False, has_clocks=False, has_certificate=False) as consortium:
        trial, host = Trial(consortium, PATIENCE), consortium.host
        partners = [site for site in consortium.sites if site is not host]
        consortium.found()
        if keeps_contract:
            trial.studies.start_network()
            trial.await_certificate()
        host.copy_directory(tmp_path / "snapshot")
        if not keeps_contract:
            trial.studies.start_network()
        trial.await_certificate()
        trial.await_certificate()
        host.kill()
        shutil.rmtree(host.directory)
        machine.copy_folder(tmp_path / "snapshot", host.directory)
        host.patch = rewriting_host.__file__, rewriting_host.rewrite_the_chain.__name__
        starts = len(host.reported("started"))
        host.start()
        until(lambda: len(host.reported("started")) > starts)
        seen = {site: len(site.events) for site in partners}
        for site in partners:
            site.wait("rounds lacking")
        yield SimpleNamespace(trial=trial, host=host, partners=partners, seen=seen)


def test_it_gets_no_signature_every_face_names_the_round_and_an_honest_restart_mends_it(rewritten, tmp_path):
    site = rewritten.partners[0]
    last = max(line["round"] for line in site.reported("certified", NETWORK))
    status = site.status()
    (concern,) = (one for one in status["concerns"] if one["stops"])
    assert (status["ok"], concern["kind"]) == (False, "rounds-lacking")
    assert last in concern["rounds"]
    assert f"{max(concern['rounds'])} of 'net'" in concern["what"]

    page = site.reported("page")[0]["url"]
    health = requests.get(f"{page}/v1/node/health", timeout=PATIENCE)
    assert health.status_code == 503
    assert concern["what"] in [check["detail"] for check in health.json()["checks"]]
    assert "--without s1" in requests.get(page, timeout=PATIENCE).text
    site.run("audit", "export", "--study", NETWORK, "--output", tmp_path / "kept.zip")
    events = open_archive(tmp_path / "kept.zip").history().events
    assert last in [event.round for event in events if isinstance(event, Certified)]

    site.kill()
    site.start()
    until(lambda: len(site.reported("rounds lacking")) == 2)
    for partner, seen in rewritten.seen.items():
        assert not [line for line in partner.events[seen:] if line["event"] in SIGNED]

    rewritten.host.kill()
    rewritten.host.patch = None
    rewritten.host.start()
    rewritten.trial.check_recovery()


def test_sites_that_give_the_rounds_up_go_on_and_each_records_it(rewritten):
    for site in rewritten.partners:
        site.run("chain", "move", "s0", "--without", site.name)
    for site in rewritten.partners:
        site.wait("rounds given up")
        until(lambda site=site: site.reported("certified", NETWORK, after=rewritten.seen[site]))
        (recorded,) = site.status()["given_up"]
        assert recorded["what"].startswith("gave up round")
        assert f"this site {recorded['what']}" in site.run("status").out


@pytest.mark.parametrize("rewritten", [BEFORE_THE_STUDY], indirect=True)
def test_a_study_that_is_given_up_whole_has_no_results_and_its_successor_runs(rewritten):
    sites, (first, *_) = rewritten.trial.sites, rewritten.partners
    for site in rewritten.partners:
        site.run("chain", "move", "s0", "--without", site.name)

    def remedies(site):
        return [one["remedy"] for one in site.status()["concerns"] if "lacks its contract" in one["what"]]

    for site in sites:
        (remedy,) = until(lambda site=site: remedies(site), pause=2)
        assert f"`ledgerfed study close {NETWORK}`" in remedy
    assert "given up the rounds from 1 on" in first.run("models", "--study", NETWORK).err
    for site in sites:
        site.run("study", "close", NETWORK)
    assert "the chain lacks its contract" in first.run("study", "list").out

    # The host proposes again, so the successor's contract has the address of the lost one.
    inputs = {site: rewritten.trial.studies.inputs(site, NETWORK) for site in sites}
    terms = "--from", NETWORK, "--privacy", "open", "--purpose", "To begin anew."
    rewritten.host.run("study", "propose", "anew", *terms, *inputs[rewritten.host])
    for site in rewritten.partners:
        until(lambda site=site: site.reported("proposed", "anew"))
        site.run("study", "approve", "anew", *inputs[site], "--yes")
    until(lambda: first.reported("certified", "anew"))
    first.kill()
    first.start()
    seen = len(first.events)
    until(lambda: first.reported("certified", "anew", after=seen))
    assert first.status()["ok"]
    assert "given up" not in first.run("models", "--study", "anew").err
    assert "given up the rounds from 1 on" in first.run("models", "--study", NETWORK).err
