"""The parts of an API request that are valid only in the run that recorded it: versions, IDs, tokens and keys.

Versions are Raft indexes, and IDs come from the random stream of whichever manager leads, so both change with the
model. A request is therefore saved with the name that each ID stands for, such as `service web`. In sessions without
these names, they are inferred. The IDs of nodes follow from their host names and do not change.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from typing import Any

from ..api import docker_json as dj
from ..api import messages as m
from ..errors import ApiError
from .api_request import ApiRequest
from .api_writes import FileWrite, UpdateNode, UpdateSecret, UpdateService, UpdateSwarm, field
from .daemon import Daemon

OUT_OF_SEQUENCE = "update out of sequence"

_NOT_FOUND = re.compile("not found|No such")
_ID = r"([0-9a-z]{25})\b"
#: The first word of a name, and where a request (its line, then its body as JSON) has an ID of that kind.
_PLACES = {
    "service": r"^\w+ /services/" + _ID,
    "secret": r'(?:^\w+ /secrets/|"SecretID": ?")' + _ID,
    "config": r'(?:^\w+ /configs/|"ConfigID": ?")' + _ID,
    "network": r'(?:^\w+ /networks/|"Target": ?")' + _ID,
    "container": r"^\w+ /containers/([0-9a-f]{64})\b",
    "token": r'"JoinToken": ?"(SWMTKN-[\w-]+)',
    "key": r'"UnlockKey": ?"(SWMKEY-[\w+/-]+)',
}


def _as_text(body: Any) -> str:
    return body if isinstance(body, str) else json.dumps(body)


def _ids_in(line: str, body: Any) -> dict[str, str]:
    """The kind of each ID in a request."""
    text = f"{line} {_as_text(body)}"
    return {id: kind for kind, place in _PLACES.items() for id in re.findall(place, text)}


def _current_names(daemon: Daemon, kind: str) -> dict[str, str]:
    """By ID, the name of everything of that kind that exists now. A container is named after its service."""
    store = daemon.cluster.store()
    swarm = store.cluster or daemon.cluster.chronicle.swarm  # the store is closed while all managers are locked
    if kind == "container":
        containers = sorted(daemon.node.engine.containers.values(), key=lambda one: not one.running)
        return {dj.container_id(c.task): f"container {c.service}{'' if c.running else ' exited'}" for c in containers}
    if kind == "token":
        return {swarm.join_token_worker: "token worker", swarm.join_token_manager: "token manager"} if swarm else {}
    if kind == "key":
        return {dj.unlock_key_to_json(swarm.unlock_key): "key"} if swarm else {}
    objects = getattr(store, f"{kind}s").values()
    own = (one for one in objects if kind != "network" or not (one.predefined or one.spec.ingress))
    return {one.id: f"{kind} {one.name}" for one in own}


def names_in(daemon: Daemon, line: str, body: Any) -> dict[str, str]:
    """The `names` of a request that is about to be recorded."""
    found = {id: _current_names(daemon, kind).get(id) for id, kind in _ids_in(line, body).items()}
    return {id: name for id, name in found.items() if name}


def _stated_names(request: ApiRequest) -> dict[str, str]:
    """Besides `names`: an update has its object's name in the body, and so has a reference to a secret or config."""
    write, names = request.write(), {}
    if isinstance(write, UpdateService | UpdateSecret) and write.spec.name and not request.refused:
        names[write.request.id] = f"{write.kind if isinstance(write, FileWrite) else 'service'} {write.spec.name}"
    container = field(field(write.request.body, "TaskTemplate"), "ContainerSpec")
    for kind in ("secret", "config") if not request.refused else ():
        for reference in field(container, f"{kind}s") or ():
            names[field(reference, f"{kind}ID")] = f"{kind} {field(reference, f'{kind}Name')}"
    return names | request.names


