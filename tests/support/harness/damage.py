"""What a failing disk does to a file."""

import random
from pathlib import Path

DAMAGES = ("zeroed", "truncated", "emptied", "garbage")


def damage(path: Path, how: str) -> None:
    data = path.read_bytes()
    half, quarter = len(data) // 2, len(data) // 4
    garbage = data[:half] + random.Random(0).randbytes(quarter) + data[half + quarter :]
    damaged = {"zeroed": bytes(len(data)), "truncated": data[:half], "emptied": b"", "garbage": garbage}
    path.write_bytes(damaged[how])
