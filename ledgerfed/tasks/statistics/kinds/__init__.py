"""How each kind of analysis is planned, answered by a site, and checked there.

Read `kind` for what a row has, `table` for the rows, and then the module of a kind. Each module goes in the
order of a row: the plan, its words, a site's answers, and the checks of a result.
"""
