"""Packs a study's certified model for a plan, and checks on the chain where a plan's model comes from."""

from __future__ import annotations

from base64 import b64encode
from dataclasses import dataclass
from pathlib import Path

from ledgerfed.errors import ConfigurationError, ConflictError, NotFoundError, VerificationError
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.rounds.history import after
from ledgerfed.node.runtime.storage.audit_export import read_events
from ledgerfed.node.runtime.storage.directory import founded, own_signer, require_founded
from ledgerfed.node.runtime.storage.patient_record import record_path
from ledgerfed.node.runtime.storage.workspace import chain_of
from ledgerfed.node.runtime.task import task_for
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.statistics.certified_model import CertifiedModel
from ledgerfed.store.blobs import BlobStore
from ledgerfed.store.study_folders import consortium_home, is_study


@dataclass(frozen=True, slots=True, kw_only=True)
class ModelOrigin:
    """The study that has trained a model, as one site knows it.

    Attributes:
        name: the study's name in its proposal.
        folder: its directory at this site.
        deployed_in: the block of its contract.
        founders: the members of its charter; None for the study on the consortium's own contract.
        patient_record: where this site lists the patients that it gave; None if it had no part.
    """

    name: str
    folder: Path
    deployed_in: int
    founders: tuple[bytes, ...] | None
    patient_record: Path | None


def model_origin(directory: Path, model: CertifiedModel) -> ModelOrigin:
    """Return the consortium's study that a model names; NotFoundError: this site knows none."""
    home = consortium_home(directory)
    root = require_founded(home)
    if root.federation == model.federation:
        return ModelOrigin(
            name=root.config.name,
            folder=home,
            deployed_in=root.deployed_in,
            founders=None,
            patient_record=record_path(home, None),
        )
    for record in StudyBook(home).read().values():
        if record.start is not None and record.federation == model.federation:
            has_run = record.is_erased or founded(record.folder) is not None  # perhaps under an earlier key
            path = record_path(home, record.proposal)
            took_part = own_signer(home).address in record.founders or (has_run and path.exists())
            return ModelOrigin(
                name=record.proposal.name,
                folder=record.folder,
                deployed_in=record.start.start.block,
                founders=record.founders,
                patient_record=path if took_part else None,
            )
    raise NotFoundError(
        f"this site knows no study {model.study!r} with the contract {to_hex(model.federation.contract)}; "
        "let your node run until `ledgerfed study list` has it, or decline the validation"
    )


def pack_model(folder: Path, model_hash: str | None) -> CertifiedModel:
    """Return the model with this hash of the study in a folder; by default its newest finished fit.

    Raises:
        ConfigurationError: the study has no linear risk model.
        ConflictError: no fit has finished.
        NotFoundError: the site has no such model.
    """
    file = require_founded(folder)
    name = file.config.name
    if file.config.risk is None:
        raise ConfigurationError(
            f"{name!r} runs the task {file.config.task_name!r}, and only the model of the task 'risk' can be "
            'named; write other risks into a column, and propose statistics with kind = "validate"'
        )
    fitted = [manifest for manifest in task_for(file.config).kept_manifests(folder) if manifest.fit]
    if model_hash is None:
        chosen = [manifest for manifest in fitted if manifest.fit and manifest.fit.converged]
        if not chosen:
            newest = f", or name its newest model with --model {to_hex(fitted[-1].model)}" if fitted else ""
            raise ConflictError(f"the fit of {name!r} has not finished; wait for it{newest}")
    else:
        chosen = [manifest for manifest in fitted if to_hex(manifest.model) == str(model_hash).lower()]
        if not chosen:
            raise NotFoundError(
                f"{name!r} has no certified model {model_hash!r:.80} here; give the whole hash, as "
                "`ledgerfed models --export` prints it, or leave it out for the newest"
            )
    manifest = chosen[-1]
    certificate = _chain_state(folder, file.federation, file.deployed_in).certificate(manifest.round)
    if certificate is None:
        raise ConflictError(f"the chain has no certificate of round {manifest.round} of {name!r}; try again")
    blobs = BlobStore(folder / "blobs")
    is_in_force = certificate.config_hash == file.config.hash()
    configuration = file.config.to_bytes() if is_in_force else blobs.get(certificate.config_hash)
    return CertifiedModel(
        study=name,
        federation=file.federation,
        round=manifest.round,
        hash=manifest.model,
        configuration=configuration.decode(),
        manifest=manifest.to_bytes().decode(),
        encoded=b64encode(blobs.get(manifest.model)).decode(),
    )


def require_certified(folder: Path, model: CertifiedModel) -> None:
    """Check that a study of the consortium has certified all that a plan says of its model.

    Raises:
        ConfigurationError: the folder is no study's.
        NotFoundError: the site does not know the model's study.
        VerificationError: the chain says otherwise.
    """
    if not is_study(folder):
        raise ConfigurationError(
            f"the model of {model.study!r} is validated in its own consortium; use `ledgerfed study validate`"
        )
    origin = model_origin(folder, model)
    state = _chain_state(folder, model.federation, origin.deployed_in)
    certificate = state.certificate(model.round)
    if origin.name != model.study or origin.founders not in (None, state.epochs[0].members):
        fault = "its contract is not that study's"
    elif certificate is None:
        fault = "that round has no certificate"
    elif (certificate.model, certificate.manifest) != (model.hash, keccak(model.manifest.encode())):
        fault = "that round has another model or manifest"
    elif certificate.config_hash != keccak(model.configuration.encode()):
        fault = "that round had another configuration"
    else:
        return
    raise VerificationError(f"the plan names {model.label}, but on the chain {fault}; decline the study")


def _chain_state(directory: Path, federation: Federation, deployed_in: int) -> FederationState:
    with chain_of(directory, None, or_copy=True) as url:
        ledger = LedgerGateway.connect(url, federation.contract, chain_id=federation.chain_id)
        return after(FederationState(federation, contract=ledger.contract), read_events(ledger, deployed_in))
