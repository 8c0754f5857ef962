"""A data set's codebook: the names, labels, units, levels and missing codes that its custodian has confirmed.

The route of a codebook:
1. `suggestion.py` reads the rows once, and suggests an entry for each column.
2. A custodian corrects and confirms it; `entries.py` has its values, and `storage.py` keeps it.
3. Researchers draft from its listed entries, and see nothing else of the data set.
4. `matching.py` maps a study's columns by it, converting `units.py`'s. What a custodian had to choose
   besides is kept in the entries (`signed.py`).

`migration.py` makes a codebook of the mappings that release 0.2.0 has remembered.

Internal: it may change in any release.
"""
