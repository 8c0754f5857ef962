"""The documents of a risk federation.

Read them in the order of a fit: `basis` and `rule` fix the columns, `newton` and `column_mark` make an
update, and `score_inputs` is what its score follows from. `descent` is the state of a fit by gradients.
"""
