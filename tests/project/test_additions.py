"""An addition that docs/extending.md describes is complete, or a test here says what it lacks."""

import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import MISSING, fields, is_dataclass, replace
from enum import Enum
from pathlib import Path
from types import NoneType, UnionType
from typing import Any, NamedTuple, get_args, get_origin, get_type_hints

import pytest

import swarmsim
from swarmsim.advice.plan.spec_diff import COMPOSE_KEYS, differences
from swarmsim.analysis.checks.expectations.properties import JUDGES
from swarmsim.analysis.history.unsuitable import _CAPACITY_FILTERS
from swarmsim.analysis.report.failures import failure_lines, find_failures
from swarmsim.api.docker_json.containers import _OPTIONS
from swarmsim.api.specs import Placement, ServiceSpec
from swarmsim.scenario.compose import convert
from swarmsim.scenario.deployment.placement_check import unmet_constraint_warnings
from swarmsim.scenario.language.properties import PROPERTIES
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.swarm.manager.scheduler.filters import FILTERS, Filter, FilterInput
from swarmsim.swarm.manager.scheduler.obstacles import _EXPLAINERS
from tests.laws import failures
from tests.support.command import Command

# ---- a field of a service's spec ----
#: The fields that `plan` must not report, with the reasons.
NOT_COMPARED = {
    "task.container.behaviour": "`x-sim` is not sent to Docker",
    "task.container.credentials_sent_at": "new credentials replace no task",
    "task.placement.platforms": "the client derives them from the image",
    "task.resources.limits.generic": "Docker has generic resources only as reservations",
    "task.resources.reservations.pids": "Docker has `pids` only as a limit",
    "task.runtime.payload": "only a plugin has one, and its JSON is in `unsimulated`",
}
#: The fields that `plan` reports under Docker's name, because no Compose key sets them.
WITHOUT_COMPOSE_KEY = ("name", "unsimulated", "task.force_update", "task.runtime.kind", "task.unsimulated")
#: Two values for each field whose type does not tell which values are valid.
VALUES: dict[str, tuple[Any, Any]] = {
    "unsimulated": ("", '{"Other": 1}'),
    "task.unsimulated": ("", '{"Other": 1}'),
    "task.container.options": ({}, {"tty": True}),
    "task.container.mounts.options": ({}, {"nocopy": True}),
}
_VALUES_BY_TYPE = {bool: (False, True), int: (1_000_000, 2_000_000), float: (0.25, 0.5), str: ("a", "b")}


class Change(NamedTuple):
    """Two values that differ only in one field."""

    field: str  # its path in `ServiceSpec`
    old: Any
    new: Any


def changes(kind: Any, path: str = "") -> Iterator[Change]:
    """Yield a change of each innermost field of this type. A new field is found through its annotation."""
    if path in NOT_COMPARED:
        return
    if path in VALUES:
        yield Change(path, *VALUES[path])
    elif kind in _VALUES_BY_TYPE:
        yield Change(path, *_VALUES_BY_TYPE[kind])
    elif get_origin(kind) is Mapping:
        yield Change(path, {"key": "a"}, {"key": "b"})
    elif get_origin(kind) is UnionType:
        for member in get_args(kind):
            yield from () if member is NoneType else changes(member, path)
    elif get_origin(kind) is tuple and get_args(kind)[-1] is ...:
        yield from (Change(field, (old,), (new,)) for field, old, new in changes(get_args(kind)[0], path))
    elif is_dataclass(kind):
        base = smallest(kind)
        for name, part in get_type_hints(kind).items():
            for field, old, new in changes(part, f"{path}.{name}".removeprefix(".")):
                yield Change(field, replace(base, **{name: old}), replace(base, **{name: new}))
    elif isinstance(kind, type) and issubclass(kind, Enum):
        yield Change(path, *list(kind)[:2])
    else:
        pytest.fail(f"add two values of `{path}` to `VALUES` in tests/project/test_additions.py")


def smallest(kind: Any) -> Any:
    """Return a value of this type in which only the required fields are set."""
    if kind in _VALUES_BY_TYPE:
        return _VALUES_BY_TYPE[kind][0]
    required = [field.name for field in fields(kind) if field.default is field.default_factory is MISSING]
    return kind(**{name: smallest(get_type_hints(kind)[name]) for name in required})


