"""The encoders of tables: attributes, windows of measurements, autoregressions and events."""
