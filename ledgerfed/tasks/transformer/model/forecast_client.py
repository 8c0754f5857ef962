"""The client that trains the Transformer on a member's series.

A round is a fixed number of steps of AdamW, however many rows the member has, so members take equally long
and send differences of like size. The loss is Huber's, on windows in their own units.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

import numpy as np

from ledgerfed.data.safetensors import Singles
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.network.clients.schedule import Schedule
from ledgerfed.tasks.network.clients.scoring_metrics import masked_agreement_metric, spread_rows
from ledgerfed.tasks.transformer.model.forecast_plan import TARGET, ForecastPlan
from ledgerfed.tasks.transformer.model.forecast_windows import Batch, Windows
from ledgerfed.tasks.transformer.model.transformer import PatchTransformer
from ledgerfed.tasks.transformer.model.transformer import (
    torch as torch,  # from there, its absence is one line
)

# isort: split
from ledgerfed.tasks.network.clients.torch_links import Link
from ledgerfed.tasks.network.clients.torch_scoring import refit_metrics

SCORED: Final = 512
"""The most held-out windows that a model is scored on; they are spread evenly."""
WEIGHT_DECAY: Final = 3.0
"""Far more than is usual: members have few rows, and a federation trains on them round after round."""
NOISE: Final = 0.3
"""The standard deviation of what is added to the target's past in training, in a window's spreads."""


class ForecastClient:
    """A `Client` whose `windows` are asked for with the round's number, so that it learns from new rows."""

    def __init__(
        self,
        plan: ForecastPlan,
        windows: Callable[[int], Windows],
        schedule: Schedule,
        seed: int = 0,
    ) -> None:
        self._network = PatchTransformer.of(plan.architecture)
        self._windows, self._schedule, self._seed = windows, schedule, seed
        self.parameter_names = [*plan.architecture.shapes]

    @property
    def num_examples(self) -> int | None:
        """The number of training windows; None while the member's table is too short to train."""
        try:
            return len(self._windows(0).training)
        except InvalidValueError:  # `fit` reports it
            return None

    def get_parameters(self, config: Mapping[str, Any]) -> list[Singles]:  # noqa: ARG002  a client's
        """Return the present weights."""
        return [tensor.numpy().copy() for tensor in self._network.state_dict().values()]

    def fit(
        self, parameters: Sequence[Singles], config: Mapping[str, Any]
    ) -> tuple[list[Singles], int, dict[str, float]]:
        """Return the weights after a round's steps, the number of training windows, and the mean loss."""
        number = int(config["server_round"])
        windows, schedule = self._windows(number), self._schedule
        self._load(parameters)
        rng, weights = np.random.default_rng([self._seed, number]), [*self._network.parameters()]
        groups = [
            {"params": [one for one in weights if one.ndim > 1], "weight_decay": WEIGHT_DECAY},
            {"params": [one for one in weights if one.ndim == 1], "weight_decay": 0.0},
        ]
        optimiser = torch.optim.AdamW(groups, schedule.rate(number), fused=True)
        losses = []
        for _ in range(schedule.steps):
            optimiser.zero_grad()
            batch = windows.batch(rng.choice(windows.training, schedule.batch_size))
            batch.inputs[TARGET] += NOISE * rng.standard_normal(batch.inputs[TARGET].shape, np.float32)
            loss = _loss(*self._forward(batch))
            loss.backward()
            losses.append(loss.item())
            optimiser.step()
        return self.get_parameters(config), len(windows.training), {"loss": float(np.mean(losses))}

    def evaluate(
        self, parameters: Sequence[Singles], config: Mapping[str, Any]
    ) -> tuple[float, int, dict[str, float]]:
        """Return the loss on the held-out windows, their number, and the scoring metric that is asked for."""
        windows = self._windows(int(config["server_round"]))
        self._load(parameters)
        if config.get("cross_site"):
            origins = np.concatenate([windows.training, windows.held_out])
            origins = origins[spread_rows(len(origins))]
        else:
            origins = windows.held_out[:: -(-len(windows.held_out) // SCORED)]
        with torch.no_grad():
            forecasts, targets = self._forward(windows.batch(origins))
        metrics = {}
        if config.get("scoring") or config.get("cross_site"):
            metrics = masked_agreement_metric(forecasts.numpy(), targets.numpy(), ~targets.isnan().numpy())
        if config.get("scoring"):
            metrics |= refit_metrics(_loss, [(forecasts, targets)], Link.VALUES)
        return float(_loss(forecasts, targets)), len(origins), metrics

    def _load(self, parameters: Sequence[Singles]) -> None:
        self._network.load_state_dict(
            dict(zip(self.parameter_names, map(torch.tensor, parameters), strict=True))
        )

    def _forward(self, batch: Batch) -> tuple[Any, Any]:
        made = self._network({name: torch.from_numpy(values) for name, values in batch.inputs.items()})
        return made, torch.from_numpy(batch.targets)


def _loss(forecasts: Any, targets: Any) -> Any:
    known = ~targets.isnan()
    return torch.nn.functional.huber_loss(forecasts[known], targets[known])
