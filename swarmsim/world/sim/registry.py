"""The image registry that all nodes and clients use. It has every image, unless the scenario says otherwise.

Each image is pushed before the run. Pushing it again moves its name to a new version, and old versions stay available
by digest. A digest is derived from the image's name and the number of pushes.

If a scenario does not mention the registry, images cannot change, and digests are left out.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from hashlib import sha256
from random import Random
from typing import NamedTuple

from swarmsim.api.records import dataclass
from swarmsim.api.specs import DurationRange, Platform
from swarmsim.api.values import Micros

#: Image -> the platforms that it is built for. An empty tuple means all platforms, and None a missing image.
Images = Mapping[str, tuple[Platform, ...] | None]


#: An engine gives up on an unreachable registry after this long (moby registry/auth.go `PingV2Registry`).
REGISTRY_TIMEOUT: Micros = 15_000_000
#: The time that a denied pull takes.
DENIAL_DELAY: Micros = 500_000
DENIED = "denied: requested access to the resource is denied"


@dataclass(eq=False)
class PullFault:
    """An active fault that slows the pulls of `nodes` by `by`, or makes the registry unreachable if `by` is None."""

    nodes: frozenset[str]
    by: DurationRange | None
    rng: Random
    effect_count: int = 0  # the number of requests affected


@dataclass(eq=False)
class CredentialExpiry:
    """An active fault that denies the pulls of `nodes` if the service's credentials were sent before `at`."""

    nodes: frozenset[str]
    at: Micros
    cause: int  # the seq of the fault's event
    effect_count: int = 0  # the number of requests affected


class Denial(NamedTuple):
    """The reason why a pull is denied, and the seq of the event that caused it, or 0."""

    reason: str
    cause: int = 0


class PullErrors(NamedTuple):
    """The message for each way in which the pull of an image fails (moby daemon/internal/distribution/errors.go)."""

    unreachable: str
    denied: str
    missing: str


def pull_errors(image: str) -> PullErrors:
    reason = "repository does not exist or may require 'docker login'"
    return PullErrors(
        unreachable=f"the registry of {image} cannot be reached: timeout while waiting for connection",
        denied=f"pull access denied for {repository(image)}, {reason}: {DENIED}",
        missing=f"manifest for {image} not found: manifest unknown: manifest unknown",
    )


class Registry:
    """The registry. Image names are in the form that the client sends: with a tag, without `docker.io/library`."""

    def __init__(self, images: Images | None = None, digests: bool = False, private: Iterable[str] = ()) -> None:
        self.images = dict(images or {})
        self.digests = digests
        self.private = tuple(private)
        self.faults: list[PullFault] = []
        self.expiries: list[CredentialExpiry] = []
        self._push_counts: Counter[str] = Counter()
        self._pushed_digests: dict[str, str] = {}  # the digests of tags that a host has pushed

    def has(self, image: str) -> bool:
        return self._lookup(image) is not None

    def platforms(self, image: str) -> tuple[Platform, ...]:
        return self._lookup(image) or ()

    def _lookup(self, image: str) -> tuple[Platform, ...] | None:
        """Look up an image's platforms. A name with a digest falls back to the entry for the name without it."""
        return self.images.get(image, self.images.get(image.partition("@")[0], ()))

    def digest(self, image: str) -> str:
        """Return the digest that the name currently refers to, or "" if there is none."""
        name, _, explicit_digest = image.partition("@")
        if not self.digests or not self.has(image):
            return ""
        version = f"{name} {self._push_counts[name]}".encode()
        return explicit_digest or self._pushed_digests.get(name) or f"sha256:{sha256(version).hexdigest()}"

    def push(self, image: str, platforms: tuple[Platform, ...] = (), digest: str = "") -> str:
        """Point the name at `digest` or at a new version, and return its digest. Platforms are kept by default."""
        self._pushed_digests[image] = digest
        self._push_counts[image] += 1
        self.images[image] = platforms or self.platforms(image)
        return self.digest(image)

    def is_reachable_from(self, node: str) -> bool:
        blocking = [fault for fault in self.faults if node in fault.nodes and fault.by is None]
        for fault in blocking:
            fault.effect_count += 1
        return not blocking

    def denial(self, node: str, image: str, credentials_at: Micros | None) -> Denial | None:
        """Return the reason to deny a pull, or None. `credentials_at` is the time at which credentials were sent.

        If no image is declared private, credentials expire for all images.
        """
        if credentials_at is None and self._is_private(image):
            return Denial("no credentials")
        if expiry := self._expiry(node, image, credentials_at):
            expiry.effect_count += 1
            return Denial("expired credentials", expiry.cause)
        return None

    def would_serve(self, node: str, image: str, credentials_at: Micros | None) -> bool:
        """Return whether a pull would succeed now. This does not count as a request."""
        is_unreachable = any(node in fault.nodes and fault.by is None for fault in self.faults)
        is_denied = (credentials_at is None and self._is_private(image)) or self._expiry(node, image, credentials_at)
        return self.has(image) and not is_unreachable and not is_denied

    def _is_private(self, image: str) -> bool:
        return any(is_within(image, prefix) for prefix in self.private)

    def _expiry(self, node: str, image: str, credentials_at: Micros | None) -> CredentialExpiry | None:
        if self.private and not self._is_private(image):
            return None
        for expiry in self.expiries:
            if node in expiry.nodes and (credentials_at is None or credentials_at <= expiry.at):
                return expiry
        return None

    def draw_extra_delay(self, node: str) -> Micros:
        """Draw the extra time that faults add to a pull that this node starts now."""
        extra = 0
        for fault in self.faults:
            if fault.by and node in fault.nodes:
                fault.effect_count += 1
                extra += fault.rng.randint(*fault.by)
        return extra


def repository(image: str) -> str:
    """Return the image's name without tag and digest. A colon before the last slash belongs to a port."""
    folder, slash, last = image.partition("@")[0].rpartition("/")
    return f"{folder}{slash}{last.partition(':')[0]}"


def is_within(image: str, prefix: str) -> bool:
    """Return whether `prefix` is the image, its repository, or a registry or namespace that contains it."""
    return prefix in (image.partition("@")[0], repository(image)) or image.startswith(f"{prefix}/")


def stored_name(image: str) -> str:
    """Return the name under which an engine stores an image. A digest replaces the tag, as in `docker images`."""
    _, at, digest = image.partition("@")
    return f"{repository(image)}@{digest}" if at else image
