"""The commands `init`, `invite`, `join`, `approve` and `up` as functions; `ledgerfed` exports them.

Rules:
- they take the commands' options by the same names, and call what the commands call;
- they print nothing, and leave signal handlers and the umask alone, so any thread may call them;
- a node's directory is closed to other users before anything is written into it;
- what fails raises a LedgerFedError.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final

from ledgerfed.commands.init import write_task_settings
from ledgerfed.commands.init_options import InitOptions
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.membership.invitation import Invitation
from ledgerfed.membership.modality_tables import as_places
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.runtime.control import Control, Stopped
from ledgerfed.runtime.members.admission import approve_partners
from ledgerfed.runtime.members.inviting import invite_partners
from ledgerfed.runtime.node_setup import Run
from ledgerfed.runtime.partner import Partner, run_partner
from ledgerfed.runtime.progress import CallbackReporter, NodeEvent
from ledgerfed.runtime.start import start_node
from ledgerfed.runtime.storage.directory import DEFAULT_FILE, DEFAULT_NODE, make_private
from ledgerfed.tables.source import Source

LOOK_SECONDS: Final = 0.2
Place = str | os.PathLike[str]
OnEvent = Callable[[NodeEvent], None]


def init(
    table: Place = "",
    *,
    target: str | None = None,
    time: str | None = None,
    series: str | None = None,
    query: str | None = None,
    keep_unusual: bool = False,
    name: str | None = None,
    members: int = 4,
    file: Place = DEFAULT_FILE,
    task: str = "forecast",
    modalities: Mapping[str, Place] | None = None,
    horizon: str | None = None,
    publish_units: bool = False,
    freq: str | None = None,
    agg: str | None = None,
    timezone: str | None = None,
    country: str | None = None,
    sheet: str | None = None,
    family: str | None = None,
    privacy: str | None = None,
    epsilon: float | None = None,
    client: str | None = None,
    python: Place | None = None,
    time_limit: float | None = None,
    options: Mapping[str, Any] | None = None,
    config: Mapping[str, Any] | None = None,
    public: Place | None = None,
    rule: str | None = None,
    top_k: float | None = None,
    bits: int | None = None,
    gossip_steps: int | None = None,
    predictors: Sequence[str] = (),
    ignore: Sequence[str] = (),
    categories: Sequence[str] = (),
    min_events: int | None = None,
) -> tuple[str, ...]:
    """Write the founder's settings from its table, a file or a database URL; return notes on what was chosen.

    `modalities` maps names to further tables. With the `task` "risk", the table has the outcomes, and
    without modalities the attributes too; `predictors`, `ignore`, `categories` and `min_events` are as in
    `simulate_risk`.
    `family` is the founder's own model family, by default "auto". With the `privacy` "secure-sum", nobody
    sees a member's update, only sums; an `epsilon` adds differential privacy to a risk model's.
    With a `client`, "file.py:name" in place of a table or "transformer" beside it, members train a network.
    Raises:
        ConfigurationError: the `file` exists, or cannot be written.
        InvalidValueError: the table holds no series that can be forecast.
        NotFoundError: there is no such table.
    """
    own = freq, agg, timezone, country, sheet
    source = Source(os.fspath(table), target, time, series, query, keep_unusual, *own)
    with _file_errors():
        wanted = InitOptions(
            task,
            as_places(modalities),
            None if horizon is None else str(horizon),
            publish_units,
            family,
            privacy,
            epsilon,
            OwnClient.named(client, python, time_limit, options, config, public),
            NetworkPlan.written({"rule": rule, "top_k": top_k, "bits": bits, "gossip_steps": gossip_steps}),
            predictors=predictors,
            ignore=ignore,
            categories=categories,
            min_events=min_events,
        )
        written = write_task_settings(Path(file), source, name, members, wanted)
    return *written.table_notes, *written.choices


def invite(
    name: str,
    *,
    again: bool = False,
    file: Place = DEFAULT_FILE,
    directory: Place = DEFAULT_NODE,
    new_key: bool = False,
    door: str | None = None,
) -> str:
    """Return a partner's invitation, which holds a secret; `again` revokes its earlier one.

    `new_key` invites a member that has lost its key. `door` is where a partner answers, as HOST:PORT.
    Raises:
        ConflictError: the federation is immutable, or `again` names a partner that was approved.
        NotFoundError: there is no such `file`.
    """
    with _file_errors():
        made = invite_partners(
            _private(directory), Path(file), [name], again=again, new_key=new_key, door=door
        )
    return made[name].to_text()


def approve(
    name: str,
    key: str,
    *,
    timeout: float | None = None,
    file: Place = DEFAULT_FILE,
    directory: Place = DEFAULT_NODE,
) -> None:
    """Admit an invitee if it asks to join with the `key`, the fingerprint that it has told you.

    It waits until the invitee asks: for `timeout` seconds, or for ever. Called for a committee member that is
    not the owner, it is that member's vote.
    Raises:
        VerificationError: the invitee asks with another key; it is not admitted.
        NotFoundError: nobody of that name was invited.
        ConflictError: the federation is immutable, or the key is another member's.
        WaitTimeoutError: the invitee did not ask in time.
    """
    with _file_errors():
        approve_partners(Path(directory), Path(file), [name], lambda *_: None, timeout=timeout, key=key)


def join(
    invitation: str,
    data: Place = "",
    *,
    target: str | None = None,
    time: str | None = None,
    series: str | None = None,
    query: str | None = None,
    keep_unusual: bool = False,
    family: str | None = None,
    directory: Place = DEFAULT_NODE,
    listen: str | None = None,
    peers: Sequence[str] = (),
    rpc: str | None = None,
    anchor_chain: str | None = None,
    other_size: bool = False,
    modalities: Mapping[str, Place] | None = None,
    rounds: int | None = None,
    poll: float = 1.0,
    stop: threading.Event | None = None,
    on_event: OnEvent | None = None,
    freq: str | None = None,
    agg: str | None = None,
    timezone: str | None = None,
    country: str | None = None,
    sheet: str | None = None,
    client: str | None = None,
    python: Place | None = None,
    time_limit: float | None = None,
    options: Mapping[str, Any] | None = None,
    config: Mapping[str, Any] | None = None,
    public: Place | None = None,
) -> None:
    """Join a federation with a table, and run the node until the round `rounds` is over or `stop` is set.

    The event `key` has the fingerprint that the founder approves. In a risk federation, `data` has the
    outcomes, and the node also ends before the round `rounds` once the fit has converged. Where members
    train networks of their own, a `client` stands in place of `data`.
    Raises:
        InvalidValueError: the invitation is damaged, or the table does not fit the federation.
        ConfigurationError: the node runs already, or the directory is another member's.
        VerificationError: the founder does not know the invitation.
    """
    asked, run = Invitation.from_text(invitation), _run(rounds, poll)
    own = freq, agg, timezone, country, sheet
    source = Source(os.fspath(data), target, time, series, query, keep_unusual, *own)
    partner = Partner(
        asked,
        source,
        family,
        listen,
        tuple(peers),
        rpc,
        anchor_chain,
        other_size,
        as_places(modalities),
        OwnClient.named(client, python, time_limit, options, config, public),
    )
    with _controlled(stop, on_event) as control:
        run_partner(_private(directory), partner, run, control)


def up(
    *,
    file: Place = DEFAULT_FILE,
    directory: Place = DEFAULT_NODE,
    rpc: str | None = None,
    public_rpc: str | None = None,
    anchor_chain: str | None = None,
    following: Sequence[Place] = (),
    keep_unusual: bool = False,
    rounds: int | None = None,
    poll: float = 1.0,
    stop: threading.Event | None = None,
    on_event: OnEvent | None = None,
    family: str | None = None,
    private: bool = False,
    listen: str | None = None,
    client: str | None = None,
    python: Place | None = None,
    time_limit: float | None = None,
    options: Mapping[str, Any] | None = None,
    config: Mapping[str, Any] | None = None,
    public: Place | None = None,
) -> None:
    """Run a member's node until the round `rounds` is over or `stop` is set; the same call resumes it.

    A founder's node first waits for its partners and deploys the contract. `following` is `--next`, and
    `family` changes a partner's model family from now on, `listen` its address. `private` makes the
    directory of an earlier federation private. The arguments from `client` on change a partner's.
    Raises:
        NotFoundError: the directory is no partner's, and there is no such `file`.
        ConfigurationError: the node runs already, or a port is taken.
    """
    run = _run(rounds, poll, following)
    with _controlled(stop, on_event) as control:
        start_node(
            _private(directory),
            Path(file),
            run,
            control,
            rpc=rpc,
            public_rpc=public_rpc,
            anchor_chain=anchor_chain,
            keep_unusual=keep_unusual,
            family=family,
            private=private,
            listen=listen,
            client=OwnClient.named(client, python, time_limit, options, config, public),
        )


def _run(rounds: int | None, poll: float, following: Sequence[Place] = ()) -> Run:
    if rounds is not None and rounds < 1:
        raise InvalidValueError(f"rounds is 1 or more, or None for no end; got {rounds}")
    if not poll >= 0.01:
        raise InvalidValueError(f"poll is 0.01 seconds or more; got {poll}")
    return Run(rounds, poll, following=tuple(map(Path, following)))


def _private(directory: Place) -> Path:
    """Return a node's directory once no other user can enter it: no umask protects the files in it."""
    home = Path(directory)
    make_private(home)
    if os.name == "posix" and home.stat().st_mode & 0o077:
        raise ConfigurationError(
            f"other users can enter {home}, and this user cannot change that; choose a directory inside it"
        )
    return home


@contextmanager
def _controlled(stop: threading.Event | None, on_event: OnEvent | None) -> Iterator[Control]:
    """Yield the control of a node; being stopped is no error.

    A node that fails sets its stop event, so it gets one of its own: other nodes may share the caller's.
    """
    control = Control(CallbackReporter(on_event or (lambda _: None)))
    if stop is not None:
        threading.Thread(target=_pass_on, args=(stop, control.stop), daemon=True).start()
    try:
        with _file_errors(), suppress(Stopped):
            yield control
    finally:
        control.stop.set()


def _pass_on(stop: threading.Event, own: threading.Event) -> None:
    while not own.is_set():
        if stop.wait(LOOK_SECONDS):
            own.set()


@contextmanager
def _file_errors() -> Iterator[None]:
    try:
        yield
    except OSError as error:
        what = f"cannot use {error.filename}: {error.strerror}; make it accessible, or choose another place"
        raise ConfigurationError(str(error) if error.filename is None else what) from error
