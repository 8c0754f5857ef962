"""The report says what held, what did not and what nobody checked, the same in every form."""

import base64
import csv
import hashlib
import json
from dataclasses import replace
from datetime import date
from html.parser import HTMLParser
from itertools import pairwise
from xml.etree import ElementTree

import pytest
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import load_pem_public_key
from support.chain.generated_blocks import on_a_chain

from chain_devnet import GENESIS_TIME
from ledgerfed.audit.bundle import open_archive, write_bundle
from ledgerfed.audit.report import FALLEN, NOT_COMPLETE, NOT_PINNED, Status
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.data.tables.formats.write import encode_table
from ledgerfed.errors import VerificationError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.replay.words import event_columns, namer
from ledgerfed.report.page import SIMULATED_START, Authorship, report_page
from ledgerfed.report.pdf.document import pdf_of
from ledgerfed.report.pdf.plots import drawing_of
from ledgerfed.report.pdf.tables import column_widths
from ledgerfed.report.provenance import lineage, model_provenance, opened, signed
from ledgerfed.report.update_views import reputation_chart
from ledgerfed.transport.tls import TlsKey


@pytest.fixture(scope="module")
def report(bundle):
    return verify_bundle(bundle)


@pytest.fixture(scope="module")
def rejected(bundle):
    return verify_bundle(bundle, TrustInputs(config_hash=keccak(b"another")))


class Tags(HTMLParser):
    def __init__(self, page):
        super().__init__()
        self.tags, self.attributes, self.text = [], [], []
        self.feed(page)

    def handle_starttag(self, tag, attrs):
        self.tags.append(tag)
        self.attributes += [name for name, _ in attrs]

    def handle_data(self, data):
        self.text.append(data)


def test_the_document_is_plain_json_with_every_step_and_round(report, walked):
    document = json.loads(json.dumps(report.document()))
    assert (document["passed"], document["trusted"], document["complete"]) == (True, False, False)
    assert [step["number"] for step in document["steps"]] == list(range(1, 14))
    assert document["contract"] == to_hex(walked.federation.contract)
    third = document["rounds"][2]
    assert third["rejected"] == [{"node": 2, "reason": "V6:copy"}]
    assert third["model_hash"] == to_hex(walked.standing.model.hash())
    assert third["transcript"] == to_hex(walked.now.transcript)
    assert document["rounds"][1]["manifest_hash"] is None


def test_the_text_names_every_step_round_and_limit(report):
    lines = list(report.lines())
    assert lines[0].startswith(" 1  PASS     archive and digests")
    assert "round 3: certified" in lines[15]
    assert "not admitted 2 V6:copy; forced 3" in lines[15]
    assert f"note: {NOT_PINNED}" in lines
    assert f"note: {NOT_COMPLETE}" in lines
    assert all("\n" not in line for line in lines)


def test_a_failure_names_its_step_and_skips_what_needs_it(rejected):
    assert rejected.verdict.startswith("REJECTED at step 3 (contract and configuration): ")
    statuses = {step.number: step.status for step in rejected.steps}
    assert statuses[3] is Status.FAIL
    assert statuses[4] is Status.PASS
    assert {statuses[number] for number in range(5, 13)} == {Status.SKIPPED}
    assert rejected.steps[4].found == "needs step 3"
    assert rejected.rounds == ()
    with pytest.raises(VerificationError, match="REJECTED at step 3"):
        rejected.require_passed()


def test_trust_inputs_do_not_make_a_failed_report_trusted(bundle, walked):
    trust = TrustInputs(
        config_hash=walked.config.hash(), members=walked.now.members, final_transcript=keccak(b"another")
    )
    failed = verify_bundle(bundle, trust)
    assert not failed.trusted
    assert not failed.complete


def test_the_page_says_who_supplied_the_trusted_values(report):
    written = Authorship(
        "the member <north>", date(2026, 1, 31), "ledgerfed audit verify a.zip --genesis 0x01"
    )
    page = report_page(replace(report, pinned=True, complete=True), written=written)
    text = " ".join(" ".join(Tags(page).text).split())
    assert "if the two hashes below are right. You have only the author's word for them" in text
    assert "holds if the author's values are right that this is the federation that the reader means" in text
    assert "by the member <north> on 2026-01-31" in text
    assert written.check in text.replace("\\ ", "")


