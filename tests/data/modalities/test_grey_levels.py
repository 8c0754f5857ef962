"""The brightness of generated images: hot and dead pixels, few bits, and DICOM's transformations."""

import numpy as np
import pydicom
import pytest
from PIL import Image

from ledgerfed.data.modalities.imaging.image_files import read_image, shown
from ledgerfed.errors import InvalidValueError

SIZE = 48
RAMP = np.add.outer(np.arange(SIZE) * 20, np.arange(SIZE) * 13) + 1500
CT = np.where(RAMP > 2500, 1089, 1054).astype(np.uint16)
"""30 and 65 Hounsfield units, by `HOUNSFIELD`."""
HOUNSFIELD = {"RescaleSlope": 1, "RescaleIntercept": -1024}
BRAIN = {"WindowCenter": 40, "WindowWidth": 80}


def item(**tags):
    data = pydicom.Dataset()
    data.update(tags)
    return data


def groups(rescale=None, voi=None):
    sequences = {"PixelValueTransformationSequence": rescale, "FrameVOILUTSequence": voi}
    return item(**{name: [item(**tags)] for name, tags in sequences.items() if tags})


def lookup(first, bits, entries):
    table = pydicom.Dataset()
    table.add_new("LUTDescriptor", "US", [len(entries), first, bits])
    table.add_new("LUTData", "OW", entries.tobytes())
    return [table]


def dataset(pixels, photometric="MONOCHROME2", **tags):
    data = item(SOPClassUID=pydicom.uid.SecondaryCaptureImageStorage)
    data.set_pixel_data(pixels, photometric, 8 * pixels.itemsize)
    data.update(tags)
    return data


def written(path, pixels, **tags):
    if path.suffix == ".dcm":
        dataset(pixels, **tags).save_as(path, enforce_file_format=True)
    else:
        Image.fromarray(pixels).save(path, **tags)
    return path


def grey(path):
    return read_image(path, SIZE)[0][..., 0]


