"""The base class of faults and steps, the two kinds of action that a timeline entry can take."""

from collections.abc import Iterator, Mapping
from enum import StrEnum
from importlib import import_module
from typing import Annotated, Any, ClassVar

from pydantic import BaseModel, ConfigDict, WithJsonSchema

from swarmsim.trace.disturbs import Disturbs

_SELECTOR_SCHEMA = {
    "anyOf": [{"type": "string"}, {"type": "array"}],
    "description": "a selector, docs/scenarios.md#selectors",
}
#: A choice of targets as written in the file, such as `one of workers`. `selectors.py` parses it.
RawSelector = Annotated[Any, WithJsonSchema(_SELECTOR_SCHEMA)]


class Topic(StrEnum):
    """What a user wants from an action. The playground and the reference list the actions under these headings."""

    NODE = "Break a node"
    NETWORK = "Break the network"
    CONTAINER = "Break a container"
    SERVICE = "Change a service"
    SWARM = "Change the swarm"


class Action(BaseModel):
    """A fault or a step. Its fields are the keys of its timeline entry, and its class attributes describe its kind."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)

    verb: ClassVar[str]  # the key that names the action in a scenario file, such as `crash`
    example: ClassVar[str]  # the keys of a timeline entry, without `at`, for the reference
    #: What it does in a few plain words, for the playground and the reference. Without it, they show the verb.
    title: ClassVar[str] = ""
    #: There is no default, because a wrong value would loosen the checks or make them fail a correct swarm.
    disturbs: ClassVar[Disturbs]
    selector_fields: ClassVar[dict[str, str]]  # field that holds a selector -> the kind of object that it selects
    generated: ClassVar[bool] = True  # `explore` uses the action in generated scenarios
    stops_containers: ClassVar[bool] = False  # it can cause running containers to be stopped gracefully
    uses_digests: ClassVar[bool] = False  # it needs a registry that distinguishes versions of an image by digest
    keeps_routes: ClassVar[bool] = False  # it neither stops nor starts an engine, nor disturbs its gossip
    can_add_managers: ClassVar[bool] = False
    changes_eligible_nodes: ClassVar[bool] = False  # it can change which nodes satisfy a service's constraints

    @classmethod
    def topic(cls) -> Topic:
        """Return the heading for a command, which follows from the kind of its target."""
        is_for_swarm = cls.selector_fields.get(cls.verb) in ("nodes", "host", "cluster")
        return Topic.SWARM if is_for_swarm else Topic.SERVICE

    @property
    def has_end(self) -> bool:
        """True if the entry ends by itself, so that others can wait for its `.end`."""
        return True

    @property
    def has_groups(self) -> bool:
        """True if the lists after the verb are groups, which must not be joined into one selection."""
        return False

    @property
    def ends_all(self) -> bool:
        """True for `heal: all`, which is more than a selection of all nodes."""
        return False

    def can_end(self, action: Action) -> bool:
        """Return whether this entry ends a fault of that kind, if it has no `for` and the nodes match."""
        return False


class ActionTable[A: Action](Mapping[str, type[A]]):
    """A package's actions by verb. Each is imported on first use, because pydantic is slow to define a class."""

    def __init__(self, package: str, paths: Mapping[str, str]) -> None:
        self._package = package
        self._paths = paths  # verb -> `module.Class`
        self._imported: dict[str, type[A]] = {}

    def __getitem__(self, verb: str) -> type[A]:
        if verb not in self._imported:
            module, name = self._paths[verb].split(".")
            action = getattr(import_module(f"{self._package}.{module}"), name)
            assert action.verb == verb, f"{name} has the verb `{action.verb}`, but is listed under `{verb}`"
            assert hasattr(action, "disturbs"), f"{name} must declare what it `disturbs`"
            self._imported[verb] = action
        return self._imported[verb]

    def __contains__(self, verb: object) -> bool:
        return verb in self._paths

    def __iter__(self) -> Iterator[str]:
        return iter(self._paths)

    def __len__(self) -> int:
        return len(self._paths)

    def class_named(self, name: str) -> type[A]:
        """Return a class as an attribute of the package, or raise `AttributeError`."""
        for verb, path in self._paths.items():
            if path.endswith(f".{name}"):
                return self[verb]
        raise AttributeError(f"module {self._package!r} has no attribute {name!r}")
