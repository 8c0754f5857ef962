"""The base classes of tasks on the scheme `sum`: a subclass answers questions, and these do the rest."""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, replace
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Final

from ledgerfed.consensus.totals.quantities import UNIT_BITS, decode
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.files import write_whole
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.membership.naming_consent import NAMED
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.node.rounds import reporting
from ledgerfed.node.rounds.summing import summing
from ledgerfed.node.rounds.task import OwnRows, Summands, TaskMaker
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.task import Recorder, Seat, Task
from ledgerfed.node.training.answers import AnsweringTask, Answers, Onlooker
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel, decode_model
from ledgerfed.protocol.privacy import SECURE_SUM
from ledgerfed.protocol.totals import (
    COUNT,
    FLAG,
    MAX_SIZE,
    DeclaredSize,
    FixedPlan,
    Progress,
    Quantity,
    progress_of,
)
from ledgerfed.store.blobs import BlobStore

if TYPE_CHECKING:
    from ledgerfed.node.rounds.agent import NodeAgent
    from ledgerfed.node.rounds.context import NodeContext

SIZE, ALLOW_RESTART, SAME_ROWS = "size", "allow_restart", "same_rows"
SMALLEST_SIZE: Final = 4
MODEL: Final = "model.bin"


class RosterTask(Task):
    """A task over one fixed roster, whose members declare their sizes.

    The newest certified model is kept in the `FOLDER` of a node's directory.
    """

    FOLDER: ClassVar[str] = "totals"
    OPTIONS: ClassVar[tuple[str, ...]] = (SIZE,)
    """The `--option`s that a member may give; a subclass adds its own."""

    @abstractmethod
    def rows(self, site: Site, settings: Any) -> int:
        """Return the number of the member's rows; raise a LedgerFedError if they do not fit the settings."""

    def stake(self, site: Site, settings: Any) -> DeclaredSize:
        """Return the member's public size, by default its rows rounded up to a power of two.

        Raises:
            InvalidValueError: an option has no meaning, or the size does not hold the rows.
        """
        options = self._valid(site.client).options
        return DeclaredSize(_size(options, self.rows(site, settings)), options.get(ALLOW_RESTART, False))

    def changed_client(self, site: Site, config: FederationConfig, changes: OwnClient) -> OwnClient | None:
        del config
        return self._valid(site.client.changed(changes))

    def recorder(self, site: Site, config: FederationConfig, seat: Seat) -> Recorder:
        """Return what keeps the newest certified model, and says how far the plan is."""
        return TotalsRecord(site.home, site.home / self.FOLDER / MODEL, seat, self.results_call(config))

    def files(self, home: Path) -> Iterable[Path]:
        return (home / self.FOLDER,)

    def kept_model(self, home: Path) -> GlobalModel:
        """Return the newest certified model in a node's directory.

        Raises:
            NotFoundError: no sum is certified yet.
            ConfigurationError: the file is damaged.
        """
        path = home / self.FOLDER / MODEL
        try:
            model = decode_model(path.read_bytes())
            progress_of(model)
        except FileNotFoundError as error:
            raise NotFoundError(
                f"{home} has no totals yet; they come with the first certified round, while its node runs"
            ) from error
        except (InvalidValueError, OSError) as error:
            raise ConfigurationError(
                f"{path} cannot be read: {error}; the node writes it again when it starts (`ledgerfed up`)"
            ) from error
        return model

    def _valid(self, client: OwnClient) -> OwnClient:
        """Return the client with `--size` as its option `size`; InvalidValueError: an option is wrong."""
        for name, value in client.options.items():
            if name not in self.OPTIONS:
                raise InvalidValueError(
                    f"this task has no option {name!r:.80}; it takes {', '.join(self.OPTIONS)}"
                )
            if name in (ALLOW_RESTART, SAME_ROWS) and not isinstance(value, bool):
                raise InvalidValueError(f"the option {name} is true or false, got {value!r:.80}")
        if client.size is None:
            return client
        return replace(client, options={**client.options, SIZE: client.size}, size=None)


