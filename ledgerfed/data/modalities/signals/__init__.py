"""The encoder of sound, vibration and biosignals, and the readers of their files."""
