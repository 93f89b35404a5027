"""Named random streams, so that an extra draw in one place does not change the numbers drawn elsewhere.

`stream(7, "latency", "m1", "w2")` gives the same sequence in every process, because CPython hashes a string seed with
SHA-512 and not with the process's hash seed.
"""

from random import Random


def stream(seed: int, *names: str) -> Random:
    """Return a new generator that depends only on the seed and the names."""
    return Random("/".join((str(seed), *names)))
