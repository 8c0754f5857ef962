"""Says whether an audit bundle is personal data, from its federation's task and privacy mode."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.measures.privacy_loss import false_epsilon
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Record

_CARE: Final = "Give it only to those who may see such data."


@dataclass(frozen=True, slots=True)
class PersonalData(Record):
    """What a bundle shows of the people in members' data, in `words`; no bundle says whether there are any.

    `holds` is "open updates", "exact sums" or "noisy sums".
    """

    holds: str
    words: str


def personal_data(config: FederationConfig) -> PersonalData:
    """Return what the bundle of a federation shows. None is called anonymous."""
    if config.privacy is None:
        return PersonalData("open updates", f"{_of_open_updates(config)} {_CARE}")
    if (noise := config.privacy.noise) is None or false_epsilon(noise):
        shown = (
            "whether a known patient is in the data, and the outcome"
            if config.risk is not None
            else "a series, if few stand behind a sum"
        )
        words = (
            "Treat the audit bundle as personal data if the rows are about people. It holds no member's "
            f"update, but its sums and models are not anonymous: they can show {shown}."
        )
        return PersonalData("exact sums" if noise is None else "noisy sums", f"{words} {_CARE}")
    words = (
        "Treat the audit bundle as personal data if the rows are about people, unless your own assessment "
        "finds it anonymous. It holds no member's update, only sums with differential privacy (epsilon "
        f"{noise.epsilon}, delta {noise.delta}). That limits what they show of a patient, if the members "
        "added their noise. The columns and units come from the founder's data without noise."
    )
    return PersonalData("noisy sums", words)


def _of_open_updates(config: FederationConfig) -> str:
    if config.risk is not None:
        return (
            "The audit bundle is personal data if the cases are people. It holds every member's update in "
            "the open: whoever has a patient's record can tell whether the patient is behind an update, and "
            "read the outcome."
        )
    if config.network is not None:
        shown = (
            "training examples can be rebuilt from such updates"
            if config.network.public is None
            else "predictions on a public data set can show what a member trained on"
        )
        return (
            "Treat the audit bundle as personal data if the examples are about people. It holds every "
            f"member's update in the open, and {shown}."
        )
    return (
        "The audit bundle is personal data if the series are about people. It holds every member's update in "
        "the open: these exact sums show patterns and single values of a series, and whether a known person "
        "is behind them."
    )
