"""Writes a small Chronos-2 with random weights, and what Amazon's own program forecasts with it.

pip install chronos-forecasting==3.0.0    # in an environment of its own: it brings PyTorch
python tests/tasks/forecast/families/chronos/make.py
"""

from __future__ import annotations

import json
from pathlib import Path

import numpy as np
import torch
from chronos.chronos2 import Chronos2Model, Chronos2Pipeline
from chronos.chronos2.config import Chronos2CoreConfig

HERE = Path(__file__).parent
QUANTILES = [0.01, *(k / 20 for k in range(1, 20)), 0.99]
SETTINGS = {
    "context_length": 8192,
    "input_patch_size": 16,
    "input_patch_stride": 16,
    "output_patch_size": 16,
    "max_output_patches": 64,
    "quantiles": QUANTILES,
    "time_encoding_scale": 8192,
    "use_arcsinh": True,
    "use_reg_token": True,
}


def main() -> None:
    """Write model.safetensors, and forecasts.json with series, columns known ahead and quantiles."""
    torch.manual_seed(1)
    config = Chronos2CoreConfig(d_model=12, d_ff=16, num_layers=2, num_heads=2, chronos_config=SETTINGS)
    model = Chronos2Model(config).eval()
    with torch.no_grad():
        for parameter in model.parameters():
            parameter.copy_(0.3 * torch.randn_like(parameter))
    model.save_pretrained(HERE)
    (HERE / "config.json").unlink()
    pipeline, random, found = Chronos2Pipeline(model), np.random.default_rng(1), []
    for rows, steps, columns in ((30, 7, 0), (333, 40, 0), (64, 16, 2)):
        series = (10 + 3 * np.sin(np.arange(rows) / 4) + random.normal(size=rows)).round(2)
        series[5] = np.nan
        known = (random.random((columns, rows + steps)) < 0.2).astype(float)
        names = [str(column) for column in range(columns)]
        given = {"target": series}
        if columns:
            given["past_covariates"] = dict(zip(names, known[:, :rows], strict=True))
            given["future_covariates"] = dict(zip(names, known[:, rows:], strict=True))
        quantiles, _ = pipeline.predict_quantiles([given], steps, quantile_levels=QUANTILES)
        found.append(
            {
                "past": [None if np.isnan(value) else value for value in series.tolist()],
                "known": known.tolist(),
                "quantiles": quantiles[0][0].T.double().numpy().round(5).tolist(),
            }
        )
    (HERE / "forecasts.json").write_text(json.dumps(found) + "\n")


if __name__ == "__main__":
    main()
