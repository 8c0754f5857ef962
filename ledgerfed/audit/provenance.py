"""Describes the origin of shared models for programs that check provenance.

The statement about the newest model has the form of https://github.com/in-toto/attestation, version 1, with a
predicate of our own. Whoever does not want to trust a signature can verify the archive that it names.

A member may sign it, in the form of https://github.com/secure-systems-lab/dsse. Such programs do not know the
curve of node keys, so a member signs with its node's TLS key. The envelope's `keyid` is the pass of that key
(`transport.peer`): it proves which node key, and so which member on the ledger, the TLS key belongs to.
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


def model_provenance(
    report: AuditReport,
    blobs: Mapping[bytes, bytes],
    names: Sequence[str] = (),
    weights: Iterable[bytes] | None = None,
) -> bytes:
    """Return the statement about the last certified round's model, as JSON; `names` are by registry index.

    `weights` are the pieces of that model's exported file (`network.clients.export`), which is then a second
    subject.
    Raises:
        VerificationError: a step of the verification did not pass.
        NotFoundError: no round has been certified yet.
    """
    report.require_passed()
    last = next(reversed(_with_models(report)), None)
    if last is None or report.config is None or report.federation is None or report.digest is None:
        raise NotFoundError("no round has left a global model yet")
    name = namer(names)
    subject = {
        "name": f"{report.config.name}, global model of round {last.number}",
        "digest": {
            "sha256": hashlib.sha256(blobs[last.model_hash]).hexdigest(),
            "keccak256": last.model_hash.hex(),
        },
    }
    subjects = [subject] if weights is None else [subject, _file(WEIGHTS, weights)]
    predicate: dict[str, Any] = {
        "federation": {
            "chainId": report.federation.chain_id,
            "contract": to_hex(report.federation.contract),
            "configuration": to_hex(report.config.hash()),
        },
        "round": last.number,
        "accepted": [name(member) for member in last.admitted],
        "refused": [{"member": name(member), "reason": reason} for member, reason in last.rejected],
        "transcript": to_hex(last.transcript),
        "archive": {"digest": {"sha256": report.digest.hex()}},
        "verification": {
            "command": "ledgerfed audit verify",
            "trusted": report.trusted,
            "steps": [step.title for step in report.steps if step.status is Status.PASS],
            "claims": plain(report.claims),
        },
        "statements": [
            {"member": name(said.statement.index), "digest": {"keccak256": said.digest.hex()}}
            for said in report.statements
            if said.is_last
        ],
    }
    document = {"_type": STATEMENT, "subject": subjects, "predicateType": PREDICATE, "predicate": predicate}
    return json.dumps(document, indent=1, ensure_ascii=False).encode() + b"\n"


def _file(name: str, pieces: Iterable[bytes]) -> dict[str, Any]:
    digest = hashlib.sha256()
    for piece in pieces:
        digest.update(piece)
    return {"name": name, "digest": {"sha256": digest.hexdigest()}}


def lineage(report: AuditReport, names: Sequence[str] = ()) -> bytes:
    """Return which shared model came from which, and by whom, as PROV-JSON (https://www.w3.org/submissions/prov-json/).

    Each certified round is an activity: it used the model before it, was carried out by the members whose
    updates were accepted, and generated the next model.
    Raises:
        VerificationError: a step of the verification did not pass.
    """
    report.require_passed()
    name, certified = namer(names), _with_models(report)
    document: dict[str, dict[str, Any]] = {
        "prefix": {"ledgerfed": "urn:ledgerfed:"},
        "entity": {
            _model(entry): {"prov:label": f"global model of round {entry.number}"} for entry in certified
        },
        "activity": {},
        "agent": {
            _member(member.index): {"prov:label": name(member.index), "ledgerfed:key": to_hex(member.address)}
            for member in report.members
        },
        **{kind: {} for kind in ("wasGeneratedBy", "used", "wasDerivedFrom", "wasAssociatedWith")},
    }
    for before, entry in zip([None, *certified], certified, strict=False):
        activity, relation = f"ledgerfed:round-{entry.number}", f"_:{entry.number}"
        assert entry.ended is not None  # since it is certified
        document["activity"][activity] = {
            "ledgerfed:transcript": to_hex(entry.transcript),
            "prov:endTime": datetime.fromtimestamp(entry.ended, UTC).isoformat(),
        }
        made = {"prov:entity": _model(entry), "prov:activity": activity}
        document["wasGeneratedBy"][relation] = made
        if before is not None:
            document["used"][relation] = {"prov:activity": activity, "prov:entity": _model(before)}
            derived = {"prov:generatedEntity": _model(entry), "prov:usedEntity": _model(before)}
            document["wasDerivedFrom"][relation] = derived
        for member in entry.admitted:
            by = {"prov:activity": activity, "prov:agent": _member(member)}
            document["wasAssociatedWith"][f"{relation}-{member}"] = by
    return json.dumps(document, indent=1, ensure_ascii=False).encode() + b"\n"


def _with_models(report: AuditReport) -> list[RoundSummary]:
    """Return the certified rounds, but for the sum of shared units and those within a fit by descent."""
    without = {one.round for one in report.privacy.sums if one.keeps_model} if report.privacy else set()
    return [entry for entry in report.rounds if entry.phase == "certified" and entry.number not in without]


def _model(entry: RoundSummary) -> str:
    return f"ledgerfed:model-{entry.model_hash.hex()}"


def _member(index: int) -> str:
    return f"ledgerfed:member-{index}"


_PAYLOAD: Final = "application/vnd.in-toto+json"


def signed(statement: bytes, key: TlsKey) -> bytes:
    """Return an in-toto statement in a signed envelope, a line of JSON."""
    signature = {"keyid": key.vouched.hex(), "sig": _base64(key.sign(_signed_bytes(statement)))}
    document = {"payloadType": _PAYLOAD, "payload": _base64(statement), "signatures": [signature]}
    return json.dumps(document).encode() + b"\n"


def opened(envelope: bytes) -> tuple[bytes, bytes]:
    """Return the address of the node key behind an envelope's signature, and the statement in it.

    Raises:
        VerificationError: the signature is not by the key that the envelope names, or this is no envelope.
    """
    try:
        document = json.loads(envelope)
        statement = base64.b64decode(document["payload"], validate=True)
        (signature,) = document["signatures"]
        vouched, found = bytes.fromhex(signature["keyid"]), base64.b64decode(signature["sig"], validate=True)
    except (ValueError, KeyError, TypeError) as error:
        raise VerificationError("this is no statement that `ledgerfed audit report` has signed") from error
    public = vouched[:PUBLIC_BYTES]
    require_signed(public, _signed_bytes(statement), found)
    return recover_address(pass_digest(public), vouched[PUBLIC_BYTES:]), statement


def _signed_bytes(statement: bytes) -> bytes:
    kind = _PAYLOAD.encode()
    return b"DSSEv1 %d %b %d %b" % (len(kind), kind, len(statement), statement)


def _base64(data: bytes) -> str:
    return base64.b64encode(data).decode()
