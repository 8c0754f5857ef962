"""Generated plants whose sensors follow one load, and whose faults show in a small difference."""

import numpy as np
import pandas as pd


def plants(points=(60,) * 4, each=120, sensors=6, idle=0, spread=3.0, seed=0):
    """Return `each` cases of a plant for each operating point; a fault moves the first sensor alone."""
    rng, plant = np.random.default_rng(seed), np.arange(each * len(points)) % len(points)
    y, load = rng.integers(0, 2, len(plant)), rng.normal(np.array(points)[plant], spread)
    columns = {f"t{k}": load + 3 * k + rng.normal(0.3 * y * (k == 0), 0.12) for k in range(sensors)}
    columns |= {f"idle{k}": rng.normal(10, 1, len(plant)) for k in range(idle)}
    return pd.DataFrame(columns).assign(y=y, member=[f"p{k}" for k in plant])
