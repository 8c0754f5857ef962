"""The programs behind `make bench` and the documented measurements, by subject."""
