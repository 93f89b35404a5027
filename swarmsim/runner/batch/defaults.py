"""Tells the user's part of a scenario from the *defaults*, which swarmsim supplies and another version may change.

The defaults are the built-in services of `explore`, the content of a shipped example, and the nodes and stand-in values
that are assumed for a stack file. A value that an option has changed is the user's. An example is recognized by the
size of its cluster, the names of its services, its rules and its components, so those are never defaults.
"""

from contextlib import suppress
from pathlib import Path
from typing import Any

from swarmsim.errors import ScenarioError
from swarmsim.scenario.files.file_kinds import TOP_KEYS
from swarmsim.scenario.files.shipped import FOLDER
from swarmsim.scenario.language.cluster_schema import ClusterConfig
from swarmsim.scenario.loader import Scenario, load
from swarmsim.scenario.options.variables import Variables

_NO_DEFAULT = object()


def defaults_of(scenario: Scenario) -> dict[str, Any]:
    """Return the defaults, nested like `scenario.data`. None stands for a key that is absent by default."""
    options = scenario.origin.overrides
    if scenario.is_stack_file:
        stand_ins = Variables(scenario.file, options).stand_ins() if options.stand_in_env else {}
        return {"env": stand_ins or _NO_DEFAULT, "cluster": _assumed_cluster(scenario)}
    if Path(scenario.file).is_relative_to(FOLDER / "scenarios"):
        with suppress(ScenarioError):  # a scenario that was made in Python can have the name of a stack file
            example = dict.fromkeys(TOP_KEYS) | load(scenario.file).data
            cluster = dict.fromkeys(ClusterConfig.model_fields) | (example["cluster"] or {})
            cluster |= {"managers": _NO_DEFAULT, "workers": _NO_DEFAULT}
            return example | {"cluster": cluster, "without": _NO_DEFAULT, "components": _NO_DEFAULT}
    return {}


def _assumed_cluster(scenario: Scenario) -> Any:
    """Return what was fitted to the stack: the whole cluster if its shape was guessed, and otherwise `nodes`."""
    cluster, options = scenario.data["cluster"], scenario.origin.overrides
    if scenario.shape_reason:
        return cluster
    is_described = options.label or options.node or any("cluster.nodes" in text for text in options.set)
    return {"nodes": cluster["nodes"]} if scenario.assumed and not is_described else {}


def differs_only_in(defaults: Any, stored: Any, own: Any, key: str = "") -> bool:
    """Return whether `stored` equals `own` wherever `own` does not have its default. All three are under this key."""
    parts = defaults, stored, own
    if key == "services" and set(stored or ()) != set(own or ()):
        return False
    if own in (stored, defaults):
        return True
    if all(isinstance(part, dict) for part in parts):
        return all(differs_only_in(defaults.get(k, _NO_DEFAULT), stored.get(k), own.get(k), k) for k in stored | own)
    are_variants = key == "variants" and isinstance(defaults, list) and len(stored) == len(own)
    return are_variants and all(map(differs_only_in, *parts, strict=True))
