"""`ledgerfed demo` and `ledgerfed evaluate`: federations on the data that ship with the package."""

import sys

from ledgerfed.compat.evaluate_studies import ReleasedStudies

sys.meta_path.append(ReleasedStudies())
