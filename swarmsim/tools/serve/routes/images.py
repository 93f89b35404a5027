"""Routes for a host's images and for the registry (moby api/server/router/image and distribution).

All images are as old as the server. Inspecting finds every image of the registry, until `docker rmi` removes it.
"""

import re
from contextlib import suppress
from fnmatch import fnmatchcase
from typing import Any

from starlette.responses import Response

from swarmsim.api import docker_json as dj
from swarmsim.api.docker_json.shapes import read
from swarmsim.api.specs import Platform
from swarmsim.errors import EngineError
from swarmsim.scenario.steps.daemon.api_filters import Filters
from swarmsim.scenario.steps.daemon.api_local import PullImage, PushImage, TagImage, unreachable
from swarmsim.scenario.steps.daemon.api_writes import WriteRequest
from swarmsim.scenario.steps.daemon.local_images import Image, find_image, image_name, image_of, images_of
from swarmsim.world.sim.registry import DENIED, REGISTRY_TIMEOUT, repository, stored_name
from ..container_json import Json, default_fields
from ..protocol import DaemonRequest, Routes, encode_json, not_simulated, read_body
from .system import go_arch
from .writes import created_before, perform_write

#: The fields of `docker image inspect` that are always empty.
_EMPTY_FIELDS = {
    **default_fields("", "Parent Comment DockerVersion Author"),
    "Config": default_fields(None, "Env Cmd Entrypoint Labels Volumes OnBuild") | default_fields("", "User WorkingDir"),
}


def image_summary(call: DaemonRequest, image: Image) -> Json:
    """Return an entry for `docker images`. Every image was created at time zero, and has no size or labels."""
    return {
        **_identity_fields(image),
        "ParentId": "",
        "Labels": None,
        "Created": call.clock(0) // 10**9,
        **{"Size": 0, "SharedSize": -1, "Containers": -1 if call.version < (1, 51) else container_count(call, image)},
        **({"VirtualSize": 0} if call.version < (1, 44) else {}),
    }


def container_count(call: DaemonRequest, image: Image) -> int:
    return sum(image_of(container).digest == image.digest for container in call.local.containers())


def _identity_fields(image: Image) -> Json:
    return {"Id": image.id, "RepoTags": image.tags, "RepoDigests": [name for name in image.names if "@" in name]}


def _matches_reference(name: str, pattern: str) -> bool:
    """Match like Go's `path.Match`, in which `*` does not match a slash."""
    same_depth = name.count("/") == pattern.count("/")
    return same_depth and (fnmatchcase(name, pattern) or fnmatchcase(repository(name), pattern))


async def list_images(call: DaemonRequest) -> Any:
    filters = Filters(call.query, ("dangling", "label", "before", "since", "reference", "until"))
    dangling, patterns = filters.boolean("dangling"), filters["reference"]
    if call.version < (1, 41) and call.query.get("filter"):
        patterns += (call.query["filter"],)
    reference_images = [find_image(call.local.engine, name) for name in (*filters["before"], *filters["since"])]
    # All images were created at time zero and have no labels, so no image matches `before`, `since`, `label`, or an
    # `until` that excludes time zero.
    if reference_images or filters["label"] or not created_before(call, filters):
        return []
    summaries = []
    for entry in images_of(call.local.engine):
        names = [name for name in entry.names if not patterns or any(_matches_reference(name, p) for p in patterns)]
        match = entry._replace(names=tuple(names))
        if names and not (dangling and match.tags):
            summaries.append(image_summary(call, match))
    return summaries


async def inspect_image(call: DaemonRequest) -> Any:
    """Inspect an image. Since images cannot be built, any tag in the registry is assumed present until removed."""
    engine, platform = call.local.engine, call.daemon.node.description.platform
    try:
        local_image = find_image(engine, call.id)
    except EngineError:
        # `docker inspect NAME` tries images before swarm objects, so a name without a tag must not match.
        name = stored_name(image_name(call.id))
        digest = engine.registry.digest(name)
        if ":" not in call.id or name.startswith("sha256:") or not digest:
            raise
        call.local.assumed_images.setdefault(name, True)
        if not call.local.assumed_images[name]:  # it has been removed
            raise
        local_image = Image(digest, tuple(dict.fromkeys((name, f"{repository(name)}@{digest}"))))
    return {
        **_identity_fields(local_image),
        **_EMPTY_FIELDS,
        "Created": dj.format_time(call.clock(0)),
        "Architecture": go_arch(platform.architecture),
        "Os": platform.os,
        "Size": 0,
        "GraphDriver": {"Name": "overlay2", "Data": {}},
        "RootFS": {"Type": "layers", "Layers": [f"sha256:{dj.hex_id(f'layer {local_image.digest}')}"]},
        "Metadata": {"LastTagTime": "0001-01-01T00:00:00Z"},
    }


async def _pull_if_assumed(call: DaemonRequest, name: str) -> None:
    """Pull an image that `inspect_image` has reported as present, if the host does not really have it."""
    if call.local.assumed_images.get(name) and name not in call.local.engine.images:
        await perform_write(call, "POST /images/create", query={"fromImage": name})


def _progress_response(*lines: Json) -> Response:
    return Response(b"".join(map(encode_json, lines)), media_type="application/json")


