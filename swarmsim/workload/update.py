"""`update`: as `docker service update` (docs/scenarios.md#steps): Compose keys merged over the file's, or `force`.

An update is merged over the words of the spec in force, so updates add up, and one that was refused or rolled back is
gone. What it does not name keeps its present value, also what `scale` or `rollback` changed. A zero, false or empty
value replaces the present one, as `--update-delay 0s` does.

Where Docker's client has no flag, or refuses it (docker/cli cli/command/service/update.go), so do we: only a replicated
service has `--replicas`, and a job keeps its max concurrent.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any, ClassVar

from pydantic import ConfigDict, StrictBool

from ..api.empty_values import cleared
from ..api.messages import UpdateService
from ..api.specs import Placement, Replicated, ServiceMode, ServiceSpec
from ..errors import ClientError, ScenarioError
from .base import IMAGE, Asking, Order, ServiceName, Step, Written, call, find_files, find_service
from .resolve import keep_credentials, resolve, warn, with_credentials

if TYPE_CHECKING:
    from ..cluster import Cluster


class Update(Step):
    """Update a service with any Compose service key; `force: true` replaces its tasks even without a change."""

    # The other keys are Compose's, read by swarmsim.compose.
    model_config = ConfigDict(extra="allow", frozen=True, defer_build=True)

    verb: ClassVar[str] = "update"
    aims: ClassVar[dict[str, str]] = {"update": "service"}
    stops: ClassVar[bool] = True
    updates: ClassVar[bool] = True

    update: ServiceName
    force: StrictBool = False
    with_registry_auth: StrictBool = False

    @property
    def patch(self) -> dict[str, Any]:
        """The Compose keys of the entry."""
        return dict(self.model_extra or {})

    def detail(self, order: Order) -> str:
        words = [f"{key} {value}" if isinstance(value, str) else key for key, value in self.patch.items()]
        return ", ".join(words + ["force"] * self.force + ["with-registry-auth"] * self.with_registry_auth)

    def ask(self, cluster: Cluster, order: Order) -> Asking:
        service = yield from find_service(cluster, order)
        spec = with_credentials(cluster, self._wanted(order, service.spec), self.with_registry_auth)
        yield from find_files(cluster, order, spec, service.spec)
        image, warning = spec.task.container.image, ""
        if "image" in self.patch:  # else the registry is not asked (cli/command/service/update.go)
            spec, warning = yield from resolve(cluster, order, spec)
        yield from call(
            cluster, order, UpdateService(service.id, service.version, keep_credentials(spec, service.spec))
        )
        warn(cluster, order, warning, image)

    def _wanted(self, order: Order, now: ServiceSpec) -> ServiceSpec:
        spec = now
        if self.patch:
            written = order.book.words_of(now)
            patch = merged(cleared(written.patch, self.patch), self.patch)
            spec = _merged_over(written, now.name, patch)
            order.book.note(spec, written.stack, patch, *written.updates, self.patch)
            spec = replace(spec, labels=_kept(spec.labels, now.labels), mode=self._mode(spec.mode, now.mode))
            if "image" not in self.patch:
                spec = _image_of(now, spec)
        forced = now.task.force_update + self.force
        if spec.task.force_update != forced:
            spec = replace(spec, task=replace(spec.task, force_update=forced))
        return spec

    def _mode(self, mode: ServiceMode, now: ServiceMode) -> ServiceMode:
        """Another kind of mode is sent, for SwarmKit to refuse."""
        deploy = self.patch.get("deploy") or {}
        if "mode" in deploy and type(mode) is not type(now):
            return mode
        if "replicas" not in deploy:
            return now
        if not isinstance(now, Replicated):
            raise ClientError("replicas can only be used with replicated mode")
        return mode


def _merged_over(written: Written, name: str, patch: dict[str, Any]) -> ServiceSpec:
    """A patch that fitted the file which the scenario begins with may not fit the one that was deployed since."""
    try:
        spec: ServiceSpec = written.stack.update(name, patch, written.updates)
    except ScenarioError as error:
        raise ClientError(error.problems[0].text) from None
    return spec


def _image_of(now: ServiceSpec, spec: ServiceSpec) -> ServiceSpec:
    """With the image that runs by now, and the platforms that it is made for."""
    container = replace(spec.task.container, image=now.task.container.image)
    placement = spec.task.placement
    if now.task.placement is not None and now.task.placement.platforms:
        placement = replace(placement or Placement(), platforms=now.task.placement.platforms)
    return replace(spec, task=replace(spec.task, container=container, placement=placement))


def _kept(labels: Mapping[str, str], now: Mapping[str, str]) -> Mapping[str, str]:
    """`docker service update --image` leaves the label alone that says which image the stack's file has."""
    return {**labels, IMAGE: now[IMAGE]} if IMAGE in labels and IMAGE in now else labels


def merged(before: Mapping[str, Any], after: Mapping[str, Any]) -> dict[str, Any]:
    """Mappings are merged, all else is replaced."""
    both = dict(before)
    for key, value in after.items():
        if isinstance(value, Mapping) and isinstance(both.get(key), Mapping):
            both[key] = merged(both[key], value)
        else:
            both[key] = value
    return both