class SummingTask(RosterTask):
    """A task whose members add up bounded vectors over one fixed roster, hidden or open.

    Its settings extend `SumSettings`. The newest certified totals are kept in the `FOLDER` of a node's
    directory.
    """

    PRIVACY_WITHOUT_KEY: ClassVar[str] = SECURE_SUM
    OPTIONS: ClassVar[tuple[str, ...]] = (SIZE, ALLOW_RESTART, SAME_ROWS)

    @abstractmethod
    def answers(self, site: Site, config: FederationConfig) -> Answers:
        """Return the member's rows as they answer the plan; called once at each start of its node."""

    def settling(self, site: Site) -> Callable[[], bool] | None:
        """Return what makes the rows of `answers` final, and says if that changed them; None if they are."""
        del site
        return None

    def summands(self, site: Site, config: FederationConfig) -> Callable[[NodeContext], Summands]:
        """Return what makes the member's part in each sum; one of size 0 needs no rows."""
        options = self._valid(site.client).options
        read_once = cache(partial(self.answers, site, config))

        def of_node(node: NodeContext) -> Summands:
            if not config.size_of(node.index):
                return Summands(task=Onlooker())
            answers = read_once()
            task = AnsweringTask(answers, node.signing.lasting_secret("flags"))
            make_final = self.settling(site)

            def settle() -> bytes:
                if make_final is not None and make_final():
                    read_once.cache_clear()
                    task.answers = read_once()
                return task.answers.digest

            rows = OwnRows(
                digest=answers.digest,
                allows_restart=options.get(ALLOW_RESTART, False),
                is_named=options.get(NAMED) is True,
                are_as_before=options.get(SAME_ROWS, False),
                released_digest=getattr(answers, "released_digest", bytes),
                settle=None if make_final is None else settle,
            )
            return Summands(task=task, rows=rows)

        return of_node

    def learner(self, site: Site, config: FederationConfig) -> AbstractContextManager[TaskMaker]:
        """Return what publishes the same summands."""
        return nullcontext(summing(self.summands(site, config)))

    def describe_files(self, names: Sequence[str]) -> Iterable[str]:
        return ["the totals"] if f"{self.FOLDER}/{MODEL}" in names else []

    def open(self, home: Path) -> object:
        """Return the totals of a `FixedPlan` so far, as `totals_of` does; raises as `kept_model`."""
        plan = FixedPlan.from_bytes(read_federation_file(home / FOUNDED).config.basis)
        return totals_of(plan, progress_of(self.kept_model(home)))


def totals_of(plan: FixedPlan, progress: Progress) -> list[list[list[float]]]:
    """Return the totals so far, by sum and quantity: counts as integers, flags as 0 or 1, else floats."""

    def numbers(quantity: Quantity, total: Sequence[int]) -> list[float]:
        return [*total] if quantity.kind in (COUNT, FLAG) else [value / (1 << UNIT_BITS) for value in total]

    return [
        [*map(numbers, quantities, decode(quantities, answered.total, largest=progress.largest))]
        for quantities, answered in zip(plan.sums, progress.sums, strict=False)
    ]


@dataclass(slots=True, eq=False)
class TotalsRecord:
    """Keeps the newest certified model of the directory `home` at `path`; `results_call` shows it."""

    home: Path
    path: Path
    seat: Seat
    results_call: str
    _kept: bytes = b""

    def after_round(self, manifest: Manifest, /) -> None:
        """Keep the round's model, and say which sum or step it has."""
        progress = progress_of(decode_model(self._keep(manifest.model)))
        members = sum(verdict.admitted for verdict in manifest.verdicts)
        count = len(progress.sums)
        if progress.sums[-1].entries:
            self._say(manifest, "round", f"step {count} has a message of all {members} members")
        else:
            self._say(manifest, "round", f"sum {count} has the answers of all {members} members")
        if not progress.asks:
            self._say(manifest, "converged", f"the plan is complete; `{self.results_call}` gives the results")

    def look(self, agent: NodeAgent, /) -> None:
        """Write the model in force again after a start or a fork; the file may be lost or out of date."""
        view = agent.view
        is_due = bool(view.certified) and view.model != self._kept and agent.node.ports.blobs.has(view.model)
        if is_due and agent.witnesses.confirm_epoch():
            self._keep(view.model)

    def _keep(self, digest: bytes) -> bytes:
        data = BlobStore(self.home / "blobs").get(digest)
        self.path.parent.mkdir(mode=0o700, exist_ok=True)
        write_whole(self.path, data, private=True)
        self._kept = digest
        return data

    def _say(self, manifest: Manifest, step: str, line: str) -> None:
        self.seat.on_progress(reporting.Progress(manifest.round, self.seat.index, step, line))


def usual_size(rows: int) -> int:
    """Return the size that a member with so many rows states, unless it chooses one."""
    return max(SMALLEST_SIZE, 1 << (rows - 1).bit_length())


def _size(options: Mapping[str, Any], rows: int) -> int:
    if rows > MAX_SIZE:
        raise InvalidValueError(
            f"a member brings at most {MAX_SIZE} rows, got {rows}; divide them among several members"
        )
    size = options.get(SIZE, usual_size(rows))
    least = max(1, rows)
    if type(size) is not int or not least <= size <= MAX_SIZE:
        raise InvalidValueError(
            f"the option {SIZE} is a whole number from {least}, which holds this member's rows, to "
            f"{MAX_SIZE}; got {size!r:.80}"
        )
    return size
