"""The server optimisers in Python's rational numbers, one weight at a time, and steps to try them on."""

from __future__ import annotations

from fractions import Fraction
from math import isqrt

import numpy as np

from ledgerfed.protocol.network.optimizer import USUAL_NUMBERS, ServerOptimizer


def optimizer(name, **numbers):
    return ServerOptimizer(name, **{**USUAL_NUMBERS[name], **numbers})


def nearest(x):
    """Return a rational number rounded half to even to 24 significant bits."""
    x = Fraction(x)
    if not x:
        return x
    unit = Fraction(2) ** (abs(x.numerator).bit_length() - x.denominator.bit_length() - 24)
    unit *= 2 if abs(x) >= unit * 2**24 else 1
    return round(x / unit) * unit


def root(x):
    """Return a square root to 400 bits after the point."""
    return Fraction(isqrt((x.numerator << 800) // x.denominator), 1 << 400)


def kept(x):
    return x if abs(x) >= Fraction(1, 2**126) else Fraction(0)


def exact_moves(chosen, steps, scale):
    """Yield one weight's move on the grid 2^-scale for each of its steps, from round 1 on."""
    given = {name: Fraction(text) for name, text in chosen.numbers.items()}
    b1, b2 = given.get("server_momentum", given.get("beta_1", 0)), given.get("beta_2", 0)
    m = v = Fraction(0)
    for number, step in enumerate(steps, 1):
        d, rate = nearest(Fraction(step, 1 << scale)), given["server_learning_rate"]
        if chosen.name == "fedadam":
            rate *= root(1 - b2 ** (number + 1)) / (1 - b1 ** (number + 1))
        m = nearest(
            nearest(nearest(b1) * m) + (d if chosen.name == "fedavgm" else nearest(nearest(1 - b1) * d))
        )
        move, square = nearest(nearest(rate) * m), nearest(d * d)
        if chosen.name != "fedavgm":
            gain = nearest(nearest(1 - b2) * square)
            if chosen.name == "fedadam":
                v = nearest(nearest(nearest(b2) * v) + gain)
            else:
                v = nearest(
                    v + square if chosen.name == "fedadagrad" else v - gain * ((v > square) - (v < square))
                )
            move = nearest(move / nearest(nearest(root(v)) + nearest(given["tau"])))
        m, v = kept(m), kept(v)
        yield round(move * (1 << scale))


def generated_steps(rounds, largest_bits):
    """Return steps [rounds, n] with a trend, of all sizes up to 2^largest_bits; some are mostly zero."""
    rng = np.random.default_rng(0)
    sizes = 2.0 ** np.linspace(0, largest_bits, 10)
    steps = np.rint((rng.normal(size=(rounds, 10)) / 3 + rng.choice([-0.3, 0.3], 10)).clip(-1, 1) * sizes)
    steps[2:, 3] = steps[:-3, 6] = 0
    return steps.astype(np.int64)
