"""From a member's series to its forecasting update, and from other members' updates to their scores.

`reading` and `modalities` turn a member's files into series, and `local` prepares each one as regression
rows. What follows depends on the privacy mode:

- with open updates, `update` and `discount` make the update of one series, `series_sum` chooses those that
  the member adds up, and `scoring` is the validator's side. `task` joins them for a simulation;
- under secure aggregation, `batches` cuts out rows that were in no earlier sum, `sums` makes their bounded
  update, and `public_start` fits the model from which the first sum starts.
"""
