"""A data set's codebook: the names, labels, units, levels and missing codes that its custodian has confirmed.

The route of a codebook:
1. `survey.py` reads the rows once, and `suggestion.py` suggests an entry for each column. It counts
   `patients.py`, and not rows.
2. A custodian corrects and confirms the `entries.py`; `confirmation.py` checks them, `storage.py` keeps them.
3. Researchers draft from its listed entries, and see nothing else of the data set.
4. `matching.py` maps a study's columns by it, and converts the `units.py` that it knows.
   `series.py` does so for forecasts, and `events.py` names a risk study's event. Whatever the task,
   `sdk/listed_columns.py` then lets it read the listed columns alone.
5. `signatures.py` keeps what a custodian had to choose besides, as the entries' `aliases.py`.

`migration.py` makes a codebook of the mappings that release 0.2.0 has remembered.
"""
