"""Would columns that a network learned beforehand make the shared model of hours better?

    pip install jax optax
    python -m studies.learned_columns train learned.npz     # some ten minutes; the seed fixes the result
    python -m studies.learned_columns learned.npz no2.csv … # hourly tables: times, then a column a series

A small network sees what was known of a series and gives 16 columns more for `exchange.direct`. It is trained
on synthetic series only, so that a shared linear model, solved on earlier rows of eight related series,
forecasts later ones. Every node could compute such columns in numpy, and the exchange would stay as it is.

For each table and length of history, the second command prints the error of the shared model a day ahead
with these columns over that without them. docs/architecture.md says why no network is shipped.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from typing import Any, Final

import numpy as np

from ledgerfed.exchange.direct import COLUMNS, columns_ahead, leads, weights
from ledgerfed.series.arrays import Floats, Integers
from studies.worth_joining import KNOWN, MEMBERS, tables

DAY: Final = 24
NEWEST: Final = 24
LEARNED: Final = 16
HIDDEN: Final = 64
TOGETHER: Final = 8
STEPS: Final = 2_000
EPISODES: Final = 8
RIDGE: Final = 0.3
PLACES: Final = (0.5, 0.65, 0.8, 0.95)
Weights = dict[str, Any]


def seen(values: Floats, ahead: Integers) -> tuple[Floats, Floats, Floats]:
    """Return what the network sees of each row [T, inputs], the plain columns, and each row's spread [T]."""
    plain = columns_ahead(values, ahead, DAY)
    back = np.arange(len(values))[:, None] - ahead[:, None] - np.arange(NEWEST)
    recent = np.where(back >= 0, values[np.maximum(back, 0)], np.nan)
    level = plain[:, 4]
    recent = np.where(np.isnan(recent), level[:, None], recent)
    spread = recent.std(axis=1) + 0.1
    shapes = np.column_stack([recent - level[:, None], plain[:, :4] - level[:, None], plain[:, 5:]])
    rest = [ahead / DAY, np.exp(-ahead / 3), level, np.log(spread)]
    return np.column_stack([np.clip(shapes / spread[:, None], -5, 5), *rest]), plain, spread


def columns(network: Weights, inputs: Any, spread: Any, maximum: Any = np.maximum) -> Any:
    """Return the learned columns [..., LEARNED]; the same formula trains and forecasts."""
    hidden = maximum(inputs @ network["a"] + network["b"], 0)
    hidden = maximum(hidden @ network["c"] + network["d"], 0)
    return spread[..., None] * (hidden @ network["e"])


