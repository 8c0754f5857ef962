"""The node that `join` or `up` is to run, in a terminal or in a program.

The keywords are checked here, before anybody is asked for anything and before the directory changes.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from functools import partial
from pathlib import Path

from ledgerfed.errors import InvalidValueError, WaitTimeoutError
from ledgerfed.membership.invitation import Invitation
from ledgerfed.membership.join_client import ask
from ledgerfed.membership.modality_tables import as_places
from ledgerfed.node.runtime.control import Control
from ledgerfed.node.runtime.node_setup import Run
from ledgerfed.node.runtime.own_port import PortOptions
from ledgerfed.node.runtime.partner import Partner, run_partner
from ledgerfed.node.runtime.start import start_node
from ledgerfed.node.runtime.storage.directory import founded
from ledgerfed.protocol.task import CONSORTIUM
from ledgerfed.sdk.earlier_signatures import record_known_values
from ledgerfed.sdk.keywords import JoinKeywords, Place, PortKeywords, RunKeywords, UpKeywords
from ledgerfed.sdk.values import client_of, source_of
from ledgerfed.transport.tunnel.address import is_one_port


def node_to_join(
    invitation: str, table: Place, given: JoinKeywords, *, page: bool = False
) -> Callable[[Control], None]:
    """Return what joins the federation and runs the node; with `page` the browser shows its dashboard."""
    partner = Partner(
        invitation=Invitation.from_text(invitation),
        source=source_of(table, given),
        family=given["family"],
        listen=given["listen"],
        peers=tuple(given["peers"]),
        rpc=given["rpc"],
        anchor_chain=given["anchor_chain"],
        other_size=given["other_size"],
        modalities=as_places(given["modalities"]),
        client=client_of(given),
        task=given["task"],
        port=_port_of(given),
    )
    run = _run_of(given, page=page)
    _require_family(partner.family)
    return partial(run_partner, Path(given["directory"]), partner, run)


def invites_to_consortium(invitation: str, given: JoinKeywords) -> bool:
    """Return whether the directory's federation, or the inviter's, may be a consortium without a study."""
    if (file := founded(Path(given["directory"]))) is not None:
        return file.config.task_name == CONSORTIUM
    try:
        invited = Invitation.from_text(invitation)
        if is_one_port(invited.url):  # `join` waits for it and says why; then it asks for a table, if need be
            return True
        return ask(invited).decisions.task_name() == CONSORTIUM
    except InvalidValueError, WaitTimeoutError:  # the caller says what is missing
        return False


def node_to_start(given: UpKeywords, *, page: bool = False) -> Callable[[Control], None]:
    """Return what runs the node of a founder or a partner; with `page` the browser shows its dashboard."""
    run = _run_of(given, page=page, following=tuple(map(Path, given["following"])))
    client = client_of(given)
    _require_family(given["family"])
    return partial(
        start_node,
        Path(given["directory"]),
        Path(given["file"]),
        run,
        rpc=given["rpc"],
        public_rpc=given["public_rpc"],
        anchor_chain=given["anchor_chain"],
        keep_unusual=given["keep_unusual"],
        family=given["family"],
        private=given["private"],
        listen=given["listen"],
        peers=tuple(given["peers"]),
        client=client,
        port=_port_of(given),
    )


def _port_of(given: PortKeywords) -> PortOptions:
    def path(place: Place | None) -> str | None:
        return None if place is None else os.fspath(place)

    return PortOptions(
        bind=given["bind"],
        certificate=path(given["certificate"]),
        certificate_key=path(given["certificate_key"]),
        outer_ca=path(given["outer_ca"]),
    )


def _run_of(given: RunKeywords, *, page: bool, following: tuple[Path, ...] = ()) -> Run:
    rounds, poll = given["rounds"], given["poll"]
    if rounds is not None and rounds < 1:
        raise InvalidValueError(f"rounds is 1 or more, or None for no end; got {rounds}")
    if not poll >= 0.01:
        raise InvalidValueError(f"poll is 0.01 seconds or more; got {poll}")
    return Run(
        rounds=rounds,
        poll=poll,
        page=page,
        following=following,
        full_windows=given["full_windows"],
        upgrade_study=record_known_values,
    )


def _require_family(name: str | None) -> None:
    if name is not None:
        from ledgerfed.tasks.forecast.model.named_fit import require_family  # only a forecast has a family

        require_family(name)
