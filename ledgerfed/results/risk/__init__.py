"""The figures and notes of a risk model.

Read `figures` first, which collects what the dashboard, the API and the audit report show. Then:

1. The model: `heading`, `odds_ratios`, `estimable`, `feature_words`.
2. Its quality, as members report it: `reported`.
3. Its training: `newton_steps`, `step_scores`, `descent_progress`, `privacy_loss`.
4. What the defences against bad updates did to it: `defences`, `defence_notes`, `counted_cases`.

Main terms, by the module that defines them:
- `protocol.risk.basis`: basis, operating point, regime.
- `protocol.risk.rule`: rule.
- `counted_cases`: case.
- `odds_ratios`: design effect.
- `feature_words`: flag, plain form.
- `reported`: summary.
- `step_scores`: usual and full weight, level, spread.
- `descent_progress`: fit by descent.
- `defences`: defence, mask, cut, mark.
"""
