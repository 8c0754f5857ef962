"""A risk study's report shows the validations of its own model, from verified bundles, and a model card."""

import re
from dataclasses import replace
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest
from support.harness.node_processes import called
from support.histories.risk_walk import CASES, NAMES, RiskWalk
from support.histories.validation_walk import PATIENTS, model_of, risk_study, validation_of

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.errors import VerificationError
from ledgerfed.report.page import report_page
from ledgerfed.report.validation_bundles import tie_validation, validations_in

DIFFERS = "Calibration differs between sites"


@pytest.fixture(scope="module")
def audits(tmp_path_factory):
    folder, risk = tmp_path_factory.mktemp("bundles"), risk_study()
    walks = {
        "risk": risk,
        "current": validation_of(model_of(risk)),
        "earlier": validation_of(model_of(risk, 0)),
    }
    for name, walk in walks.items():
        write_bundle(walk.history(), folder / f"{name}.zip")
    return SimpleNamespace(folder=folder, **{name: verify_bundle(folder / f"{name}.zip") for name in walks})


def tie(audits, validation, risk=None, name="check"):
    """A walk has no charter, so one of its members' keys stands in."""
    charter = SimpleNamespace(charter=SimpleNamespace(members=[site.address for site in validation.members]))
    study = tie_validation(risk or audits.risk, replace(validation, charter=charter), audits.folder / "v.zip")
    return replace(study, name=name, sites=NAMES)


def page_with(audits, *studies):
    validations = replace(validations_in(audits.risk), studies=studies)
    return ElementTree.fromstring(report_page(audits.risk, NAMES, validations=validations))


def text_of(element):
    return " ".join("".join(element.itertext()).split())


def test_without_a_validation_page_one_says_so_with_the_next_step(audits):
    first = text_of(ElementTree.fromstring(report_page(audits.risk)).find(".//header"))
    assert "is not validated" in first
    assert "--validation" in first


def test_a_validation_is_on_page_one_and_before_the_odds_ratios_as_released(audits):
    page = page_with(audits, tie(audits, audits.current))
    first, body = text_of(page.find(".//header")), text_of(page.find(".//main"))
    assert DIFFERS in first
    assert "not validated" not in first + body
    assert body.index(DIFFERS) < body.index("Odds ratios")
    assert "about 610 patients" in first
    assert not re.search(rf"(?<![\w.]){PATIENTS}\b", first + body)
    assert page.find(".//b") is None


def test_that_of_an_earlier_model_is_named_without_its_figures(audits):
    text = text_of(page_with(audits, tie(audits, audits.earlier)))
    assert "is not validated" in text
    assert "“check” is of an earlier model, of round 1" in text
    assert DIFFERS not in text


def test_page_one_says_that_a_validation_is_of_a_subset(audits, verify):
    of_subset = verify(validation_of(model_of(risk_study()), "model_risk > 0.3").history())
    first = page_with(audits, tie(audits, of_subset)).find(".//header")
    assert "only the cases with model_risk > 0.3." in text_of(first)


def test_page_one_counts_the_validations_that_it_has_no_room_for(audits):
    page = page_with(audits, *(tie(audits, audits.current, name=name) for name in "abc"))
    assert "Section 1 has 1 further validation" in text_of(page.find(".//header"))
    assert {f"{name}: validation" for name in "abc"} <= {heading.text for heading in page.iter("h3")}


def test_a_model_that_the_history_does_not_have_is_refused(audits, verify):
    (other := RiskWalk(ridge="1")).run_round()
    risk = verify(other.history())
    with pytest.raises(VerificationError, match="not the one that round 1 has certified"):
        tie(audits, audits.earlier, risk)
    with pytest.raises(VerificationError, match="export that bundle again"):
        tie(audits, audits.current, risk)


@pytest.mark.parametrize(
    ("bundle", "validation", "why"),
    [
        ("risk", "current", "no key of this study's members has approved"),
        ("risk", "risk", "validates no model of this study"),
        ("risk", "cut", "cut.zip is REJECTED"),
        ("risk", "missing", "missing.zip"),
        ("current", "risk", "needs the bundle of a risk study"),
    ],
)
def test_an_auditor_gets_no_report_from_a_wrong_bundle(audits, monkeypatch, bundle, validation, why):
    monkeypatch.chdir(audits.folder)
    (audits.folder / "cut.zip").write_bytes((audits.folder / "current.zip").read_bytes()[:-99])
    ended = called(
        "audit", "verify", f"{bundle}.zip", "--validation", f"{validation}.zip", "--report", "r.html"
    )
    assert ended.code != 0
    assert why in ended.err
    assert not (audits.folder / "r.html").exists()


def test_the_card_has_all_items_in_order_and_says_what_authors_must_add(audits):
    page = page_with(audits, tie(audits, audits.current))
    rows = [[*map(text_of, row)] for row in page.iterfind(".//table[@class='card']/tr[td]")]
    assert [int(re.match(r"\d+", row[0])[0]) for row in rows] == sorted([*range(1, 28), 12])
    assert all(to_add for _, _, to_add in rows)
    recorded = {item.partition(".")[0]: text for item, text, _ in rows}
    assert recorded["17"] == "Not recorded."
    assert f"4 sites were admitted: {', '.join(NAMES[:4])}." in recorded["6"]
    assert f"{4 * CASES} cases" in recorded["21"]
    assert model_of(risk_study()).hash.hex() in recorded["22"]
    assert DIFFERS in recorded["23"]
