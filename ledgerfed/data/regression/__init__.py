"""Converts between fitted models (floats) and the integers that members exchange and hash."""

from ledgerfed.data.regression.basis import Basis
from ledgerfed.data.regression.design import Design, design
from ledgerfed.data.regression.information import Information, information, noise_about
from ledgerfed.data.regression.quantise import dequantise, model_to_precision, model_to_theta, quantise
from ledgerfed.protocol.payload import family_tag
from ledgerfed.released import keep_released

__all__ = [
    "Basis",
    "Design",
    "Information",
    "dequantise",
    "design",
    "family_tag",
    "information",
    "model_to_precision",
    "model_to_theta",
    "noise_about",
    "quantise",
]

keep_released(__name__)
