"""The gates V7 and V8 for scores of a plain loss, which cannot tell another event rate from wrong labels.

They replay the rounds of rules 6 to 9, and serve clients that return no refitted loss.
"""
