"""Proposes and answers studies, exchanges their signed documents, and deploys their contracts."""
