"""The part of `datasets.utils` that Flower's examples import."""
