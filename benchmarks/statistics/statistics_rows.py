"""Which real tables statistics refuse for their rows or cells, and in which repeated rows go unnoticed.

    python benchmarks/statistics/statistics_rows.py FOLDER

FOLDER is `csv` in a clone of Rdatasets (github.com/vincentarelbundock/Rdatasets). Each table is divided among
three members at random, and gets a Table 1 and a model, with the defaults. No rule was developed on these
tables. REPEATED is model-labelled, from each table's headings and first rows.
"""

from __future__ import annotations

import re
import sys
import warnings
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory

import pandas as pd

import ledgerfed as lf

TABLES = {
    "COUNT": ("affairs azcabgptca azdrg112 azpro badhealth lbw mdvis medpar"),
    "CardioDataSets": (
        "acs_patients_df aortaDiss_tbl_df cardiac_failure_df cardioRiskFactors_df heartfailure_df "
        "mriCardioVars_tbl_df patient_CAV_df radial_ivus_df"
    ),
    "DAAG": ("tinting socsupport mifem possum ais cricketer"),
    "MLDataR": ("care_home_incidents long_stayers heartdisease"),
    "NeuroDataSets": (
        "ADHD_df OASIS_cross_tbl_df OASIS_long_tbl_df SAHemorrhage_df acupuncture_df "
        "alzheimer_smoking_df brain_size_iq_df dementia_df epilepsy_RCT_tbl_df epilepsy_drug_qol_df "
        "migraine_treatment_df pediatric_glioma_tbl_df tourette_ADHD_df psych_neurocog_df "
        "aba_phenotype_data_df sleep_deprivation_tbl_df cerebellar_age_df sleep_disorder_df"
    ),
    "OncoDataSets": (
        "AIPulmonaryNodules_df CervicalCancer_df ChildCancer_df EndometrialCancer_df ICGCLiver_df "
        "PSAProstateCancer_df SkinCancerChemo_df SuspectedCancer_df BreastCancerWI_df "
        "BladderCancer_df LungNodulesDetected_df ProstateSurgery_df"
    ),
    "Stat2Data": (
        "Backpack BlueJays BrainpH CancerSurvival Contraceptives CrackerFiber Eyes FatRats "
        "Fertility FruitFlies HearingTest ICU Kids198 Leukemia LosingSleep MusicTime NCbirths Pulse "
        "Hawks Swahili VisualVerbal AudioVisual SuicideChina MedGPA Oysters"
    ),
    "carData": ("Blackmore Wong OBrienKaiserLong Davis Rossi Cowles Baumann"),
    "causaldata": ("thornton_hiv"),
    "heplots": ("Headache SocialCog NLSY Rohwer MockJury"),
    "modeldata": ("ischemic_stroke scat cat_adoption"),
    "mosaicData": ("Galton Gestation HELPrct KidsFeet Marriage"),
    "openintro": (
        "absenteeism babies bdims births14 climber_drugs evals gifted hsb2 smoking yrbss_samp "
        "lizard_run daycare_fines"
    ),
    "vcdExtra": ("Donner"),
}
REPEATED = (
    "heartfailure_df patient_CAV_df OASIS_long_tbl_df epilepsy_drug_qol_df migraine_treatment_df "
    "SkinCancerChemo_df Blackmore Wong OBrienKaiserLong tinting Contraceptives CrackerFiber "
    "HearingTest MusicTime VisualVerbal AudioVisual cerebellar_age_df BladderCancer_df evals "
    "climber_drugs daycare_fines"
)
"""The tables in which a column tells that rows are of one patient or other unit."""
FOLLOW_UP = {
    "cardiac_failure_df": ("time ~ age", "DEATH_EVENT"),
    "heartfailure_df": ("t1 ~ treatment", "event"),
    "mriCardioVars_tbl_df": ("obstime ~ age", "death"),
    "ChildCancer_df": ("SurvTime ~ X", "Status"),
    "ICGCLiver_df": ("time ~ ANLN", "status"),
    "BladderCancer_df": ("stop ~ rx", "event"),
    "Rossi": ("week ~ age", "arrest"),
    "HELPrct": ("dayslink ~ age", "linkstatus"),
    "Leukemia": ("Time ~ Age", "Status"),
    "cat_adoption": ("time ~ latitude", "event"),
}
"""These get a Cox model; any other a linear one of its most varied number."""
IDS = re.compile(r"(pt)?id|ptnum|case|subject", re.IGNORECASE)


def analyse(name: str, table: pd.DataFrame, path: Path) -> None:
    """Compute a Table 1 and a model from a file with the table; InvalidValueError: it is refused."""
    table.to_csv(path, index=False)
    numbers = [column for column in table.select_dtypes("number") if not IDS.fullmatch(column)]
    numbers.sort(key=lambda column: -table[column].nunique())
    counts = {column: table[column].value_counts() for column in table}
    groups = [column for column, rows in counts.items() if 1 < len(rows) <= 4 and rows.min() >= 10]

    study = lf.simulate_statistics(path, n_members=3)
    study.describe([*dict.fromkeys(numbers[:3] + groups[:2])])
    terms = [f'Q("{column}")' for column in dict.fromkeys([*numbers[:1], *groups, *numbers])]
    if name in FOLLOW_UP:
        study.cox(FOLLOW_UP[name][0], event=FOLLOW_UP[name][1])
    elif numbers and len(terms) > 1:
        study.glm(f"{terms[0]} ~ {terms[1]}")


def report(folder: Path, scratch: Path) -> None:
    tables = Counter[str]()
    for package, name in ((package, name) for package, names in TABLES.items() for name in names.split()):
        table = pd.read_csv(folder / package / f"{name}.csv", keep_default_na=False, na_values=[""])
        refusal = ""
        try:
            analyse(name, table.drop(columns="rownames"), scratch / "table.csv")
        except lf.InvalidValueError as error:
            refusal = str(error).partition(": ")[2].partition(";")[0]
        is_repeated = name in REPEATED.split()
        tables[f"{'repeated' if is_repeated else 'ordinary'}, {'refused' if refusal else 'taken'}"] += 1
        if is_repeated != bool(refusal):
            sys.stdout.write(f"{package}::{name}: {refusal or 'its repeated rows go unnoticed'}\n")
    sys.stdout.write(f"{dict(tables)}\n")


if __name__ == "__main__":
    warnings.simplefilter("ignore", UserWarning)
    with TemporaryDirectory() as directory:
        report(Path(sys.argv[1]), Path(directory))
