"""Notes each certified round of a network federation in the node's directory, and says how it went."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from ledgerfed.files import write_whole
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node import NodeAgent, Progress
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.network_basis import NETWORK
from ledgerfed.runtime.progress import Reporter, round_in_words
from ledgerfed.runtime.storage.directory import CERTIFIED
from ledgerfed.runtime.storage.member_record import MemberData, continued
from ledgerfed.runtime.task import Recorder
from ledgerfed.tasks.network.member import certified_in
from ledgerfed.tasks.products import product_of
from ledgerfed.tasks.transformer.inputs import builtin_for


@dataclass(eq=False)
class NetworkRecord:
    """Keeps what `NetworkMember` reads; the keeper of the built-in Transformer adds forecasts or risks."""

    _directory: Path
    _manifests: dict[int, bytes]
    _names: Callable[[], dict[int, str]]
    _tell: Callable[[Progress], None]
    _builtin: Recorder | None

    @classmethod
    def of(
        cls,
        home: Path,
        file: FederationFile,
        data: MemberData,
        names: Callable[[], dict[int, str]],
        tell: Callable[[Progress], None],
        say: Reporter,
    ) -> NetworkRecord:
        """Return the record of a starting node, which continues that in its directory."""
        builtin = None
        if (product := product_of(file.config)) != NETWORK:
            builtin = builtin_for(product).keeper(home, continued(home, data), names, tell, say)
        return cls(home, certified_in(home), names, tell, builtin)

    def after_round(self, manifest: Manifest) -> None:
        """Make a certified round the last one; after a fork, later ones are forgotten."""
        earlier = {number: digest for number, digest in self._manifests.items() if number < manifest.round}
        self._manifests = earlier | {manifest.round: manifest.hash()}
        document = {number: to_hex(digest) for number, digest in self._manifests.items()}
        write_whole(self._directory / CERTIFIED, json.dumps(document, indent=1).encode(), private=True)
        if self._builtin is not None:
            self._builtin.after_round(manifest)
            return
        for line in round_in_words(manifest, self._names()):
            self._tell(Progress(manifest.round, 0, "round", line))

    def look(self, agent: NodeAgent) -> None:
        """Let the Transformer's keeper do what is due between rounds."""
        if self._builtin is not None:
            self._builtin.look(agent)
