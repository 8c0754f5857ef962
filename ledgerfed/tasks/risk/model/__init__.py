"""Risk models: ridge logistic regression and discrete-time hazards, fitted by federated Newton steps.

Read in this order. Groups 3 to 6 decide what leaves a member, so a slip there discloses its subjects.

1. From a member's files to its cases.
   - The path: `data`, `one_table`, `event_tables`, `withdrawn_cases`, `units`, `cohort`.
   - Its settings: `own_settings`, `clipping_limit`.
   - Its checks: `checks`, `role_checks`, `follow_up_leakage`, `other_units`, `conversions`,
     `confirmed_units`, `site_differences`.
2. The model.
   - Its mathematics: `likelihood`, `baseline`, `imputation`, `shared_model`.
   - How the founder chooses its columns: `options`, `founding`, `offers`, `kept_columns`, `default_window`,
     `default_indicators`, `code_bounds`.
   - Effects that depend on a regime: `regime`, `operating_points`, `products`, `product_scores`.
   - Interactions: `boosted_rules`, `rule_columns`.
3. Which cases and values may stand behind an open update: `disclosure`, `case_hashes`, `holding_back`,
   `row_identity`, `masking`, `rare_cases`, `refit`.
4. An open update: `task`, `newton`, `column_marks`, `ridge`, `trust`.
5. Secure aggregation: `sum_choice` picks the task, and `totals` gives the shared units.
   - A fit in one pass: `sum_task`.
   - A fit by descent: `descent_task`, `fit_patients`, `gradients`, `sketch`.
6. Differential privacy: `noise_task`, `noise`.
7. What a member makes of the certified model.
   - Its local and its personal model: `model_kinds`, `local`, `personal`, `own_weight`, `own_information`.
   - How well they do: `validation`, `measuring`, `certified_risks`, `time_alone`.
   - How far its cases count: `case_table`, `own_defences`.
   - Predictions: `predict`, `reasons`, `since_entry`, `export`.
   - Doubts about a prediction: `doubtful_values`, `overlap`, `needed_history`, `short_history`.
"""
