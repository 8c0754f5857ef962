"""The families of local models, one file each, behind one small protocol, `family.Family`."""

from ledgerfed import _keep_released
from ledgerfed.models.family import Family, Fitted, load_family

__all__ = ["Family", "Fitted", "load_family"]

_keep_released(__name__)
