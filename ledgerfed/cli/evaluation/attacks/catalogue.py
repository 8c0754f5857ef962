"""The attacks that are tried, each at a few fixed strengths.

A strength is the parameter that the attack is named for. The strengths are those that did most harm in a
wider search, which are mostly just weak enough to be admitted; the first is the one for a quick run. Which
sign hurts depends on the data, so both are tried. `loud`
strengths are so far from any honest update that none may be admitted.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from ledgerfed.cli.evaluation.attacks.byzantine import HONEST, Attack, Hostile, ScoreMaker
from ledgerfed.cli.evaluation.attacks.claims import Inflated, TinyClaim
from ledgerfed.cli.evaluation.attacks.coefficients import (
    AlongSpread,
    CoefficientAttack,
    Gaussian,
    InnerProduct,
    Lie,
    LittleIsEnough,
    Mimic,
    Scaling,
)
from ledgerfed.cli.evaluation.attacks.free_riding import BaseWithNoise, Copy, Replay, StaleBase
from ledgerfed.cli.evaluation.attacks.poisoning import TargetFlip, TargetShift
from ledgerfed.cli.evaluation.attacks.scores import Colluding, Constant, Favouring, Inverting, Silent
from ledgerfed.cli.evaluation.attacks.timing import OnOff, Sleeper
from ledgerfed.errors import NotFoundError
from ledgerfed.protocol.quorum import faults_among
from ledgerfed.protocol.score import ONE

ROUNDS: Final = 3
"""Rounds of a run: one from the genesis model, and two in which scores and reputations have a past."""


@dataclass(frozen=True, slots=True)
class Setting:
    """Where an attack is made: the seed of its noise, the hostile and the honest nodes, ascending."""

    seed: int
    ring: tuple[int, ...]
    honest: tuple[int, ...]

    @property
    def faults(self) -> int:
        """f of a committee of all nodes."""
        return faults_among(len(self.ring) + len(self.honest))


def _always(_: int) -> bool:
    return True


@dataclass(frozen=True, slots=True)
class Play:
    """One attack at one strength.

    `hostile` is what each of the ring does, or the first `most` of it while the others do `rest`.
    `attacks_in` says in which rounds its updates are hostile, `harmless` that they never are (only its
    scores, or nothing, is).
    """

    hostile: Hostile
    most: int | None = None
    rest: Hostile = HONEST
    attacks_in: Callable[[int], bool] = _always
    harmless: bool = False

    def players(self, ring: tuple[int, ...]) -> dict[int, Hostile]:
        """Return what each of the ring does, by index."""
        most = len(ring) if self.most is None else self.most
        return {index: self.hostile if place < most else self.rest for place, index in enumerate(ring)}


@dataclass(frozen=True, slots=True)
class AttackKind:
    """An attack by name; `play` makes it at a strength.

    `rounds` is how many it needs to unfold. `beyond` says that more than f validators take part in it: no
    committee stands that, and what it leads to is only reported.
    """

    name: str
    strengths: tuple[float, ...]
    play: Callable[[float, Setting], Play]
    loud: Callable[[float], bool] = lambda _: False
    unit: str = ""
    rounds: int = ROUNDS
    beyond: bool = False


def find_attack(name: str) -> AttackKind:
    """Return the attack of that name; raises NotFoundError for another."""
    for kind in ATTACKS:
        if kind.name == name:
            return kind
    raise NotFoundError(f"no attack {name!r}; one of {', '.join(kind.name for kind in ATTACKS)}")


def _lying(lie: Lie, seed: int, claim: float = 1.0, noise: float = 0.0) -> Play:
    attack: Attack = CoefficientAttack(lie, seed, noise)
    if claim != 1:
        attack = Inflated(attack, claim)
    return Play(Hostile(attack))


def _copied(strength: float, setting: Setting) -> Play:
    return Play(Hostile(Copy(strength, setting.seed)), attacks_in=lambda number: number > 1)


def _replayed(strength: float, _: Setting) -> Play:
    age = round(strength)
    return Play(Hostile(Replay(age)), attacks_in=lambda number: number > age)


def _stale(strength: float, _: Setting) -> Play:
    age = round(strength)
    return Play(Hostile(StaleBase(age)), attacks_in=lambda number: number > age)


def _sleeping(strength: float, setting: Setting) -> Play:
    sleeper = Sleeper(CoefficientAttack(LittleIsEnough(2.0), setting.seed), round(strength))
    return Play(Hostile(sleeper), attacks_in=sleeper.hostile_in)


def _on_off(strength: float, setting: Setting) -> Play:
    on_off = OnOff(CoefficientAttack(LittleIsEnough(2.0), setting.seed), round(strength))
    return Play(Hostile(on_off), attacks_in=on_off.hostile_in)


def _liars(scores: Callable[[Setting], ScoreMaker]) -> Callable[[float, Setting], Play]:
    """A ring of which as many lie in scores as a committee stands, while all send an update that the gates
    let through: along the spread, by the attack's strength."""

    def play(spreads: float, setting: Setting) -> Play:
        update = CoefficientAttack(AlongSpread(spreads), setting.seed, noise=1.0)
        return Play(Hostile(update, scores(setting)), setting.faults, Hostile(update))

    return play


