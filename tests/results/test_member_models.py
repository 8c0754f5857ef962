"""An update tells the family that its member states and the modalities that it has, whatever its bytes."""

from __future__ import annotations

from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest

from ledgerfed.data.regression import information, quantise
from ledgerfed.data.regression.basis import HELD, PAST, Basis, ChannelTerm
from ledgerfed.data.regression.random_effects import add_up
from ledgerfed.data.tables.panels import KNOWN
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.hashing import EMPTY, keccak
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.payload import NO_FAMILY, encode_update, family_tag
from ledgerfed.results.member_models import FAMILIES, MemberModel, member_models
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.families.registry import BUILT_IN, registry

SOURCES = (("weather", "rain"), ("weather", "wind"), ("labs", "pH"), (KNOWN, "price"), (PAST, "flow"))
SHOWN = ("weather", "weather", "labs", "price", "flow")
TERMS = tuple(ChannelTerm(modality, (channel,), 1, HELD) for modality, channel in SOURCES)
BASIS = Basis("riders", "", 86_400, (1, 2), TERMS, ("weekday:5",))
CONFIG = configuration("stations", BASIS, 4)
AR = family_tag("ar")


def update_of(rng, lacking=(), tag=AR):
    """Return the update of generated rows, some of them repeated, without the `lacking` covariates."""
    X = rng.standard_normal((int(rng.integers(40, 400)), BASIS.width))
    X[:, -1] = 1
    X[:, 2] = np.arange(len(X)) == 7  # a flag that is set once
    X[:, [2 + place for place in lacking]] = 0
    X = np.vstack([X, X[:10]])
    y = X[:, 0] + 10 ** rng.uniform(-2, 1) * rng.standard_normal(len(X))
    return quantise(information(X, y, y, 1.0), schema=CONFIG.schema, base_model=EMPTY, family=tag)


def read(*rounds, config=CONFIG):
    """Return member 0's model after rounds, newest first, each as a payload and the reason of its verdict."""
    blobs, documents = {}, []
    for age, (payload, reason) in enumerate(rounds):
        blobs[keccak(payload)] = payload
        opening = Opening(len(rounds) - age, 0, EMPTY, keccak(payload), 50, config.schema, EMPTY)
        documents.append(
            (SimpleNamespace(verdicts=[Verdict(0, reason)]), SimpleNamespace(openings=[opening]))
        )
    return member_models(config, documents, blobs.get).get(0)


def admitted(update):
    return encode_update(update), Reason.ADMITTED


def test_the_modalities_are_those_that_any_series_of_the_member_has():
    rng = np.random.default_rng(0)
    for _ in range(60):
        lacks = [{*np.flatnonzero(rng.random(len(TERMS)) < 0.6)} for _ in range(rng.integers(1, 4))]
        total = add_up([update_of(rng, lacking) for lacking in lacks])
        present = (name for place, name in enumerate(SHOWN) if place not in set.intersection(*lacks))
        assert read(admitted(total)).modalities == ("riders", *dict.fromkeys(present))


def test_every_built_in_family_has_words():
    assert {family.name for family in registry() if family.package == BUILT_IN} == {*FAMILIES} - {"mixed"}


@pytest.mark.parametrize(
    ("tag", "family", "words"),
    [
        (family_tag("local_level"), "local_level", "local level (state space)"),
        (NO_FAMILY, None, "not stated"),
        *((lie, "other", "another family") for lie in (b"<b>x", b"=1+1", b"\x1b[2J", b"West")),
        (family_tag("<script>" * 1000), "other", "another family"),
    ],
)
def test_a_tag_is_shown_in_our_words_and_never_as_the_members_text(tag, family, words):
    model = read(admitted(update_of(np.random.default_rng(1), tag=tag)))
    assert (model.family, model.family_words) == (family, words)


def test_rejected_and_unreadable_updates_give_way_to_an_earlier_one():
    rng = np.random.default_rng(2)
    own, other = update_of(rng), update_of(rng, tag=family_tag("arma"))
    narrow = replace(other, exponents=(0,), upper=(1,), z=(1,))
    rejected = [(encode_update(other), reason) for reason in Reason if reason is not Reason.ADMITTED]
    later = [*rejected, (b"nonsense", Reason.ADMITTED), admitted(narrow)]
    model = read(*later, admitted(own))
    assert (model.round, model.family) == (1, "ar")
    assert read(*later) is None


def test_a_basis_with_unknown_keys_stops_no_audit():
    odd = replace(CONFIG, basis=canonical_json(BASIS.document() | {"channels": [1]}))
    assert read(admitted(update_of(np.random.default_rng(3))), config=odd).modalities == ("riders",)


def test_a_founders_names_stay_one_short_line():
    words = MemberModel(
        0, 1, None, tuple(f"\x1b[2J\n{number}" + "x" * 5000 for number in range(99))
    ).modality_words
    assert words.isprintable()
    assert len(words) < 500
