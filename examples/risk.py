"""Predict each patient's two-year risk of death or a liver transplant from three modalities.

The data ships with the package: 312 patients of the Mayo Clinic's trial in primary biliary cirrhosis.
They were treated at one hospital, and are dealt out at random to eight made-up clinics.
"""

import ledgerfed as lf

outcomes, modalities = lf.load_liver()  # an outcome for each visit; the tables labs, signs and patients

# Updates are hidden by secure aggregation, as in a study; fed.notes lists what changed the result.
fed = lf.simulate_risk(outcomes, modalities=modalities, member_col="clinic")

strongest = fed.coefficients().nlargest(5, "odds_ratio")
print("The five largest odds ratios, for a rise of the feature by `per`, with confidence intervals:")
print(
    strongest[["modality", "feature", "per", "odds_ratio", "lower", "upper"]].round(2).to_string(index=False)
)

visits = outcomes.loc[outcomes["unique_id"] == "P004", ["unique_id", "ds", "clinic"]]
risks = fed.predict(visits)
print("\nOne patient's risk at each visit; ds counts the days since enrolment:")
print(risks.filter(regex="^(ds|risk)").round(2).to_string(index=False))

scores = fed.compare().groupby("model")[["auroc", "log_loss"]].mean()
print("\nLocal, federated and centralized models on held-out patients, as means over the clinics:")
print(scores.round(3))
