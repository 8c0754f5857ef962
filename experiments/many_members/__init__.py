"""How many members can a federation have, and what does a round cost each of them?"""
