"""What the built-in Transformer for risks reads: its description in the basis, and a member's cases.

Every modality is a branch with the columns of the linear risk task, in the same shared units. A modality of
recordings has a second branch with its raw samples (`modalities.signals.raw_windows`).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from typing import ClassVar, Final, Self

import numpy as np

from ledgerfed.data.modalities.cache import Numbers
from ledgerfed.data.modalities.encoder import Cases, Flags, Work
from ledgerfed.data.modalities.signals.bands import BandEnergies
from ledgerfed.data.modalities.signals.raw_windows import PATCHES, Samples, Window, raw_windows, window_of
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Document
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.versions import CohortRules
from ledgerfed.tasks.network.clients.learner import Vector
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData, Tables, read_tables, theirs
from ledgerfed.tasks.risk.model.cases.units import Design, modality_of_columns
from ledgerfed.tasks.transformer.model.architecture import Architecture, Branch
from ledgerfed.tasks.transformer.model.inference import outputs

Inputs = Mapping[str, Samples]
"""The values [cases, steps, channels] of each branch by name; NaN is missing."""
WAVEFORM: Final = "waveform of "
FEATURES: Final = "features of "
COHORT_RULES: Final = CohortRules(fits_unlike_sites=True)
"""Only a variable in a wrong unit counts as missing, and a member's own model takes the best held-out ridge.

A network's configuration does not name these, so a change would move the risks of every stored network."""


@dataclass(frozen=True, slots=True)
class RiskNetwork(Document):
    """The `builtin` of a network federation: the `linear` task's basis, raw `windows`, and the network."""

    CONSTANTS: ClassVar = {"task": "risk"}
    linear: RiskBasis
    windows: tuple[Window, ...]
    architecture: Architecture

    def __post_init__(self) -> None:
        Document.__post_init__(self)
        channels = {
            one.name: len(names)
            for one in self.linear.encodings
            if one.encoder == BandEnergies.name and isinstance(names := one.settings.get("channels"), list)
        }
        shape = self.architecture
        if (
            any(channels.get(one.modality) != one.channels for one in self.windows)
            or shape.branches != tuple(_branches(self.linear, self.windows))
            or shape.outputs != self.linear.intervals
        ):
            raise InvalidValueError(
                "the Transformer's branches are not those of its modalities; have the founder found the "
                "federation again"
            )

    @classmethod
    def of(cls, linear: RiskBasis) -> Self:
        """Return the default network for a linear task's basis; it follows from nothing else."""
        windows = tuple(window_of(one) for one in linear.encodings if one.encoder == BandEnergies.name)
        return cls(
            linear, windows, Architecture(tuple(_branches(linear, windows)), linear.intervals, layers=1)
        )

    @classmethod
    def from_text(cls, builtin: str) -> Self:
        """Read a basis's `builtin`; InvalidValueError: it describes no such network."""
        try:
            return cls.from_bytes(builtin.encode(errors="replace"))
        except InvalidValueError as error:
            raise InvalidValueError(f"the description of the Transformer cannot be used: {error}") from error

    def text(self) -> str:
        """Return the `builtin` of a basis."""
        return self.to_bytes().decode()

    def log_odds(self, vector: Vector, inputs: Inputs) -> Floats:
        """Return the log odds of the hazard [cases, intervals] with these weights; it needs no PyTorch."""
        return np.asarray(outputs(self.architecture, vector, inputs), np.float64)

    def waveforms(self, tables: Tables, cases: Cases, work: Work) -> Inputs:
        """Return the raw branches for which there is a table; InvalidValueError: a file cannot be read."""
        encodings, tables, found = {one.name: one for one in self.linear.encodings}, theirs(tables, cases), {}
        for one in self.windows:
            if one.modality in tables:
                x = raw_windows(encodings[one.modality], one, tables[one.modality], cases, work)
                x[~x.any(axis=2)] = np.nan
                found[WAVEFORM + one.modality] = np.ascontiguousarray(x.transpose(0, 2, 1))
        return found

    def features(self, design: Design) -> Inputs:
        """Return the branches with the linear task's columns."""
        owner = modality_of_columns(self.linear)
        X = np.where(design.present[:, owner], design.X, np.nan).astype(np.float32)
        names = self.linear.modalities
        return {FEATURES + names[m]: X[:, None, owner == m] for m in np.unique(owner)}


@dataclass(frozen=True, eq=False)
class Examples:
    """A member's `cohort`, with the raw `waveforms` of its cases."""

    network: RiskNetwork
    cohort: Cohort
    waveforms: Inputs

    def __getitem__(self, chosen: Flags) -> Examples:
        return replace(self, cohort=self.cohort[chosen], waveforms=selected(self.waveforms, chosen))

    @cached_property
    def inputs(self) -> Inputs:
        """All branches that the member has."""
        return {**self.waveforms, **self.network.features(self.cohort.design)}


def with_waveforms(network: RiskNetwork, cohort: Cohort, data: RiskData, work: Work) -> Examples:
    """Return the examples of a cohort that was read from `data`; InvalidValueError: a file is unreadable."""
    recorded = {one.modality for one in network.windows} & data.modalities.keys()
    places = {name: data.modalities[name] for name in recorded}
    tables = read_tables(places, data.id_col, data.time_col) if places else {}
    return Examples(network, cohort, network.waveforms(tables, cohort.cases, work))


def selected(inputs: Inputs, chosen: Flags | Numbers) -> Inputs:
    """Return the inputs of some cases."""
    return {name: values[chosen] for name, values in inputs.items()}


def _branches(linear: RiskBasis, windows: tuple[Window, ...]) -> Iterator[Branch]:
    for one in windows:
        yield Branch(WAVEFORM + one.modality, one.samples, one.channels, one.samples // PATCHES)
    for m, count in enumerate(np.bincount(modality_of_columns(linear)).tolist()):
        if count:
            yield Branch(FEATURES + linear.modalities[m], 1, count)
