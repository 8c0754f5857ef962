"""Generated images of every kind, through a narrow network with generated weights."""

import hashlib
import sys
from functools import partial
from pathlib import Path

import numpy as np
import pandas as pd
import pydicom
import pytest
from PIL import Image
from support.risk.image_networks import generated_weights, write_network
from support.risk.media_tables import cases, encoded, listed, notes

from ledgerfed.data.modalities.cache import Cache
from ledgerfed.data.modalities.encode import settle
from ledgerfed.data.modalities.encoder import Scale, Work
from ledgerfed.data.modalities.imaging import image_network, images
from ledgerfed.data.modalities.imaging.image_files import read_image
from ledgerfed.data.modalities.imaging.network_folders import VARIABLE as NETWORKS_VARIABLE
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.errors import ConfigurationError, InvalidValueError

GREY = (np.add.outer(np.arange(32) * 5, np.arange(32) * 2) + 20).astype(np.uint8)


@pytest.fixture(autouse=True)
def network(tmp_path, monkeypatch) -> Path:
    """The folder of the default network, which holds a generated one."""
    monkeypatch.setenv(NETWORKS_VARIABLE, str(tmp_path / "networks"))
    monkeypatch.setenv("HF_ENDPOINT", "none")
    return write_network(
        tmp_path / "networks" / images.DEFAULT_NETWORK, "resnet18", generated_weights("resnet18")
    )


def picture(path: Path, pixels: np.ndarray = GREY, mode: str | None = None, **options) -> str:
    image = Image.fromarray(pixels)
    (image.convert(mode) if mode else image).save(path, **options)
    return path.name


def dicom(path: Path, pixels: np.ndarray, shown: str = "MONOCHROME2", **tags) -> str:
    data = pydicom.Dataset()
    data.SOPClassUID = pydicom.uid.SecondaryCaptureImageStorage
    data.set_pixel_data(pixels, shown, 8 * pixels.itemsize)
    data.update(tags)
    data.save_as(path, enforce_file_format=True)
    return path.name


def turned(path: Path) -> str:
    exif = Image.Exif()
    exif[0x0112] = 6
    return picture(path, np.ascontiguousarray(np.rot90(GREY)), exif=exif, quality=98)


WIDE = GREY.astype(np.uint16)
SCANNED = {"RescaleSlope": 0.5, "RescaleIntercept": -1000, "WindowCenter": [128, 0], "WindowWidth": [256, 9]}
WRITERS = {
    "grey.png": picture,
    "colour.jpg": partial(picture, mode="RGB", quality=98),
    "opaque.png": partial(picture, mode="RGBA"),
    "palette.png": partial(picture, mode="P"),
    "translucent.png": partial(picture, pixels=np.dstack([GREY * 0 + 255, GREY])),
    "16 bits.png": partial(picture, pixels=WIDE * 257),
    "12 bits.tif": partial(picture, pixels=WIDE * 16),
    "turned.jpg": turned,
    "plain.dcm": partial(dicom, pixels=GREY),
    "colour.dcm": partial(dicom, pixels=np.dstack([GREY] * 3), shown="RGB"),
    "inverse.dcm": partial(dicom, pixels=255 - GREY, shown="MONOCHROME1"),
    "IM0001": partial(dicom, pixels=(WIDE + 1000) * 2, **SCANNED),
}


@pytest.mark.parametrize("name", WRITERS)
def test_every_kind_of_file_shows_the_same_picture(tmp_path, name) -> None:
    image, frames = read_image(tmp_path / WRITERS[name](tmp_path / name), 32)
    np.testing.assert_allclose(image, np.dstack([GREY / 255] * 3), atol=0.01)
    assert frames == 1


