"""Byzantine members in a federation with the default gates: `ledgerfed evaluate --attacks`.

`coefficients`, `claims`, `free_riding`, `poisoning` and `timing` make updates, `scores` makes score vectors,
and `catalogue` lists them with their strengths. `hostile` plays rounds with them, on the federations of
`scenarios`. `trials` measures what each attack costs, and `report` runs all trials and writes the results.
The two attackers that the demonstration shows are in `ledgerfed.tasks.forecast.simulation.attacks`.
"""
