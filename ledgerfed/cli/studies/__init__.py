"""The commands for a consortium's studies, and for a site's set-up.

Read in this order:

1. `study` proposes and answers studies, `text` lists them, and `option` gives other commands `--study`.
2. What follows a study: `release`, `validate`, `cross_site`, `linked`, `withdraw`.
3. A site's set-up: `policy`, and `site` with `site_check`, `site_findings` and `site_record`.
"""