def test_a_case_gets_the_newest_known_image_and_the_mean_of_equally_new_ones(tmp_path) -> None:
    one, other = picture(tmp_path / "1.png"), picture(tmp_path / "2.png", 255 - GREY)
    rows = ("a", 20, other), ("a", 10, one), ("a", 99, "later.png"), ("b", 5, one), ("b", 5, other)
    found = encoded(
        listed(tmp_path, *rows), cases(("a", 9), ("a", 10), ("a", 19), ("a", 20), ("b", 5), ("c", 5))
    )
    assert found.present.tolist() == [False, True, True, True, True, False]
    _, first, still, second, both, _ = found.values
    np.testing.assert_array_equal(first, still)
    assert not np.allclose(first, second)
    np.testing.assert_allclose(both, (first + second) / 2)
    assert [feature.scale for feature in found.features] == [Scale.EMBEDDING] * 128
    assert "such as later.png: not used" in notes(found)


def test_the_middle_frame_of_a_film_is_used_with_a_note(tmp_path) -> None:
    film = dicom(tmp_path / "film.dcm", np.stack([GREY // 2, GREY, GREY // 3]))
    found = encoded(listed(tmp_path, ("a", film), ("b", picture(tmp_path / "b.png"))), cases("a", "b"))
    np.testing.assert_allclose(*found.values, atol=1e-4)
    assert "such as film.dcm: several frames" in notes(found)


def test_a_clipped_hot_pixel_gets_a_note_also_from_the_cache(tmp_path) -> None:
    hot = WIDE * 16
    hot[3, 4] = 65535
    rows = ("a", picture(tmp_path / "a.png", WIDE * 16)), ("b", picture(tmp_path / "hot.png", hot))
    table, work = listed(tmp_path, *rows), Work(tmp_path / "cache")
    for _ in range(2):
        assert "such as hot.png: hot or dead pixels" in notes(encoded(table, cases("a", "b"), work=work))
    assert "hot or dead" not in notes(encoded(table, cases("a"), work=work))


def test_declared_padding_gets_a_note_also_from_the_cache(tmp_path) -> None:
    framed = WIDE * 16
    framed[:4] = 60_000
    data = pydicom.dcmread(tmp_path / dicom(tmp_path / "framed.dcm", framed))
    data.add_new("PixelPaddingValue", "US", 60_000)
    data.save_as(tmp_path / "framed.dcm")
    rows = ("a", dicom(tmp_path / "a.dcm", WIDE * 16)), ("b", "framed.dcm")
    table, work = listed(tmp_path, *rows), Work(tmp_path / "cache")
    for _ in range(2):
        said = notes(encoded(table, cases("a", "b"), work=work))
        assert "1 of 2 files, such as framed.dcm: declared padding" in said


def test_an_embedding_that_release_55f9e6c_cached_is_not_used(tmp_path, network) -> None:
    table, work = listed(tmp_path, ("a", picture(tmp_path / "a.png", WIDE * 16))), Work(tmp_path / "cache")
    by = settle("media", table)
    given = by.settings
    colours = [list(map(float, given[key])) for key in ("mean", "std")]
    recipe = "image 1", by.weights, given["architecture"], given["size"], *colours
    _, length = image_network.load(str(network), given["architecture"], given["size"])
    old = Cache(work.cache, recipe, length + 1)
    old.rows([tmp_path / "a.png"], np.zeros(1, np.int64), lambda _: np.ones((1, length + 1)))
    found = encoded(table, cases("a"), by, work).values
    np.testing.assert_array_equal(found, encoded(table, cases("a"), by).values)


def test_the_projection_is_fixed_by_its_seed_and_keeps_distances() -> None:
    assert "".join("-+"[int(sign > 0)] for sign in images.projection(0, 8, 2).T.ravel()) == "+-+++---+-+----+"
    points = np.random.default_rng(0).normal(size=(20, 512))
    ratios = np.linalg.norm(points @ images.projection(1, 512, 128), axis=1) / np.linalg.norm(points, axis=1)
    np.testing.assert_allclose(ratios, 0.5, rtol=0.2)
    assert abs(np.mean(images.projection(0, 512, 128) == images.projection(1, 512, 128)) - 0.5) < 0.01


def test_other_weights_are_refused_and_get_no_cached_embeddings(tmp_path, network, monkeypatch) -> None:
    table, work = listed(tmp_path, ("a", picture(tmp_path / "a.png"))), Work(tmp_path / "cache")
    by = settle("media", table)
    assert by.weights == hashlib.sha256((network / "model.safetensors").read_bytes()).hexdigest()
    first = encoded(table, cases("a"), by, work).values
    with monkeypatch.context() as patch:
        patch.delattr(images, "shown")
        np.testing.assert_allclose(encoded(table, cases("a"), work=work, width=5).values, first[:, :5])
    write_network(network, "resnet18", generated_weights("resnet18", 1))
    with pytest.raises(ConfigurationError, match="the federation pinned"):
        encoded(table, cases("a"), by, work)
    assert not np.allclose(encoded(table, cases("a"), work=work).values, first)


@pytest.mark.parametrize(
    ("name", "keep", "said"),
    [
        ("grey.png", None, "is not there"),
        ("grey.png", 0, "is empty"),
        ("grey.png", 5, "is no image of PNG"),
        ("grey.png", 50, "cannot be read as an image"),
        ("colour.jpg", -40, "truncated"),
        ("plain.dcm", 200, "cannot be read as an image"),
        ("plain.dcm", -40, "cannot be read as an image"),
    ],
)
def test_a_damaged_image_gets_one_line(tmp_path, name, keep, said) -> None:
    file = tmp_path / WRITERS[name](tmp_path / name)
    file.unlink() if keep is None else file.write_bytes(file.read_bytes()[:keep])
    with pytest.raises(InvalidValueError, match=rf"^\S*files.csv: \S*{name} of 'a' .*{said}[^\n]*$"):
        encoded(listed(tmp_path, ("a", name)), cases("a"))


def test_of_two_columns_of_images_one_must_be_chosen(tmp_path) -> None:
    path = tmp_path / picture(tmp_path / "a.png")
    table = read_modality("eyes", pd.DataFrame({"unique_id": ["a"], "left": path, "right": path}))
    with pytest.raises(InvalidValueError, match="in the columns left, right; set column"):
        settle("eyes", table)
    assert "the columns right are not used" in notes(encoded(table, cases("a"), column="left"))


def test_missing_libraries_are_named_with_their_install_commands(tmp_path, monkeypatch) -> None:
    table = listed(tmp_path, ("a", dicom(tmp_path / "a.dcm", GREY)))
    for module in ("pydicom", "timm"):
        monkeypatch.setitem(sys.modules, module, None)
    with pytest.raises(ConfigurationError, match=r"a\.dcm needs pydicom: pip install pydicom$"):
        encoded(table, cases("a"))
    with pytest.raises(ConfigurationError, match=r"convnext_tiny needs timm: pip install timm$"):
        settle("media", table, {"network": write_network(tmp_path / "own", "convnext_tiny", {})})


@pytest.mark.parametrize(
    ("chosen", "said"),
    [
        ({"network": "../../elsewhere"}, "is no folder with a config.json"),
        ({"architecture": "resnet34"}, "does not run as resnet34"),
        ({"architecture": "hf-hub:some/where"}, "no name of an architecture"),
        ({"width": 0}, "'width' takes"),
        ({"seed": "x"}, "'seed' takes"),
        ({"std": [1, 0, 1]}, "'std' takes"),
    ],
)
def test_a_malformed_setting_is_refused(tmp_path, chosen, said) -> None:
    with pytest.raises(InvalidValueError, match=said):
        settle("media", listed(tmp_path, ("a", "a.png")), chosen)


def test_truncated_weights_get_one_line(tmp_path, network) -> None:
    file = network / "model.safetensors"
    file.write_bytes(file.read_bytes()[:-8])
    with pytest.raises(ConfigurationError, match=r"model\.safetensors holds no weights .* delete it"):
        settle("media", listed(tmp_path, ("a", "a.png")))
