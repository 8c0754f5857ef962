"""From panels to regression rows and information, and a configuration."""

from dataclasses import replace

import numpy as np

from ledgerfed import ChannelTerm, FederationConfig, Information, Modality, load_transit, split
from ledgerfed.datasets import TRANSIT_BASIS, TRANSIT_EVENTS_BASIS
from ledgerfed.exchange import Design, design, information, masked
from ledgerfed.protocol.rule import Aggregation
from ledgerfed.protocol.update import Exchange
from ledgerfed.series import TARGET, AlignedPanel, Standardisation, Window, align, standardisation

from .common import BASIS, configuration, refusal, shop


def run(folder):
    panel = shop(0)
    windows, aligned = split(panel, 40, 120, 60), align(panel)
    scale = standardisation(aligned, windows.train)
    rolling = [ChannelTerm("lab", ("ph",), 2, transform) for transform in ("mean:8", "sd:8")]
    basis = replace(BASIS, channels=(*masked("lab", "ph", 1), *rolling, *masked("absent", "x", 1)))
    whole = design(aligned, basis, scale)
    train = whole.within(windows.train)
    X, y = design(aligned, BASIS, scale).within(windows.train).sample()
    own = information(X, y, y, 1.0)
    weather, lab = panel.modalities
    station = load_transit()[3]
    given = Standardisation(("a", "b"), np.array([1.0, 2.0]), np.array([3.0, 1.0]), frozenset("b"))
    spelt = (
        Modality("m", ("c",), ("u",), times=weather.times, values=weather.values),
        Modality("m", ("c",), ("u",), weather.times, values=weather.values, known_ahead=True),
        Modality(name="m", channels=("c",), units=("u",), times=weather.times, values=weather.values),
        replace(lab, valid_for=5),
        panel.head(30).modalities[1],
    )
    config = configuration(True, Exchange.INFORMATION, Aggregation(hostile=1))
    return {
        "windows": [windows, refusal(split, panel), refusal(train.within, Window(0, 250))],
        "modalities": [[m.units, m.known_ahead, m.valid_for, m.values.shape] for m in spelt],
        "too many units": refusal(Modality, "m", ("c",), ("u", "v"), weather.times, weather.values),
        "aligned": [isinstance(aligned, AlignedPanel), aligned.modality("lab").age[:9, 0]],
        "observed": aligned.modality("lab").observed[:9, 0],
        "scale": [scale.columns, scale.mean, scale.sd, scale.moments(TARGET), scale.invert(TARGET, y[:2])],
        "given scale": [given.flat, given.has_spread("a"), given.has_spread("b"), given.apply("b", y[:2])],
        "unknown column": refusal(scale.apply, "nothing", y),
        "basis": [basis.names, basis.basis_id, basis.reach, [(t.kind, t.span) for t in basis.channels]],
        "horizon": [basis.at_horizon(3).basis_id, refusal(basis.at_horizon, 0)],
        "bad spans": [refusal(ChannelTerm, "m", ("c",), 1, t) for t in ("mean:1", "sd:k", "sd:08", "mean")],
        "rows": [whole.X[3:14], whole.standing[3:14].sum(axis=1), train.present, train.standing.shape],
        "by position": Design(basis, train.times, train.X, train.y, train.rows, train.standing).present,
        "information": [isinstance(own, Information), own.n, own.s2, own.theta(), own.eta()],
        "station": [station.name, station.target[:3], [(m.channels, m.units) for m in station.modalities]],
        "transit bases": [TRANSIT_BASIS.basis_id, TRANSIT_EVENTS_BASIS.basis_id],
        "configuration": [config.hash(), config.columns, config.model_kind, config.exchange, config.quorum],
        "by name": configuration(exchange=Exchange.INFORMATION).hash(),
        "read back": FederationConfig.from_bytes(config.to_bytes()) == config,
    }
