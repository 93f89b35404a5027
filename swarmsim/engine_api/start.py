"""The scenario that a server starts from. Imports no web framework."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ..api import behaviour
from ..errors import SwarmsimError
from ..scenario.loader import Scenario
from ..scenario.overrides import Overrides, count_or_names
from ..scenario.run_spec import RunSpec

Hosts = int | Sequence[str] | None


def empty_swarm(managers: Hosts, workers: Hosts, hosts: Hosts, **cluster: Any) -> Scenario:
    """A formed swarm without services, or with `hosts` that many hosts outside any swarm."""
    if hosts is None:
        cluster = {
            "managers": 3 if managers is None else managers,
            "workers": 3 if workers is None else workers,
            **cluster,
        }
    elif managers is not None or workers is not None:
        raise SwarmsimError("hosts start outside any swarm, so they cannot be combined with managers or workers")
    else:
        names = [f"node{number + 1}" for number in range(min(hosts, 10**6))] if isinstance(hosts, int) else list(hosts)
        if not names:
            raise SwarmsimError("at least one host is needed")
        swarm = {**cluster.get("swarm", {}), "ready": False}
        cluster = {**cluster, "managers": names[:1], "workers": names[1:], "swarm": swarm}
    return Scenario.of_words({"name": "served", "cluster": cluster}, "Scenario")


def starting_scenario(
    file: str | None, overrides: Overrides, script: tuple[str, ...], hosts: str | None = None
) -> Scenario:
    """From a command line. Without a file, it is a swarm that has no services."""
    if file is not None:
        if hosts is not None:
            raise SwarmsimError("--hosts cannot be combined with a file; in a scenario, write `swarm: none`")
        return RunSpec(file, overrides, script=script).load()
    if overrides.failure or overrides.request:
        option = "--failure" if overrides.failure else "--request"
        raise SwarmsimError(f"{option} is for a stack file, but no file is named")
    sizes = {"managers": overrides.managers, "workers": overrides.workers, "hosts": hosts}
    empty = empty_swarm(*(count_or_names(option, text) for option, text in sizes.items()))
    return RunSpec(empty.file, overrides, empty.words, script).load()


def servable(scenario: Scenario) -> Scenario:
    """Clients ask the registry for digests, so it must have them."""
    if scenario.cluster.only:
        raise SwarmsimError("a Raft-only cluster has no Docker daemons, so it cannot be served")
    made = scenario.but(cluster={"digests": True})
    made.warnings = scenario.warnings
    return made


def check_images(images: Mapping[str, Mapping[str, Any]]) -> None:
    """Check `x-sim` settings by image before any client depends on them."""
    for image, settings in images.items():
        try:
            behaviour.of_image("any", {"*": settings})
        except ValueError as error:
            raise SwarmsimError(f"{image}: {error}") from None
