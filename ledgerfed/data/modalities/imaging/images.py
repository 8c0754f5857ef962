"""The encoder "image": a pretrained network's embedding, in a few directions that all members share.

The directions are random signs (Achlioptas 2003), drawn from a seed by SHAKE-256, so they are the same on
every machine. Directions that each member fits to its own images would not mean the same to the others.
"""

from __future__ import annotations

import hashlib
import math
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cache import Cache
from ledgerfed.data.modalities.encoder import Cases, Encoded, Feature, ModalityTable, Scale, Work
from ledgerfed.data.modalities.file_table import (
    FileTable,
    file_table,
    mean_by_case,
    newest,
    require_file,
    unused,
)
from ledgerfed.data.modalities.imaging import image_network
from ledgerfed.data.modalities.imaging.image_files import SUFFIXES, shown
from ledgerfed.data.modalities.imaging.network_folders import (
    CONFIG,
    DEFAULT_NETWORK,
    WEIGHTS,
    folder_with,
    keep,
)
from ledgerfed.data.modalities.options import Options
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.encoding import Settings

_OF_THE_NETWORK: Final = ("architecture", "size", "mean", "std")
_ALWAYS_SET: Final = ("column", "network", "width", "seed", *_OF_THE_NETWORK)
_SETTINGS: Final = (*_ALWAYS_SET, "revision")
_WIDTH, _MOST_WIDTH, _MOST_SIZE = 128, 512, 2048
_RECIPE: Final = "image 3"
"""Changes whenever an image's embedding does, so that no cache holds old ones."""


@dataclass(frozen=True, slots=True)
class _Plan:
    """Images of `size` by `size` pixels, less `mean` and over `std` by colour, give `width` features."""

    column: str
    network: str
    width: int
    seed: int
    architecture: str
    size: int
    mean: tuple[float, ...]
    std: tuple[float, ...]


class ImageEmbedding:
    """The embedding of the newest image that is known at a case's time."""

    name = "image"

    def settle(self, table: ModalityTable, chosen: Settings) -> Settings:
        """Return all settings, with those of the network's config.json; the network is downloaded if need be.

        `revision` becomes the commit that was downloaded, so that later members get the same weights.

        Raises:
            InvalidValueError: a setting is malformed, or the table names no images.
            ConfigurationError: the network cannot be had, or needs timm.
        """
        Options(self.name, _SETTINGS, chosen, table)
        file_table(table, str(chosen.get("column", "")), SUFFIXES, "images")
        kept = keep(*_named(chosen), (CONFIG, WEIGHTS))
        given = {**image_network.description(str(kept.folder)), **chosen}
        plan = _plan(Options(self.name, _SETTINGS, given, table))
        image_network.load(str(kept.folder), plan.architecture, plan.size)
        colours = {"mean": list(map(repr, plan.mean)), "std": list(map(repr, plan.std))}
        revision = {"revision": kept.revision} if kept.revision else {}
        return {key: getattr(plan, key) for key in _ALWAYS_SET} | colours | revision

    def weights(self, settings: Settings) -> str:
        """Return the SHA-256 of the network's model.safetensors, which is downloaded if need be."""
        return image_network.weights_hash(_folder(settings))

    def with_weights(self, settings: Settings, weights: str) -> Settings:
        """Return the settings with the folder of the pinned weights, which are downloaded if need be."""
        return {**settings, "network": str(folder_with(*_named(settings), weights)), "revision": ""}

    def encode(self, table: ModalityTable, cases: Cases, settings: Settings, work: Work) -> Encoded:
        """Return the projected embeddings; InvalidValueError: an image cannot be read."""
        plan = _plan(Options(self.name, _SETTINGS, settings, table))
        files = file_table(table, plan.column, SUFFIXES, "images")
        used = newest(files, files.times, cases)
        for row in used:  # before the long work
            with files.blaming(row):
                require_file(files.path(row))
        network, length = image_network.load(_folder(settings), plan.architecture, plan.size)
        recipe = _RECIPE, self.weights(settings), plan.architecture, plan.size, plan.mean, plan.std
        cache, directions = Cache(work.cache, recipe, length + 3), projection(plan.seed, length, plan.width)
        parts, films, defective, framed = [], [], [], []
        for done, (row, at) in enumerate(used.items()):
            work.on_progress(f"images of {files.origin}", done, len(used))
            embedding, frames, clipped, padded = _embedded(files, row, network, plan, cache)
            parts.append((at, embedding @ directions))
            if frames > 1:
                films.append(row)
            if clipped > 0:
                defective.append(row)
            if padded > 0:
                framed.append(row)
        work.on_progress(f"images of {files.origin}", len(used), len(used))
        values = mean_by_case(parts, len(cases), plan.width)
        features = tuple(Feature("embedding", str(k + 1), Scale.EMBEDDING) for k in range(plan.width))
        several = files.note(
            films, "several frames, of which one is used: the middle one of DICOM, else the first"
        )
        defects = files.note(
            defective, "hot or dead pixels, which are clipped so that they do not set the brightness"
        )
        padding = files.note(
            framed, "declared padding, which does not set the brightness and is clipped to black or white"
        )
        notes = (*files.notes, *several, *defects, *padding, *unused(files, used, cases), *cache.notes)
        return Encoded(features, values, ~np.isnan(values[:, 0]), notes)


