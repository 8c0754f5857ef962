"""The families of local models, one file each, behind one small protocol, `family.Family`."""

from ledgerfed.models.family import Family, Fitted, load_family
from ledgerfed.released import keep_released

__all__ = ["Family", "Fitted", "load_family"]

keep_released(__name__)
