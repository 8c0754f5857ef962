"""Founding a federation, inviting members, and changing them between epochs."""
