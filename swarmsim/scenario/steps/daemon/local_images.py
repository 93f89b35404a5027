"""Finds and removes the images of one daemon (moby daemon/images). Names with the same digest are one image."""

import re
from typing import NamedTuple

from swarmsim.api.docker_json import container_id, hex_id
from swarmsim.api.grouping import group_by
from swarmsim.api.image_names import normalize_reference
from swarmsim.errors import EngineError
from swarmsim.world.sim.container import Container
from swarmsim.world.sim.engine import Engine
from swarmsim.world.sim.registry import repository, stored_name
from .api_filters import invalid


class Image(NamedTuple):
    """One version of an image. `names` holds its tags and its references by digest."""

    digest: str
    names: tuple[str, ...]

    @property
    def id(self) -> str:
        return f"sha256:{hex_id(f'image {self.digest}')}"

    @property
    def tags(self) -> list[str]:
        return [name for name in self.names if "@" not in name]

    def has_id(self, text: str) -> bool:
        """Return whether the text is the image's ID or a prefix of it."""
        prefix = text.removeprefix("sha256:")
        return re.fullmatch("[0-9a-f]+", prefix) is not None and self.id.startswith(f"sha256:{prefix}")


def image_name(text: str) -> str:
    """Normalize a name to the simulated registry's form: with a tag, and without `docker.io/library/`."""
    try:
        return normalize_reference(text)
    except ValueError as error:
        raise invalid(str(error)) from None


def images_of(engine: Engine) -> list[Image]:
    names = group_by(sorted(engine.images), lambda name: name.partition("@")[2] or engine.tags.get(name, name))
    return [Image(digest, tuple(aliases)) for digest, aliases in names.items()]


def image_of(container: Container) -> Image:
    """Return the container's image, without its names."""
    name = container.version or container.spec.spec.container.image
    return Image(name.partition("@")[2] or name, ())


def find_image(engine: Engine, text: str) -> Image:
    """Find an image by name, else by ID prefix."""
    name = stored_name(image_name(text))
    images = images_of(engine)
    matches = [image for image in images if name in image.names] or [image for image in images if image.has_id(text)]
    if len(matches) != 1:
        raise EngineError(f"No such image: {name}", "NotFound")
    return matches[0]


def names_to_remove(image: Image, text: str, force: bool, containers: list[Container]) -> list[str]:
    """Return the names that `docker rmi TEXT` removes, or raise `EngineError` if it is refused (image_delete.go)."""
    users = [container for container in containers if image_of(container).digest == image.digest]
    users.sort(key=lambda container: not container.running)  # running containers first
    user_id = container_id(users[0].task)[:12] if users else ""
    short_id = image.id.removeprefix("sha256:")[:12]
    is_single_reference = len(image.tags) <= 1 and len(set(map(repository, image.names))) == 1
    name = stored_name(image_name(text))
    if name in image.names:
        if users and is_single_reference and not force:
            reason = f"container {user_id} is using its referenced image {short_id}"
            raise _conflict(f'remove repository reference "{text}" (must force) - {reason}')
        siblings = [other for other in image.names if repository(other) == repository(name) and other != name]
        is_last_tag = "@" not in name and all("@" in other for other in siblings)
        return [name, *siblings] if is_last_tag else [name]  # the references by digest go with the last tag
    if users and users[0].running:
        raise _conflict(f"delete {short_id} (cannot be forced) - image is being used by running container {user_id}")
    if not force and not is_single_reference:
        raise _conflict(f"delete {short_id} (must be forced) - image is referenced in multiple repositories")
    if not force and users:
        raise _conflict(f"delete {short_id} (must be forced) - image is being used by stopped container {user_id}")
    return list(image.names)


def _conflict(text: str) -> EngineError:
    return EngineError(f"conflict: unable to {text}", "AlreadyExists")
