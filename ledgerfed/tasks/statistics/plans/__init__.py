"""Makes a plan from what a person writes.

Read in this order:
1. `plan_file.py` holds the TOML as it is written, and `planning.py` makes the plan of it. A site repeats that
   with `planning.require_derivable` before it answers;
2. the columns: `variables.py` reads the codebook, and `derived_columns.py` the columns with an expression.
   `data/tables/conditions/` evaluates those and the filters;
3. a regression: `formula.py` parses it, `terms.py` expands it into columns, `design.py` adds the guards
   (`../guards.py`) and builds a site's matrix, and `planned_fits.py` adds methods, offset and weights;
4. a validation: `planned_validation.py`, and `model_plan.py` for that of a certified risk model;
5. the way back, from a plan to what a person would write: `entries.py` and `successor.py`.
"""
