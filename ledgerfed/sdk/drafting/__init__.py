"""Drafts a study from choices in lists, and shows a draft in words and on generated rows.

The route of a draft:
1. `opening.py` gives the `choices.py` of a new draft, of one to edit, or of an earlier study. A plan is
   read by `plan_reading.py`.
2. A form asks the `questions.py` of each analysis about the `columns.py` of a codebook; `changes.py` adds and
   removes its parts.
3. `sending.py` makes the draft. `plan_writing.py` and `analysis_writing.py` spell a plan, with `formulas.py`,
   `events.py` and `conditions.py`; `plan_faults.py` finds the field of each mistake. Risks and forecasts have
   `task_questions.py` and `task_settings.py`.
4. `plan_words.py` and `preview.py` show what the draft would do.

No row of a data set is read in this package.
"""
