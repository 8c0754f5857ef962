"""Renders an audit and a task's results for people, as text, HTML, SVG and PDF.

Nothing here decides an audit's verdict. Read in this order:

1. `summary`: what `ledgerfed audit verify` prints.
2. `page`: the report, from `templates/`. Its first page comes from `findings`, and its sections from
   `result_sections`, `risk_sections`, `update_views`, `model_card` and `validation_bundles`.
3. `scheme_results`: the `Results` of a federation that trains a model.
4. `plot`, and `figures` and `risk_plots` on top of it: the drawings. `figure_files` makes files of them.
5. `prose` and `page_reader`: the wording of a page.
6. `pdf/` sets the page on paper, and `provenance` describes the models for programs.
"""
