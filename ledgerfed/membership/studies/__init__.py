"""The studies of a consortium: who has proposed and answered what, and the configuration that follows."""
