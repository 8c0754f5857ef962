"""Describes the origin of a federation's global models, for programs that check provenance.

Both descriptions come from an audit that passed. `lineage` gives the descent of all models, in W3C's PROV.
`model_provenance` gives a statement about the newest one in the form of
https://github.com/in-toto/attestation, version 1, with a predicate of our own. Whoever does not want to trust
a signature can verify the archive that it names.

A member may sign that statement, in the form of https://github.com/secure-systems-lab/dsse: `signed` makes
the envelope, and `opened` checks it. Such programs do not know the curve of the *node key*, by which the
ledger knows a member, so a member signs with its node's TLS key. The envelope's `keyid` is that key's *pass*:
the public TLS key, followed by the node key's signature of it. So it proves which member has signed.
"""

from __future__ import annotations

import base64
import hashlib
import json
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, Final

from ledgerfed.audit.report import AuditReport, RoundSummary, Status
from ledgerfed.errors import NotFoundError, VerificationError
from ledgerfed.protocol.document import plain
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay.words import namer
from ledgerfed.protocol.signature import recover_address
from ledgerfed.transport.peer import PUBLIC_BYTES, pass_digest
from ledgerfed.transport.tls import TlsKey, require_signed

STATEMENT: Final = "https://in-toto.io/Statement/v1"
PREDICATE: Final = "urn:ledgerfed:audited-model:1"
WEIGHTS: Final = "weights.safetensors"
"""The name under which a statement lists a network's exported weights."""
_PAYLOAD_TYPE: Final = "application/vnd.in-toto+json"


def model_provenance(
    report: AuditReport,
    blobs: Mapping[bytes, bytes],
    names: Sequence[str] = (),
    weights: Iterable[bytes] | None = None,
) -> bytes:
    """Return the in-toto statement about the newest global model, as JSON.

    Args:
        report: the audit of the federation's bundle, the archive of its history.
        blobs: that bundle's documents by keccak-256; the model is one of them.
        names: the members' names, by their index in the contract's registry.
        weights: the pieces of a network's exported file of weights, which is then a second subject.

    Raises:
        VerificationError: a step of the verification did not pass.
        NotFoundError: no round has been certified yet.
    """
    report.require_passed()
    rounds = _select_model_rounds(report)
    if not rounds or report.config is None or report.federation is None or report.digest is None:
        raise NotFoundError("no round has left a global model yet")
    last, name = rounds[-1], namer(names)
    subject = {
        "name": f"{report.config.name}, global model of round {last.number}",
        "digest": {
            "sha256": hashlib.sha256(blobs[last.model_hash]).hexdigest(),
            "keccak256": last.model_hash.hex(),
        },
    }
    subjects = [subject]
    if weights is not None:
        subjects.append(_describe_file(WEIGHTS, weights))
    predicate: dict[str, Any] = {
        "federation": {
            "chainId": report.federation.chain_id,
            "contract": to_hex(report.federation.contract),
            "configuration": to_hex(report.config.hash()),
        },
        "round": last.number,
        "accepted": [name(member) for member in last.admitted],
        "refused": [{"member": name(member), "reason": reason} for member, reason in last.rejected],
        "transcript": to_hex(last.transcript),  # the contract's running hash after that round
        "archive": {"digest": {"sha256": report.digest.hex()}},
        "verification": {
            "command": "ledgerfed audit verify",
            "trusted": report.trusted,
            "steps": [step.title for step in report.steps if step.status is Status.PASS],
            "claims": plain(report.claims),
        },
        # These are not in-toto's: each member's newest signed answers on its purpose and data.
        "statements": [
            {"member": name(summary.statement.index), "digest": {"keccak256": summary.digest.hex()}}
            for summary in report.statements
            if summary.is_last
        ],
    }
    document = {"_type": STATEMENT, "subject": subjects, "predicateType": PREDICATE, "predicate": predicate}
    return json.dumps(document, indent=1, ensure_ascii=False).encode() + b"\n"


def _describe_file(name: str, pieces: Iterable[bytes]) -> dict[str, Any]:
    digest = hashlib.sha256()
    for piece in pieces:
        digest.update(piece)
    return {"name": name, "digest": {"sha256": digest.hexdigest()}}


