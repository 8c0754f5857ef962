"""The programs behind the documented measurements, by subject."""
