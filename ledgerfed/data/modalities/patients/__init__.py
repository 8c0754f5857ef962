"""Finds which rows of a table belong to one patient or machine, and counts patients."""
