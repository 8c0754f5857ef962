"""`ledgerfed.simulate_risk_transformer`: members train the built-in Transformer for risks on one machine."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Final

import numpy as np
import pandas as pd

from ledgerfed.consensus.finish import Finish
from ledgerfed.data.modalities.reading.source import Data
from ledgerfed.data.tables.layout.new_study import new_study
from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import checked_count
from ledgerfed.membership.course_notes import draw_notes, finish_notes
from ledgerfed.node.simulation.absences import absences
from ledgerfed.node.simulation.loop import Until, announcing, play_task
from ledgerfed.node.simulation.mode import OF_NETWORKS
from ledgerfed.node.simulation.notes import warn
from ledgerfed.node.simulation.record import KeptModel, required_best
from ledgerfed.node.simulation.verdicts import round_table, verdict_table
from ledgerfed.options import simulates
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.network.basis import NetworkBasis, Training
from ledgerfed.protocol.small_federation import caveats
from ledgerfed.results.lighter_updates import lighter_updates
from ledgerfed.results.network.harm import simulation_notes
from ledgerfed.store.round_metrics import standing
from ledgerfed.tasks.network.clients.clients import ClientLearner, found
from ledgerfed.tasks.network.clients.export import write_safetensors
from ledgerfed.tasks.network.clients.learner import Learner, Vector
from ledgerfed.tasks.network.clients.vectors import read_model
from ledgerfed.tasks.network.history import history_table
from ledgerfed.tasks.network.options import Rounds
from ledgerfed.tasks.network.simulation.attacks import with_attacks
from ledgerfed.tasks.network.simulation.round_options import RoundOptions
from ledgerfed.tasks.network.simulation.rounds import NetworkRun
from ledgerfed.tasks.network.simulation.sizes import with_agreed_sizes
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData, notes_of
from ledgerfed.tasks.risk.model.cases.own_settings import OwnSettings
from ledgerfed.tasks.risk.model.cases.units import design_of
from ledgerfed.tasks.risk.model.data_checks.checks import without
from ledgerfed.tasks.risk.model.data_checks.faults import require_no_fault
from ledgerfed.tasks.risk.model.data_checks.follow_up_leakage import leak_notes
from ledgerfed.tasks.risk.model.features.founding import basis_of, encode_as_pinned, survey
from ledgerfed.tasks.risk.model.features.options import NONE, RiskOptions
from ledgerfed.tasks.risk.model.predictions.doubtful_values import checked_values
from ledgerfed.tasks.risk.model.predictions.predict import doubts, require_round, with_round_and_model
from ledgerfed.tasks.risk.risk_frame import with_risks_printed
from ledgerfed.tasks.risk.simulation.copies import describe_copies, find_copies
from ledgerfed.tasks.risk.simulation.node_needs import node_needs
from ledgerfed.tasks.risk.simulation.sites import (
    Progress,
    Sites,
    encoded_of,
    member_cohort,
    members_of,
    one_thread,
)
from ledgerfed.tasks.transformer.model.risk_ensemble import TRANSFORMER, Ensemble, comparison
from ledgerfed.tasks.transformer.model.risk_inputs import COHORT_RULES, Examples, RiskNetwork, selected
from ledgerfed.transport.links import DEGREE, FULL

if TYPE_CHECKING:
    from ledgerfed.tasks.transformer.model.risk_client import RiskClient

ROUNDS: Final = 40
ALONE: Final = "transformer alone"


@simulates(Rounds, without=("proximal_mu",))
@one_thread()
@new_study()
def simulate_risk_transformer(
    outcomes: Data,
    modalities: Mapping[str, Data],
    member_col: str = "member",
    *,
    rounds: int = ROUNDS,
    byzantine: Mapping[Any, str] | None = None,
    sizes: Mapping[Any, int] | str | None = None,
    exempt: Sequence[Any] = (),
    topology: str = FULL,
    degree: int = DEGREE,
    options: Mapping[str, Any] | None = None,
    outcome: str = "y",
    id_col: str = "unique_id",
    time_col: str = "ds",
    horizon: Any = "",
    every: Any = "",
    encoders: Mapping[str, Mapping[str, Any]] | None = None,
    units: Mapping[str, Mapping[str, tuple[float, float]]] | None = None,
    cache: str | Path | None = None,
    on_progress: Callable[[str], None] | None = None,
    time_format: str | None = None,
    **plan: Any,
) -> RiskTransformerSimulation:
    """Simulate a federation that trains the built-in Transformer to predict a risk, on this machine.

    It needs the extra `torch`. The Transformer reads the raw samples of recordings, beside the features of
    every modality.

    Parameters
    ----------
    outcomes : DataFrame or path
        `unique_id`, `ds` (the time of the prediction), `y` (0 or 1) and the member. With a `horizon` it is an
        event log: `y` is 1 for an event at `ds`, 0 for the end of observation.
    modalities : dict
        Tables by name, such as lists of recordings.
    member_col : str, default "member"
        The column that names each row's member.
    rounds : int, default 40
        How many rounds the members train.
    byzantine : dict, optional
        Members that attack, by name, and how: "sign flip".
    sizes : dict or str, optional
        The agreed numbers of examples by member, or "claimed" for what each member's first `fit` returns.
    exempt : list, optional
        The members that are trusted to differ from the others; their wrong labels would pass.
    topology : str, default "full"
        Which members are neighbours in `gossip_steps`: "full", "ring", "random" or "dynamic".
    degree : int, default 4
        How many others each member links to in a "random" or "dynamic" topology.
    options : dict, optional
        The Transformer's `steps` in a round, `batch_size` and `learning_rate`.
    outcome : str, default "y"
        The column of outcomes, 0 or 1.
    id_col : str, default "unique_id"
        The column of the patients' or machines' ids.
    time_col : str, default "ds"
        The column of times.
    horizon : str or number, optional
        For an event log: the time within which an event counts, such as "30 days".
    every : str or number, optional
        With a horizon: the time between two cases of a patient or machine.
    encoders : dict, optional
        The settings of each modality's encoder, such as {"labs": {"statistics": ["last", "mean"]}}; the key
        "encoder" names the encoder.
    units : dict, optional
        A centre and a scale by modality and by feature or variable, in place of those of the founder's data.
    cache : str or path, optional
        A folder that keeps the features of recordings and images.
    on_progress : callable, optional
        Gets each step as text; by default a terminal shows a progress bar.
    time_format : str, optional
        How the times are written, in the codes of `strptime`, such as "%d.%m.%Y %H:%M".

    Returns
    -------
    RiskTransformerSimulation
        The trained federation, with `predict`, `compare`, `weights` and `save`.

    Raises
    ------
    ConfigurationError
        PyTorch is not installed.
    InvalidValueError
        The input cannot be used, or no round is certified.

    Examples
    --------
    >>> import ledgerfed as lf
    >>> outcomes, modalities = lf.load_liver(clinics=4)
    >>> fed = lf.simulate_risk_transformer(outcomes, modalities, member_col="clinic", rounds=2)
    >>> len(fed.weights()), "risk-transformer" in fed.predict(outcomes.head(3))
    (4, True)
    """
    from ledgerfed.tasks.transformer.model.risk_client import SCHEDULE, RiskClient

    checked_count("rounds", rounds)
    round_options = RoundOptions.chosen(sizes=sizes, exempt=exempt, topology=topology, degree=degree, **plan)
    schedule = SCHEDULE.chosen(options or {})
    shown = Progress(on_progress, cache)
    chosen = RiskOptions(
        outcome, horizon or "", every or "", encoders=encoders or {}, units=units or {}, regime=NONE
    )
    settings = OwnSettings(time_format=time_format)
    data = settings.applied(RiskData(outcomes, modalities, id_col, time_col))
    with shown.work() as work:
        read = survey(data, chosen, work, member_col, from_entry=False)
        members = members_of(read.outcomes, member_col)
        linear, left_out = basis_of(read, sorted(members.values(), key=lambda cases: -cases.sum()))
        read = encode_as_pinned(read, linear)
        network = RiskNetwork.of(linear)
        waveforms = network.waveforms(read.tables, read.outcomes.cases, work)
    cohorts = {
        name: member_cohort(linear, read, name, cases, rules=COHORT_RULES) for name, cases in members.items()
    }
    examples = {
        name: Examples(network, cohorts[name], selected(waveforms, members[name])) for name in members
    }
    origins = {name: table.origin for name, table in read.tables.items()}
    doubtful = [*read.outcomes.notes, *leak_notes(linear, read.outcomes, read.encoded, origins)]
    doubtful += [note for cohort in cohorts.values() for note in cohort.notes]
    require_no_fault(doubtful)
    if copies := find_copies(read):
        raise InvalidValueError(
            f"{describe_copies(copies)}, and the Transformer would be measured on subjects that it has "
            "learnt; keep one of each, or use `simulate_risk`, which holds them out together"
        )
    warn(doubtful)

    def client(own: Examples, seed: int) -> RiskClient:
        return RiskClient(network, lambda _: own, schedule, seed)

    clients = {name: client(own, seed) for seed, (name, own) in enumerate(examples.items())}
    with shown.steps() as tell:
        played = _play(network, clients, rounds=rounds, byzantine=byzantine, options=round_options, tell=tell)
    warnings, doubts = simulation_notes(played.decided, [*clients])
    warn((*played.notes, *warnings))
    notes = (*doubtful, *notes_of(read.encoded), *left_out, *node_needs(linear, read, members), *played.notes)
    notes += (*warnings, *doubts)
    notes += lighter_updates(played.decided, lambda index: repr([*played.learners][index]))
    sites = Sites(linear, cohorts, data, member_col=member_col, progress=shown, settings=settings)
    notes += (*finish_notes(played.finish), *caveats(played.run.config))
    return RiskTransformerSimulation(network, examples, sites, played, notes=notes)


@dataclass(frozen=True, slots=True, eq=False)
class _TrainedNetwork:
    """The members' `learners`, their `run`, the manifests of its certified rounds, and notes on the rest."""

    basis: NetworkBasis
    learners: Mapping[str, Learner]
    run: NetworkRun
    decided: tuple[Manifest, ...]
    notes: tuple[str, ...]
    finish: Finish | None = None
    best: KeptModel | None = None

    def vector(self) -> Vector:
        """Return the weights of the last model that was `decided`."""
        model = next(model for model in self.run.models if model.hash() == self.decided[-1].model)
        return read_model(self.basis, model, self.run.shard)

    def alone(self, member: str, tell: Callable[[str], None]) -> Vector:
        """Return the weights that a member reaches by itself, in as many steps as in the federation."""
        vector = read_model(self.basis, self.run.models[0], self.run.shard)
        training = self.run.config.training or Training()
        for number in range(1, self.run.round + 1):
            for _ in range(training.gossip_steps + 1):
                vector = self.learners[member].train(vector, number).vector
            tell(f"{member}, local: round {number} is over")
        return vector

    def until(self, number: int) -> _TrainedNetwork:
        """Return the rounds up to this one; NotFoundError: it was not certified."""
        require_round(number, [one.round for one in self.decided])
        return replace(self, decided=tuple(one for one in self.decided if one.round <= number))


