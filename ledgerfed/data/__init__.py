"""A member's private data: tables, series and modalities, the regression on them, and float metrics."""
