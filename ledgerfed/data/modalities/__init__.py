"""Modalities: tables, recordings and images with their own clocks, and the encoders that make features.

1. `reading/` opens a table, `patients/` finds whose rows it has, and `cases/` makes the cases with outcomes.
2. `encode.py` settles how a modality is encoded, with an encoder (`encoder.py`) from `registry.py`.
3. The built-in encoders are in `table_encoders/`, `signals/` and `imaging/`.
"""