def _play(
    network: RiskNetwork,
    clients: Mapping[str, RiskClient],
    *,
    rounds: int,
    byzantine: Mapping[Any, str] | None,
    options: RoundOptions,
    tell: Callable[[str], None],
) -> _TrainedNetwork:
    basis, shards = found(next(iter(clients.values())), builtin=network.text())
    learners = {name: ClientLearner(client, basis) for name, client in clients.items()}
    config, running = with_agreed_sizes(
        options.sizes,
        options.configuration(basis, len(clients), [*clients]),
        with_attacks(learners, byzantine),
        shards,
    )
    run = NetworkRun(config, running, shards, options.links, keep_models=True)
    record = play_task(run, Until(rounds=rounds), announcing(tell, rounds))
    aborted = (f"round {number}: {why}" for number, why in record.aborted.items())
    notes = (*absences([*clients], record.sat_out, ()), *aborted)
    if not record.decided:
        raise InvalidValueError(f"no round was certified; {notes[0]}")
    notes += draw_notes(config, len(clients))
    return _TrainedNetwork(
        basis=basis,
        learners=learners,
        run=run,
        decided=record.decided,
        notes=notes,
        finish=record.finish,
        best=record.best,
    )


@dataclass(frozen=True, eq=False, repr=False)
class RiskTransformerSimulation:
    """A trained Transformer; made by `simulate_risk_transformer`. `notes` say what was not used as given."""

    network: RiskNetwork
    _examples: Mapping[str, Examples]
    _sites: Sites
    _played: _TrainedNetwork
    notes: tuple[str, ...]
    _ensembles: dict[str | None, Ensemble] = field(default_factory=dict)

    privacy: ClassVar[str] = OF_NETWORKS.privacy
    privacy_heading: ClassVar[str] = OF_NETWORKS.heading

    def __repr__(self) -> str:
        return (
            f"<risk federation of {len(self.members)} members: a Transformer with "
            f"{self.network.architecture.weights:,} weights, {len(self._played.decided)} rounds>"
        )

    @property
    def members(self) -> tuple[str, ...]:
        """The members' names."""
        return tuple(self._examples)

    @property
    def model_hash(self) -> str:
        """The hash of the last certified model."""
        return to_hex(self._played.decided[-1].model)

    @one_thread()
    def predict(
        self,
        cases: Data | None = None,
        modalities: Mapping[str, Data] | None = None,
        round: int | None = None,  # noqa: A002 (the ledger's word)
    ) -> pd.DataFrame:
        """Predict the risk of each case.

        A case with a member gets that member's ensemble, and any other the Transformer alone.

        Parameters
        ----------
        cases : DataFrame or path, optional
            The ids of the patients or machines, and the times of the predictions; by default every one at its
            newest time.
        modalities : dict, optional
            The cases' tables by name; by default those of the training.
        round : int, optional
            The certified round whose global model predicts; by default the last.

        Returns
        -------
        pandas.DataFrame
            Each case's `risk`, beside `risk-transformer`, `risk-linear` and the Transformer's `weight`.
        """
        if round is not None:
            return replace(self, _played=self._played.until(round), _ensembles={}).predict(cases, modalities)
        sites = self._sites
        parts = []
        tables, asked, encoded, members, frame = sites.encoded(cases, modalities)
        warn(doubts(sites.basis, tables, asked, encoded, sites.confirmed))
        with sites.progress.work() as work:
            waveforms = self.network.waveforms(tables, asked, work)
        for member, chosen in sites.by_member(members, len(frame)):
            ensemble = self._ensemble(member)
            own = encoded_of(encoded, chosen)
            count = int(chosen.sum())
            design = design_of(sites.basis, without(own, ensemble.left_out), count)
            columns = ensemble.columns(design, selected(waveforms, chosen))
            checked = checked_values(sites.basis, own, count, ensemble.left_out, ensemble.confirmed)
            parts.append(pd.DataFrame(columns, index=np.flatnonzero(chosen)).assign(**checked))
        if members is not None:
            frame = frame.assign(**{sites.member_col: members})
        joined = {name: column.to_numpy() for name, column in pd.concat(parts).sort_index().items()}
        last = self._played.decided[-1]
        frame = sites.served(frame.assign(**joined), tables, asked, encoded)
        return with_risks_printed(with_round_and_model(frame, last.round, to_hex(last.model)))

    @one_thread()
    def compare(
        self,
        outcomes: Data | None = None,
        modalities: Mapping[str, Data] | None = None,
        *,
        alone: bool = False,
    ) -> pd.DataFrame:
        """Return measures by member for its own `linear` model, the `transformer` and their `ensemble`.

        Parameters
        ----------
        outcomes : DataFrame or path, optional
            The outcomes of other patients or machines; if they name no member, every member is measured on
            all of them. By default each is measured on its held-out cases, on which its ensemble's weight was
            chosen.
        modalities : dict, optional
            The tables that go with `outcomes`, by name.
        alone : bool, default False
            Let each member also train the network by itself, for as many steps.

        Returns
        -------
        pandas.DataFrame
            The measures of each member and model. `gain` is how much lower the log loss is than the linear
            model's, in per cent.
        """
        tables = []
        for name, test in self._tests(outcomes, modalities).items():
            ensemble = self._ensemble(name)
            design = test.cohort.design
            held = ensemble.held_out_risks() if outcomes is None else None
            risks = ensemble.risks(design, test.waveforms) if held is None else held[1]
            if alone:
                by_itself = Ensemble(self.network, self._alone(name))
                risks[ALONE] = by_itself.risks(design, test.waveforms)[TRANSFORMER]
            tables.append(comparison(test.cohort, risks, self._sites.basis).assign(member=name))
        if not tables:
            raise InvalidValueError("no member has a case to be measured on; give outcomes of other units")
        table = pd.concat(tables, ignore_index=True)
        return table[["member", *table.columns[:-1]]]

    @one_thread()
    def weights(self) -> pd.DataFrame:
        """Return the Transformer's share in each member's risks.

        Returns
        -------
        pandas.DataFrame
            `member`, `weight`, the held-out `cases` and `events` behind it, and whether the `split` that held
            them out was by "unit" or by "time".
        """
        rows = []
        for name in self.members:
            ensemble = self._ensemble(name)
            held = ensemble.held
            cases = len(held.cohort) if held else 0
            events = held.cohort.events if held else 0
            rows.append((name, ensemble.weight, cases, events, "unit" if ensemble.by_unit else "time"))
        return pd.DataFrame(rows, columns=["member", "weight", "cases", "events", "split"])

    def verdicts(self) -> pd.DataFrame:
        """Return every certified round's verdict on every member.

        Returns
        -------
        pandas.DataFrame
            A row for each `round` and `member`: the `verdict`, the update's `weight` from 0 to 1, whether it
            was `rejected`, and the `reason` as a code and `why` in words. `model` is the hash of the round's
            model.
        """
        return verdict_table(self._played.decided, self.members, lambda one, _: {"model": to_hex(one.model)})

    def rounds(self) -> pd.DataFrame:
        """Return the certified rounds.

        Returns
        -------
        pandas.DataFrame
            `round`, the number of `admitted` updates, the `rejected` members, and the hash of the `model`.
        """
        return round_table(self._played.decided, self.members)

    def history(self, *, mean: bool = False) -> pd.DataFrame:
        """Return the Transformer's training and held-out loss.

        Parameters
        ----------
        mean : bool, default False
            Give the means over the members, weighted by their examples, in place of a row for each.

        Returns
        -------
        pandas.DataFrame
            The losses by round and member.
        """
        run = self._played.run
        certified = {one.round: one.model for one in self._played.decided}
        metrics = standing(run.metrics.entries(), run.models[0].hash(), certified)
        return history_table(metrics, self.members, mean=mean)

    def save(self, path: str | os.PathLike[str], *, best: bool = False) -> None:
        """Write the certified weights as safetensors.

        Parameters
        ----------
        path : str or path
            The file to write.
        best : bool, default False
            Take the model of the best round, which a run has if `patience` ended it, in place of the last.
        """
        played = self._played
        last = KeptModel(played.decided[-1].round, played.run.model(), played.run.shards)
        kept = required_best(played.best) if best else last
        write_safetensors(Path(path), played.basis, kept.model, kept.shards.get, round_number=kept.round)

    def _ensemble(self, member: str | None) -> Ensemble:
        if member not in self._ensembles:
            vector = self._played.vector()
            own = self._examples.get(member or "")
            self._ensembles[member] = Ensemble.of(own, vector) if own else Ensemble(self.network, vector)
        return self._ensembles[member]

    def _alone(self, member: str) -> Vector:
        with self._sites.progress.steps() as tell:
            return self._played.alone(member, tell)

    def _tests(self, outcomes: Data | None, modalities: Mapping[str, Data] | None) -> dict[str, Examples]:
        if outcomes is None:
            return {name: held for name in self.members if (held := self._ensemble(name).held)}
        sites = self._sites
        tables, read, encoded = sites.tested(outcomes, modalities)
        cohort = Cohort(read.cases, design_of(sites.basis, encoded, len(read)), read.y, read.followed)
        with sites.progress.work() as work:
            everybody = Examples(self.network, cohort, self.network.waveforms(tables, read.cases, work))
        if read.members is None:
            return dict.fromkeys(self.members, everybody)
        return {name: everybody[own] for name, own in sites.by_member(read.members, len(read)) if name}
