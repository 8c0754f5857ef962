"""What a network federation trains, read from its configurations."""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.audit.networks import Design
from ledgerfed.consensus.finish import Finish, finish_of
from ledgerfed.errors import NotFoundError, StoreError
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.protocol.replay.words import Names
from ledgerfed.results.network.checks import (
    WATCHED_ROUNDS,
    Exemption,
    exempted_by_owner,
    exemptions,
    gaps_in_checks,
    warnings_of,
)
from ledgerfed.results.network.harm import HarmWarning
from ledgerfed_api.risk_figures import certified_rounds
from ledgerfed_api.view import View


@dataclass(frozen=True, slots=True)
class HarmCheck:
    """A network's `warnings` of harm, `cautions` on the gaps in that check, and all `exemptions` so far."""

    warnings: tuple[HarmWarning, ...] = ()
    cautions: tuple[str, ...] = ()
    exemptions: tuple[Exemption, ...] = ()


def harm_check(view: View, name: Names) -> HarmCheck:
    """Return what the newest certified rounds show of harmful members; nothing for another task."""
    if view.network is None:
        return HarmCheck()
    try:
        known = [epoch for epoch in view.state.epochs if view.store.blobs.has(epoch.config_hash)]
        epochs = [(epoch, view.configuration(epoch.config_hash)) for epoch in known]
        manifests = [*filter(None, map(view.decided, certified_rounds(view, None, WATCHED_ROUNDS)))][::-1]
    except StoreError:  # its text may have a path of this machine
        return HarmCheck(
            cautions=("a document is damaged here, so it is not known whether a member does harm",)
        )
    config, granted = epochs[-1][1], exemptions(epochs)
    gaps = gaps_in_checks(config, manifests, name, exempted_by_owner(granted))
    return HarmCheck(warnings_of(config, manifests, name), tuple(gaps), granted)


def require_network(view: View) -> NetworkBasis:
    """Return the basis of a network federation; NotFoundError: it is none, as far as is known here."""
    if view.config is None:
        raise NotFoundError("the federation's configuration is not here yet; try again")
    if (basis := view.network) is None:
        raise NotFoundError("this federation trains no network; see rounds/latest/model")
    return basis


def design_of(view: View, epoch: int) -> Design:
    """Return what is trained, by those configurations up to an epoch's that are here; raises as above."""
    require_network(view)
    hashes = (one.config_hash for one in view.state.epochs[: epoch + 1])
    return Design(tuple(view.configuration(digest) for digest in hashes if view.store.blobs.has(digest)))


def training_finish(view: View) -> Finish | None:
    """Return how a network's training has ended; None while it goes on, or its documents cannot be read."""
    certified = view.state.certified
    if view.network is None or not certified:
        return None
    try:
        config = view.configuration(view.state.epoch.config_hash)
        last = view.manifest(certified[-1].manifest)
    except NotFoundError, StoreError:  # the round's own page says why
        return None
    return finish_of(config, [done.round for done in certified], last)


def has_weights(view: View, model: GlobalModel) -> bool:
    """Return whether all shards of a model are here; a node keeps only the first and the newest."""
    return all(map(view.store.blobs.has, model.shards))
