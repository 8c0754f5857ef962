"""What the programs share: generated panels, a configuration, and results as JSON."""

import dataclasses

import numpy as np

from ledgerfed import Basis, ChannelTerm, FederationConfig, Gates, LedgerFedError, Modality, Panel, Windows
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.reputation import Evidence, Reputation

ONE, DAY = 1 << 16, 86_400
BASIS = Basis("sales", "kg", DAY, (1, 2, 7), (ChannelTerm("weather", ("rain",), 1),), ("weekday:6",))
GATES = Gates(
    *(ONE, 2, ONE // 2, 3 * ONE // 2, 8 * ONE, 16 * ONE, 3 * ONE // 128, 14, 8, 4 * ONE, ONE // 2, 1),
    *(ONE // 256, 0, 8 * ONE, -ONE // 2, 2 * ONE, ONE // 8, 2 * ONE, 2 * ONE, ONE, ONE // 3),
)


def shop(seed, days=260):
    """Return a generated panel: daily sales, daily rain, and a laboratory value on every fifth day."""
    rng = np.random.default_rng(seed)
    times = np.datetime64("2020-01-06", "s") + np.arange(days) * np.timedelta64(DAY, "s")
    rain, sales = rng.normal(size=days), np.zeros(days)
    for t in range(1, days):
        rain[t] += 0.5 * rain[t - 1]
        sales[t] = 0.6 * sales[t - 1] - 0.4 * rain[t - 1] + (t % 7 == 6) + rng.normal()
    acidity = rng.normal(size=(len(times[::5]), 1))
    modalities = (
        Modality("weather", ("rain",), ("mm",), times, rain[:, None]),
        Modality("lab", ("ph",), ("pH",), times[::5] + 600, acidity, False, 3 * DAY),
    )
    return Panel(f"shop {seed}", DAY, times, 50 + 4 * sales, "sales", "kg", modalities)


def configuration(*later, **named):
    earned = Evidence(6 * ONE, ONE)
    return FederationConfig(
        *("shops", canonical_json(BASIS.document()), BASIS.width, 2, (0, 1, 2, 3), 3),
        *(Windows(20, 3, 20, 20, 3), GATES, Reputation(earned, earned), ONE, 30, 16, *later),
        **named,
    )


def refusal(call, *arguments, **named):
    """Return the name of the error that a call raises."""
    try:
        call(*arguments, **named)
    except LedgerFedError as error:
        return type(error).__name__
    return "nothing"


def plain(value):
    """Return a result as JSON values; NaN is None."""
    if dataclasses.is_dataclass(value):
        return plain({field.name: getattr(value, field.name) for field in dataclasses.fields(value)})
    if isinstance(value, dict):
        return {str(key): plain(inner) for key, inner in value.items()}
    if isinstance(value, np.ndarray | np.generic):
        return plain(value.tolist())
    if isinstance(value, list | tuple | frozenset):
        return [plain(inner) for inner in (sorted(value) if isinstance(value, frozenset) else value)]
    if isinstance(value, float):
        return None if np.isnan(value) else float(f"{value:.9g}")
    return value.hex() if isinstance(value, bytes) else value
