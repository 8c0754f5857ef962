"""A generated export of REDCap with three events for each patient."""

import numpy as np
import pandas as pd

N = 40
EVENTS = ("baseline_arm_1", "month_3_arm_1", "month_6_arm_1")
GROUP = "redcap_data_access_group"
AGE, WEIGHT, DIED = 40.0 + np.arange(N) % 23, 60.5 + np.arange(N), np.arange(N) % 3 // 2
LABELS = {"redcap_event_name": "Event Name", GROUP: "Data Access Group", "visit_complete": "Complete?"}


def export(first="study_number"):
    """Return the age at baseline, a weight that grows by 1 at each event, and the outcome at the last."""
    events = [
        pd.DataFrame(
            {
                first: 1001 + 7 * np.arange(N),
                "redcap_event_name": event,
                GROUP: np.resize(["a", "b"], N),
                "age": AGE if at == 0 else np.nan,
                "weight": WEIGHT + at,
                "died": DIED if at == 2 else np.nan,
                "visit_complete": 2,
            }
        )
        for at, event in enumerate(EVENTS)
    ]
    return pd.concat(events).sort_values(first, kind="stable").reset_index(drop=True)


def with_labels(table):
    """Return an export as REDCap writes it with labels."""
    events = dict(zip(EVENTS, ("Baseline", "Month 3", "Month 6"), strict=True))
    table = table.assign(redcap_event_name=table["redcap_event_name"].map(events), visit_complete="Complete")
    return table.rename(columns={"study_number": "Study Number", **LABELS})
