"""The `update` step: `docker service update` with Compose keys or `force`.

An update is merged over the Compose source of the current spec, so updates accumulate, and a refused or rolled-back
update has no lasting effect. Keys that it does not mention keep their values, including changes by `scale` or
`rollback`. A zero, false or empty value replaces the current one, as `--update-delay 0s` does.

The step has the limits of Docker's client (docker/cli cli/command/service/update.go): only a replicated service accepts
`--replicas`, and a job keeps its `max_concurrent`.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any, ClassVar

from pydantic import ConfigDict, Field, StrictBool

from swarmsim.api.empty_values import apply_empty_values
from swarmsim.api.messages import UpdateService
from swarmsim.api.mounts import with_sorted_mounts
from swarmsim.api.specs import IMAGE_LABEL, Placement, Replicated, ServiceMode, ServiceSpec
from swarmsim.errors import ClientError, ScenarioError
from swarmsim.trace.disturbs import Disturbs
from .base import (
    ApiCalls,
    ServiceName,
    SpecSource,
    Step,
    StepContext,
    call,
    check_files_exist,
    find_service,
)
from .resolve import keep_credentials, resolve, warn, with_credentials
from .update_effects import describe_changes, inherited_failure_warning

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Update(Step):
    """Update a service with any Compose service key; `force: true` replaces its tasks even without a change.

    The keys are merged over the current definition like a second `-c` file, except that a zero, false or empty value
    replaces the current one. So `delay: 0s` removes the delay, and `constraints: []` removes all constraints. As in
    Docker, `monitor: 0s` restores the default of 5 s. An empty `deploy` or `x-sim` changes nothing.

    A constraint is added to those in the service's file, but removes any that it contradicts for good. So
    `node.hostname == w2` moves a service that had `node.hostname == w1`. A list, such as `constraints` or `ports`,
    replaces the same list of an earlier update, so repeat the items that should stay. A secret or config replaces
    one with the same target. The report names the items that were added, replaced, removed and kept.

    A new image keeps the settings of `x-sim`, and gets a warning if it so inherits the failure of an earlier update. To
    take a setting back, give it its default value, such as `run: never`, `fail: none` or `needs: []`. For `health`,
    `memory`, `proxy_refresh`, `like` and `upgrade`, write `default`.

    Like Docker's client, every update sorts the mounts by source. If that changes their order, it replaces the tasks.
    """

    model_config = ConfigDict(extra="allow")  # the extra keys are Compose keys, which the `compose` package reads

    verb: ClassVar[str] = "update"
    title: ClassVar[str] = "Update a service"
    disturbs: ClassVar[Disturbs] = Disturbs.CONTAINERS
    docker_command: ClassVar[str] = "docker service update"
    example: ClassVar[str] = 'update: web, image: "web:2"'
    selector_fields: ClassVar[dict[str, str]] = {"update": "service"}
    keeps_routes: ClassVar[bool] = True
    stops_containers: ClassVar[bool] = True
    starts_updates: ClassVar[bool] = True

    update: ServiceName = Field(description="The service.")
    force: StrictBool = Field(False, description="Replace the tasks even if nothing has changed.")
    with_registry_auth: StrictBool = Field(False, description="Send registry credentials to the nodes.")

    @property
    def patch(self) -> dict[str, Any]:
        """The Compose keys of the entry."""
        return dict(self.model_extra or {})

    def detail(self, context: StepContext) -> str:
        parts = [f"{key} {value}" if isinstance(value, str) else key for key, value in self.patch.items()]
        flags = {"force": self.force, "with-registry-auth": self.with_registry_auth}
        return ", ".join(parts + [flag for flag, is_set in flags.items() if is_set])

    @property
    def variant(self) -> str:
        return "force" if self.force and not self.patch and not self.with_registry_auth else ""

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        service = yield from find_service(cluster, context)
        inherited = self._inherited_settings(context, service.spec)
        updated = self._updated_spec(context, service.spec)
        spec = with_credentials(cluster, updated, self.with_registry_auth)
        yield from check_files_exist(cluster, context, spec, service.spec)
        image = spec.task.container.image
        warning = ""
        if "image" in self.patch:  # only then is the registry asked (cli/command/service/update.go)
            spec, warning = yield from resolve(cluster, context, spec)
        spec = keep_credentials(spec, service.spec)
        yield from call(cluster, context, UpdateService(service.id, service.version, spec))
        warn(cluster, context, warning, image)
        context.changes = tuple(describe_changes(service.spec, updated))
        if inherited and (failure := inherited_failure_warning(updated, inherited)):
            context.sent_specs.warnings.append(failure)

    def _inherited_settings(self, context: StepContext, current: ServiceSpec) -> set[str]:
        """Return the keys of `x-sim` that a new image takes over from earlier updates."""
        if self.patch.get("image") in (None, current.task.container.image.partition("@")[0]):
            return set()
        earlier = context.sent_specs.source_of(current).patch
        return set(earlier.get("x-sim") or ()) - set(self.patch.get("x-sim") or ())

    def _updated_spec(self, context: StepContext, current: ServiceSpec) -> ServiceSpec:
        spec = current
        if self.patch:
            source = context.sent_specs.source_of(current)
            patch = merged(apply_empty_values(source.patch, self.patch), self.patch)
            spec = _apply_patch(source, current.name, patch)
            context.sent_specs.record(spec, source.stack, patch, *source.updates, self.patch)
            labels = _keep_image_label(spec.labels, current.labels)
            spec = replace(spec, labels=labels, mode=self._mode(spec.mode, current.mode))
            if "image" not in self.patch:
                spec = _with_current_image(current, spec)
            if (names := self._only_labels()) and spec.task.container.behaviour == source.spec.task.container.behaviour:
                # The rest may differ from its Compose source, if a program has changed it through the API.
                kept = {
                    key: text for key, text in current.labels.items() if key in labels or key not in source.spec.labels
                }
                spec = replace(current, labels=kept | {key: text for key, text in labels.items() if key in names})
        force_count = current.task.force_update + (1 if self.force else 0)
        task = with_sorted_mounts(spec.task)
        if task.force_update != force_count:
            task = replace(task, force_update=force_count)
        return spec if task is spec.task else replace(spec, task=task)

    def _only_labels(self) -> list[str]:
        """Return the names of the service labels in the entry, if it has no other Compose key."""
        labels = (self.patch.get("deploy") or {}).get("labels") or ()
        return (
            [str(label).partition("=")[0] for label in labels] if self.patch == {"deploy": {"labels": labels}} else []
        )

    def _mode(self, mode: ServiceMode, current: ServiceMode) -> ServiceMode:
        """Choose between the patched `mode` and the `current` one. A change of kind is sent, for SwarmKit to refuse."""
        deploy = self.patch.get("deploy") or {}
        if "mode" in deploy and type(mode) is not type(current):
            return mode
        if "replicas" not in deploy:
            return current
        if not isinstance(current, Replicated):
            raise ClientError("replicas can only be used with replicated mode")
        return mode


def _apply_patch(source: SpecSource, name: str, patch: dict[str, Any]) -> ServiceSpec:
    """Apply the patch. It was valid for the scenario's own file, but may not be for a file deployed since."""
    try:
        spec: ServiceSpec = source.stack.update(name, patch, source.updates)
    except ScenarioError as error:
        raise ClientError(error.problems[0].text) from None
    return spec


def _with_current_image(current: ServiceSpec, spec: ServiceSpec) -> ServiceSpec:
    """Return `spec` with the current spec's image and platforms."""
    container = replace(spec.task.container, image=current.task.container.image)
    placement = spec.task.placement
    if current.task.placement is not None and current.task.placement.platforms:
        placement = replace(placement or Placement(), platforms=current.task.placement.platforms)
    return replace(spec, task=replace(spec.task, container=container, placement=placement))


def _keep_image_label(labels: Mapping[str, str], current: Mapping[str, str]) -> Mapping[str, str]:
    """Keep the label that holds the stack file's image, as `docker service update --image` does."""
    return {**labels, IMAGE_LABEL: current[IMAGE_LABEL]} if IMAGE_LABEL in labels and IMAGE_LABEL in current else labels


def merged(before: Mapping[str, Any], after: Mapping[str, Any]) -> dict[str, Any]:
    """Merge mappings recursively. All other values are replaced."""
    result = dict(before)
    for key, value in after.items():
        if isinstance(value, Mapping) and isinstance(result.get(key), Mapping):
            result[key] = merged(result[key], value)
        else:
            result[key] = value
    return result
