"""The images of handwritten digits that the benchmarks of networks read."""