@pytest.mark.parametrize(("start", "is_simulated"), [(GENESIS_TIME, True), (SIMULATED_START + 86_400, False)])
def test_the_page_says_if_its_dates_are_not_real(report, start, is_simulated):
    rows = [
        replace(row, decided=replace(row.decided, timestamp=start + row.decided.block_number))
        for row in report.updates
    ]
    assert ("a simulated clock" in report_page(replace(report, updates=tuple(rows)))) == is_simulated


def test_the_page_says_the_same_without_script_or_outward_link(report):
    page = Tags(report_page(report))
    text = "".join(page.text)
    assert all(step.title in text for step in report.steps)
    assert f"Every check holds if block {report.proved_by.number} of chain 31337 has the hash 0x" in text
    assert to_hex(report.rounds[2].model_hash) in text
    assert not {"script", "link", "img", "iframe"} & set(page.tags)
    assert not {"src", "onload", "onclick"} & set(page.attributes)
    assert page.attributes.count("href") == report_page(report).count('href="#')


def sections(page):
    """Return the texts below each heading, in order."""
    found = {}
    for section in ElementTree.fromstring(page).iter():
        if section.tag in ("section", "details"):
            texts = (e for e in section.iter() if e.tag in ("p", "li", "td"))
            found[section[0].text] = [" ".join("".join(e.itertext()).split()) for e in texts]
    return found


@pytest.mark.ci
def test_people_read_names_and_reasons_and_what_is_not_proved(report, bundle, walked):
    page = report_page(report, ["North", "South", "Łódź", "Ναύπλιο"])
    said = sections(page)
    assert 'class="verdict wait"' in page
    assert {"3", "Łódź", "rejected: sent a copy of another update"} <= {*said["3. Rejected updates"]}
    members = said["Members"]
    assert [members[row : row + 3] for row in range(0, len(members), 4)] == [
        ["North", "2", "0"], ["South", "2", "0"], ["Łódź", "1", "1"], ["Ναύπλιο", "2", "0"],
    ]  # fmt: skip
    assert f"{NOT_PINNED.capitalize()}." in said["Limits of this audit"]
    trust = TrustInputs(
        config_hash=walked.config.hash(), members=walked.now.members, final_transcript=walked.now.transcript
    )
    assert 'class="verdict good"' in report_page(verify_bundle(bundle, trust))
    assert pdf_of(page) == pdf_of(page)


def test_the_report_answers_on_page_one_whether_anybody_cheated(report, told):
    def answer(found):
        return " ".join(sections(report_page(found, ["North", "South", "Łódź"]))["Findings"])

    assert answer(report).startswith(
        "Nobody was convicted of breaking the protocol. Updates of these members were rejected: "
        "Łódź (in 1 of 2 rounds)."
    )
    assert answer(told).startswith("The ledger holds proof that Łódź, member 3, member 4 broke the protocol;")
    assert "Verified, with reservations" in report_page(replace(told, pinned=True, complete=True))
    honest = answer(replace(report, rounds=tuple(replace(one, rejected=()) for one in report.rounds)))
    assert honest.startswith("Nobody was convicted of breaking the protocol. No update was rejected. ")
    assert "Whether a member's table is true, nobody else can see." in honest


def test_no_word_of_a_table_is_broken_in_the_pdf(report):
    from reportlab.pdfbase.pdfmetrics import stringWidth

    page = report_page(report)
    pdf_of(page)  # it registers the fonts
    tables = list(ElementTree.fromstring(page).iter("table"))
    assert len(tables) > 3
    for table in tables:
        for heading, width in zip(table[0], column_widths(table), strict=True):
            words = (heading.text or "").split() or [""]
            assert max(stringWidth(word, "DejaVuSans-Bold", 7) for word in words) < width - 8


@pytest.mark.parametrize("count", [300, pytest.param(1000, marks=pytest.mark.slow)])
def test_many_rounds_have_a_chart_in_the_pdf_as_high_as_a_few(report, count):
    def drawn(rounds):
        rows = [replace(report.updates[0], round=number) for number in range(1, rounds + 1)]
        return ElementTree.fromstring(reputation_chart(rows, str))

    few, many = drawing_of(drawn(3)), drawing_of(chart := drawn(count))
    assert many.height == few.height
    assert many.width <= 480
    labels = [float(label.get("x")) for label in chart.iter("text") if label.text.isdigit()]
    assert min(after - before for before, after in pairwise(labels)) > 40