def synthetic(rng: np.random.Generator, rows: int) -> Floats:
    """Return related hourly series [TOGETHER, rows] of days, weekends and weather on some curved scale."""
    hours, angle = np.arange(rows), 2 * np.pi * np.arange(DAY) / DAY

    def day() -> Floats:
        waves = [rng.normal() / k * np.sin(k * angle + rng.uniform(0, 2 * np.pi)) for k in range(1, 5)]
        peak = np.exp(8 * np.cos(angle - rng.uniform(0, 6.3)) - 8)
        return np.asarray(np.sum(waves, axis=0) + rng.exponential() * peak)

    def wandering(hold: float) -> Floats:
        found, noise = np.zeros(rows), rng.normal(size=rows) * np.sqrt(1 - hold * hold)
        for row in range(1, rows):
            found[row] = hold * found[row - 1] + noise[row]
        return found

    shared, weekend, weather = day(), day(), wandering(1 - 1 / rng.uniform(20, 150))
    is_weekend = (hours // DAY % 7 >= 5) & (rng.random() < 0.6)
    bend, kind, hold = rng.uniform(0.3, 1.2), rng.integers(4), rng.uniform(0.5, 0.97)
    strength, slow, fast = rng.uniform(0.3, 1.5), rng.uniform(0.1, 1.2), rng.uniform(0.1, 0.8)
    found = []
    for _ in range(TOGETHER):
        own = 0.4 * day()
        pattern = np.where(is_weekend, (weekend + own)[hours % DAY], (shared + own)[hours % DAY])
        value = strength * pattern + slow * weather + fast * wandering(hold)
        curved = (value, np.exp(np.clip(bend * value, -6, 3)), np.logaddexp(0, 2 * value), np.tanh(value))
        found.append(curved[kind])
    values = np.array(found)
    return np.asarray((values - values.mean(axis=1, keepdims=True)) / values.std(axis=1, keepdims=True))


def episode(rng: np.random.Generator) -> tuple[Floats, ...]:
    """Return inputs, plain columns, spread, targets and weights of rows of related series, oldest first."""
    rows, parts = int(rng.integers(15, 40)) * DAY, []
    for values in synthetic(rng, rows):
        ahead = rng.integers(1, DAY + 1, rows)
        inputs, plain, spread = seen(values, ahead)
        chosen = np.sort(rng.choice(np.arange(2 * DAY, rows), 240, replace=False))
        ones = np.ones((rows, 1))
        parts.append(
            [a[chosen] for a in (inputs, np.hstack([plain, ones]), spread, values, weights(ahead, DAY))]
        )
    return tuple(np.array(part) for part in zip(*parts, strict=True))


def train(path: str, seed: int = 1) -> None:
    """Train the network and save it."""
    import jax
    import jax.numpy as jnp
    import optax

    jax.config.update("jax_enable_x64", True)  # the plain columns are close to each other
    rng = np.random.default_rng(seed)
    wide = NEWEST + len(COLUMNS) - 1 + 4
    shapes = {
        "a": (wide, HIDDEN),
        "b": (HIDDEN,),
        "c": (HIDDEN, HIDDEN),
        "d": (HIDDEN,),
        "e": (HIDDEN, LEARNED),
    }
    network = {
        name: jnp.asarray(rng.normal(size=shape) * (len(shape) > 1) * np.sqrt(2 / shape[0]))
        for name, shape in shapes.items()
    }

    def eliminated(gram: Any, moment: Any) -> Any:
        """Return gram⁻¹ moment by elimination; the gram is positive definite."""

        def without(row: Any, both: Any) -> Any:
            pivot = both[row] / both[row, row]
            return (both - both[:, row, None] * pivot).at[row].set(pivot)

        return jax.lax.fori_loop(0, len(gram), without, jnp.concatenate([gram, moment[:, None]], 1))[:, -1]

    def solved(gram: Any, moment: Any) -> Any:
        return jax.lax.custom_linear_solve(
            lambda x: gram @ x, moment, lambda _, right: eliminated(gram, right), symmetric=True
        )

    def missed(X: Any, y: Any) -> Any:
        """Return the error on the last third of the rows of coefficients that fit those before."""
        split = X.shape[1] * 2 // 3
        known, truth = X[:, :split].reshape(-1, X.shape[-1]), y[:, :split].reshape(-1)
        theta = solved(known.T @ known + RIDGE * jnp.eye(X.shape[-1]), known.T @ truth)
        return jnp.log(jnp.mean((y[:, split:] - X[:, split:] @ theta) ** 2) + 1e-3) / 2

    def gained(network: Any, inputs: Any, plain: Any, spread: Any, target: Any, weight: Any) -> Any:
        """Return the logarithm of the error with the learned columns over that without them."""
        weight = weight / jnp.sqrt(jnp.mean(weight**2))
        more = columns(network, inputs, spread, jnp.maximum)
        X, y = jnp.concatenate([plain, more], -1) * weight[..., None], target * weight
        return missed(X, y) - jax.lax.stop_gradient(missed(plain * weight[..., None], y))

    rule = optax.chain(
        optax.clip_by_global_norm(1.0), optax.adam(optax.warmup_cosine_decay_schedule(0, 1e-3, 200, STEPS))
    )

    def step(network: Any, state: Any, batch: Any) -> Any:
        loss, slope = jax.value_and_grad(
            lambda n: jnp.mean(jax.vmap(lambda *rows: gained(n, *rows))(*batch))
        )(network)
        change, state = rule.update(slope, state, network)
        return optax.apply_updates(network, change), state, loss

    quick = jax.jit(step)
    state, drawn, losses = rule.init(network), [episode(rng) for _ in range(EPISODES)], []
    for number in range(STEPS):
        if number % 4 == 0:  # drawing takes longer than learning from what was drawn
            drawn = [*drawn[-400:], *(episode(rng) for _ in range(EPISODES))]
        batch = [drawn[i] for i in rng.choice(len(drawn), EPISODES)]
        network, state, loss = quick(network, state, tuple(map(np.stack, zip(*batch, strict=True))))
        losses.append(float(loss))
        if number % 100 == 99:
            sys.stdout.write(f"{number + 1} of {STEPS}: {np.exp(np.mean(losses[-100:])):.3f}\n")
            sys.stdout.flush()
    np.savez(path, allow_pickle=False, **{name: np.asarray(value) for name, value in network.items()})


def forecast(network: Weights | None, series: Sequence[Floats], times: Any, known: int) -> Iterator[Floats]:
    """Yield each series' errors of the four days after the first `known` rows, in its own units."""

    def design(values: Floats, ahead: Integers) -> Floats:
        inputs, plain, spread = seen(values, ahead)
        more = [] if network is None else [columns(network, inputs, spread)]
        return np.hstack([plain, np.ones((len(plain), 1)), *more])

    turns, sums = leads(times, DAY), []
    standard = [(values - values[:known].mean()) / values[:known].std() for values in series]
    for values in standard:
        weight = weights(turns, DAY)[2 * DAY : known, None]
        X, y = weight * design(values, turns)[2 * DAY : known], weight[:, 0] * values[2 * DAY : known]
        sums.append((X.T @ X, X.T @ y))
    gram, moment = (np.sum(part, axis=0) for part in zip(*sums, strict=True))
    theta = np.linalg.solve(gram + RIDGE * np.eye(len(moment)), moment)
    for values in standard:
        each = [design(values, np.full(len(values), step)) @ theta - values for step in range(1, DAY + 1)]
        yield np.array(each)[:, known + DAY :]


def compare(path: str, files: Sequence[str]) -> None:
    """Print the error with the learned columns over that without them."""
    network = dict(np.load(path))
    for name, panels in list(tables(files))[1:]:
        members = panels[:: max(1, len(panels) // MEMBERS)][:MEMBERS]
        for known in KNOWN[members[0].period]:
            ratios = []
            for place in PLACES:
                start = int(place * len(members[0])) - known - 5 * DAY
                if start < 0:
                    continue
                rows = slice(start, start + known + 5 * DAY)
                given = [panel.target[rows] for panel in members], members[0].times[rows], known
                errors = [[np.sqrt(np.mean(e**2)) for e in forecast(n, *given)] for n in (network, None)]
                ratios += [np.log(np.divide(errors[0], errors[1])).mean()]
            line = f"{name:18}{known // DAY:4} days  {np.exp(np.mean(ratios)):.3f}\n"
            sys.stdout.write(line)


if __name__ == "__main__":
    if sys.argv[1] == "train":
        train(sys.argv[2])
    else:
        compare(sys.argv[1], sys.argv[2:])
