"""The part of `datasets.utils.logging` that Flower's examples import."""


def disable_progress_bar():
    """Do nothing: the stand-in shows none."""
