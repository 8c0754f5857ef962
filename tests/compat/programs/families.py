"""Fits built-in families, reads their parameters, and predicts several steps ahead."""

from ledgerfed import load_family, split
from ledgerfed.models import Iterated, family_names
from ledgerfed.node.walk import prepare

from .common import BASIS, refusal, shop


def run(folder, without=()):
    panel = shop(1)
    bench = prepare(panel, split(panel, 40, 120, 60), BASIS)
    found = {"names": family_names()}
    for name in sorted(set(family_names()) - set(without)):
        fitted = load_family(name).fit(bench.train)
        found[name] = [fitted.family, isinstance(fitted, Iterated), len(fitted.parameters)]
        found[f"{name} parameters"] = fitted.parameters
        if name == "arx":
            found["arx ahead"] = refusal(fitted.ahead, bench.whole, 3)
        elif isinstance(fitted, Iterated):
            found[f"{name} ahead"] = [fitted.ahead(bench.whole, steps)[-3:] for steps in (1, 3, 9)]
    return found
