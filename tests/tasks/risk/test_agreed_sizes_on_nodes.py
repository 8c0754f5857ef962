"""Clinics on real nodes state their sizes. One outgrows its size and gets a new one, and one joins late."""

import pytest
from support.harness.command_line import run_in_shell, until_said, waiting_for_nodes
from support.histories.second_verifier import verify_bundle
from support.risk.risk_sites import sites

import ledgerfed as lf

SECONDS = 900
pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(SECONDS + 300)]

STUDY = f"""
ledgerfed init --consortium --name clinics --members 3
sed -i.bak 's/^member = .*/member = "a"/' federation.toml
ledgerfed up --dir a &
for n in b c; do line=$(ledgerfed invite $n --dir a); $line --dir $n & done
ledgerfed approve b c --yes --dir a
ledgerfed study propose risk a.csv --task risk --modality labs=labs.csv --purpose Triage --dir a
ledgerfed study approve risk c.csv --modality labs=labs.csv --yes --dir c
cp c-grown.csv c.csv
ledgerfed study approve risk b.csv --modality labs=labs.csv --yes --dir b
{until_said("step 16 of 16", 3, 3)}
ledgerfed study show risk --dir b
for n in a b c; do ledgerfed config propose --size c=512 --study risk --dir $n; done
{until_said("step 16 of 16", 6, 3)}
ledgerfed status --study risk --dir b
ledgerfed audit export --dir a -o bundle.zip
"""
LATE = f"""
ledgerfed init a.csv --task risk --modality labs=labs.csv --privacy secure-sum --members 3
sed -i.bak 's/^member = .*/member = "a"/' federation.toml
ledgerfed up --dir a &
join() {{
  invitation=$(ledgerfed invite $1 --dir a | cut -d' ' -f3)
  ledgerfed join $invitation $1.csv --modality labs=labs.csv --dir $1 &
}}
for n in b c; do join $n; done
ledgerfed approve b c --yes --dir a
{until_said("step 16 of 16", 3, 3)}
join d
ledgerfed approve d --yes --dir a
{until_said("admit d with.*ledgerfed approve", 2, 4)}
for n in b c; do ledgerfed approve d --yes --dir $n; done
{until_said("step 16 of 16", 8, 4)}
ledgerfed config show --dir b
ledgerfed audit export --dir a -o bundle.zip
"""


def run(script, folder):
    """Run the commands on four clinics' files, and return all that they print."""
    outcomes, modalities = sites(4, 200)
    modalities["labs"].to_csv(folder / "labs.csv", index=False)
    files = {"a": ("s0", 200), "b": ("s1", 150), "c": ("s2", 40), "c-grown": ("s2", 200), "d": ("s3", 80)}
    for name, (site, cases) in files.items():
        rows = outcomes.loc[outcomes.site == site, ["unique_id", "y"]]
        rows[:cases].to_csv(folder / f"{name}.csv", index=False)
    ended = run_in_shell(f"exec >> said 2>&1\nexport no_proxy=127.0.0.1\n{script}", folder, SECONDS)
    said = (folder / "said").read_text("utf-8")
    assert ended.code == 0, said
    assert verify_bundle(folder / "bundle.zip").passed
    return said


def declared_cases(home):
    return [manifest.sums.descent.cases for manifest in lf.open(home).manifests() if manifest.fit]


def test_a_site_that_outgrows_its_approved_size_is_told_and_counts_fully_after_a_vote(tmp_path):
    said = run(waiting_for_nodes(STUDY, 3), tmp_path)
    assert "you state the size 64," in said
    assert "c has 200 cases, and its agreed size allows 64" in said
    assert "ledgerfed config propose --size c=512" in said
    assert "a 512; b 256; c 512" in said
    assert declared_cases(tmp_path / "a/studies/risk") == [(200, 150, 64), (200, 150, 200)]


def test_a_late_member_is_admitted_with_the_size_that_it_states(tmp_path):
    said = run(LATE, tmp_path)
    assert "c states the size 64" in said
    assert "d gets the size 128" in said
    assert "a 512; b 256; c 64; d 128" in said
    assert declared_cases(tmp_path / "a") == [(200, 150, 40), (200, 150, 40, 80)]
