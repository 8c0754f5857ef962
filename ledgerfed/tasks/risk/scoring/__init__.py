"""A certified or exported model's risks on a site's cases, for their validation."""
