"""Finds the names in a scenario that matched nothing in its run, which is how a typo shows (docs/checks.md#warnings).

The names of nodes, services and entries are checked when the file is read. Images, labels, variables and the texts of
errors are checked here, because a command or a component can introduce them during the run.
"""

import re
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from swarmsim.analysis.checks.warnings import COMMAND, EXPECTATION, FAULT, NAME, Unused
from swarmsim.analysis.history.needed_nodes import meets
from swarmsim.api.behaviour import is_misspelled_x_sim
from swarmsim.api.constraints import parse_constraints
from swarmsim.api.specs import DEFAULT_BEHAVIOUR, ServiceSpec
from swarmsim.scenario.compose.origin import used_variables
from swarmsim.scenario.deployment.deploys import images_used, stacks
from swarmsim.scenario.deployment.placement_check import NODE_LABEL_PREFIX, constraints_of
from swarmsim.swarm.manager.scheduler.filters import FILTERS
from swarmsim.text import closest_match
from swarmsim.trace.events import NodeChanged
from swarmsim.world.sim.registry import is_within, stored_name

if TYPE_CHECKING:
    from swarmsim.analysis.history import History
    from swarmsim.scenario.loader import Scenario

#: Labels and variables that nothing reads are common, so one is reported only if it resembles one that is read.
SIMILARITY = 0.7


def unused_names(scenario: Scenario, history: History) -> Iterator[Unused]:
    yield from _images(scenario, history)
    yield from _labels(scenario, history)
    yield from _error_texts(scenario, history)
    yield from _variables(scenario)
    yield from _misplaced_settings(scenario)
    yield from _entries(scenario, history)
    yield from _ingress_typos(scenario)


def _entries(scenario: Scenario, history: History) -> Iterator[Unused]:
    """Yield the clients that sent nothing, and the failed commands that the check *timeline* does not report."""
    entries = {entry.label: entry for entry in scenario.timeline}
    for client in history.clients:
        if not client.sent and (entry := entries.get(client.event.entry)):
            yield Unused(FAULT, entry.label, "it sent no request", entry.line)
    if scenario.by_invariants and not scenario.keeps_standard_checks:
        for action in history.entries.actions:
            if action.error and (entry := entries.get(action.label)) and not getattr(entry.action, "refused", None):
                yield Unused(COMMAND, entry.label, "it may have had no effect", entry.line)


def _ingress_typos(scenario: Scenario) -> Iterator[Unused]:
    """Yield the new networks whose name is nearly `ingress`, because only that name restores the routing mesh."""
    if not any(getattr(entry.action, "remove_network", "") == "ingress" for entry in scenario.timeline):
        return
    for entry in scenario.timeline:
        name = getattr(entry.action, "create_network", "")
        if name != "ingress" and closest_match(name, ["ingress"], SIMILARITY):
            reason = f"`{name}` does not restore the routing mesh; did you mean `ingress`?"
            yield Unused(NAME, f"create_network: {name}", reason, entry.line)


def _variables(scenario: Scenario) -> Iterator[Unused]:
    given = {str(name) for name in scenario.data.get("env") or ()}
    if not given or scenario.origin.overrides.env:  # the command line warns of its own variables
        return
    used = {name for stack in stacks(scenario.stack, scenario.deploys) for name in used_variables(stack)}
    for name in sorted(given - used):
        if close := closest_match(name, used - given, SIMILARITY):
            yield Unused(NAME, f"env.{name}", f"no stack uses this variable; did you mean `{close}`?")


def _hint(name: str, known: Iterable[str]) -> str:
    close = closest_match(name, sorted(known))
    return f"; did you mean `{close}`?" if close else ""


def _images(scenario: Scenario, history: History) -> Iterator[Unused]:
    config = scenario.cluster
    pulled = dict.fromkeys(image for host in scenario.hosts for image in host.images)
    if not (config.images or config.private_images or pulled):
        return
    used = set(images_used(stacks(scenario.stack, scenario.deploys), [entry.action for entry in scenario.timeline]))
    used.update(task.last.image for task in history.tasks.by_id.values())
    used |= {image.partition("@")[0] for image in used} | set(map(stored_name, used))

    def unused(kind: str, key: str, image: str) -> Unused:
        reason = f"no service has such an image{_hint(image, used)}"
        return Unused(kind, f"cluster.{key}: {image}", reason, scenario.line(("cluster", key)))

    for image, platforms in config.images.items():
        if image not in used:
            yield unused(FAULT if platforms is None else NAME, "images", image)  # a missing image is a fault
    for prefix in config.private_images:
        is_option = prefix in scenario.origin.overrides.private_image  # the command line warns of those
        if not is_option and not any(is_within(image, prefix) for image in used):
            yield unused(FAULT, "private_images", prefix)
    yield from (unused(NAME, "nodes", image) for image in pulled if image not in used)


