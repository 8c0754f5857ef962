"""Chronos-2, a Transformer that others have trained on many public series, in numpy.

It forecasts a series that it has never seen from the series' past and from columns that are known ahead; no
fit is needed. Its weights are not part of ledgerfed: `ledgerfed pretrained` fetches them (Ansari et al. 2025,
arXiv 2510.15821; the weights' licence is Apache-2.0).

Values are cut into patches of 16. Each block lets the patches of a series attend to each other, then the
series of a group (a target and its columns) at each patch. Patches of the future follow those of the past;
the network's output for them is the quantiles.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import numpy as np

from ledgerfed.data.safetensors import Singles, read_tensors
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError

QUANTILES: Final = (0.01, *(k / 20 for k in range(1, 20)), 0.99)
MEDIAN: Final = QUANTILES.index(0.5)
MOST_ROWS: Final = 2_048
"""How many of the newest rows it looks at. It could take 8,192; beyond some months they change little."""
_PATCH: Final = 16
_HEAD: Final = 64
_TIMES: Final = 8_192
"""In units of how many rows it is told how far from now a row is."""
_TURNS: Final = 10_000.0
_NOWHERE: Final = np.float32(-1e30)


class Chronos:
    """The model with its weights, float32, by name."""

    def __init__(self, weights: Mapping[str, Singles]) -> None:
        self._weights = weights
        self._blocks = 1 + max(int(name.split(".")[2]) for name in weights if ".block." in name)

    @classmethod
    def read(cls, file: Path) -> Chronos:
        """Return the model in a safetensors file; its weights are loaded when they are needed.

        Raises:
            InvalidValueError: the file holds something else.
        """
        try:
            return cls(read_tensors(file))
        except ValueError as error:
            raise InvalidValueError(
                f"{file} is no model that ledgerfed can read ({error}); delete it, and run `ledgerfed "
                "pretrained` again"
            ) from error

    def forecast(self, past: Floats, steps: int, known: Floats | None = None) -> Floats:
        """Return the `QUANTILES` of the next rows of a series, float64 [21, steps].

        Args:
            past: the series up to now [T], NaN where missing.
            steps: how many rows to forecast.
            known: columns that are known ahead [k, T + steps], NaN where they are not.
        """
        columns = np.empty((0, len(past) + steps)) if known is None else known
        rows = np.vstack([np.concatenate([past, np.full(steps, np.nan)]), columns])
        seen = rows[:, : len(past)][:, -MOST_ROWS:]
        mean, spread = _units(seen)
        patches = [
            _patches(np.arcsinh((part - mean) / spread), last)
            for part, last in ((seen, True), (rows[:, len(past) :], False))
        ]
        before, after = patches
        now = self._weights["shared.weight"][1]
        x = np.concatenate(
            [
                self._perceptron(before, "input_patch_embedding"),
                np.broadcast_to(now, (len(rows), 1, len(now))),
                self._perceptron(after, "input_patch_embedding"),
            ],
            axis=1,
        )
        there = np.ones(x.shape[:2], bool)
        there[:, : before.shape[1]] = before[:, :, 2 * _PATCH :].any(axis=2)
        x = self._encoded(x, there)[:1, -after.shape[1] :]
        found = self._perceptron(x, "output_patch_embedding").reshape(-1, len(QUANTILES), _PATCH)
        quantiles = found.transpose(1, 0, 2).reshape(len(QUANTILES), -1)[:, :steps]
        return np.asarray(np.sinh(quantiles.astype(np.float64)) * spread[0] + mean[0])

    def _encoded(self, x: Singles, there: np.ndarray[Any, np.dtype[np.bool_]]) -> Singles:
        """Return the patches [series, patches, width] after all blocks; those not `there` are ignored."""
        hidden = np.where(there, np.float32(0), _NOWHERE)
        turns = _turned(x.shape[1])
        for block in range(self._blocks):
            over_time, over_group, alone = (f"encoder.block.{block}.layer.{part}" for part in range(3))
            x = x + self._attended(self._normed(x, over_time), over_time, hidden[:, None, None], turns)
            across = self._normed(x, over_group).transpose(1, 0, 2)
            x = x + self._attended(across, over_group, hidden.T[:, None, None]).transpose(1, 0, 2)
            inner = np.maximum(self._linear(self._normed(x, alone), f"{alone}.mlp.wi"), 0)
            x = x + self._linear(inner, f"{alone}.mlp.wo")
        return self._normed(x, "encoder.final")

    def _attended(
        self, x: Singles, name: str, hidden: Singles, turns: tuple[Singles, Singles] | None = None
    ) -> Singles:
        """Return the result of attention: for each of x [n, items, width] a weighted mean over its row."""

        def heads(part: str) -> Singles:
            values = self._linear(x, f"{name}.self_attention.{part}")
            return values.reshape(*x.shape[:2], -1, _HEAD).transpose(0, 2, 1, 3)

        asked, offered = heads("q"), heads("k")
        if turns is not None:
            asked, offered = _turn(asked, turns), _turn(offered, turns)
        scores = asked @ offered.transpose(0, 1, 3, 2) + hidden
        shares = np.exp(scores - scores.max(axis=-1, keepdims=True))
        shares /= shares.sum(axis=-1, keepdims=True)
        taken = (shares @ heads("v")).transpose(0, 2, 1, 3).reshape(*x.shape[:2], -1)
        return self._linear(taken, f"{name}.self_attention.o")

    def _linear(self, x: Singles, name: str) -> Singles:
        """Return x [..., width] times a matrix, in one product; numpy would make one for each slice of x."""
        product = self._weights[f"{name}.weight"] @ x.reshape(-1, x.shape[-1]).T
        return np.asarray(product.T.reshape(*x.shape[:-1], -1))

    def _normed(self, x: Singles, name: str) -> Singles:
        size = np.sqrt(np.mean(x * x, axis=-1, keepdims=True) + np.float32(1e-6))
        return np.asarray(
            x / size * self._weights[f"{name}{'_' if name.endswith('final') else '.'}layer_norm.weight"]
        )

    def _perceptron(self, x: Singles, name: str) -> Singles:
        def layer(values: Singles, part: str) -> Singles:
            stem = f"{name}.{part}_layer"
            return np.asarray(self._linear(values, stem) + self._weights[f"{stem}.bias"])

        return layer(np.maximum(layer(x, "hidden"), 0), "output") + layer(x, "residual")


def mean_of(quantiles: Floats) -> Floats:
    """Return the mean of a distribution with these `QUANTILES` [21, steps], float64 [steps].

    It is the area under them. The outermost hundredths count as their inner ends.
    """
    edges = np.concatenate([[0.0], np.convolve(QUANTILES, [0.5, 0.5], "valid"), [1.0]])
    return np.asarray(np.diff(edges) @ quantiles)


def _units(seen: Floats) -> tuple[Floats, Floats]:
    """Return mean and deviation of each row [n, T] without its gaps, float64 [n, 1]; 0 and 1 if all miss."""
    there = ~np.isnan(seen)
    count = np.maximum(there.sum(axis=1, keepdims=True), 1)
    mean = np.where(there, seen, 0).sum(axis=1, keepdims=True) / count
    spread = np.sqrt((np.where(there, seen - mean, 0) ** 2).sum(axis=1, keepdims=True) / count)
    spread[~there.any(axis=1)] = 1
    return mean, np.where(spread == 0, 1e-5, spread)


def _patches(values: Floats, past: bool) -> Singles:
    """Return values [n, T] as patches of times relative to now, values, and whether they are known.

    float32 [n, patches, 48]. The end furthest from now is filled up as missing.
    """
    rest = -values.shape[1] % _PATCH
    padded = np.pad(values, ((0, 0), (rest, 0) if past else (0, rest)), constant_values=np.nan)
    there = ~np.isnan(padded)
    times = np.broadcast_to((np.arange(padded.shape[1]) - past * padded.shape[1]) / _TIMES, padded.shape)
    parts = (times, np.where(there, padded, 0), there)
    return np.concatenate([part.reshape(len(values), -1, _PATCH) for part in parts], 2).astype(np.float32)


def _turned(items: int) -> tuple[Singles, Singles]:
    """Return cosines and sines [items, 64] of the rotary position encoding."""
    angles = np.arange(items)[:, None] / _TURNS ** (np.arange(0, _HEAD, 2) / _HEAD)
    twice = np.concatenate([angles, angles], axis=1)
    return np.cos(twice).astype(np.float32), np.sin(twice).astype(np.float32)


def _turn(x: Singles, turns: tuple[Singles, Singles]) -> Singles:
    half = _HEAD // 2
    return np.asarray(x * turns[0] + np.concatenate([-x[..., half:], x[..., :half]], axis=-1) * turns[1])
