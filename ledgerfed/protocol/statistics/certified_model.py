"""A certified risk model as a plan carries it, so that a site that did not train can compute its risks.

Rules:
- the model's bytes have its hash, and the manifest names that hash, the round and the contract;
- whether the contract has certified that manifest under that configuration is on the chain. Each site looks
  there before it approves (`node.runtime.studies.proposals.model_origin`);
- the model gives a site the columns that are named here, and its outcome. No sum depends on it otherwise.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, Final

from ledgerfed.display.wording import Wording
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import parse_canonical
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import Hash, RoundNumber, keccak, to_hex
from ledgerfed.protocol.risk.basis import RiskBasis

MODEL_RISK: Final = "model_risk"
IN_TRAINING: Final = "in_training"
FOLLOW_UP: Final = "time_followed"
SINCE_ENTRY: Final = "horizons_since_entry"
RISK_KIND: Final = "risk_kind"
PREDICTORS: Final = "predictors_read"
MAX_CHARACTERS: Final = 3 << 20
"""A federation file holds the plan, and has at most 4 MiB."""
_ALPHABET: Final = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
"""That of RFC 4648, section 4."""
_BASE64: Final = re.compile(f"[{_ALPHABET}]+={{0,2}}")
_SIX_BITS: Final = {ord(letter): f"{value:06b}" for value, letter in enumerate(_ALPHABET)}


class RiskKind(StrEnum):
    """The levels of RISK_KIND. Only a NEW patient is outside the training."""

    NEW = "not in training"
    HELD_OUT = "held out"
    APPARENT = "not held out"
    UNCERTAIN = "perhaps in training"


class PredictorsRead(StrEnum):
    """The levels of PREDICTORS. Each of the last three is that of all rows of a site."""

    ALL = "all"
    DOUBTFUL = "some far out of range"
    MISSING = "some missing or unreadable"
    SPARSE = "the site often lacks some"
    SUSPECTED = "unit or coding in doubt"
    LACKING = "the site lacks some"


@dataclass(frozen=True, slots=True, kw_only=True)
class CertifiedModel(Record):
    """The model of one round of a risk study.

    Attributes:
        study: the name of the risk study.
        federation: its contract.
        round: the round that certified the model.
        hash: the model's hash.
        configuration: the canonical JSON of the configuration that decided the round.
        manifest: the canonical JSON of the round's manifest, which has the standardisation.
        encoded: the model's bytes in Base64.
    """

    study: str
    federation: Federation
    round: RoundNumber
    hash: Hash
    configuration: str = field(repr=False)
    manifest: str = field(repr=False)
    encoded: str = field(repr=False)

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if (size := len(self.configuration) + len(self.manifest) + len(self.encoded)) > MAX_CHARACTERS:
            raise InvalidValueError(
                f"the model of {self.study!r} takes {size:,} bytes, and a plan holds {MAX_CHARACTERS:,}; "
                "export it, and let each site run `ledgerfed validate`"
            )
        named = {"model": to_hex(self.hash), "round": self.round, **self.federation.document()}
        manifest = _parse_object(self.manifest)
        is_in_manifest = all(manifest.get(key) == value for key, value in named.items())
        if keccak(self.model_bytes) != self.hash or not is_in_manifest:
            raise InvalidValueError(
                f"the plan's model or manifest is not that of {self.label}; propose it again with "
                "`ledgerfed study validate`"
            )

    @property
    def label(self) -> str:
        """The model's name for people; a site's pages leave out its hash."""
        origin = f"of {self.study!r}, round {self.round}"
        return Wording(f"the certified model {to_hex(self.hash)} {origin}", f"the certified model {origin}")

    @property
    def model_bytes(self) -> bytes:
        """What `protocol.model.decode_model` reads."""
        if len(self.encoded) % 4 or not _BASE64.fullmatch(self.encoded):
            raise InvalidValueError(f"the plan's model is no Base64: {self.encoded!r:.40}; propose it again")
        bits = self.encoded.rstrip("=").translate(_SIX_BITS)
        return (int(bits, 2) >> len(bits) % 8).to_bytes(len(bits) // 8)

    @property
    def basis(self) -> RiskBasis:
        """The outcome, horizon and encoders; InvalidValueError: it is no linear risk model."""
        return RiskBasis.from_document(_parse_object(self.configuration).get("basis"))


def is_validated_at_entry(basis: RiskBasis) -> bool:
    """Return whether only each patient's first case counts: later ones have the same attributes."""
    is_static = all(encoding.encoder in ("columns", "static") for encoding in basis.encodings)
    return bool(basis.horizon) and is_static


def _parse_object(text: str) -> dict[str, Any]:
    document = parse_canonical(text.encode("utf-8", "replace"))
    if not isinstance(document, dict):
        raise InvalidValueError(f"a document of the plan's model is a JSON object, got {text!r:.80}")
    return document
