"""Describes the effects of an `update` step that its keys do not show, because they are merged over earlier ones."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import Any

from swarmsim.api.behaviour import NEVER
from swarmsim.api.health import Health, first_verdict, health_check
from swarmsim.api.specs import GlobalJob, Placement, PortConfig, ReplicatedJob, ServiceSpec
from swarmsim.text import join_commas

#: The items of a list or mapping. Each maps the part that identifies an item to its printable name and its value.
Items = dict[Any, tuple[str, Any]]


def describe_changes(old: ServiceSpec, new: ServiceSpec) -> Iterator[str]:
    """Yield a line for each list or mapping that differs, such as `secrets: added key_v2; kept key_v1`.

    Variables and labels are named without their values, which may be secret.
    """
    old_items, new_items = _collections(old), _collections(new)
    for key in old_items | new_items:
        before, after = old_items.get(key, {}), new_items.get(key, {})
        if before == after:
            continue
        names: dict[str, list[str]] = {"added": [], "replaced": [], "removed": [], "kept": []}
        for identity, (name, _) in (before | after).items():
            if identity not in before:
                names["added"].append(name)
            elif identity not in after:
                names["removed"].append(name)
            elif before[identity] == after[identity]:
                names["kept"].append(name)
            else:
                old_name, _ = before[identity]
                names["replaced"].append(name if name == old_name else f"{old_name} with {name}")
        yield f"{key}: " + "; ".join(f"{verb} {join_commas(items, 6)}" for verb, items in names.items() if items)


def _collections(spec: ServiceSpec) -> dict[str, Items]:
    container, placement = spec.task.container, spec.task.placement or Placement()
    plain = {
        "environment": {variable.partition("=")[0]: variable for variable in container.env},
        "labels": container.labels,
        "deploy.labels": {name: text for name, text in spec.labels.items() if not name.startswith("com.docker.stack.")},
        "constraints": placement.constraints,
        "preferences": placement.preferences,
        "networks": {network.target: network for network in spec.task.networks},
        **container.options,
    }
    return {
        "secrets": {f.target: (f.name, replace(f, id="")) for f in container.secrets},
        "configs": {f.target: (f.name, replace(f, id="")) for f in container.configs},
        "volumes": {m.target: (f"{m.source}:{m.target}".lstrip(":"), m) for m in container.mounts},
        "ports": {(p.published_port or -p.target_port, p.protocol): (_format_port(p), p) for p in spec.ports},
        **{key: _named(items) for key, items in plain.items() if isinstance(items, tuple | Mapping)},
    }


def _format_port(port: PortConfig) -> str:
    """Write it as in a Compose file, such as `80:8080`, `53:53/udp`, or `443` if Swarm picks the published port."""
    text = f"{port.published_port}:{port.target_port}" if port.published_port else str(port.target_port)
    return text if port.protocol == "tcp" else f"{text}/{port.protocol}"


def _named(items: tuple[str, ...] | Mapping[str, Any]) -> Items:
    return {name: (name, items[name] if isinstance(items, Mapping) else None) for name in items}


def inherited_failure_warning(spec: ServiceSpec, inherited: Collection[str]) -> str:
    """Return a warning if one of the `inherited` keys of `x-sim` makes the containers of a new image fail, or ""."""
    container = spec.task.container
    behaviour, check = container.behaviour, health_check(container)
    is_job = isinstance(spec.mode, ReplicatedJob | GlobalJob)
    is_too_slow = check and first_verdict(check, max(behaviour.health or behaviour.listen)).health is Health.UNHEALTHY
    limit = spec.task.resources.limits.memory_bytes if spec.task.resources else 0
    failures = [  # the key, the value that ends its failure, and whether it causes one
        ("run", "never", behaviour.run and not is_job),
        ("exit", "0", behaviour.exit and is_job),
        ("fail", "none", behaviour.fail != "none"),
        ("health", "default", is_too_slow and behaviour.health),
        ("listen", "0s", is_too_slow and not behaviour.health),
        ("memory", "default", 0 < limit < behaviour.memory),
        ("stop", "1s", behaviour.stop == NEVER),
    ]
    repairs = ", ".join(f"{key}: {value}" for key, value, fails in failures if fails and key in inherited)
    text = f"{container.image} keeps the failure that an earlier update of {spec.name} set in `x-sim`"
    return f"{text}; to end it, add x-sim: {{{repairs}}} to the update" if repairs else ""
