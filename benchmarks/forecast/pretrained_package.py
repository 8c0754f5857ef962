"""Compares ledgerfed's Chronos-2 with its makers' package, on the published weights and the shipped stations.

    python -m benchmarks.forecast.pretrained_package

It needs `ledgerfed pretrained`, and the package chronos-forecasting, which downloads the weights again. A
difference is the largest of any quantile, in standard deviations of the series. Both run on one thread.
"""

from __future__ import annotations

import sys
import time
from itertools import product

import numpy as np
import torch
from chronos import Chronos2Pipeline

from benchmarks.limits import Check, exit_status, head, say
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.tasks.forecast.model.parallel import one_thread
from ledgerfed.tasks.forecast.model.zero_shot import NAME, installed

HORIZON, STATIONS, MOST_APART = 14, 4, 1e-3


def main() -> int:
    if (ours := installed()) is None:
        sys.exit("the weights are not on this machine; run `ledgerfed pretrained`")
    torch.set_num_threads(1)
    theirs, stations, checks = Chronos2Pipeline.from_pretrained(NAME), load_transit(), []
    ours.forecast(stations[0].target[:32], HORIZON)  # reads the weights
    head("rows", "covariates", "largest difference", "CPU over the package's")
    for rows, count in product((60, 365, 2000), (0, 1)):
        apart, seconds = 0.0, np.zeros(2)
        for panel in stations[:STATIONS]:
            y, days = panel.target[-rows - HORIZON : -HORIZON], panel.times[-rows - HORIZON :]
            known = np.is_busday(days.astype("datetime64[D]"))[None][:count] * 1.0
            given = {"target": y, "past_covariates": {"working": known[0, :rows]}} if count else {"target": y}
            given |= {"future_covariates": {"working": known[0, rows:]}} if count else {}
            started = time.process_time()
            found, between = ours.forecast(y, HORIZON, known), time.process_time()
            expected = theirs.predict([given], prediction_length=HORIZON)[0][0].numpy()
            seconds += between - started, time.process_time() - between
            apart = max(apart, float(np.abs(found - expected).max() / np.nanstd(y)))
        say(rows, count, f"{apart:.0e}", f"{seconds[0] / seconds[1]:.2f}")
        checks.append(Check(f"{rows} rows and {count} covariates", apart, MOST_APART))
    return exit_status(checks, {})


if __name__ == "__main__":
    with one_thread():
        sys.exit(main())