def test_plan_sees_a_change_of_every_field_of_a_spec() -> None:
    unseen = [field for field, old, new in changes(ServiceSpec) if not differences(old, new)]

    assert not unseen, (
        f"`plan` does not see a change of {unseen} in `ServiceSpec`. Convert the field to and from JSON in "
        "swarmsim/api/docker_json, and add it to the shape there, such as `TEMPLATE` in templates.py. If Docker never "
        "gets the field, add it to `NOT_COMPARED` in this file."
    )


def test_plan_names_every_field_by_its_compose_key() -> None:
    sections = {key.partition(".")[0] for key in COMPOSE_KEYS.values()}

    unnamed = [
        difference.key[0]
        for field, old, new in changes(ServiceSpec)
        for difference in differences(old, new)
        if difference.key[0] not in sections and field not in WITHOUT_COMPOSE_KEY
    ]

    assert not unnamed, f"add {unnamed} to `COMPOSE_KEYS` in swarmsim/advice/plan/spec_diff.py"


def test_plan_sees_every_key_in_the_options_of_a_container() -> None:
    """`options` has no fields, so its keys are taken from the function that fills it."""
    source = Path(convert.__file__).read_text(encoding="utf-8").partition("def options(")[2].partition("def ")[0]
    keys = set(re.findall(r'"(\w+)"', source))

    unseen = keys - {*_OPTIONS, "dns", "dns_search", "ulimits", "credential_spec"}  # these have code of their own
    unnamed = keys - {*COMPOSE_KEYS.values(), "dns_search"}  # Docker has one field for it and `dns`

    assert "tty" in keys
    assert not unseen, f"add {unseen} to `_OPTIONS` and `CONTAINER` in swarmsim/api/docker_json/containers.py"
    assert not unnamed, f"add {unnamed} to `_CONTAINER_KEYS` in swarmsim/advice/plan/spec_diff.py"


def test_plan_shows_the_values_of_every_scheduling_key() -> None:
    placement = [change for change in changes(ServiceSpec) if change.field.startswith("task.placement.")]

    hidden = [field for field, old, new in placement if any(d.old == d.new for d in differences(old, new))]

    assert placement
    assert not hidden, f"write {hidden} as Compose keys in swarmsim/scenario/compose/export.py"


# ---- a scheduling key that no node meets ----
#: For each field of `Placement`, a `deploy.placement` that a default manager meets, and one that it does not meet.
MET_AND_UNMET: dict[str, tuple[dict[str, Any], dict[str, Any]]] = {
    "constraints": ({"constraints": ["node.role == manager"]}, {"constraints": ["node.role == worker"]}),
}
#: The fields with which a stack file cannot rule out an empty node.
ALWAYS_MET = ("preferences", "max_replicas", "platforms")


def write_change(placement: dict[str, Any]) -> None:
    for file, keys in (("old.yml", {}), ("site.yml", placement)):
        web = {"image": "nginx", "deploy": {"placement": keys}}
        Path(file).write_text(json.dumps({"services": {"web": web}}), encoding="utf-8")


def planned_action() -> str:
    return json.loads(Path("plan.json").read_text(encoding="utf-8"))["services"]["web"]["action"]


@pytest.mark.parametrize("field", [field.name for field in fields(Placement) if field.name not in ALWAYS_MET])
@pytest.mark.parametrize("is_met", [True, False])
def test_a_scheduling_key_is_reported_only_if_no_node_meets_it(command: Command, field: str, is_met: bool) -> None:
    assert field in MET_AND_UNMET, f"add `{field}` to `MET_AND_UNMET` or `ALWAYS_MET` in this file"
    met, unmet = MET_AND_UNMET[field]
    write_change(met if is_met else unmet)

    scenario = RunSpec("site.yml").adding(managers="1", workers="0").load()
    warnings = unmet_constraint_warnings(scenario.services.values(), scenario.hosts)
    plan = command("plan site.yml --from old.yml --managers 1 --workers 0 --seeds 1 --jobs 1 --json plan.json")
    run = command("run site.yml --managers 1 --workers 0 --set checks=invariants --out=")

    assert bool(ServiceFacts(scenario, "site_web").matching) == is_met, (
        f"`matching` in swarmsim/scenario/workload/facts.py must leave out the nodes that do not meet `{field}`"
    )
    assert bool(warnings) != is_met, (
        f"`unmet_constraint_warnings` in swarmsim/scenario/deployment/placement_check.py must check `{field}`"
    )
    assert planned_action() == ("replaced" if field == "constraints" and not is_met else "updated")
    if field != "constraints" and not is_met:
        Path("old.yml").write_text("services: {other: {image: nginx}}", encoding="utf-8")
        assert "constraints" not in command("plan site.yml --from old.yml --managers 1 --workers 0 --seeds 1").text, (
            f"`_blocked` in swarmsim/advice/plan/findings.py must blame `{field}` if a new service fits no node"
        )
    assert run.code == 0, f"`why_ineligible` in swarmsim/analysis/invariants/fit.py must check `{field}`"
    assert plan.code == (0 if is_met else 1), (
        f"`_kept_places` in swarmsim/advice/plan/ignored.py must report an error if no node meets the new `{field}`"
    )


