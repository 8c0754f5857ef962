"""Ties the verified bundle of a validation to that of the risk study, so that a report may show its figures.

A validation (`audit.model_validations`) has an audit bundle of its own. Its plan of analyses carries the
model, as the risk study's configuration and the manifest of one round.

Rules:
1. Every check of the validation's own audit has passed.
2. That manifest and that configuration are in the risk study's history, byte for byte.
3. The key of one of the risk study's members has approved the validation. Anybody can put a model into a
   plan, and invent sites that praise it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from ledgerfed.audit.model_validations import (
    BundleEvidence,
    ModelValidations,
    ValidationStudy,
    last_fit,
    validated_model,
)
from ledgerfed.audit.report import AuditReport
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.protocol.hashing import keccak, to_hex

_ADDRESS_CHARACTERS = 10
"""A site without a name is called by so much of its address: "0x" and four bytes."""


def validations_in(
    risk: AuditReport, bundles: Sequence[Path] = (), names: Sequence[str] = ()
) -> ModelValidations | None:
    """Verify the bundles of a risk study's validations; None if the audit has no risk model, or failed.

    Args:
        risk: the report on the risk study's own bundle.
        bundles: one for each validation.
        names: those of the risk study's members, by index. Any other site is called by its address.

    Raises:
        InvalidValueError: there are bundles and no model that they could be of, or two of one validation.
        VerificationError: one breaks a rule above.
    """
    if not risk.passed:
        return None
    if risk.risk is None or (fitted := last_fit(risk.manifests)) is None:
        if bundles:
            raise InvalidValueError(
                f"--validation {bundles[0]} needs the bundle of a risk study that has a model; give that "
                "one first, or leave --validation out"
            )
        return None
    name_by_address = {member.address: name for member, name in zip(risk.members, names, strict=False)}
    studies: dict[bytes | None, ValidationStudy] = {}  # by the genesis hash, which identifies a study
    for bundle in bundles:
        report = verify_bundle(bundle)
        study = tie_validation(risk, report, bundle)
        if report.genesis in studies:
            raise InvalidValueError(f"{bundle} is a second bundle of {study.name!r}; give only the newest")
        sites = tuple(
            name_by_address.get(site.address, to_hex(site.address)[:_ADDRESS_CHARACTERS])
            for site in report.members
        )
        studies[report.genesis] = replace(study, sites=sites)
    return ModelValidations(fitted=fitted, studies=tuple(studies.values()))


def tie_validation(risk: AuditReport, validation: AuditReport, bundle: Path) -> ValidationStudy:
    """Check rules 1 to 3 on the report of a `validation`, which is of the file `bundle`; return its results.

    Raises:
        VerificationError: it breaks one.
    """
    if not validation.passed:
        raise VerificationError(f"the validation in {bundle.name} is {validation.verdict}")
    config, checkpoint = validation.config, validation.checkpoint
    assert config is not None  # every report that passed has both
    assert checkpoint is not None

    # Rule 2. The `model` in the plan names the federation and the round that it claims to come from.
    model = validated_model(config)
    if model is None or model.federation != risk.federation:
        raise VerificationError(
            f"{bundle.name} has the study {config.name!r}, which validates no model of this study; export "
            "the one that `ledgerfed study validate` has proposed"
        )
    certified = next((summary for summary in risk.rounds if summary.number == model.round), None)
    if certified is None or certified.manifest_hash is None:
        raise VerificationError(
            f"{bundle.name} is of the model of round {model.round}, which the risk study's bundle does not "
            "have; export that bundle again"
        )
    in_history = certified.manifest_hash, risk.epochs[certified.epoch].config_hash
    if (keccak(model.manifest.encode()), keccak(model.configuration.encode())) != in_history:
        raise VerificationError(
            f"the model in {bundle.name} is not the one that round {model.round} has certified; keep both "
            "bundles, and tell all members"
        )

    # Rule 3. A member may have changed its key, so both its last one and that of the founding count.
    risk_keys = {member.address for member in risk.members}.union(_list_approvers(risk))
    shared_keys = risk_keys.intersection(_list_approvers(validation))
    if not shared_keys:
        raise VerificationError(
            f"no key of this study's members has approved the validation in {bundle.name}; verify it alone, "
            "and confirm its two hashes with a member"
        )

    # What a reader needs to confirm the validation's history with one of its members.
    evidence = BundleEvidence(
        file=bundle.name,
        checkpoint=checkpoint,
        request=checkpoint.request(config),
        shared_keys=len(shared_keys),
    )
    return ValidationStudy(name=config.name, model=model, study=validation.study, evidence=evidence)


def _list_approvers(report: AuditReport) -> tuple[bytes, ...]:
    """Return the addresses that approved a study's proposal; none for a federation outside a consortium."""
    return () if report.charter is None else report.charter.charter.members
