"""Every proposed change is judged, and `plan` finds no harm in it but the one that is printed with it."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

from swarmsim.advice.findings import markdown, text
from swarmsim.advice.findings.finding import Finding, Fix
from swarmsim.advice.harm import judged, removal_of, restart_of
from swarmsim.scenario.loader import Scenario
from tests.advice.why.dumps import CRASHES, host_port, on, rewrite, save_dump, write_stack
from .conftest import NODES, call

DATA = ["data:/var/lib/postgresql/data"]
PINNED = "node.hostname == w1"
START_FIRST = {"update_config": {"order": "start-first"}}

LASTING = ("empty-volume", "unused-volume", "two-writers", "split-data", "two-instances", "no-start")


def scenario(**keys: Any) -> Scenario:
    return Scenario(cluster={"managers": 1, "workers": 2}, services={"db": keys}, volumes={"data": {}})


def rules_of(fix: Fix) -> list[str]:
    return [cost.rule for cost in fix.costs or ()]


def report(arguments: str) -> Any:
    Path("report.json").unlink(missing_ok=True)
    call(f"{arguments} --json report.json")
    return json.loads(Path("report.json").read_text())


@pytest.mark.parametrize(
    ("keys", "rules"),
    [
        ({"image": "web:1", "deploy": {"replicas": 2}}, []),
        ({"image": "web:1", "deploy": START_FIRST}, []),
        ({"image": "web:1"}, ["downtime"]),
        ({"image": "web:1", "deploy": {"replicas": 2, "update_config": {"parallelism": 0}}}, ["downtime"]),
        ({"image": "postgres:16"}, ["empty-volume", "downtime"]),
        ({"image": "postgres:16", "volumes": DATA}, ["empty-volume", "downtime"]),
        ({"image": "postgres:16", "volumes": DATA, **on(PINNED)}, ["downtime"]),
        ({"image": "postgres:16", "volumes": DATA, **on(PINNED, **START_FIRST)}, ["two-writers"]),
    ],
)
def test_a_restart_costs_what_the_rules_on_data_and_replicas_say(keys: dict[str, Any], rules: list[str]) -> None:
    assert rules_of(judged(Fix("Restart it."), [restart_of(scenario(**keys), "db")])) == rules


@pytest.mark.parametrize(
    ("image", "rules"), [("postgres:16.4", ["downtime"]), ("postgres:17", ["no-start", "downtime"])]
)
def test_a_restart_with_another_major_version_may_not_start(image: str, rules: list[str]) -> None:
    old, new = (scenario(image=each, volumes=DATA, **on(PINNED)) for each in ("postgres:16.3", image))

    assert rules_of(judged(Fix("Deploy it."), [restart_of(old, "db", new)])) == rules


@pytest.mark.parametrize(("volumes", "rules"), [([], ["empty-volume"]), (DATA, [])])
def test_a_removal_costs_the_data_that_is_in_the_container(volumes: list[str], rules: list[str]) -> None:
    removal = removal_of(scenario(image="postgres:16", volumes=volumes), "db")

    assert rules_of(judged(Fix("Remove it."), [removal])) == rules


@pytest.mark.parametrize("lines", [text.lines, markdown.lines])
def test_a_fix_that_was_not_judged_cannot_be_printed(lines: Any) -> None:
    with pytest.raises(AssertionError, match="has not been judged"):
        lines([Finding("error", "downtime", "web is down", fixes=(Fix("Restart it."),))])


STORES = {
    "stateless": {"image": "web:1"},
    "no volume": {"image": "postgres:16.3"},
    "a volume": {"image": "postgres:16.3", "volumes": DATA},
    "an old major version": {"image": "postgres:15", "volumes": DATA},
}
#: For each sick state: the keys of both versions, and those that the second one adds.
STATES = {
    "stuck": ({**host_port(5432), **on(PINNED, **START_FIRST)}, {}),
    "crashing": (on(PINNED), {"x-sim": CRASHES}),
    "crashing anywhere": ({}, {"x-sim": CRASHES}),
}


@pytest.mark.parametrize("state", STATES)
@pytest.mark.parametrize("store", STORES)
def test_plan_finds_no_harm_to_data_in_a_step_of_why_but_the_one_that_is_printed(store: str, state: str) -> None:
    common, added = STATES[state]
    old = STORES[store] | common
    new = old | added | {"image": "web:2" if store == "stateless" else "postgres:16.4"}
    dump = json.dumps(save_dump({"db": old}, {"db": new}))
    rewrite(json.loads(re.sub(r"@sha256:\w+", "", dump)))  # so that a deploy of the old file equals a rollback
    forced = new | {"labels": {"forced": "1"}, "deploy": on(PINNED)["deploy"]}

    steps = report("why dump.json db")["services"][0]["problems"][0]["next"]

    changes = [
        step for step in steps if step["command"].startswith(("docker service update", "docker service rollback"))
    ]
    assert changes or state == "crashing anywhere"
    for step in changes:
        file = write_stack("next.yml", {"db": old if "rollback" in step["command"] else forced}, with_x_sim=False)
        findings = report(f"plan {file} --from dump.json --stack shop --seeds 1 --resolve-image never")["findings"]
        harms = {each["rule"] for each in findings if each["level"] == "error" and each["rule"] in LASTING}
        assert harms <= {cost["rule"] for cost in step["costs"]}, step["command"]
        assert bool(step["costs"]) == step["text"].startswith("Cost: ")


def test_a_step_that_loses_data_comes_after_one_that_does_not_and_its_cost_before_its_command() -> None:
    old = STORES["no volume"] | STATES["stuck"][0]
    save_dump({"db": old}, {"db": old | {"image": "postgres:16.4"}})

    rollback, force = report("why dump.json db")["services"][0]["problems"][0]["next"]
    _, printed = call("why dump.json db")

    assert rollback["costs"] == []
    assert [cost["rule"] for cost in force["costs"]] == ["empty-volume", "downtime"]
    assert printed.index(rollback["command"]) < printed.index("loses its data") < printed.index(force["command"])


@pytest.mark.parametrize(("order", "rules"), [(1, []), (-1, ["downtime"])])
def test_any_update_restarts_the_last_replica_unless_its_mounts_are_sorted(order: int, rules: list[str]) -> None:
    mounts = ["/etc/hosts:/a:ro", "/etc/localtime:/b:ro"][::order]
    cluster = {"managers": 1, "workers": 1}
    objects = save_dump({"app": {"volumes": mounts, "deploy": {"mode": "global"}}}, cluster=cluster)
    failed = objects["tasks"].pop()
    status = {"State": "rejected", "Err": "No such image: app:1", "Timestamp": failed["Status"]["Timestamp"]}
    objects["tasks"] += [
        failed | {"ID": f"rejected{n}", "Status": status, "DesiredState": "shutdown"} for n in range(3)
    ]
    rewrite(objects)

    *_, step = report("why dump.json app")["services"][0]["problems"][0]["next"]

    assert "--with-registry-auth" in step["command"]
    assert [cost["rule"] for cost in step["costs"]] == rules


@pytest.mark.parametrize(("volumes", "rules"), [([], ["empty-volume"]), (DATA, [])])
def test_pruning_a_database_without_a_volume_is_advised_with_its_cost(volumes: list[str], rules: list[str]) -> None:
    write_stack("old.yml", {"web": {}, "db": {"image": "postgres:16", "volumes": volumes}})
    write_stack("new.yml", {"web": {}})

    [finding] = report(f"plan new.yml --from old.yml --stack s {NODES} --seeds 1")["findings"]

    assert [cost["rule"] for cost in finding["fixes"][0]["costs"]] == rules


def test_the_fix_for_a_refused_deploy_says_what_the_deploy_then_costs() -> None:
    for name in ("old", "new"):
        Path(f"{name}.conf").write_text(name)
        services = {"db": {"image": "postgres:16", "configs": ["settings"]}}
        write_stack(f"{name}.yml", services, version="3.8", configs={"settings": {"file": f"{name}.conf"}})

    [finding] = report(f"plan new.yml --from old.yml --stack s {NODES} --seeds 1")["findings"]

    assert finding["rule"] == "refused"
    assert [cost["rule"] for cost in finding["fixes"][0]["costs"]] == ["empty-volume", "downtime"]


@pytest.mark.parametrize("store", STORES)
def test_plan_finds_no_harm_in_the_override_of_survive_and_each_other_fix_has_its_costs(store: str) -> None:
    write_stack("stack.yml", {"db": STORES[store] | {"ports": ["80:80"]}}, version="3.8")
    options = f"--stack s {NODES} --seeds 1 --jobs 1"

    findings = report(f"survive stack.yml {options} --all --fix fixes.yml")["findings"]

    fixes = [fix for finding in findings for service in finding["services"] for fix in service["fixes"]]
    assert fixes
    assert not any(fix["written"] and cost["rule"] != "downtime" for fix in fixes for cost in fix["costs"])
    if Path("fixes.yml").exists():
        assert report(f"plan -c stack.yml -c fixes.yml --from stack.yml {options}")["state"] == "PASS"


def test_plan_judges_the_data_of_a_stuck_update_by_the_version_that_still_runs() -> None:
    old = STORES["an old major version"] | STATES["stuck"][0]
    new = old | {"image": "postgres:16"}
    save_dump({"db": old}, {"db": new})
    file = write_stack("next.yml", {"db": new | on(PINNED) | {"labels": {"forced": "1"}}})

    findings = report(f"plan {file} --from dump.json --stack shop --seeds 1 --resolve-image never")["findings"]

    assert ("error", "no-start") in [(finding["level"], finding["rule"]) for finding in findings]


@pytest.mark.parametrize(("value", "rules"), [("a", ["empty-volume", "downtime"]), (None, [])])
def test_a_label_for_any_node_costs_the_tasks_that_need_its_old_value(value: str | None, rules: list[str]) -> None:
    cluster = {"managers": 1, "workers": 2, "nodes": {"w1": {"labels": {"tier": "a"}}}}
    database = {"image": "postgres:16", **on(f"node.labels.tier == {value}" if value else PINNED)}
    save_dump({"db": database, "app": on("node.labels.tier == frontend")}, cluster=cluster)

    [step] = report("why dump.json app")["services"][0]["problems"][0]["next"]

    assert step["command"].endswith("NODE")
    assert [cost["rule"] for cost in step["costs"]] == rules


def test_a_step_that_starts_a_database_again_says_that_its_data_is_in_the_stopped_container() -> None:
    save_dump({"db": {"image": "postgres:16", **on(PINNED)}}, timeline=[{"at": "20s", "drain": "w1"}])

    [step] = report("why dump.json db")["services"][0]["problems"][0]["next"]

    assert [cost["rule"] for cost in step["costs"]] == ["empty-volume"]


@pytest.mark.parametrize(("constraint", "level"), [(PINNED, "error"), ("node.labels.db == true", "warning")])
def test_a_new_volume_is_no_error_for_a_service_that_has_never_run(constraint: str, level: str) -> None:
    old = {"image": "postgres:16", "volumes": ["/srv/a:/var/lib/postgresql/data"], **on(constraint)}
    save_dump({"db": old})
    file = write_stack("next.yml", {"db": old | on(PINNED) | {"volumes": DATA}})

    findings = report(f"plan {file} --from dump.json --stack shop --seeds 1")["findings"]

    assert [finding["level"] for finding in findings if finding["rule"] == "empty-volume"] == [level]
