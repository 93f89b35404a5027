"""Reads entries with `live: true`: the actions taken in a live simulation.

The scenario's other entries were already running when an action was taken, so the action must not change their labels,
their anchors or the meaning of their selectors. Live entries are therefore read last, one at a time. A live simulation
reads its actions with the same class, so that its exported file repeats exactly what was done.

A live entry may name any host in `via` or `join`, and that host's engine answers as Docker would. It cannot have `when`
or be repeated. A `create` may define its service under `service`. Groups and ranges are saved as the names that they
stood for. A replay adjusts a live `api` step to the current versions, IDs and timing, whereas one without `live` is
sent exactly as written.
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from copy import copy
from dataclasses import replace
from pathlib import Path
from typing import Any

from swarmsim.api.specs import ServiceSpec
from swarmsim.errors import ScenarioError
from swarmsim.text import describe_value
from ..deployment.deploys import DeployEntry, images_used, read_deploys
from ..deployment.stacks import apply_depends_on, check_needs
from ..language.problems import ProblemCollector
from ..language.repetition import REPEAT_KEYS
from ..language.resolved import TimelineEntry
from ..language.selectors import KnownNames
from ..steps.deploy import Deploy
from . import entries


class LiveEntryReader:
    """A reader of live entries. `known` and `timeline` describe the scenario's other entries."""

    def __init__(
        self,
        data: Mapping[str, Any],
        env: Mapping[str, str],
        file: str,
        known: KnownNames,
        timeline: Sequence[TimelineEntry],
        stack: Any,
        deploys: Mapping[str, Any],
    ) -> None:
        self.data = data
        self.env = env
        self.file = file
        self.known = copy(known)
        self.known.roles_unknown = True  # earlier actions may have changed roles and membership
        self.stack = stack
        self._stacks = {"": stack, **deploys}  # by the label of the entry that deploys each stack
        self._created: dict[str, Any] = {}  # service name -> the stack built from an entry's `service:` key
        self._labels = {entry.label for entry in timeline}
        self._ordinals: Counter[str] = Counter()
        for entry in timeline:
            self._ordinals[entry.verb] = max(self._ordinals[entry.verb], entry.ordinal)

    def read_all(self, problems: ProblemCollector) -> list[TimelineEntry]:
        """Read and register all live entries of the scenario's timeline."""
        timeline = []
        for index, data in enumerate(self.data.get("timeline") or ()):
            entry = self.read(index, data, problems) if entries.is_live(data) else None
            if entry is not None:
                self.register(entry)
                timeline.append(entry)
        return timeline

    def read(self, index: int, data: Mapping[str, Any], problems: ProblemCollector) -> TimelineEntry | None:
        """Parse an entry, or return None if it is invalid. Later entries can refer to it only after `register`."""
        path = ("timeline", index)
        problems_before = len(problems.collected)
        for key in ("when", "for_each", "mtbf", *REPEAT_KEYS):
            if key in data:
                problems.add((*path, key), f"`{key}` is not possible in a live action; use a loop or a process")
        is_inline = "create" in data and "service" in data  # the entry itself defines the service
        rest = {key: value for key, value in data.items() if key != "live" and not (is_inline and key == "service")}
        draft = entries.read_draft(index, rest, problems) if len(problems.collected) == problems_before else None
        if draft is None:
            return None
        draft.live = True
        draft.ordinal = self._ordinals[draft.verb] + 1
        draft.label = draft.name or (f"{draft.verb} {draft.ordinal}" if draft.ordinal > 1 else draft.verb)
        # The bare verb may already be the label of another entry.
        if draft.label == draft.verb and draft.label in self._labels and not draft.name:
            draft.label += " 1"
        if draft.label in self._labels:
            problems.add((*path, "name"), f"two entries are called `{draft.label}`; names must be unique")
        stack = None
        if is_inline:
            stack = self._define_service(data["create"], data["service"], path, problems)
        elif isinstance(draft.action, Deploy):
            deploys = [DeployEntry(path, draft.label, draft.action)]
            stack = read_deploys(deploys, self.data, self.file, self.env, self.stack, problems).get(draft.label)
        if stack is not None:
            apply_depends_on(self.data, [stack], problems)
            check_needs([*self._stacks.values(), stack], problems)
        if len(problems.collected) > problems_before:
            return None
        known, stacks = copy(self.known), self._stacks
        if stack is not None:
            known.add_services([spec.name for spec in stack.services])
            stacks = {**stacks, draft.label: stack}
        # A `create` entry needs the stack that defines its service.
        defining_stack = stack if is_inline else self._created.get(str(data.get("create")), self.stack)
        (entry,) = entries.resolve_entries([draft], known, None, problems, defining_stack, True, stacks)
        return replace(entry, live=True, stack=stack) if len(problems.collected) == problems_before else None

    def _define_service(self, name: Any, service: Any, path: tuple[Any, ...], problems: ProblemCollector) -> Any:
        """Build a stack with a single service from `{create: db, service: {image: postgres}}`."""
        from ..compose import load_inline

        if not isinstance(name, str):
            problems.add((*path, "create"), f"`create`: {describe_value(name)} is not a valid name; expected a string")
            return None
        line = problems.line(path)
        try:
            volumes = dict.fromkeys(_volume_names(service)) | dict(self.data.get("volumes") or {})
            sections = {"services": {name: service}, "volumes": volumes}
            base = Path(self.file).parent
            return load_inline(sections, file=problems.file, base=base, env=self.env, lines=lambda _: line)
        except ScenarioError as error:
            problems.add_from(error)
            return None

    def register(self, entry: TimelineEntry) -> None:
        """Let later entries name the hosts, services, stacks and images that this entry introduces."""
        from ..steps.api_request import ApiRequest

        known, stack = self.known, entry.stack
        self._labels.add(entry.label)
        self._ordinals[entry.verb] = entry.ordinal
        if entry.verb == "join":
            known.workers = [*known.workers, *(name for name in entry.targets["join"].names if name not in known.names)]
        spec = getattr(entry.action.write(), "spec", None) if isinstance(entry.action, ApiRequest) else None
        if isinstance(spec, ServiceSpec):
            known.add_services([spec.name])
            known.images = list(dict.fromkeys([*known.images, spec.task.container.image.partition("@")[0]]))
        if stack is not None:
            self._stacks[entry.label] = stack
            known.add_services([spec.name for spec in stack.services])
            if stack.name:
                known.stacks = list(dict.fromkeys([*known.stacks, stack.name]))
            else:
                self._created[stack.services[0].name] = stack
        images = images_used([] if stack is None else [stack], [entry.action])
        known.images = list(dict.fromkeys([*known.images, *(image for image in images if "@" not in image)]))


def _volume_names(service: Any) -> Iterator[str]:
    """Yield the volumes that a service mounts. As with `docker service create`, they need no definition."""
    mounts = service.get("volumes") if isinstance(service, Mapping) else None
    for mount in mounts if isinstance(mounts, list) else ():
        source = mount.get("source") if isinstance(mount, Mapping) else str(mount).partition(":")[0]
        if isinstance(source, str) and re.fullmatch(r"\w[\w.-]*", source):
            yield source
