"""The scheme `information`: updates are the sufficient statistics of a regression on lags."""
