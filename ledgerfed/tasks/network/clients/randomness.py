"""PyTorch's global generators while a client runs: repeatable from a seed, or secret.

Rules:
- a secret generator gets its whole state from the operating system. `torch.manual_seed` would not do: on the
  CPU it keeps 32 bits of a seed, and a partner could try them all;
- afterwards the CPU's generator is as the caller left it, and no accelerator's follows from a known seed.

A worker imports this under the member's interpreter, with or without PyTorch.
"""

from __future__ import annotations

import secrets
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any, Final

import numpy as np

from ledgerfed.errors import FitError

ON_NODE: Final = threading.Event()
"""Set in the worker of a real node, whose updates other members read."""
_WORDS: Final = 624
_TWISTER: Final = slice(24, 24 + 8 * _WORDS)
"""Where `torch.get_rng_state()` has the Mersenne Twister's words, each in eight bytes."""


@contextmanager
def drawing_from(seed: Sequence[int] | None) -> Iterator[None]:
    """Let PyTorch draw from these numbers or, with None, from a new secret.

    Raises:
        FitError: the generator of this PyTorch cannot be given a secret state.
    """
    import torch

    with torch.random.fork_rng(devices=[]):
        try:
            if seed is None:
                _make_secret(torch)
            else:
                torch.manual_seed(int(np.random.SeedSequence(seed).generate_state(1)[0]))
            yield
        finally:
            torch.manual_seed(secrets.randbits(64))  # for accelerators, which are not forked


def _make_secret(torch: Any) -> None:
    seed = secrets.randbits(64)
    state = torch.manual_seed(seed).get_state()
    words = state.numpy()[_TWISTER].view(np.uint64)
    if len(words) != _WORDS or int(words[0]) != seed % 2**32:
        raise FitError(
            f"PyTorch {torch.__version__} has an unknown random generator, which cannot be given a secret "
            "state; install PyTorch 2.16, or a newer ledgerfed"
        )
    words[:] = np.frombuffer(secrets.token_bytes(4 * _WORDS), np.uint32)
    torch.set_rng_state(state)
