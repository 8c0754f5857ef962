"""How names and numbers are shown to people: the same in the terminal, in files, in plots and on pages."""
