"""Converts between the JSON of the Docker Engine API and our specs and objects, for `serve` and `import`.

`X_spec_from_json` reads a request body with the engine's defaults, and raises `InvalidJson` with the engine's messages.
`X_spec_to_json` and `X_to_json` write the engine's responses. Every spec that was read can be written back without
loss. The functions are pure; the caller supplies the `Clock` for timestamps and the `Directory` for IDs.

Read `shapes.py` first: it validates JSON as Go does. `formats.py` converts times, IDs, keys and certificates, and
`directory.py` the names and IDs in references. `unsimulated.py` keeps the fields that our specs do not have, and
`responses.py` describes a real engine's objects for `import`. Each other file converts one kind of object or spec.

Differences from Docker: certificates are placeholders, so a signing key is never checked against its certificate. If an
update omits a Raft or dispatcher setting, it reads back as its default, while the engine reports zero.
"""

from ..ids import docker_id
from .directory import Directory
from .formats import Clock, container_id, format_time, hex_id, unlock_key_from_json, unlock_key_to_json
from .networks import network_spec_from_json, network_spec_to_json, network_to_json
from .nodes import ManagerStatus, node_spec_from_json, node_spec_to_json, node_to_json
from .secrets_and_configs import (
    config_spec_from_json,
    config_spec_to_json,
    config_to_json,
    secret_spec_from_json,
    secret_spec_to_json,
    secret_to_json,
)
from .services import service_spec_from_json, service_spec_to_json, service_to_json
from .shapes import InvalidJson, parse_body
from .swarm import init_request_from_json, join_request_from_json, swarm_spec_from_json, swarm_to_json
from .tasks import host_port, process_id, task_to_json

__all__ = [
    "Clock",
    "Directory",
    "InvalidJson",
    "ManagerStatus",
    "config_spec_from_json",
    "config_spec_to_json",
    "config_to_json",
    "container_id",
    "docker_id",
    "format_time",
    "hex_id",
    "host_port",
    "init_request_from_json",
    "join_request_from_json",
    "network_spec_from_json",
    "network_spec_to_json",
    "network_to_json",
    "node_spec_from_json",
    "node_spec_to_json",
    "node_to_json",
    "parse_body",
    "process_id",
    "secret_spec_from_json",
    "secret_spec_to_json",
    "secret_to_json",
    "service_spec_from_json",
    "service_spec_to_json",
    "service_to_json",
    "swarm_spec_from_json",
    "swarm_to_json",
    "task_to_json",
    "unlock_key_from_json",
    "unlock_key_to_json",
]
