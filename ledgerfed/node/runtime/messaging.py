"""The base class of a task whose members exchange messages; a subclass only writes them."""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Iterable, Sequence
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from typing import ClassVar, Final

from ledgerfed.consensus.totals.messages import read_log
from ledgerfed.errors import NotFoundError
from ledgerfed.files import write_whole
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.message_rounds import Correspondent, MessageRounds, SentMessages
from ledgerfed.node.rounds.task import TaskMaker
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.summing import MODEL, RosterTask
from ledgerfed.node.runtime.task import MessageSeat
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.messages import MAX_STEPS, MessageLog
from ledgerfed.protocol.privacy import OPEN
from ledgerfed.store.blobs import BlobStore
from ledgerfed.store.study_folders import is_study

APPROVED_HERE: Final = ".approved-here"
"""An empty file in a study's folder. Backups leave hidden files out, so a folder without it was restored."""


class MessageTask(RosterTask):
    """A task in which each round anchors one message of every member (`protocol.messages`).

    Its settings extend `MessageSettings`. The newest certified model and the member's own messages are kept
    in the `FOLDER` of a node's directory.
    """

    FOLDER: ClassVar[str] = "messages"
    DECLARES_EPSILON: ClassVar[bool] = True

    def usual_privacy(self) -> str:
        return OPEN  # there is no mode to choose: the task's own protocol protects its messages

    @abstractmethod
    def correspondent(self, site: Site, config: FederationConfig, seat: MessageSeat) -> Correspondent:
        """Return what writes the member's messages; called at each start of its node."""

    def approve(self, site: Site, config: FederationConfig) -> None:
        """Note that the member approves in this very directory; a subclass that overrides this calls it."""
        del config
        write_whole(site.home / APPROVED_HERE, b"", private=True)

    def learner(self, site: Site, config: FederationConfig) -> AbstractContextManager[TaskMaker]:
        """Return what sends the messages of the `correspondent`."""

        def make_task(node: NodeContext) -> MessageRounds:
            seat = MessageSeat(
                index=node.index,
                name=node.chain.name,
                secret=node.signing.lasting_secret("messages"),
                tell=lambda text: node.reporter.queue("note", text),
            )
            correspondent = self.correspondent(site, config, seat)
            is_restored = is_study(site.home) and not (site.home / APPROVED_HERE).exists()
            return MessageRounds(node, correspondent, self.sent_messages(site.home), is_restored=is_restored)

        return nullcontext(make_task)

    def sent_messages(self, home: Path) -> SentMessages:
        """Return the messages that the member in a directory has committed to."""
        return SentMessages(home / self.FOLDER)

    def kept_log(self, home: Path) -> MessageLog:
        """Return the certified messages in a node's directory; ConfigurationError: it is damaged."""
        file = read_federation_file(home / FOUNDED)
        try:
            model = self.kept_model(home)
        except NotFoundError:
            model = file.config.genesis_model()
        return read_log(file.config, file.federation, model, BlobStore(home / "blobs").get)

    def kept_blobs(self, home: Path) -> Iterable[bytes]:
        """Return the parts of the member's own messages, which no peer may have yet."""
        return tuple(self.sent_messages(home).parts(MAX_STEPS))

    def describe_files(self, names: Sequence[str]) -> Iterable[str]:
        has_messages = any(name.startswith(f"{self.FOLDER}/") and not name.endswith(MODEL) for name in names)
        return ["the member's messages"] if has_messages else []

    def open(self, home: Path) -> object:
        """Return the `kept_log`."""
        return self.kept_log(home)
