"""Two nodes certify one model on generated sound and images, each of which shows one of two faults."""

import queue
import threading
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pandas as pd
import pytest
import soundfile
from PIL import Image
from support.harness.node_processes import called
from support.harness.waiting import PATIENCE
from support.histories.second_verifier import refusal
from support.risk.image_networks import generated_weights, write_network

import ledgerfed as lf
from ledgerfed.data.metrics import auroc

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]
FAULTS = np.tile(["none", "none", "sound", "photo"], 30)


def machines(folder, seed):
    """Write outcomes, and folders of files named by id. A fault is a falling tone, or a red stain."""
    rng, places = np.random.default_rng(seed), {name: folder / name for name in ("sound", "photo")}
    ids = [f"m{seed}-{k}" for k in range(len(FAULTS))]
    for place in places.values():
        place.mkdir(parents=True)
    for unit, fault in zip(ids, FAULTS, strict=True):
        tone = np.sin(np.cumsum(np.linspace(0.3, rng.uniform(1.5, 2), 2400))) / 2 + rng.normal(0, 0.05, 2400)
        tone *= np.hamming(len(tone))
        soundfile.write(places["sound"] / f"{unit}.wav", tone[::-1] if fault == "sound" else tone, 8000)
        pixels = rng.integers(112, 118, (32, 32, 3), np.uint8)
        if fault == "photo":
            pixels[6:26, 6:26] = 220, 30, 30
        Image.fromarray(pixels).save(places["photo"] / f"{unit}.png")
    pd.DataFrame({"unique_id": ids, "y": (FAULTS != "none") * 1}).to_csv(folder / "outcomes.csv", index=False)
    return folder / "outcomes.csv", places


def test_sound_and_images_train_together_and_both_verifiers_replay_it(tmp_path):
    network = write_network(tmp_path / "network", "resnet18", generated_weights("resnet18"))
    north, south, new = (machines(tmp_path / f"files{seed}", seed) for seed in range(3))
    file, stop, events = tmp_path / "federation.toml", threading.Event(), queue.SimpleQueue()
    sound, photo = {"sound": north[1]["sound"]}, north[1]["photo"]
    lf.init(north[0], task="risk", modalities=sound, file=file, members=2, privacy="open", publish_units=True)
    with file.open("a") as settings:
        settings.write(f"\n[modalities.photo]\ndata = '{photo}'\nnetwork = '{network}'\nwidth = 6\n")
    own, run = {"file": file, "directory": tmp_path / "north"}, {"rounds": 3, "poll": 0.2, "stop": stop}
    partner = {"modalities": south[1], "directory": tmp_path / "south", "on_event": events.put}
    with ThreadPoolExecutor(2) as pool:
        try:
            nodes = [pool.submit(lf.up, **own, **run)]
            nodes.append(pool.submit(lf.join, lf.invite("south", **own), south[0], **partner, **run))
            while (event := events.get(timeout=PATIENCE)).name != "key":
                pass
            lf.approve("south", event.fields["key"], **own)
            for node in nodes:
                node.result(PATIENCE)
        finally:
            stop.set()
    member, bundle = lf.open(tmp_path / "south"), tmp_path / "bundle.zip"
    assert [verdict.admitted for verdict in member.manifests()[-1].verdicts] == [True, True]
    risk = member.predict(pd.read_csv(new[0])[["unique_id"]], new[1]).risk.to_numpy()
    for fault in new[1]:
        compared = np.isin(FAULTS, ["none", fault])
        assert auroc((FAULTS[compared] == fault) * 1, risk[compared]) > 0.95, fault
    assert called("audit", "export", "-o", str(bundle), "--dir", str(tmp_path / "south")).code == 0
    assert lf.verify_bundle(bundle).failure is None
    assert refusal(bundle) is None
