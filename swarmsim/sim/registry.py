"""The registry that all nodes and clients ask for images. What nobody says of it is assumed: it has every image.

An image is pushed before the run and may be pushed anew: its name is then that of another version. Versions are told
apart by their digests, made from the image's name and how often it was pushed. The old ones stay there under theirs.

Where a run says nothing of the registry, nothing about an image can change, and digests would make no difference: it
has none then.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from hashlib import sha256
from random import Random
from typing import NamedTuple

from ..api.specs import Platform, Times
from ..api.values import Micros

#: Of an image: the platforms that it is made for, none: for all; None: no registry has it.
Images = Mapping[str, tuple[Platform, ...] | None]


#: An engine gives up after this long (moby registry/auth.go `PingV2Registry`).
PATIENCE: Micros = 15_000_000
#: How long it takes until a pull is denied.
DENIED_AFTER: Micros = 500_000


@dataclass(eq=False)
class Trouble:
    """Nodes for which the registry is slow by so much, or unreachable (None)."""

    nodes: frozenset[str]
    by: Times | None
    dice: Random
    hits: int = 0  # how often it made a difference


@dataclass(eq=False)
class Expiry:
    """Nodes whose pulls are denied if the service's credentials were sent before `at`. `cause`: the fault's event."""

    nodes: frozenset[str]
    at: Micros
    cause: int
    hits: int = 0  # how often it made a difference


class Denial(NamedTuple):
    """Why a pull is denied, and the event that is responsible (0: none)."""

    why: str
    cause: int = 0


class Registry:
    """By the image's name as the client sends it: with its tag, without `docker.io/library`."""

    def __init__(self, images: Images | None = None, digests: bool = False, private: Iterable[str] = ()) -> None:
        self.images = dict(images or {})
        self.digests = digests
        self.private = tuple(private)
        self.troubles: list[Trouble] = []
        self.expiries: list[Expiry] = []
        self._pushed: Counter[str] = Counter()
        self._copied: dict[str, str] = {}  # the digests of tags that a host has pushed

    def has(self, image: str) -> bool:
        return self._known(image) is not None

    def platforms(self, image: str) -> tuple[Platform, ...]:
        return self._known(image) or ()

    def _known(self, image: str) -> tuple[Platform, ...] | None:
        """A name with a digest is the one that it has without, unless something is said of that very version."""
        return self.images.get(image, self.images.get(image.partition("@")[0], ()))

    def digest(self, image: str) -> str:
        """Of the version that the name means now; "" where it has none."""
        name, _, written = image.partition("@")
        if not self.digests or not self.has(image):
            return ""
        return (
            written or self._copied.get(name) or f"sha256:{sha256(f'{name} {self._pushed[name]}'.encode()).hexdigest()}"
        )

    def push(self, image: str, platforms: tuple[Platform, ...] = (), digest: str = "") -> str:
        """From now on the name means `digest`, or a new one, which is returned. By default the platforms stay."""
        self._copied[image] = digest
        self._pushed[image] += 1
        self.images[image] = platforms or self.platforms(image)
        return self.digest(image)

    def reaches(self, node: str) -> bool:
        blocking = [trouble for trouble in self.troubles if node in trouble.nodes and trouble.by is None]
        for trouble in blocking:
            trouble.hits += 1
        return not blocking

    def denies(self, node: str, image: str, credentials: Micros | None) -> Denial | None:
        """`credentials`: when they were sent. If no image is declared private, credentials expire for all images."""
        private = any(is_within(image, prefix) for prefix in self.private)
        if private and credentials is None:
            return Denial("no credentials")
        for expiry in self.expiries if private or not self.private else ():
            if node in expiry.nodes and (credentials is None or credentials <= expiry.at):
                expiry.hits += 1
                return Denial("expired credentials", expiry.cause)
        return None

    def slower(self, node: str) -> Micros:
        """How much longer a pull takes that this node begins now."""
        extra = 0
        for trouble in self.troubles:
            if trouble.by and node in trouble.nodes:
                trouble.hits += 1
                extra += trouble.dice.randint(*trouble.by)
        return extra


def repository(image: str) -> str:
    """Its name without tag and digest; a colon before the last slash is a port's."""
    folder, slash, last = image.partition("@")[0].rpartition("/")
    return f"{folder}{slash}{last.partition(':')[0]}"


def is_within(image: str, prefix: str) -> bool:
    """Is `prefix` the image, its repository, or a registry or namespace that holds it?"""
    return prefix in (image.partition("@")[0], repository(image)) or image.startswith(f"{prefix}/")


def kept_as(image: str) -> str:
    """The name by which an engine keeps an image: where it has a digest, the tag says nothing (`docker images`)."""
    _, at, digest = image.partition("@")
    return f"{repository(image)}@{digest}" if at else image
