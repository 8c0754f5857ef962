"""Generated plants whose faults look different at each operating point."""

import numpy as np
import pandas as pd


def plants(kind, cases, idle=0, slopes=(1, -1, 0.6), seed=3):
    """Return outcomes of four plants, with each case's true `slope` of the torque, and two modalities."""
    rng, ids = np.random.default_rng(seed), pd.DataFrame({"unique_id": range(cases)})
    y, point = rng.integers(0, 2, cases), rng.integers(0, 2 if kind == "clusters" else 3, cases)
    speed = {
        "clusters": 900 + 600 * point + rng.normal(0, 20, cases),
        "steps": 1 + point,
        "category": np.array(["eco", "full", "idle"])[point],
        "continuous": rng.uniform(600, 1800, cases),
    }[kind]
    slope = (speed - 1200) / 350 if kind == "continuous" else np.array(slopes)[point]
    sensors = {"torque": 40 + 3 * (rng.normal(size=cases) + 1.7 * (y - 0.5) * slope)}
    sensors |= {f"idle{k}": rng.normal(10, 1, cases) for k in range(idle)}
    outcomes = ids.assign(y=y, member=ids.unique_id % 4, slope=slope)
    return outcomes, {"settings": ids.assign(speed=speed), "sensors": ids.assign(**sensors)}


def rig(cases, apart=False, members=6):
    """Return a rig whose six temperatures follow three points; `apart`, each member runs at one of them."""
    rng, ids = np.random.default_rng(4), pd.DataFrame({"unique_id": range(cases)})
    y, member = rng.integers(0, 2, cases), np.arange(cases) % members
    point = member % 3 if apart else rng.integers(0, 3, cases)
    heat = np.array([70, 82, 97])[point] + rng.normal(0, 1, cases)
    wear = np.array([[1, -1, 0, 0, 0, 0], [-1, 0, 1, 0, 0, 0], [0, 1, -1, 0, 0, 0]])[point] * y[:, None]
    values = heat[:, None] + np.arange(6) + 0.5 * wear + rng.normal(0, 0.3, (cases, 6))
    return ids.assign(y=y, member=member), {"heat": ids.assign(**{f"t{k}": values[:, k] for k in range(6)})}
