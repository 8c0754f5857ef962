"""Makes the basis and the genesis model of a network federation from the founder's client.

A client's first weights may be random, so they are taken anew at each start until the founding. Only a
founding that was interrupted keeps its own: its contract may be paid for.
"""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from shutil import rmtree
from tempfile import mkdtemp

from ledgerfed.errors import InvalidValueError, LedgerFedError
from ledgerfed.files import write_whole
from ledgerfed.ledger.deployment import KEPT
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.modality_tables import resolved_places
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.settings_file import Founder
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.neural.clients import ClientLearner, found
from ledgerfed.neural.distillation import found_distillation
from ledgerfed.neural.public_set import read_public
from ledgerfed.neural.vectors import read_model
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.model import vector_model
from ledgerfed.protocol.network_basis import NetworkBasis
from ledgerfed.runtime.progress import Reporter
from ledgerfed.runtime.storage.directory import BASIS, BLOCK_SECONDS, founded
from ledgerfed.runtime.storage.member_record import MemberData
from ledgerfed.store import BlobStore
from ledgerfed.tasks.forecast.founding import with_encodings
from ledgerfed.tasks.forecast.settings import Decisions
from ledgerfed.tasks.network.own_learners import loading, require_torch, worker_of
from ledgerfed.tasks.network.settings import NetworkDecisions
from ledgerfed.tasks.transformer.inputs import builtin_for


@dataclass(frozen=True, slots=True)
class Genesis:
    """What a founder's client begins with; `seconds` is how long it takes to evaluate that, if measured."""

    basis: NetworkBasis
    shards: tuple[bytes, ...]
    seconds: float = 0.0


def genesis_of(home: Path, founder: Founder, tell: Reporter, *, timed: bool = False) -> Genesis:
    """Return what the founder's client gives now; ConfigurationError: it fails, or cannot be trained."""
    own, builtin, data = founder.client or OwnClient(), None, _data(founder)
    if (inputs := founder.inputs) is not None:
        require_torch(own)
        inputs = with_encodings(founder, inputs) if isinstance(inputs, Decisions) else inputs
        transformer = builtin_for(founder.product)
        builtin = transformer.describe(home, replace(founder, decisions=inputs), tell)
        data = replace(data, modalities=used_places(founder))
        transformer.check(home, builtin, data, tell)
    public = None if own.public is None else read_public(Path(own.public))
    with loading(own, tell), worker_of(home, own, builtin, data) as client:
        if public is not None:
            basis, shards = found_distillation(client, public, config=own.config)
            return Genesis(basis, tuple(shards))
        basis, shards = found(client, builtin=builtin, config=own.config)
        if not timed:
            return Genesis(basis, tuple(shards))
        model = vector_model(basis.hash(), 0, basis.size, basis.initial)
        vector = read_model(basis, model, {keccak(shard): shard for shard in shards}.__getitem__)
        began = time.monotonic()
        ClientLearner(client, basis, own.config).evaluate(vector, 1)
        return Genesis(basis, tuple(shards), time.monotonic() - began)


def tried(founder: Founder, tell: Reporter, *, timed: bool = False) -> Genesis:
    """Return the `genesis_of` a founder without a directory; as nothing is published, units are allowed."""
    plan = founder.plan and replace(founder.plan, publish_units=True)
    scratch = Path(mkdtemp(prefix="ledgerfed-"))
    try:
        genesis = genesis_of(scratch, replace(founder, plan=plan), tell, timed=timed)
    except LedgerFedError as error:
        if str(scratch) not in str(error):  # else it names the client's log
            rmtree(scratch)
        raise
    rmtree(scratch)
    return genesis


def used_places(founder: Founder) -> dict[str, str]:
    """Return the founder's files of the modalities that the Transformer reads."""
    names = founder.inputs.modalities if isinstance(founder.inputs, Decisions) else founder.places
    return resolved_places({name: founder.places[name] for name in names})


def settled(home: Path, founder: Founder, decisions: NetworkDecisions, tell: Reporter) -> Founder:
    """Return the founder's settings with the basis; before the founding, store the genesis model's shards."""
    file = founded(home)
    if file is None:
        decisions = replace(decisions, basis=_kept(home) or _made(home, founder, tell))
        decisions.configuration(decisions.members, BLOCK_SECONDS)  # before anybody joins
    else:
        _tell_differences(file, decisions.plan, tell)
        decisions = replace(decisions, basis=file.config.network).in_force(file.config, len(file.places))
    used = {name: founder.modalities[name] for name in used_places(founder)}
    return replace(founder, decisions=decisions, modalities=used)


def _data(founder: Founder) -> MemberData:
    inputs, source = founder.inputs, founder.source.resolved()
    if isinstance(inputs, Decisions):
        return MemberData(inputs.source_of(source), horizon=inputs.horizon, family=founder.family)
    return MemberData(source)


def _made(home: Path, founder: Founder, tell: Reporter) -> NetworkBasis:
    genesis, blobs = genesis_of(home, founder, tell), BlobStore(home / "blobs")
    for shard in genesis.shards:
        blobs.put(shard)
    write_whole(home / BASIS, genesis.basis.to_bytes(), private=True)
    return genesis.basis


def _kept(home: Path) -> NetworkBasis | None:
    """Return the basis of an interrupted founding, if its shards are here."""
    if (home / KEPT).exists():
        with suppress(FileNotFoundError, InvalidValueError):
            basis = NetworkBasis.from_bytes((home / BASIS).read_bytes())
            return basis if all(map(BlobStore(home / "blobs").has, basis.initial)) else None
    return None


def _tell_differences(file: FederationFile, plan: NetworkPlan, tell: Reporter) -> None:
    in_force = NetworkPlan.of(file.config).as_written()
    for name, value in plan.as_written().items():
        if value != in_force[name]:
            remedy = f"`ledgerfed config propose --{name.replace('_', '-')} {value}` changes it"
            tell("note", f"the settings say {name} = {value}, but {in_force[name]} is in force; {remedy}")