@pytest.mark.parametrize(
    "where", [np.s_[7, 9], np.s_[0, 0], np.s_[5:7, 5:7], np.s_[:20, 9], np.s_[::12, ::12]]
)
@pytest.mark.parametrize(
    ("name", "pixels", "defect", "tags"),
    [
        ("12 bits.png", RAMP.astype(np.uint16), 65535, {}),
        ("warm.png", RAMP.astype(np.uint16), 5000, {}),
        ("flat.png", np.full_like(RAMP, 900, np.uint16), 65535, {}),
        ("10 bits.tif", (RAMP // 4).astype(np.uint16), 4095, {}),
        ("32 bits.tif", RAMP.astype(np.int32), 2**31 - 1, {}),
        ("hot.tif", (RAMP / 100).astype(np.float32), 1e30, {}),
        ("dead.tif", (RAMP / 100 + 273).astype(np.float32), 0, {}),
        ("signed.dcm", (RAMP - 2000).astype(np.int16), -32768, {}),
        ("positive.dcm", RAMP.astype(np.int16), -32768, {}),
        ("rescaled.dcm", RAMP.astype(np.uint16), 65535, HOUNSFIELD),
        ("inverse.dcm", RAMP.astype(np.uint16), 65535, {"photometric": "MONOCHROME1"}),
        ("colour.dcm", np.dstack([RAMP] * 3).astype(np.uint16), 65535, {"photometric": "RGB"}),
    ],
)
def test_hot_and_dead_pixels_leave_the_others_as_bright(tmp_path, name, pixels, defect, tags, where) -> None:
    sound = shown(written(tmp_path / name, pixels, **tags), SIZE)
    damaged = pixels.copy()
    damaged[where] = defect
    found = shown(written(tmp_path / name, damaged, **tags), SIZE)
    same = damaged == pixels
    np.testing.assert_allclose(found.pixels[same], sound.pixels[same], atol=0.01)
    assert (sound.clipped, found.clipped) == (0, np.count_nonzero(~same))


def unharmed():
    rng, distance = np.random.default_rng(0), np.hypot(*(np.indices(RAMP.shape) - 20))
    background = rng.normal(200, 5, RAMP.shape)
    return {
        "noise": rng.normal(30000, 3000, RAMP.shape),
        "square": np.where(distance < 1.5, 60000, background),
        "blurred spot": background + 60000 * np.exp(-(distance**2) / 2),
        "dots on black": np.where(distance == 5, RAMP * 20, 0),
    }


@pytest.mark.parametrize("name", unharmed())
def test_noise_and_small_objects_are_not_clipped(tmp_path, name) -> None:
    values = unharmed()[name].astype(np.uint16)
    np.testing.assert_allclose(grey(written(tmp_path / "a.png", values)), values / 65535, atol=1e-6)
    expected = (values - values.min()) / np.ptp(values)
    np.testing.assert_allclose(grey(written(tmp_path / "a.tif", np.float32(values))), expected, atol=1e-6)


@pytest.mark.parametrize(("name", "tags"), [("a.png", {}), ("a.dcm", {}), ("rescaled.dcm", HOUNSFIELD)])
def test_a_bright_pixel_of_8_bits_is_not_clipped(tmp_path, name, tags) -> None:
    values = (RAMP // 200 - 7).astype(np.uint8)
    values[3, 4] = 255
    np.testing.assert_array_equal(grey(written(tmp_path / name, values, **tags)), np.float32(values) / 255)


@pytest.mark.parametrize("value", [np.nan, np.inf, -np.inf])
def test_a_pixel_that_is_no_number_is_refused(tmp_path, value) -> None:
    with pytest.raises(InvalidValueError, match="no numbers"):
        grey(written(tmp_path / "a.tif", np.float32(np.where(RAMP == 1533, value, RAMP))))


def test_declared_padding_does_not_set_the_scale(tmp_path) -> None:
    values = (RAMP - 2000).astype(np.int16)
    values[:8] = -32768
    data = dataset(values)
    data.add_new("PixelPaddingValue", "SS", -32768)
    data.save_as(tmp_path / "a.dcm", enforce_file_format=True)
    expected = np.clip((RAMP - RAMP[8:].min()) / np.ptp(RAMP[8:]), 0, 1) * (values > -32768)
    np.testing.assert_allclose(grey(tmp_path / "a.dcm"), expected, atol=1e-6)


def test_a_16_bit_tiff_whose_zero_is_white_is_inverted(tmp_path) -> None:
    path = written(tmp_path / "a.tif", RAMP.astype(np.uint16), tiffinfo={262: 0})
    np.testing.assert_allclose(grey(path), 1 - RAMP / 4095, atol=1e-6)


@pytest.mark.parametrize("photometric", ["MONOCHROME1", "MONOCHROME2"])
@pytest.mark.parametrize("tags", [{}, HOUNSFIELD])
@pytest.mark.parametrize("bits", [1, 4, 7])
def test_the_highest_value_of_few_bits_is_white(tmp_path, bits, tags, photometric) -> None:
    values = (RAMP % (1 << bits)).astype(np.uint8)
    tags = {**tags, "BitsStored": bits, "HighBit": bits - 1}
    if bits == 1:
        tags |= {"BitsAllocated": 1, "PixelData": pydicom.pixels.pack_bits(values)}
    found = grey(written(tmp_path / "a.dcm", values, photometric=photometric, **tags))
    expected = values / ((1 << bits) - 1)
    np.testing.assert_allclose(found, expected if photometric == "MONOCHROME2" else 1 - expected, atol=1e-6)


OTHER = {"WindowCenter": 900, "WindowWidth": 9}
TO_WHITE = np.minimum(np.arange(80) * 65535 / 79, 65535).astype("<u2")
LONG = np.rint(np.clip((np.arange(4096) - 1024) / 79, 0, 1) * 255)
SHARED, PER_FRAME = "SharedFunctionalGroupsSequence", "PerFrameFunctionalGroupsSequence"
TRANSFORMATIONS = {
    "shared": {SHARED: [groups(HOUNSFIELD, BRAIN)]},
    "per frame": {PER_FRAME: [groups(None, OTHER), groups(HOUNSFIELD, BRAIN), groups(None, OTHER)]},
    "some of each": {SHARED: [groups(HOUNSFIELD, OTHER)], PER_FRAME: [groups(None, BRAIN)] * 3},
    "groups first": {SHARED: [groups(None, BRAIN)], **HOUNSFIELD, **OTHER},
    "rescale in groups": {SHARED: [groups(HOUNSFIELD)], **BRAIN},
    "table in groups": {SHARED: [groups(HOUNSFIELD, {"VOILUTSequence": lookup(0, 16, TO_WHITE)})]},
    "modality table": {"ModalityLUTSequence": lookup(1024, 16, np.arange(99, dtype="<u2")), **BRAIN},
    "long table of 8 bits": {"VOILUTSequence": lookup(0, 8, LONG.astype("<u2"))},
    "packed table": {"VOILUTSequence": lookup(0, 8, LONG.astype(np.uint8))},
}


@pytest.mark.parametrize("name", TRANSFORMATIONS)
@pytest.mark.parametrize(("kind", "photometric"), [(np.uint16, "MONOCHROME2"), (np.int16, "MONOCHROME1")])
def test_the_frame_is_shown_by_its_rescale_and_window(tmp_path, name, kind, photometric) -> None:
    film = np.stack([CT * 0, CT, CT * 0]).astype(kind)
    found = grey(written(tmp_path / "a.dcm", film, photometric=photometric, **TRANSFORMATIONS[name]))
    expected = (CT - 1024) / 79
    np.testing.assert_allclose(found, expected if photometric == "MONOCHROME2" else 1 - expected, atol=0.003)


def test_an_enhanced_file_of_8_bits_has_its_window_too(tmp_path) -> None:
    film = np.stack([CT - 1024] * 3).astype(np.uint8)
    found = grey(written(tmp_path / "a.dcm", film, **{SHARED: [groups(None, BRAIN)]}))
    np.testing.assert_allclose(found, (CT - 1024) / 79, atol=0.003)


@pytest.mark.parametrize(
    ("syntax", "packages"),
    [
        ("HTJ2K", "pylibjpeg pylibjpeg-openjpeg"),
        ("HTJ2KLossless", "pylibjpeg pylibjpeg-openjpeg"),
        ("HTJ2KLosslessRPCL", "pylibjpeg pylibjpeg-openjpeg"),
        ("JPEGLosslessSV1", "python-gdcm"),
        ("JPEGLSLossless", "python-gdcm"),
    ],
)
def test_the_advised_decoder_is_one_that_pydicom_uses(tmp_path, monkeypatch, syntax, packages) -> None:
    data = dataset(CT, PixelData=pydicom.encaps.encapsulate([b"no"]))
    data.file_meta.TransferSyntaxUID = getattr(pydicom.uid, syntax)
    data.save_as(tmp_path / "a.dcm", enforce_file_format=True)
    decoder = pydicom.pixels.get_decoder(data.file_meta.TransferSyntaxUID)
    monkeypatch.setattr(type(decoder), "is_available", False)
    with pytest.raises(InvalidValueError, match=f"pip install {packages}$"):
        grey(tmp_path / "a.dcm")
    plug_in = pydicom.pixels.decoders.gdcm if "gdcm" in packages else pydicom.pixels.decoders.pylibjpeg
    needed = plug_in.DECODER_DEPENDENCIES[decoder.UID]
    assert [name.split(">")[0] for name in needed] == packages.removeprefix("python-").split()


def test_12_bit_jpeg_that_no_decoder_opens_gets_one_line(tmp_path) -> None:
    data = dataset(CT, PixelData=pydicom.encaps.encapsulate([b"no"]), BitsStored=12, HighBit=11)
    data.file_meta.TransferSyntaxUID = pydicom.uid.JPEGExtended12Bit
    data.save_as(tmp_path / "a.dcm", enforce_file_format=True)
    with pytest.raises(InvalidValueError, match=r"^is compressed as 12-bit JPEG.*uncompressed DICOM$"):
        grey(tmp_path / "a.dcm")