def _labels(scenario: Scenario, history: History) -> Iterator[Unused]:
    """Yield the placement rules that made no difference between the nodes, and labels that nearly fit a rule."""
    specs = [spec for spec in scenario.services.values() if spec.task.placement and constraints_of(spec) is not None]
    if not specs:
        return
    writes = (recorded.event for recorded in history.trace.of(NodeChanged))
    nodes = list({(e.id, e.labels): e for e in writes if e.hostname}.values())  # each node with all labels that it had
    labels = {key for node in nodes for key, _ in node.labels}
    read: set[str] = set()
    for spec in specs:
        for key, rule, reason in _placement_rules(spec, nodes, labels):
            if key.startswith(NODE_LABEL_PREFIX):
                read.add(key.removeprefix(NODE_LABEL_PREFIX))
            if reason:
                yield Unused(NAME, f"services.{scenario.stack.short_name(spec.name)}: {rule}", reason)
    for label in sorted(labels - read):
        if close := closest_match(label, read & labels, SIMILARITY):
            yield Unused(NAME, f"labels.{label}", f"no service reads this label, but one reads `{close}`")


def _placement_rules(spec: ServiceSpec, nodes: list[NodeChanged], labels: set[str]) -> Iterator[tuple[str, str, str]]:
    """Yield the key and the text of each rule, and the reason why it had no effect, or ""."""
    assert spec.task.placement is not None, f"{spec.name} has no placement"
    for text in spec.task.placement.constraints:
        key, is_equal, value = parse_constraints((text,))[0]
        hint = ""
        if not is_equal and all(meets(node, (text,)) for node in nodes):
            # Such a constraint is often only a precaution, so it is reported if it nearly excludes a node.
            values = {each for node in nodes for name, each in _properties(node) if name == key}
            hint = _hint(value, values) if values else _hint(key.removeprefix(NODE_LABEL_PREFIX), labels)
        yield key, text, hint and f"it excluded no node{hint}"
    for key in spec.task.placement.preferences:
        label = key.removeprefix(NODE_LABEL_PREFIX)
        is_unknown = label != key and label not in labels
        yield key, f"spread: {key}", f"no node had this label{_hint(label, labels)}" if is_unknown else ""


def _properties(node: NodeChanged) -> Iterator[tuple[str, str]]:
    yield from (("node.hostname", node.hostname), ("node.role", node.role.name.lower()))
    yield from (("node.platform.os", node.os), ("node.platform.arch", node.arch))
    yield from ((f"{NODE_LABEL_PREFIX}{key}", value) for key, value in node.labels)


def _misplaced_settings(scenario: Scenario) -> Iterator[Unused]:
    """Yield what looks like `x-sim`, but is not read as that."""
    specs = scenario.services.values()
    if "x-sim" in scenario.data and all(spec.task.container.behaviour == DEFAULT_BEHAVIOUR for spec in specs):
        yield Unused(NAME, "x-sim", "move it into a service", scenario.line(("x-sim",)))
    for spec in specs:
        for label in (*spec.labels, *spec.task.container.labels):
            if label.partition(".")[0] != "x-sim" and is_misspelled_x_sim(label, None):
                yield Unused(NAME, f"services.{scenario.stack.short_name(spec.name)}: {label}", "did you mean `x-sim`?")


def _error_texts(scenario: Scenario, history: History) -> Iterator[Unused]:
    """Yield the expectations whose `error` no task had, if it is not part of the scheduler's messages either."""
    for e in (e for e in scenario.expect if e.error and e.target in history.services.by_name):
        if any(history.services.by_name[e.target].pending(e.error).values):
            continue
        messages = ["no suitable node", *(text.format(n="") for f in FILTERS for text in (f.singular, f.plural))]
        messages = [re.sub(r"\d", "", message) for message in messages]
        for part in map(str.strip, re.split(r"[;()]", re.sub(r"\d", "", e.error))):
            if not any(part in message for message in messages):
                hint = _hint(part, (message.partition(" on  node")[0].strip() for message in messages))  # no count
                reason = f"no pending task had this error, and the scheduler has no such message{hint}"
                yield Unused(EXPECTATION, e.text, reason, e.line)
                break
