"""Reads users' tables into series, and writes tables for them."""
