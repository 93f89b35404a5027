"""Translates the parts of a recorded API request that are valid only in its own run: versions, IDs, tokens and keys.

Versions are Raft indexes, and IDs come from the random stream of whichever manager leads, so both can differ in a
replay. A request is therefore saved with the name that each ID stands for, such as `service web`. If a session (a saved
live simulation) lacks these names, they are inferred. The IDs of nodes follow from their host names and do not change.
"""

import json
import re
from collections.abc import Mapping, Sequence
from typing import Any

from swarmsim.api import docker_json as dj
from swarmsim.api import messages as m
from swarmsim.errors import ApiError
from .api_request import ApiRequest
from .daemon import api_writes as writes
from .daemon.api_writes import get_field
from .daemon.rules import Daemon

OUT_OF_SEQUENCE = "update out of sequence"

_NOT_FOUND = re.compile("not found|No such")
_ID = r"([0-9a-z]{25})\b"  # SwarmKit's IDs have 25 digits in base 36
#: Kind of ID -> the pattern that finds such IDs in a request (its request line, followed by its body as JSON).
_ID_PATTERNS = {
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
    """Return each ID in a request, with its kind."""
    text = f"{line} {_as_text(body)}"
    return {id: kind for kind, pattern in _ID_PATTERNS.items() for id in re.findall(pattern, text)}


def _current_names(daemon: Daemon, kind: str) -> dict[str, str]:
    """Return ID -> name for all existing objects of one kind. A container is named after its service."""
    store = daemon.cluster.store()
    swarm = store.cluster or daemon.cluster.store_recorder.swarm  # the store is closed while all managers are locked
    if kind == "container":
        containers = sorted(daemon.node.engine.containers.values(), key=lambda container: not container.running)
        return {dj.container_id(c.task): f"container {c.service}{'' if c.running else ' exited'}" for c in containers}
    if kind == "token":
        return {swarm.join_token_worker: "token worker", swarm.join_token_manager: "token manager"} if swarm else {}
    if kind == "key":
        return {dj.unlock_key_to_json(swarm.unlock_key): "key"} if swarm else {}
    objects = getattr(store, f"{kind}s").values()
    if kind == "network":  # only the user's networks
        objects = [network for network in objects if not (network.predefined or network.spec.ingress)]
    return {obj.id: f"{kind} {obj.name}" for obj in objects}


def names_in(daemon: Daemon, line: str, body: Any) -> dict[str, str]:
    """Return the `names` field for a request that is about to be recorded."""
    names = {id: _current_names(daemon, kind).get(id) for id, kind in _ids_in(line, body).items()}
    return {id: name for id, name in names.items() if name}


def _stated_names(request: ApiRequest) -> dict[str, str]:
    """Return recorded ID -> name, from the request's `names` field and, unless it was refused, from its body.

    A body names the object that it updates, and the secrets and configs that a service uses.
    """
    write = request.write()
    if request.refused:
        return dict(request.names)
    names = {}
    if isinstance(write, writes.UpdateServiceWrite | writes.UpdateSecretWrite) and write.spec.name:
        kind = write.kind if isinstance(write, writes.FileWrite) else "service"
        names[write.request.id] = f"{kind} {write.spec.name}"
    container = get_field(get_field(write.request.body, "TaskTemplate"), "ContainerSpec")
    for kind in ("secret", "config"):
        for reference in get_field(container, f"{kind}s") or ():
            names[get_field(reference, f"{kind}ID")] = f"{kind} {get_field(reference, f'{kind}Name')}"
    return names | request.names


class References:
    """A translator from the IDs in a recorded session to those of the current run. It gets the requests in order."""

    def __init__(self, requests: Sequence[ApiRequest]) -> None:
        #: Recorded ID -> name. Inferred names are added as they are found.
        self._names = {id: name for request in requests for id, name in _stated_names(request).items()}
        self._mentioned_ids = {id for request in requests for id in _ids_in(request.api, request.body)}
        removals = (request for request in requests if request.api.startswith("DELETE") and not request.refused)
        # Recorded ID -> kind, for each object that the session removes.
        self._removed_ids = {id: kind for request in removals for id, kind in _ids_in(request.api, None).items()}
        self._rotated_tokens = {
            f"token {role.lower()}"
            for request in requests
            for role in re.findall(r"rotate(Worker|Manager)Token=(?:[tT]|1)", request.api)
        }

    def translate(self, daemon: Daemon, request: ApiRequest, data: Mapping[str, Any]) -> dict[str, Any]:
        """Return the timeline entry `data` with the IDs and the version that the client would send now."""
        entry = dict(data)
        for old, kind in _ids_in(request.api, request.body).items():
            if kind == "container" and old in request.names:
                daemon = _host_of(daemon, request.names[old])
                entry["via"] = daemon.name
            new = self._current_id(daemon, old, kind, request)
            for key in ("api", "body", "refused", "names"):
                if key in entry and new != old:
                    entry[key] = json.loads(json.dumps(entry[key]).replace(old, new))
        # `refused` must be a part of the error that the replay gets. It may mention IDs that are not in the request
        # line and so may be out of date. Keep only the text before the first such ID.
        if request.refused:
            ids = re.finditer(rf"(?<=[ (]){_ID}", entry["refused"])
            end = next((match.start() for match in ids if match[0] not in entry["api"]), None)
            entry["refused"] = entry["refused"][:end]
        version = _current_version(daemon, request.model_copy(update={"api": entry["api"]}))
        if version is not None:
            if OUT_OF_SEQUENCE in (request.refused or ""):
                version += 1  # a wrong version reproduces the recorded refusal
            entry["api"] = re.sub(r"(?<=[?&]version=)[^&]*", str(version), entry["api"])
        return entry

    def _current_id(self, daemon: Daemon, old: str, kind: str, request: ApiRequest) -> str:
        """Return the ID that now has the name of the recorded ID `old`, or `old` if there is none."""
        current = _current_names(daemon, kind)
        was_invalid = request.refused and (kind in ("token", "key") or _NOT_FOUND.search(request.refused))
        if was_invalid and old not in request.names:
            # The ID was already invalid when it was recorded, so it must stay invalid.
            return old
        if old not in self._names and (inferred := self._infer(old, kind, current)):
            self._names[old] = inferred
        name = request.names.get(old) or self._names.get(old)
        # Keep `old` if it still has that name, or if it has no name in either run. Otherwise look the name up.
        return old if current.get(old) == name else next((id for id in current if current[id] == name), old)

    def _infer(self, old: str, kind: str, current: Mapping[str, str]) -> str | None:
        """Guess the name of an ID that the session does not explain. Return None if it is ambiguous."""
        taken_names = () if kind in ("container", "token", "key") else set(self._names.values())
        if old in current and current[old] not in taken_names:
            return current[old]
        candidates = [name for id, name in current.items() if id not in self._mentioned_ids and name not in taken_names]
        # Of the tokens, consider only those that the session rotates.
        if kind == "token":
            candidates = [name for name in candidates if name in self._rotated_tokens]
        elif kind == "container":
            candidates = list(dict.fromkeys(name for name in candidates if not name.endswith(" exited")))
        # If the session removes all candidates, as `docker stack rm` does, it does not matter which is which.
        removed = [id for id, other in self._removed_ids.items() if other == kind and id not in self._names]
        removes_all = old in removed and len(candidates) == len(removed)
        return candidates[0] if len(candidates) == 1 or removes_all else None


def _host_of(daemon: Daemon, name: str) -> Daemon:
    """Find the daemon that has the named container. Prefer `daemon`, but the scheduler may have chosen another."""
    for candidate in (daemon, *(Daemon(daemon.cluster, host) for host in daemon.cluster.names)):
        if candidate.host.up and name in _current_names(candidate, "container").values():
            return candidate
    return daemon


def _current_version(daemon: Daemon, request: ApiRequest) -> int | None:
    """Return the version of the object that the request updates, or None if there is none or it cannot be read."""
    write = request.write()
    try:
        view = daemon.view() if "version" in write.parameters else None
        if view is None:
            return None
        if isinstance(write, writes.UpdateSwarmWrite):
            obj = view.swarm
        elif isinstance(write, writes.UpdateNodeWrite):
            obj = view.node(write.request.id)
        elif isinstance(write, writes.FileWrite):
            obj = view.read((m.GetSecret if write.kind == "secret" else m.GetConfig)(write.request.id))
        else:
            obj = view.read(m.GetService(write.request.id))
    except ApiError:
        return None
    return int(obj.version)
