"""The images of one daemon (moby daemon/images). An image is one version: all names that have the same digest."""

from __future__ import annotations

import re
from typing import NamedTuple

from ..api.docker_json import container_id, hex_id
from ..api.image_names import sent
from ..errors import EngineError
from ..sim.container import Container
from ..sim.engine import Engine
from ..sim.registry import kept_as, repository
from .api_filters import invalid


class Image(NamedTuple):
    """`names` are its tags, and its references by digest."""

    digest: str
    names: tuple[str, ...]

    @property
    def id(self) -> str:
        return f"sha256:{hex_id(f'image {self.digest}')}"

    @property
    def tags(self) -> list[str]:
        return [name for name in self.names if "@" not in name]

    def has_id(self, text: str) -> bool:
        prefix = text.removeprefix("sha256:")
        return re.fullmatch("[0-9a-f]+", prefix) is not None and self.id[7:].startswith(prefix)


def image_name(text: str) -> str:
    """With its tag and without `docker.io/library/`, as the simulated registry knows it."""
    try:
        return sent(text)
    except ValueError as error:
        raise invalid(str(error)) from None


def images_of(engine: Engine) -> list[Image]:
    names: dict[str, list[str]] = {}
    for name in sorted(engine.images):
        names.setdefault(name.partition("@")[2] or engine.tags.get(name, name), []).append(name)
    return [Image(digest, tuple(some)) for digest, some in names.items()]


def image_of(container: Container) -> Image:
    """Without its names."""
    name = container.version or container.spec.spec.container.image
    return Image(name.partition("@")[2] or name, ())


def find_image(engine: Engine, text: str) -> Image:
    """By name, else by a prefix of its ID."""
    name, images = kept_as(image_name(text)), images_of(engine)
    found = [one for one in images if name in one.names] or [one for one in images if one.has_id(text)]
    if len(found) != 1:
        raise EngineError(f"No such image: {name}", "NotFound")
    return found[0]


def names_to_remove(image: Image, text: str, force: bool, containers: list[Container]) -> list[str]:
    """What `docker rmi TEXT` untags (image_delete.go). Raises `EngineError` if that is not allowed."""
    users = [one for one in containers if image_of(one).digest == image.digest]
    users.sort(key=lambda one: not one.running)
    user, short = container_id(users[0].task)[:12] if users else "", image.id[7:19]
    is_single = len(image.tags) <= 1 and len(set(map(repository, image.names))) == 1
    name = kept_as(image_name(text))
    if name in image.names:
        if users and is_single and not force:
            why = f"container {user} is using its referenced image {short}"
            raise _conflict(f'remove repository reference "{text}" (must force) - {why}')
        same = [one for one in image.names if repository(one) == repository(name) and one != name]
        return [name, *same] if "@" not in name and all("@" in one for one in same) else [name]
    if users and users[0].running:
        raise _conflict(f"delete {short} (cannot be forced) - image is being used by running container {user}")
    if not force and not is_single:
        raise _conflict(f"delete {short} (must be forced) - image is referenced in multiple repositories")
    if not force and users:
        raise _conflict(f"delete {short} (must be forced) - image is being used by stopped container {user}")
    return list(image.names)


def _conflict(text: str) -> EngineError:
    return EngineError(f"conflict: unable to {text}", "AlreadyExists")