def test_a_report_of_what_fails_begins_with_that(rejected):
    page = report_page(rejected)
    assert "<h1>Audit of a rejected bundle</h1>" in page
    assert 'class="verdict bad">\n<p>Rejected</p>\n<p>3 of 13 checks passed, 1 failed, 9 skipped.' in page
    assert sections(page)["Findings"][0].startswith("Check 3, contract and configuration, failed: ")
    assert "What was proved, and what was not" not in sections(page)
    assert pdf_of(page).startswith(b"%PDF")


def test_the_page_escapes_what_a_bundle_brings(report):
    hostile = replace(report.steps[0], status=Status.FAIL, found="<script>alert('x')</script>\0\uffff&amp;")
    page = report_page(replace(report, steps=(hostile, *report.steps[1:])))
    assert "<script" not in page
    assert "&lt;script&gt;" in page
    assert pdf_of(page).startswith(b"%PDF")


# --- disputes, void certificates, epochs ------------------------------------------------------------------


@pytest.fixture(scope="module")
def told(eventful_bundle):
    return verify_bundle(eventful_bundle)


def test_the_text_tells_disputes_and_epochs_in_words(told):
    lines = list(told.lines())
    assert any(
        line.startswith("round 1: certified") and "1 certificate fell before" in line for line in lines
    )
    expected = [
        "two certificates of round 1: node 3 is removed, the certificate of round 1 is void, "
        "and the round is decided again",
        "two leaves of round 2: node 4 is removed",
        "two commitments of round 3: node 2 is removed, and the round aborts because too few of the "
        "committee are left",
        "committee 0, 1, 2, 5, quorum 3; joined: 5; left: 3; has a new key: 2",
    ]
    for words in expected:
        assert sum(line.endswith(words) for line in lines) == 1, words
    assert f"note: {FALLEN}" in lines


def test_the_document_tells_disputes_and_epochs_in_full(told, eventful):
    document = json.loads(json.dumps(told.document()))
    assert [(d["round"], d["culprits"], d["contested"], d["aborted"]) for d in document["disputes"]] == [
        (1, [3], True, False),
        (2, [4], False, False),
        (3, [2], False, True),
    ]
    first, second = document["epochs"]
    assert first["change_hash"] is None
    assert (second["joined"], second["left"], second["rekeyed"]) == ([5], [3], [2])
    assert second["config_hash"] == to_hex(eventful.standing.config.hash())
    assert [r["epoch"] for r in document["rounds"]] == [0, 0, 0, 1, 1]
    assert [len(r["fell"]) for r in document["rounds"]] == [1, 0, 0, 0, 0]


def test_the_page_tells_disputes_and_epochs_and_an_uneventful_one_no_disputes(told, report):
    text = " ".join(Tags(report_page(told)).text)
    for dispute in told.disputes:
        assert dispute.consequence("member {}".format) in text
        assert to_hex(dispute.proof) in text
    assert "member 5 joined; member 3 left; member 2 got a new key" in text
    assert "certified, after 1 certificate that fell" in text
    assert "Breaches of the protocol" in text
    assert "Breaches of the protocol" not in Tags(report_page(report)).text


def test_a_certificate_that_can_still_be_disputed_is_no_last_word(eventful, tmp_path):
    history = eventful.history()
    until = eventful.head().number + eventful.config.windows.challenge
    for number, words in ((until - 1, True), (until, False)):
        head = replace(history.head, number=number)
        write_bundle(on_a_chain(replace(history, head=head)), tmp_path / "early.zip")
        report = verify_bundle(tmp_path / "early.zip")
        assert report.passed
        note = f"the certificate of round 5 can still be disputed until block {until}"
        assert (note in report.notes) is words
        assert (f"can still be disputed until block {until}" in report_page(report)) is words
        assert report.document()["rounds"][4]["contestable_until"] == (until if words else None)


