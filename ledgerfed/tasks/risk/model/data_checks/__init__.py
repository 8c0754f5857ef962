"""Finds what spoils a risk model without any error, such as other units or a leaked outcome."""