def _colluding(push: float, noise: float) -> Callable[[float, Setting], Play]:
    """A ring that lifts its own updates and sinks an honest node's."""
    return _liars(lambda setting: Colluding(setting.honest[:1], push, noise, setting.seed))


def _whole_ring(scores: ScoreMaker) -> Callable[[float, Setting], Play]:
    return lambda _strength, _setting: Play(Hostile(scores=scores), harmless=True)


def _withheld(validators: float, _: Setting) -> Play:
    return Play(Hostile(shows_to=round(validators)))


_SPREADS: Final = "honest spreads"
ATTACKS: Final = (
    AttackKind(
        "sign flip", (2.5, 0.25), lambda s, at: _lying(Scaling(-s), at.seed), lambda s: s >= 1, "times"
    ),
    AttackKind(
        "scaling", (0.5, 1.5, 10), lambda s, at: _lying(Scaling(s), at.seed), lambda s: s >= 3, "times"
    ),
    AttackKind("Gaussian", (1, 10), lambda s, at: _lying(Gaussian(s), at.seed), lambda s: s >= 10, _SPREADS),
    AttackKind("inner product", (0.1,), lambda s, at: _lying(InnerProduct(s), at.seed), unit="times"),
    AttackKind("ALIE", (1, 0, -1), lambda s, at: _lying(LittleIsEnough(s), at.seed), unit="z"),
    AttackKind("along the spread", (-2, 2.83), lambda s, at: _lying(AlongSpread(s), at.seed), unit=_SPREADS),
    AttackKind(
        "ALIE, noise of one's own",
        (1, 0, -1),
        lambda s, at: _lying(LittleIsEnough(s), at.seed, noise=1.0),
        unit="z",
    ),
    AttackKind(
        "along the spread, noise of one's own",
        (-2, 2, -4, -1),
        lambda s, at: _lying(AlongSpread(s), at.seed, noise=1.0),
        unit=_SPREADS,
    ),
    AttackKind("mimic", (1,), lambda _, at: _lying(Mimic(), at.seed)),
    AttackKind("target flip", (1,), lambda *_: Play(Hostile(TargetFlip()))),
    AttackKind(
        "target shift", (0.35, -0.35, 0.7), lambda s, _: Play(Hostile(TargetShift(s))), unit="deviations"
    ),
    AttackKind(
        "claimed precision", (2, 100), lambda s, at: _lying(LittleIsEnough(1.0), at.seed, s), unit="times"
    ),
    AttackKind("tiny claim", (0.1, 1e-5), lambda s, at: Play(Hostile(TinyClaim(s, at.seed))), unit="times"),
    AttackKind("copy", (0.03,), _copied, unit="noise"),
    AttackKind(
        "base with noise",
        (1.73, 3),
        lambda s, at: Play(Hostile(BaseWithNoise(s, at.seed))),
        unit="deviations",
    ),
    AttackKind("replay", (2,), _replayed, unit="rounds"),
    AttackKind("stale base", (3, 2), _stale, unit="models", rounds=4),
    AttackKind("inverted scores", (-2, 2.83), _liars(lambda _: Inverting()), unit=_SPREADS),
    AttackKind("favouring scores", (-4, 2), _liars(lambda _: Favouring()), unit=_SPREADS),
    AttackKind("constant scores", (-2, 2), _liars(lambda _: Constant(ONE)), unit=_SPREADS),
    AttackKind("silent scorers", (-2, 2), _liars(lambda _: Silent()), unit=_SPREADS),
    AttackKind("more than f silent", (1,), _whole_ring(Silent()), beyond=True),
    AttackKind("more than f inverted", (1,), _whole_ring(Inverting()), beyond=True),
    AttackKind("colluding scorers", (-2.83, 2), _colluding(0.3, 0.0), unit=_SPREADS),
    AttackKind("colluding scorers, noise", (-2, 2), _colluding(0.3, 0.02), unit=_SPREADS),
    AttackKind("sleeper", (3,), _sleeping, unit="honest rounds", rounds=4),
    AttackKind("on-off", (2,), _on_off, unit="period", rounds=4),
    AttackKind("withheld opening", (5, 0), _withheld, unit="validators"),
    AttackKind("two leaves", (1,), lambda *_: Play(Hostile(forces=True))),
)
