"""The `label` step: `docker node update --label-add` and `--label-rm`.

As in docker/cli cli/command/node/update.go, removing a label that a node lacks is an error. The client detects it
before sending the update, so neither that node nor the remaining nodes are changed.
"""

from dataclasses import replace
from typing import TYPE_CHECKING, Annotated, Any, ClassVar

from pydantic import BeforeValidator, Field, WithJsonSchema

from swarmsim.api.specs import NodeSpec
from swarmsim.errors import ClientError
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, RawSelector, Step, StepContext, format_scalar, update_nodes

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


def _parse_labels(value: Any) -> dict[str, str | None]:
    pairs = value if isinstance(value, list) else [value]
    if all(isinstance(pair, str) and "=" in pair for pair in pairs):  # Docker's form: KEY=VALUE
        value = {key.strip(): text.strip() for key, _, text in (pair.partition("=") for pair in pairs)}
    if not isinstance(value, dict) or not value:
        raise ValueError("labels must be a mapping; write labels: {zone: b}, or {zone: null} to remove one")
    for key, text in value.items():
        if isinstance(text, dict | list) or not str(key).strip():
            raise ValueError(f"label `{key}` must be a string, or null to remove it")
    return {str(key): None if text is None else format_scalar(text) for key, text in value.items()}


_LABELS_SCHEMA = {
    "type": ["object", "string", "array"],
    "additionalProperties": {"type": ["string", "number", "boolean", "null"]},
    "pattern": "=",
    "items": {"type": "string", "pattern": "="},
}
Labels = Annotated[dict[str, str | None], BeforeValidator(_parse_labels), WithJsonSchema(_LABELS_SCHEMA)]


class Label(Step):
    """Add labels to nodes; a null value removes the label."""

    verb: ClassVar[str] = "label"
    title: ClassVar[str] = "Label nodes"
    disturbs: ClassVar[Disturbs] = Disturbs.PLACEMENT
    docker_command: ClassVar[str] = "docker node update --label-add"
    example: ClassVar[str] = "label: w1, labels: {zone: b}"
    selector_fields: ClassVar[dict[str, str]] = {"label": "nodes"}
    keeps_routes: ClassVar[bool] = True
    changes_eligible_nodes: ClassVar[bool] = True

    label: RawSelector = Field(description="The nodes.")
    labels: Labels = Field(description="Either `{zone: b}` or `zone=b`. `{zone: null}` is `--label-rm zone`.")

    def detail(self, context: StepContext) -> str:
        return ", ".join(f"{k}={v}" if v is not None else f"without {k}" for k, v in self.labels.items())

    @property
    def variant(self) -> str:
        return "remove" if next(iter(self.labels.values()), "") is None else ""

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        yield from update_nodes(cluster, context, self._labelled)

    def _labelled(self, spec: NodeSpec) -> NodeSpec:
        labels = {**spec.labels, **{key: text for key, text in self.labels.items() if text is not None}}
        for key, text in self.labels.items():
            if text is None:
                if key not in labels:
                    raise ClientError(f"key {key} doesn't exist in node's labels")
                del labels[key]
        return replace(spec, labels=labels)