class References:
    """Translates the requests of one session, in their order, for one run."""

    def __init__(self, requests: Sequence[ApiRequest]) -> None:
        #: By recorded ID. It grows with each name that is inferred.
        self._names = {id: name for request in requests for id, name in _stated_names(request).items()}
        self._mentioned = {id for request in requests for id in _ids_in(request.api, request.body)}
        removals = (request for request in requests if request.api.startswith("DELETE") and not request.refused)
        self._removed = {id: kind for request in removals for id, kind in _ids_in(request.api, None).items()}
        self._rotated = {
            f"token {role.lower()}"
            for request in requests
            for role in re.findall(r"rotate(Worker|Manager)Token=(?:[tT]|1)", request.api)
        }

    def translated(self, daemon: Daemon, request: ApiRequest, words: Mapping[str, Any]) -> dict[str, Any]:
        """The entry `words` with the IDs and the version that the client would send now."""
        out = dict(words)
        for old, kind in _ids_in(request.api, request.body).items():
            if kind == "container" and old in request.names:
                daemon = _host_of(daemon, request.names[old])
                out["via"] = daemon.name
            new = self._current_id(daemon, old, kind, request)
            for key in ("api", "body", "refused", "names"):
                if key in out and new != old:
                    out[key] = json.loads(json.dumps(out[key]).replace(old, new))
        if request.refused:  # the message may go on to name another object, whose ID has changed too
            others = (one for one in re.finditer(rf"(?<=[ (]){_ID}", out["refused"]) if one[0] not in out["api"])
            out["refused"] = out["refused"][: next((one.start() for one in others), None)]
        version = _current_version(daemon, request.model_copy(update={"api": out["api"]}))
        if version is not None:
            version += OUT_OF_SEQUENCE in (request.refused or "")
            out["api"] = re.sub(r"(?<=[?&]version=)[^&]*", str(version), out["api"])
        return out

    def _current_id(self, daemon: Daemon, old: str, kind: str, request: ApiRequest) -> str:
        current = _current_names(daemon, kind)
        was_invalid = request.refused and (kind in ("token", "key") or _NOT_FOUND.search(request.refused))
        if was_invalid and old not in request.names:
            return old
        if old not in self._names and (inferred := self._infer(old, kind, current)):
            self._names[old] = inferred
        name = request.names.get(old) or self._names.get(old)
        return old if current.get(old) == name else next((id for id in current if current[id] == name), old)

    def _infer(self, old: str, kind: str, current: Mapping[str, str]) -> str | None:
        """The name for an ID that the session does not explain, or None if there are several possibilities."""
        taken = () if kind in ("container", "token", "key") else set(self._names.values())
        if old in current and current[old] not in taken:
            return current[old]
        free = [name for id, name in current.items() if id not in self._mentioned and name not in taken]
        if kind == "token":
            free = [name for name in free if name in self._rotated]
        elif kind == "container":
            free = list(dict.fromkeys(name for name in free if not name.endswith(" exited")))
        # If the session removes them all, as `docker stack rm` does, it does not matter which is which.
        removed = [id for id, other in self._removed.items() if other == kind and id not in self._names]
        return free[0] if len(free) == 1 or (old in removed and len(free) == len(removed)) else None


def _host_of(daemon: Daemon, name: str) -> Daemon:
    """The host with a container of that name: this one if possible, but the scheduler may have chosen others."""
    hosts = (daemon, *(Daemon(daemon.cluster, host) for host in daemon.cluster.names))
    return next((one for one in hosts if one.host.up and name in _current_names(one, "container").values()), daemon)


def _current_version(daemon: Daemon, request: ApiRequest) -> int | None:
    """Of the object that the request updates. None if it updates none, or the object cannot be read."""
    write = request.write()
    try:
        view = daemon.view() if "version" in write.parameters else None
        if view is None:
            return None
        if isinstance(write, UpdateSwarm):
            found = view.swarm
        elif isinstance(write, UpdateNode):
            found = view.node(write.request.id)
        elif isinstance(write, FileWrite):
            found = view.ask((m.GetSecret if write.kind == "secret" else m.GetConfig)(write.request.id))
        else:
            found = view.ask(m.GetService(write.request.id))
    except ApiError:
        return None
    return int(found.version)


__all__ = ["OUT_OF_SEQUENCE", "References", "names_in"]