async def pull_image(call: DaemonRequest) -> Response:
    if not call.query.get("fromImage"):
        raise not_simulated("`docker import`")
    name = PullImage(WriteRequest("", call.query, None)).image
    digest, was_present = await perform_write(call, "POST /images/create")
    call.local.events.publish("image", "pull", name, {"name": repository(name)})
    return _progress_response(
        {"status": f"Pulling from {repository(name)}", "id": re.sub("^.*?[@:]", "", name.rpartition("/")[2])},
        {"status": f"Digest: {digest}"},
        {"status": f"Status: {'Image is up to date' if was_present else 'Downloaded newer image'} for {name}"},
    )


async def push_image(call: DaemonRequest) -> Response:
    name = PushImage(WriteRequest(call.id, call.query, None)).image
    await _pull_if_assumed(call, name)
    digest, tag = await perform_write(call, "POST /images/{id}/push"), name.rpartition(":")[2]
    call.local.events.publish("image", "push", name, {"name": repository(name)})
    return _progress_response(
        {"status": f"The push refers to repository [{repository(name)}]"},
        {"status": f"{tag}: digest: {digest} size: 1024"},
        {"progressDetail": {}, "aux": {"Tag": tag, "Digest": digest, "Size": 1024}},
    )


async def tag_image(call: DaemonRequest) -> Response:
    name = TagImage(WriteRequest(call.id, call.query, None)).image
    await _pull_if_assumed(call, stored_name(image_name(call.id)))
    tagged = await perform_write(call, "POST /images/{id}/tag")
    call.local.events.publish("image", "tag", tagged.id, {"name": name})
    return Response(status_code=201)


async def _remove(call: DaemonRequest, reference: str, query: dict[str, str] | None = None) -> list[Json]:
    """Remove an image's names and return the entries of the response. An image that is still named or used stays."""
    removed, names = await perform_write(call, "DELETE /images/{id}", reference, query)
    call.local.assumed_images |= dict.fromkeys(names, False)
    call.local.events.publish("image", "untag", removed.id, {"name": removed.id})
    if len(names) < len(removed.names) or container_count(call, removed):
        return [{"Untagged": name} for name in names]
    call.local.events.publish("image", "delete", removed.id, {"name": removed.id})
    return [*({"Untagged": name} for name in names), {"Deleted": removed.id}]


async def remove_image(call: DaemonRequest) -> Any:
    await _pull_if_assumed(call, stored_name(image_name(call.id)))
    return await _remove(call, call.id)


async def prune_images(call: DaemonRequest) -> Any:
    filters = Filters(call.query, ("dangling", "label", "label!", "until"))
    include_tagged = filters.boolean("dangling") is False
    removed = []
    used_digests = {image_of(container).digest for container in call.local.containers()}
    if created_before(call, filters) and filters.allows_prune({}):
        for entry in images_of(call.local.engine):
            if entry.digest not in used_digests and (include_tagged or not entry.tags):
                with suppress(EngineError):  # a task has started to use it
                    removed += await _remove(call, entry.id, {"force": "1"})
    call.local.events.publish("image", "prune", "", {"reclaimed": "0"})
    return {"ImagesDeleted": removed or None, "SpaceReclaimed": 0}


async def _reach_registry(call: DaemonRequest, image: str) -> None:
    if not call.daemon.cluster.image_registry.is_reachable_from(call.daemon.name):
        await call.pacer.wait_until(lambda: False, REGISTRY_TIMEOUT)  # the connection times out
        raise unreachable(image)


async def login(call: DaemonRequest) -> Any:
    """Accept any user name and password. They are not stored or sent anywhere."""
    shape = dict.fromkeys(("username", "password", "identitytoken", "serveraddress"), str)
    credentials = read(dj.parse_body(await read_body(call.request)), shape, "AuthConfig")
    await _reach_registry(call, credentials.get("serveraddress", "docker.io"))
    if not ({"username", "password"} <= credentials.keys() or "identitytoken" in credentials):
        raise EngineError("unauthorized: incorrect username or password", "Unauthenticated")
    return {"IdentityToken": "", "Status": "Login Succeeded"}


async def inspect_distribution(call: DaemonRequest) -> Any:
    cluster, host, image = call.daemon.cluster, call.daemon.name, image_name(call.id)
    registry = cluster.image_registry
    await _reach_registry(call, image)
    credentials_at = cluster.env.now if call.has_credentials else None
    digest = registry.digest(image)
    if not digest or registry.denial(host, image, credentials_at):
        raise EngineError(f"errors:\n{DENIED}\n", "PermissionDenied")
    # If the scenario lists no platforms for an image, it runs on every node.
    default_platforms = (Platform("linux", "amd64"), Platform("linux", "arm64"))
    host_platforms = (host_spec.platform for host_spec in cluster.spec.hosts)
    platforms = registry.platforms(image) or (*default_platforms, *host_platforms)
    names = dict.fromkeys((go_arch(platform.architecture), platform.os) for platform in platforms)
    return {
        "Descriptor": {"mediaType": "application/vnd.oci.image.index.v1+json", "digest": digest, "size": 1024},
        "Platforms": [{"architecture": architecture, "os": os} for architecture, os in names],
    }


ROUTES: Routes = {
    "GET /images/json": list_images,
    "GET /images/{id:path}/json": inspect_image,
    "POST /images/create": pull_image,
    "POST /images/prune": prune_images,
    "POST /images/{id:path}/push": push_image,
    "POST /images/{id:path}/tag": tag_image,
    "DELETE /images/{id:path}": remove_image,
    "POST /auth": login,
    "GET /distribution/{id:path}/json": inspect_distribution,
}
