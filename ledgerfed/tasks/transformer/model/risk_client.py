"""The client that trains the Transformer on a member's cases, by the likelihood of the linear risk task.

A round is a fixed number of steps of SGD with clipped gradients, however many cases the member has. Unlike
Adam, that moves the model little where it fits already, as at a member without events. A few patients are
soon learnt by heart, so each batch is augmented (`_augmented`).
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from math import log
from typing import Any, Final

import numpy as np

from ledgerfed.data.modalities.signals.raw_windows import Samples
from ledgerfed.errors import FitError
from ledgerfed.tasks.network.clients.schedule import Schedule
from ledgerfed.tasks.network.clients.scoring_metrics import masked_agreement_metric, spread_rows
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.transformer.model.risk_inputs import WAVEFORM, Examples, Inputs, RiskNetwork, selected
from ledgerfed.tasks.transformer.model.risk_split import held_out
from ledgerfed.tasks.transformer.model.transformer import PatchTransformer
from ledgerfed.tasks.transformer.model.transformer import (
    torch as torch,  # from there, its absence is one line
)

# isort: split
from ledgerfed.tasks.network.clients.torch_links import Link
from ledgerfed.tasks.network.clients.torch_scoring import refit_metrics

SCHEDULE: Final = Schedule(steps=12, batch_size=32, learning_rate=0.2)
SCORED: Final = 1024
"""The most held-out cases that a model is scored on; they are spread evenly."""
_PACE: Final = 8
"""The learning rate falls so many times more slowly than for forecasts: waveforms take longer to learn."""
_MOST_OVERSAMPLING: Final = 4
_NO_CHANNEL, _NO_FEATURES, _NOISE = 0.25, 0.5, 1.5
"""How often training hides a channel, and features beside a waveform; the noise on these, in scales."""


class RiskClient:
    """A `Client` that asks for its `examples` at each call, so that it learns from new outcomes."""

    def __init__(
        self,
        network: RiskNetwork,
        examples: Callable[[int], Examples],
        schedule: Schedule = SCHEDULE,
        seed: int = 0,
    ) -> None:
        self._module, self._basis = PatchTransformer.of(network.architecture), network.linear
        self._examples, self._schedule, self._seed = examples, schedule, seed
        self._kept: tuple[Examples, Examples, Examples] | None = None
        self.parameter_names = [*network.architecture.shapes]

    @property
    def num_examples(self) -> int | None:
        """The number of training cases; None while there is none."""
        return len(self._split(0)[0].cohort) or None

    def get_parameters(self, config: Mapping[str, Any]) -> list[Samples]:  # noqa: ARG002
        """Return the present weights; the first ones follow from the architecture alone."""
        return [tensor.numpy().copy() for tensor in self._module.state_dict().values()]

    def fit(
        self, parameters: Sequence[Any], config: Mapping[str, Any]
    ) -> tuple[list[Samples], int, dict[str, float]]:
        """Return the weights after a round's steps on the training cases, their number, and the mean loss.

        That loss is of cases in which events are oversampled, so it does not compare with that of `evaluate`.
        """
        number, schedule = int(config["server_round"]), self._schedule
        training, rng = self._split(number)[0], np.random.default_rng([self._seed, number])
        rows, weights = training.cohort.rows(self._basis), [*self._module.parameters()]
        factor = _oversampling(rows)
        chances = np.where(training.cohort.y > 0, factor, 1.0)
        self._load(parameters)
        optimiser = torch.optim.SGD(weights, schedule.rate(-(-number // _PACE)), fused=True)
        losses = []
        for batch in rng.choice(
            len(chances), (schedule.steps, schedule.batch_size), p=chances / chances.sum()
        ):
            optimiser.zero_grad()
            logits = self._forward(_augmented(selected(training.inputs, batch), rng))
            loss = _loss(logits + log(factor), _outcomes(rows[batch]))
            loss.backward()
            losses.append(loss.item())
            torch.nn.utils.clip_grad_norm_(weights, 1.0, foreach=True)
            optimiser.step()
        return self.get_parameters(config), len(chances), {"loss": float(np.mean(losses))}

    def evaluate(
        self, parameters: Sequence[Any], config: Mapping[str, Any]
    ) -> tuple[float, int, dict[str, float]]:
        """Return the log loss of the held-out cases, their number, and the scoring metric that is asked for.

        Raises:
            FitError: no case is held out.
        """
        number = int(config["server_round"])
        if config.get("cross_site"):
            examples = self._examples(number)
            scored = examples[np.isin(np.arange(len(examples.cohort)), spread_rows(len(examples.cohort)))]
        else:
            scored = self._split(number)[1]
        if not len(scored.cohort):
            raise FitError("there are too few cases to hold one out; add the outcomes of a second patient")
        self._load(parameters)
        with torch.no_grad():
            logits = self._forward(scored.inputs)
        rows, metrics = scored.cohort.rows(self._basis), {}
        if config.get("scoring") or config.get("cross_site"):
            metrics = masked_agreement_metric(logits.sigmoid().numpy(), rows.events, rows.at_risk > 0)
        if config.get("scoring"):
            metrics |= refit_metrics(_loss, [(logits, _outcomes(rows))], Link.LABEL_LOGITS)
        return float(_loss(logits, _outcomes(rows))), len(scored.cohort), metrics

    def _load(self, parameters: Sequence[Any]) -> None:
        tensors = map(torch.tensor, parameters)
        self._module.load_state_dict(dict(zip(self.parameter_names, tensors, strict=True)))

    def _forward(self, inputs: Inputs) -> Any:
        return self._module({name: torch.from_numpy(values) for name, values in inputs.items()})

    def _split(self, round_number: int) -> tuple[Examples, Examples]:
        """Return the cases to train on, and those to score on."""
        examples = self._examples(round_number)
        if self._kept is None or self._kept[0] is not examples:
            held = held_out(examples.cohort)
            step = max(1, -(-int(held.sum()) // SCORED))
            self._kept = examples, examples[~held], examples[held & (np.cumsum(held) % step == 0)]
        return self._kept[1:]


def _outcomes(rows: RiskRows) -> Any:
    """Return the share at risk and the events, [cases, 2, intervals]."""
    return torch.from_numpy(np.stack([rows.at_risk, rows.events], axis=1))


def _loss(logits: Any, outcomes: Any) -> Any:
    at_risk, events = outcomes.unbind(1)
    return (at_risk * torch.nn.functional.softplus(logits) - events * logits).sum(dim=1).mean()


def _oversampling(rows: RiskRows) -> float:
    """Return how many times as often a case with an event is drawn.

    Adding its logarithm to the log odds undoes that exactly (Prentice and Pyke 1979), but not for a hazard.
    """
    events, (cases, intervals) = rows.events.sum(), rows.events.shape
    return (
        float(np.clip((cases - events) / events, 1, _MOST_OVERSAMPLING)) if events and intervals == 1 else 1.0
    )


def _augmented(inputs: Inputs, rng: np.random.Generator) -> Inputs:
    """Return a batch with noise on its features, and with channels inverted or hidden.

    A case with a waveform often loses its features too, or the network would never learn from the waveform.
    """
    found, has_waveform = dict(inputs), np.zeros((len(next(iter(inputs.values()))), 1, 1), np.bool_)
    for name in (name for name in inputs if name.startswith(WAVEFORM)):
        shape = len(has_waveform), 1, inputs[name].shape[2]
        signs = np.where(rng.random(shape) < _NO_CHANNEL, np.nan, rng.choice([-1, 1], shape))
        found[name] = inputs[name] * signs.astype(np.float32)
        has_waveform |= ~np.isnan(found[name]).all(axis=(1, 2), keepdims=True)
    for name in (name for name in inputs if not name.startswith(WAVEFORM)):
        noisy = inputs[name] + _NOISE * rng.standard_normal(inputs[name].shape, np.float32)
        is_hidden = has_waveform & (rng.random(has_waveform.shape) < _NO_FEATURES)
        found[name] = np.where(is_hidden, np.float32(np.nan), noisy)
    return found
