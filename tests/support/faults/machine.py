"""What faults need of the machine: namespaces, small disks, dropped packets and shifted clocks (Linux).

Rules:
- disks are mounted and packets dropped only after `isolate`, in namespaces that end with the run. No
  interface there leads outside;
- a clock is shifted for one site's processes, never for the machine.
"""

from __future__ import annotations

import ctypes
import errno
import os
import struct
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

DISK_MEGABYTES = 200
CLOCK_VARIABLE = "SITE_CLOCK"
"""Names the file with a site's shift; `clock.c` reads it."""
_CLONE_NEWNS, _CLONE_NEWNET = 0x20000, 0x40000000  # unshare(2)
_is_isolated = False


def isolate() -> None:
    """Give this process, which has one thread, and its later children a network and mounts of their own."""
    global _is_isolated
    if ctypes.CDLL(None, use_errno=True).unshare(_CLONE_NEWNS | _CLONE_NEWNET):
        raise OSError(
            ctypes.get_errno(), "full disks, packet faults and validators need namespaces; run this as root"
        )
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    # With loopback's own packets of 64 kB, a loss of some per cent would hardly ever strike.
    subprocess.run(["ip", "link", "set", "lo", "up", "mtu", "1500", "gso_max_size", "1500"], check=True)
    _is_isolated = True


def require_isolated() -> None:
    assert _is_isolated, "disks, networks and packets are changed only in the run's own namespaces"


def enter_network(namespace: Path | str) -> None:
    """Move this thread, and what it starts later, into the network namespace that is kept at a file."""
    with open(namespace) as file:
        if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), _CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), f"cannot enter the network of {namespace}")


@contextmanager
def small_disk(folder: Path) -> Iterator[None]:
    """Put an empty folder on a disk of its own; afterwards its files are on the usual disk."""
    require_isolated()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_MEGABYTES}m", "tmpfs", folder], check=True)
    try:
        yield
    finally:
        kept = folder.with_suffix(".kept")
        copy_folder(folder, kept)
        subprocess.run(["umount", "--lazy", folder], check=True)
        kept.replace(folder)


def fill_disk(ballast: Path) -> None:
    """Write a file until its small disk has no room left."""
    assert ballast.parent.is_mount(), f"{ballast} is on no disk of its own"
    with ballast.open("wb", buffering=0) as file:
        try:
            while True:
                file.write(bytes(1 << 20))
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise


def copy_folder(source: Path, target: Path) -> None:
    """Copy a folder with its rights, sockets and pipes, which `shutil` refuses."""
    subprocess.run(["cp", "--archive", "--no-target-directory", source, target], check=True)


@contextmanager
def dropped_packets(*matches: str, nft: Sequence[str] = ("nft",)) -> Iterator[None]:
    """Drop the packets that any of these nftables expressions matches, where the command `nft` runs."""
    require_isolated()
    rules = "".join(f"{match} drop\n" for match in matches)
    table = f"table ip faults {{\nchain arriving {{\ntype filter hook input priority 0\n{rules}}}\n}}\n"
    subprocess.run([*nft, "--file", "-"], input=table, text=True, check=True)
    try:
        yield
    finally:
        subprocess.run([*nft, "delete", "table", "ip", "faults"], check=True)


def build_clock_library(folder: Path) -> Path:
    """Compile `clock.c`, and return the library for LD_PRELOAD."""
    library = folder / "clock.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("clock.c")], check=True)
    return library


def shift_clock(file: Path, seconds: int) -> None:
    """Let the processes that follow a clock's file be so many seconds ahead."""
    file.touch()
    with file.open("r+b") as clock:  # in place: they have mapped it
        clock.write(struct.pack("q", seconds))


def follow_clock_file() -> None:
    """In a forked process, take the clock of the site that its environment names."""
    ctypes.CDLL(os.environ["LD_PRELOAD"]).follow_clock_file()