def projection(seed: int, length: int, width: int) -> Floats:
    """Return `width` directions of unit length, [length, width]; a wider projection begins with the same."""
    stream = hashlib.shake_256(f"ledgerfed projection {seed}".encode()).digest(-(-length * width // 8))
    bits = np.unpackbits(np.frombuffer(stream, np.uint8), count=length * width).reshape(width, length)
    return np.asarray((2.0 * bits.T - 1) / math.sqrt(length))


def _named(settings: Settings) -> tuple[str, str]:
    """Return the network and its revision, which may be empty."""
    return str(settings.get("network", DEFAULT_NETWORK)), str(settings.get("revision", ""))


def _folder(settings: Settings) -> str:
    return str(keep(*_named(settings), (WEIGHTS,)).folder)


def _embedded(
    files: FileTable, row: int, network: image_network.Network, plan: _Plan, cache: Cache
) -> tuple[Floats, int, int, int]:
    """Return the embedding of a row's image, and the numbers of its frames, clipped pixels and padding."""

    def compute(_: object) -> Floats:
        image = shown(files.path(row), plan.size)
        embedding = network(((image.pixels - plan.mean) / plan.std).astype(np.float32))
        return np.append(embedding, (image.frames, image.clipped, image.padded))[None]

    with files.blaming(row):
        (found,) = cache.rows([files.path(row)], np.zeros(1, np.int64), compute)
    return found[:-3], int(found[-3]), int(found[-2]), int(found[-1])


def _plan(options: Options) -> _Plan:
    given = options.given
    seed = given.get("seed", 0)
    if not isinstance(seed, int):
        options.refuse("seed", "a whole number", seed)
    return _Plan(
        column=str(given.get("column", "")),
        network=str(given.get("network", DEFAULT_NETWORK)),
        width=options.whole("width", _WIDTH, _MOST_WIDTH),
        seed=seed,
        architecture=str(given.get("architecture", "")),
        size=options.whole("size", 0, _MOST_SIZE),
        mean=_colours(options, "mean", -math.inf),
        std=_colours(options, "std", 0.0),
    )


def _colours(options: Options, key: str, above: float) -> tuple[float, ...]:
    given = options.given.get(key)
    try:
        values = tuple(map(float, given)) if isinstance(given, list | tuple) else ()
    except TypeError, ValueError:
        values = ()
    if len(values) != 3 or not all(above < value < math.inf for value in values):
        options.refuse(key, "a number each for red, green and blue", given)
    return values
