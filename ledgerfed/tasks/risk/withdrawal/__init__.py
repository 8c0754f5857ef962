"""Takes a patient or machine out of a risk federation."""
