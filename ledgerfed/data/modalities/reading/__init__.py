"""Opens a modality's table, and reads its ids, times and columns as the member's settings say."""
