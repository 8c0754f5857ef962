"""What a site's people do in a browser: sign in, draft and approve.

Read in this order:

1. Signing in: `sign_ins`, `oidc`, `claims`, `provider_check`.
2. Reading studies: `study_directory`, `present_studies`, `study_apps`, `study_metrics`.
3. Drafting one: `form_desk`, `draft_desk`.
4. Approving it: `site_desk`.

The modules whose names end in `_schemas` have the requests and answers.
"""
