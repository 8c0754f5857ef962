"""The files that released commits made, in tests/released/stored."""

import hashlib
import io
import json
import tarfile
import zipfile
from functools import cache
from pathlib import Path

from ledgerfed.audit.bundle import encode_archive
from ledgerfed.protocol.canonical import canonical_json

STORED = Path(__file__).parent / "stored"
RELEASES = (
    "80fc69b",
    "f92c6ee",
    "55f9e6c",
    "2e47c226",
    "13704274",
    "d8bc4538",
    "177d5a9e",
    "4d1742ff",
    "326cf49c",
)
WITH_HISTORIES = RELEASES[:3]
"""The releases that stored histories with disputes and aborts, besides their demonstration."""


def unpacked(release, name, place):
    """Unpack an archive of a release, and return the folder that it holds."""
    with tarfile.open(STORED / release / f"{name}.tar.xz") as archive:
        archive.extractall(place, filter="tar")
        return place / archive.getnames()[0]


@cache
def demo_bundle(release):
    """Return the bundle that a release's demonstration exported."""
    with tarfile.open(STORED / release / "demo.tar.xz") as archive:
        return archive.extractfile(f"{archive.getnames()[0]}/bundles/round-0003.zip").read()


@cache
def histories(release):
    """Return a release's bundles (`.zip`), and the rounds that it reported of each (`.json`), by name."""
    with tarfile.open(STORED / release / "histories.tar.xz") as archive:
        return {Path(e.name).name: archive.extractfile(e).read() for e in archive if e.isfile()}


def history_file(release, name, place):
    path = place / f"{name}.zip"
    path.write_bytes(histories(release)[path.name])
    return path


def files_of(bundle):
    with zipfile.ZipFile(io.BytesIO(bundle.read_bytes())) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def repacked(bundle, changes, **manifest):
    """Write a bundle again with other files or keys of its manifest, and with digests that fit."""
    files = files_of(bundle) | changes
    told = json.loads(files.pop("manifest.json")) | manifest
    told["files"] = {name: "0x" + hashlib.sha256(data).hexdigest() for name, data in files.items()}
    bundle.write_bytes(encode_archive(files | {"manifest.json": canonical_json(told)}))
    return bundle
