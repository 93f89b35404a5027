"""Builds the scenario that a server starts from. Imports no web framework."""

from collections.abc import Mapping, Sequence
from typing import Any

from swarmsim.api import behaviour
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.overrides import Overrides, count_or_names
from swarmsim.scenario.run_spec import RunSpec

Hosts = int | Sequence[str] | None


def empty_swarm(managers: Hosts, workers: Hosts, hosts: Hosts, **cluster: Any) -> Scenario:
    """Return a scenario with a formed swarm and no services, or with `hosts` that are not in any swarm."""
    if hosts is None:
        sizes = {"managers": 3 if managers is None else managers, "workers": 3 if workers is None else workers}
        cluster = sizes | cluster
    elif managers is not None or workers is not None:
        raise SwarmsimError("hosts start outside any swarm, so they cannot be combined with managers or workers")
    else:
        names = [f"node{number + 1}" for number in range(min(hosts, 10**6))] if isinstance(hosts, int) else list(hosts)
        if not names:
            raise SwarmsimError("at least one host is needed")
        swarm = {**cluster.get("swarm", {}), "ready": False}
        cluster = {**cluster, "managers": names[:1], "workers": names[1:], "swarm": swarm}
    return Scenario.from_data({"name": "served", "cluster": cluster}, "Scenario")


def starting_scenario(
    file: str | None, overrides: Overrides, script: tuple[str, ...], hosts: str | None = None
) -> Scenario:
    """Load the scenario that a command line describes. Without a file, it is a swarm with no services."""
    if file is not None:
        if hosts is not None:
            raise SwarmsimError("--hosts cannot be combined with a file; in a scenario, write `swarm: none`")
        return RunSpec(file, overrides, script=script).load()
    if overrides.failure or overrides.request:
        option = "--failure" if overrides.failure else "--request"
        raise SwarmsimError(f"{option} is for a stack file, but no file is named")
    sizes = {"managers": overrides.managers, "workers": overrides.workers, "hosts": hosts}
    empty = empty_swarm(*(count_or_names(option, text) for option, text in sizes.items()))
    return RunSpec(empty.file, overrides, empty.data, script).load()


def prepare_for_serving(scenario: Scenario) -> Scenario:
    """Return the scenario with image digests enabled, because Docker clients look them up in the registry."""
    if scenario.cluster.only:
        raise SwarmsimError("a Raft-only cluster has no Docker daemons, so it cannot be served")
    prepared = scenario.but(cluster={"digests": True})
    prepared.warnings = scenario.warnings
    return prepared


def check_images(images: Mapping[str, Mapping[str, Any]]) -> None:
    """Validate the `x-sim` settings of each image, so that a mistake is reported before any client connects."""
    for image, settings in images.items():
        try:
            behaviour.settings_for_image("any", {"*": settings})
        except ValueError as error:
            raise SwarmsimError(f"{image}: {error}") from None
