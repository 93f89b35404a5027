"""The base class of faults and steps, the two kinds of action that a timeline entry can take."""

from __future__ import annotations

from typing import Annotated, Any, ClassVar

from pydantic import BaseModel, ConfigDict, WithJsonSchema

_SELECTOR_SCHEMA = {
    "anyOf": [{"type": "string"}, {"type": "array"}],
    "description": "a selector, docs/scenarios.md#selectors",
}
#: A choice of targets as written in the file, such as `one of workers`. `selectors.py` parses it.
RawSelector = Annotated[Any, WithJsonSchema(_SELECTOR_SCHEMA)]


class Action(BaseModel):
    """A fault or a step. Its fields are the keys of its timeline entry, and its class attributes describe its kind."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)

    verb: ClassVar[str]  # the key that names the action in a scenario file, such as `crash`
    selector_fields: ClassVar[dict[str, str]]  # field that holds a selector -> the kind of object that it selects
    generated: ClassVar[bool] = True  # `explore` uses the action in generated scenarios
    stops_containers: ClassVar[bool] = False  # it can cause running containers to be stopped gracefully
    uses_digests: ClassVar[bool] = False  # it needs a registry that distinguishes versions of an image by digest
    makes_unreachable: ClassVar[bool] = False  # its target nodes stop answering while it lasts
    can_add_managers: ClassVar[bool] = False
    changes_eligible_nodes: ClassVar[bool] = False  # it can change which nodes satisfy a service's constraints
