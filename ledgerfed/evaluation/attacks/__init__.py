"""What hostile nodes send and say, one idea a file; strengths are parameters.

`coefficients`, `claims`, `free_riding`, `poisoning` and `timing` make updates, `scores` makes score vectors.
The two attackers that the demonstration shows are in `ledgerfed.simulation.attacks`.
"""
