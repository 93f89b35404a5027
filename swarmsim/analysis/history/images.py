"""Tracks versions of an image that share a name: which services got a new digest, and which digest each task runs."""

from typing import NamedTuple

from swarmsim.trace.events import ServiceChanged, TagFollowed
from swarmsim.trace.recorder import Trace


class DigestChange(NamedTuple):
    """A change of a service's image digest under the same image name. `before` or `after` is "" for no digest."""

    service: str
    image: str
    before: str
    after: str


class ImageHistory(NamedTuple):
    digest_changes: dict[int, list[DigestChange]]  # by the seq of the change's root cause
    resolved_tags: dict[str, TagFollowed]  # task -> what its tag resolved to, if its spec had no digest


def read_images(trace: Trace, roots: list[int]) -> ImageHistory:
    digest_changes: dict[int, list[DigestChange]] = {}
    images: dict[str, tuple[str, str]] = {}
    for recorded in trace.of(ServiceChanged):
        e: ServiceChanged = recorded.event
        name, _, digest = e.image.partition("@")
        previous = images.get(e.service)
        images[e.service] = (name, digest)
        if previous is None:
            continue
        old_name, old_digest = previous
        if old_name == name and old_digest != digest:
            change = DigestChange(e.service, name, old_digest, digest)
            digest_changes.setdefault(roots[recorded.seq], []).append(change)
    return ImageHistory(digest_changes, {r.event.task: r.event for r in trace.of(TagFollowed)})