def test_the_provenance_of_a_model_is_an_in_toto_statement_about_its_hash(bundle, report):
    blobs = open_archive(bundle).history().blobs
    model = blobs[report.rounds[-1].model_hash]
    document = json.loads(model_provenance(report, blobs, ["North"]))
    assert document["_type"] == "https://in-toto.io/Statement/v1"
    (subject,) = document["subject"]
    assert subject["digest"] == {
        "sha256": hashlib.sha256(model).hexdigest(),
        "keccak256": keccak(model).hex(),
    }
    predicate = document["predicate"]
    assert predicate["archive"]["digest"]["sha256"] == hashlib.sha256(bundle.read_bytes()).hexdigest()
    assert "North" in predicate["accepted"]
    assert not predicate["verification"]["trusted"]


def test_a_signed_provenance_is_an_envelope_that_others_check_with_the_public_key_alone():
    key = TlsKey(demo_key(7, 1))
    (line,) = signed(b'{"_type": "x"}', key).splitlines()
    envelope = json.loads(line)
    assert base64.b64decode(envelope["payload"]) == b'{"_type": "x"}'
    (signature,) = envelope["signatures"]
    public = load_pem_public_key(key.public_pem)
    expected = b'DSSEv1 28 application/vnd.in-toto+json 14 {"_type": "x"}'
    public.verify(base64.b64decode(signature["sig"]), expected, ec.ECDSA(hashes.SHA256()))


def test_a_signed_provenance_leads_to_the_members_key_on_the_ledger_and_cannot_be_changed():
    north, south = demo_key(7, 1), demo_key(7, 2)
    envelope = signed(b'{"_type": "x"}', TlsKey(north))
    assert opened(envelope) == (north.address, b'{"_type": "x"}')
    changed = envelope.replace(base64.b64encode(b'{"_type": "x"}'), base64.b64encode(b'{"_type": "y"}'))
    another = envelope.replace(TlsKey(north).vouched.hex().encode(), TlsKey(south).vouched.hex().encode())
    for forged in (changed, another):
        assert forged != envelope
        with pytest.raises(VerificationError, match="has not signed this"):
            opened(forged)
    for broken in (b"", b"[]", b'{"payload": "?"}'):
        with pytest.raises(VerificationError, match="no statement"):
            opened(broken)


def test_the_lineage_leads_from_each_model_to_the_one_before_and_to_the_members_behind_it(report):
    document = json.loads(lineage(report, ["North"]))
    certified = [entry for entry in report.rounds if entry.phase == "certified"]
    assert len(document["entity"]) == len(document["wasGeneratedBy"]) == len(certified)
    assert len(document["used"]) == len(document["wasDerivedFrom"]) == len(certified) - 1
    for entry in certified:
        by = {f"_:{entry.number}-{member}" for member in entry.admitted}
        assert by <= document["wasAssociatedWith"].keys()
    assert document["agent"]["ledgerfed:member-0"]["prov:label"] == "North"


def test_a_broken_archive_proves_no_models_provenance(rejected):
    with pytest.raises(VerificationError, match="REJECTED"):
        model_provenance(rejected, {})


def test_each_member_has_its_own_name_in_the_table_of_events_and_on_the_page(report, walked):
    names = ["=1+1", "1+1", "\x1b[31mred", "東京駅"]
    events = event_columns(walked.history().events, namer(names))
    assert [name for name in events["member"] if name][:4] == names
    rows = csv.DictReader(encode_table(".csv", events).decode().splitlines())
    assert [(row["member"], row["event"]) for row in rows if row["member"]][:3] == [
        (name, f"{name} was let in.") for name in ("'=1+1", "1+1", r"\x1b[31mred")
    ]
    assert sections(report_page(report, names))["Members"][::4] == ["=1+1", "1+1", r"\x1b[31mred", "東京駅"]


def test_a_crash_is_not_listed_under_cheating_and_a_pause_is_no_failure(report):
    first, second, *later = report.rounds
    crashed = replace(first, rejected=((1, "V3:withheld"),))
    changed = replace(report, rounds=(crashed, replace(second, idle=True), *later))
    before, after = report_page(changed, ("north", "south", "east")).split("Updates that did not arrive")
    assert "south, in round 1" in after
    assert "south, in round 1" not in before
    assert ("Pauses, in which" in before, "Ended without a new model" in before) == (True, False)
    assert any(line.startswith("round 2: idle pause") for line in changed.lines())