def lineage(report: AuditReport, names: Sequence[str] = ()) -> bytes:
    """Return which shared model came from which, and by whom, as PROV-JSON (https://www.w3.org/submissions/prov-json/).

    Each certified round is an activity: it used the model before it, was carried out by the members whose
    updates were accepted, and generated the next model. `names` are the members', by their indices.

    Raises:
        VerificationError: a step of the verification did not pass.
    """
    report.require_passed()
    name, rounds = namer(names), _select_model_rounds(report)
    document: dict[str, dict[str, Any]] = {
        "prefix": {"ledgerfed": "urn:ledgerfed:"},
        "entity": {
            _model_id(summary): {"prov:label": f"global model of round {summary.number}"}
            for summary in rounds
        },
        "activity": {},
        "agent": {
            _member_id(member.index): {
                "prov:label": name(member.index),
                "ledgerfed:key": to_hex(member.address),
            }
            for member in report.members
        },
        "wasGeneratedBy": {},
        "used": {},
        "wasDerivedFrom": {},
        "wasAssociatedWith": {},
    }
    previous_model = None
    for summary in rounds:
        activity, model = f"ledgerfed:round-{summary.number}", _model_id(summary)
        relation = f"_:{summary.number}"  # PROV-JSON keys each relation by an identifier, here a blank one
        assert summary.ended is not None  # since it is certified
        document["activity"][activity] = {
            "ledgerfed:transcript": to_hex(summary.transcript),
            "prov:endTime": datetime.fromtimestamp(summary.ended, UTC).isoformat(),
        }
        document["wasGeneratedBy"][relation] = {"prov:entity": model, "prov:activity": activity}
        if previous_model is not None:
            document["used"][relation] = {"prov:activity": activity, "prov:entity": previous_model}
            derivation = {"prov:generatedEntity": model, "prov:usedEntity": previous_model}
            document["wasDerivedFrom"][relation] = derivation
        for member in summary.admitted:
            association = {"prov:activity": activity, "prov:agent": _member_id(member)}
            document["wasAssociatedWith"][f"{relation}-{member}"] = association
        previous_model = model
    return json.dumps(document, indent=1, ensure_ascii=False).encode() + b"\n"


def _select_model_rounds(report: AuditReport) -> list[RoundSummary]:
    """Return the certified rounds, but for those of secure aggregation that left the model as it was.

    Such a round only standardised the features, or was a step within a fit by gradient descent.
    """
    secure_sums = report.privacy.sums if report.privacy else ()
    unchanged = {secure_sum.round for secure_sum in secure_sums if secure_sum.keeps_model}
    certified = (summary for summary in report.rounds if summary.phase == "certified")
    return [summary for summary in certified if summary.number not in unchanged]


def _model_id(summary: RoundSummary) -> str:
    return f"ledgerfed:model-{summary.model_hash.hex()}"


def _member_id(index: int) -> str:
    return f"ledgerfed:member-{index}"


def signed(statement: bytes, key: TlsKey) -> bytes:
    """Return an in-toto statement in a DSSE envelope, a line of JSON; `key.vouched` is the key's pass."""
    signature = {"keyid": key.vouched.hex(), "sig": _base64(key.sign(_encode_for_signing(statement)))}
    document = {"payloadType": _PAYLOAD_TYPE, "payload": _base64(statement), "signatures": [signature]}
    return json.dumps(document).encode() + b"\n"


def opened(envelope: bytes) -> tuple[bytes, bytes]:
    """Return the address of the node key behind an envelope's signature, and the statement in it.

    Raises:
        VerificationError: the signature is not by the key that the envelope names, or this is no envelope.
    """
    try:
        document = json.loads(envelope)
        statement = base64.b64decode(document["payload"], validate=True)
        (entry,) = document["signatures"]
        key_pass = bytes.fromhex(entry["keyid"])
        signature = base64.b64decode(entry["sig"], validate=True)
    except (ValueError, KeyError, TypeError) as error:
        raise VerificationError("this is no statement that `ledgerfed audit report` has signed") from error
    tls_public_key, node_signature = key_pass[:PUBLIC_BYTES], key_pass[PUBLIC_BYTES:]
    require_signed(tls_public_key, _encode_for_signing(statement), signature)
    return recover_address(pass_digest(tls_public_key), node_signature), statement


def _encode_for_signing(statement: bytes) -> bytes:
    """Return the bytes that are signed: DSSE's pre-authentication encoding of type and payload."""
    kind = _PAYLOAD_TYPE.encode()
    return b"DSSEv1 %d %b %d %b" % (len(kind), kind, len(statement), statement)


def _base64(data: bytes) -> str:
    return base64.b64encode(data).decode()
