"""Runs one program, and prints its results with a line for each."""

import json
import shutil
import sys
import tempfile
from importlib import import_module
from pathlib import Path

from .common import plain

with tempfile.TemporaryDirectory() as folder:
    for bundle in sys.argv[2:]:
        shutil.copy(bundle, Path(folder) / "bundle.zip")
    found = plain(import_module(f"{__package__}.{sys.argv[1]}").run(Path(folder)))
lines = ",\n".join(f"{json.dumps(name)}: {json.dumps(value)}" for name, value in found.items())
sys.stdout.write(f"{{\n{lines}\n}}\n")
