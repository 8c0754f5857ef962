"""What a site learns of a study before it decides, and what its policy says to it."""