def test_plan_moves_no_task_for_a_key_other_than_constraints(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    """Here `max_replicas_per_node` stands for a new key, which rules out the first node."""
    matching = property(lambda facts: list(facts.scenario.hosts[facts.placement.max_replicas :]))
    monkeypatch.setattr(ServiceFacts, "matching", matching)
    write_change({"max_replicas_per_node": 1})

    command("plan site.yml --from old.yml --managers 1 --workers 1 --seeds 1 --jobs 1 --json plan.json")

    assert planned_action() == "updated"


# ---- a filter of the scheduler ----
each_filter = pytest.mark.parametrize("each", FILTERS, ids=lambda each: each.name)


@each_filter
def test_every_filter_explains_a_pending_task(each: Filter) -> None:
    """`volumes` is the exception, because `judge_nodes` does not consider cluster volumes."""
    assert each.name in {*_EXPLAINERS, "volumes"}, (
        f"add `{each.name}` to `_EXPLAINERS` in swarmsim/swarm/manager/scheduler/obstacles.py"
    )


@each_filter
def test_a_filter_that_counts_tasks_makes_a_node_full(each: Filter) -> None:
    """`volumes` is the exception, because it also rejects a node that cannot reach the volume."""
    counts_tasks = each.reads is not FilterInput.NODE and each.name != "volumes"

    assert (each.name in _CAPACITY_FILTERS) == counts_tasks, (
        f"`_CAPACITY_FILTERS` in swarmsim/analysis/history/unsuitable.py must list `{each.name}` if, and only if, "
        "the filter depends on the node's other tasks"
    )


@each_filter
def test_the_viewer_describes_every_filter(each: Filter) -> None:
    """`ready` is the exception, because the viewer shows the node's state instead."""
    path = "analysis/web/static/view_pipeline.js"
    text = (Path(swarmsim.__file__).parent / path).read_text(encoding="utf-8")
    reasons = text.partition("const FILTER_REASONS = {")[2].partition("};")[0]

    assert each.name in {*re.findall(r"(\w+):", reasons), "ready"}, (
        f"add `{each.name}` to `FILTER_REASONS` in swarmsim/{path}"
    )


# ---- a property ----
@pytest.mark.parametrize(("subject", "key"), [(subject, key) for subject, rows in PROPERTIES.items() for key in rows])
def test_every_property_can_fail_and_be_reported(subject: str, key: str) -> None:
    kind = PROPERTIES[subject][key].kind
    assert kind in JUDGES, f"add `{kind}` to `JUDGES` in swarmsim/analysis/checks/expectations/properties.py"
    has_recipe = (subject, key) in failures.RECIPES or key in failures.RAFT_ONLY
    assert has_recipe, f"add {(subject, key)} to `RECIPES` in tests/laws/failures.py"

    result = swarmsim.run(swarmsim.Scenario(**failures.short_scenario(subject, key)), gossip=False)

    assert result.verdicts[0].state == "FAIL", "the first harm of its recipe in tests/laws/failures.py must break it"
    try:
        lines = failure_lines(find_failures(result))
    except Exception as error:
        error.add_note(f"`{type(JUDGES[kind]).__name__}` must describe a failure of `{key}` in `wording` or `explain`")
        raise
    print("\n".join(lines))
    assert any(line.startswith("FAIL  ") for line in lines)
