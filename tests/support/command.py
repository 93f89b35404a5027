"""The result of the `command` fixture, with which a test runs `swarmsim` in its own process."""

from collections.abc import Callable
from typing import NamedTuple


class Ran(NamedTuple):
    code: int
    out: str
    err: str

    @property
    def text(self) -> str:
        """Both streams, without line breaks."""
        return " ".join(f"{self.out} {self.err}".split())


Command = Callable[[str], Ran]
