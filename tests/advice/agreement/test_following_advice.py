"""Applies the overrides, diffs, hints and options that reports offer, and checks that each does what it says."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

from swarmsim.scenario.compose.reader import parse_yaml
from swarmsim.scenario.options.settings import merged
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.workload.roles import roles
from tests.advice.plan.conftest import ONE_NODE, POSTGRES, PlanChange, PlanFiles
from tests.advice.survive.conftest import Survive, on, skip_fixes, write_stack
from tests.advice.survive.test_tested_fixes import check_printed_effect, offered_fixes
from tests.support import nightly
from tests.support.command import Command

Services = dict[str, dict[str, Any]]

SCENARIOS = Path(__file__).parents[3] / "scenarios"
SCRIPT = {"image": "tools:1", "entrypoint": ["/bin/sh", "-c", "prepare --all && check; exit 0"]}
SLOW_DATABASE = {
    "image": "postgres:16",
    "volumes": ["store:/var/lib/postgresql/data"],
    "healthcheck": {"test": ["CMD", "pg_isready"], "interval": "10s"},
}
PORT = {"ports": ["80:80"]}
#: The stacks of these tests. In `chain`, each caller has other needs.
STACKS: dict[str, Services] = {
    "chain": {
        "web": {**PORT, "environment": {"CACHE_HOST": "cache", "API_URL": "http://api"}, "deploy": {"replicas": 3}},
        "api": {"environment": {"DB_HOST": "db"}},
        "cache": {"image": "redis:7"},
        "db": SLOW_DATABASE | on("node.hostname == w1"),
    },
    "script": {"bucket": SCRIPT, "web": {"image": "nginx", **PORT}},
    "host-port": {
        "edge": {"image": "traefik:v3.3", "ports": [{"target": 80, "published": 80, "mode": "host"}]},
        "left": on("node.labels.x == 1"),
        "right": on("node.labels.y == 1"),
    },
}
ALL_STACKS = [*STACKS, *(path.relative_to(SCENARIOS).as_posix() for path in sorted(SCENARIOS.rglob("*.yml")))]


def file_of(stack: str) -> str:
    return write_stack(STACKS[stack]) if stack in STACKS else (SCENARIOS / stack).as_posix()


def write_override(services: Services, file: str) -> str:
    """Write an override for `file`. Docker merges only files that have the same version."""
    stack = parse_yaml(Path(file).read_text(), file=file)[0]
    version = {"version": stack["version"]} if "version" in stack else {}
    Path("hint.yml").write_text(json.dumps({**version, "services": services}))
    return "hint.yml"


# ---- overrides and diffs ------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("keys", "is_known"),
    [
        (SCRIPT, False),
        (SCRIPT | {"healthcheck": {"test": ["CMD", "true"]}}, False),
        (SCRIPT | {"deploy": {"replicas": 3}}, False),
        (SCRIPT | {"x-sim": {"role": "unknown"}}, False),
        ({"command": "sh -c 'while true; do curl api; done'"}, False),
        ({"image": "nginx", "command": "sh -c 'cp -r /a /b'"}, False),
        ({"image": "nginx", "command": "bash --login /copy.sh"}, False),
        ({"image": "shop/report-exporter:1"}, False),
        ({"image": "mysql:8", "command": "mysql -h mysqld"}, False),
        ({"image": "mysql:8", "command": "--skip-name-resolve"}, True),
        ({"image": "nginx", "command": "sh -c \"envsubst <a >b && exec nginx -g 'daemon off;'\""}, True),
        ({"image": "nginx"}, True),
        ({"command": "gunicorn app"}, True),
        (SCRIPT | PORT, True),
        (SCRIPT | {"x-sim": {"role": "stateless"}}, True),
    ],
)
def test_only_a_server_is_known_to_keep_running(keys: dict[str, Any], is_known: bool) -> None:
    scenario = RunSpec(write_stack({"app": keys})).load()

    assert roles(scenario)["site_app"].keeps_running == is_known


@pytest.mark.parametrize(
    ("keys", "role"),
    [
        ({"command": "bash /grants.sh"}, "unknown"),
        ({"entrypoint": ["sh", "-c", "sleep 5; ./load -U postgres"]}, "unknown"),
        ({"command": "bash /start.sh", "volumes": ["./sql:/sql:ro"]}, "unknown"),
        ({"command": "bash /start.sh", "volumes": ["store:/var/lib/postgresql/data"]}, "stateful"),
        ({"command": "-c fsync=off"}, "stateful"),
        ({"command": "postgres -c fsync=off"}, "stateful"),
        ({"entrypoint": ["sh", "-c", "prepare && exec docker-entrypoint.sh postgres"]}, "stateful"),
        ({"image": "mongo:7", "command": "mongod --quiet"}, "stateful"),
    ],
)
def test_a_database_image_whose_server_is_replaced_has_an_unknown_role(keys: dict[str, Any], role: str) -> None:
    scenario = RunSpec(write_stack({"app": {"image": "postgres:16"} | keys})).load()

    assert roles(scenario)["site_app"].role == role


@pytest.mark.parametrize(
    "keys",
    [
        SCRIPT,
        {"image": "alpine:3.20", "command": ["sh", "-c", "cp -r /src/. /data || exit 1"]},
        SCRIPT | {"deploy": {"update_config": {"failure_action": "rollback", "monitor": "1s"}}},
        {"deploy": {"restart_policy": {"condition": "none"}}},
    ],
)
def test_the_override_does_not_withdraw_a_good_release_of_a_one_off_task(
    survive: Survive, command: Command, keys: dict[str, Any]
) -> None:
    survive({"task": keys}, f"{ONE_NODE} --failure broken-image --failure late-crash --fix fix.yml")
    release = {
        "cluster": {"managers": 1},
        "stack": {"file": ["site.yml", "fix.yml"]},
        "services": {"task": {"x-sim": {"run": "3s"}}},
        "timeline": [{"at": "20s", "update": "task", "image": "task:2"}],
        "duration": "2m",
        "expect": [{"service": "task", "image": "task:2"}],
    }
    Path("release.yaml").write_text(json.dumps(release))

    assert command("run release.yaml --out=").code == 0


@pytest.mark.usefixtures("without_fixes")
def test_the_hint_for_a_script_that_is_restarted_makes_it_run_once(survive: Survive, command: Command) -> None:
    options = f"{ONE_NODE} --failure update"
    pattern = r"set restart_policy.condition: (\S+) and x-sim: \{role: (\w+)\}"
    [(condition, role)] = re.findall(pattern, survive({"seed": SCRIPT}, options).text)
    task = SCRIPT | {"deploy": {"restart_policy": {"condition": condition}}, "x-sim": {"role": role, "run": "3s"}}

    assert not re.search(pattern, survive({"seed": task}, options).text)
    assert "seed.1" in (trace := command("run site.yml --set duration=1m --out= --all").text)
    assert "a new seed.1" not in trace


@pytest.mark.parametrize("stack", nightly.first(0, ALL_STACKS))
def test_the_override_and_each_diff_do_what_the_report_says(
    survive: Survive, plan_files: PlanFiles, monkeypatch: pytest.MonkeyPatch, stack: str
) -> None:
    file = file_of(stack)
    out = survive(file, "--stand-in --all --fix fix.yml")
    skip_fixes(monkeypatch)

    fixed = survive(file, "--stand-in -c fix.yml")
    removed = {key for key, each in out.findings.items() if any(f["written"] and f["removes"] for f in each["fixes"])}
    assert removed.isdisjoint(fixed.findings)
    assert "rolled-back" not in {cause for cause, _ in fixed.findings}
    assert fixed.code <= out.code

    for text, diff, again in offered_fixes(out.lines):
        if "constraints:" in text:  # a pin needs a label on a node; the override has tested it
            continue
        override = write_override(diff, file)
        assert plan_files(f"{file} -c {override} --from {file} --stand-in").code == 0, text
        check_printed_effect(text, [*again, "-c", override], out.data)


def test_a_cost_on_another_shape_names_the_nodes_on_which_it_occurs(survive: Survive, plan: PlanChange) -> None:
    services = STACKS["host-port"]
    doubled = merged(services, {"edge": {"deploy": {"replicas": 2}}})

    [fix] = survive(services, "--failure update").findings["stop-first", "edge"]["fixes"]

    assert [(cost["rule"], cost["text"].partition(",")[0]) for cost in fix["costs"]] == [
        ("update-stuck", "on one node")
    ]
    assert plan(services, doubled, ONE_NODE).data["services"]["edge"]["hangs"]
    assert not plan(services, doubled, "--managers 3 --workers 3").data["services"]["edge"]["hangs"]


# ---- hints and options --------------------------------------------------------------------------------------


@pytest.mark.parametrize("stack", nightly.first(1, ALL_STACKS))
def test_confirming_the_guessed_needs_keeps_the_uptimes(command: Command, stack: str) -> None:
    file = file_of(stack)
    run = f"run {file} --mtbf 1d --mttr 1h --set duration=4d --managers 3 --workers 3 --out="
    guessed = command(run)
    hints = dict(re.findall(r"([\w-]+) `(x-sim: \{needs: \{.*?\}\})`", guessed.text))
    assert stack != "chain" or hints.keys() == {"web", "api"}
    if not hints:
        return

    override = write_override({name: parse_yaml(hint, file="hint")[0] for name, hint in hints.items()}, file)
    confirmed = command(f"{run} -c {override}")

    before, after = (re.findall(r"([\d.]+)% uptime", each.out)[0] for each in (guessed, confirmed))
    assert float(after) == pytest.approx(float(before), abs=0.1)
    assert "a guess" not in confirmed.text


@pytest.mark.usefixtures("without_fixes")
def test_the_hint_of_survive_has_all_the_needs_of_its_caller(survive: Survive) -> None:
    members = {f"etcd{n}": {"image": "etcd:3", "x-sim": {"role": "member"}} for n in (1, 2, 3)}
    web = {**PORT, "environment": {"CACHE_HOST": "cache", "ETCD_HOSTS": "etcd1,etcd2"}}

    out = survive({"web": web, "cache": {"image": "redis:7"}, **members}, f"{ONE_NODE} --failure deploy")

    [hint] = re.findall(r"confirm with (x-sim: \{.*?\}\})", out.text)
    assert parse_yaml(hint, file="hint")[0]["x-sim"]["needs"].keys() == {"cache", *members}


@pytest.mark.parametrize("stack", nightly.first(3, ALL_STACKS))
def test_the_offered_crash_hits_a_stack_that_is_up(command: Command, stack: str) -> None:
    run = f"run {file_of(stack)} --out="
    [option] = re.findall(r"`(--crash \S+)`", command(run).text)

    crashed = command(f"{run} {option} --all")

    assert crashed.code in (0, 1)
    assert crashed.text.index("steady") < crashed.text.index("loses power")


def test_the_offered_crash_fits_into_a_run_of_a_given_length(command: Command) -> None:
    run = f"run {write_stack({'db': SLOW_DATABASE})} --set duration=15s --out="
    [option] = re.findall(r"`(--crash \S+)`", command(run).text)

    text = command(f"{run} {option} --all").text

    assert text.index("steady") < text.index("loses power")


# ---- what a plan promises -----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("change", "stays_down"),
    [
        ({"image": "postgres:17"}, True),
        ({"volumes": ["rows:/var/lib/postgresql/data:ro"]}, True),
        ({"image": "postgres:17", "deploy": {"update_config": {"failure_action": "rollback"}}}, False),
        ({"image": "postgres:16.4"}, False),
    ],
)
def test_the_ports_of_a_database_that_cannot_start_stay_down_without_a_rollback(
    plan: PlanChange, change: dict[str, Any], stays_down: bool
) -> None:
    db, web = POSTGRES | {"ports": ["5432:5432"]}, PORT | {"environment": {"DB_HOST": "db"}}

    out = plan({"db": db, "web": web}, {"db": db | change, "web": web})

    times = [each["down"] for each in (*out.data["entry_points"], out.data["services"]["db"])]
    assert [time is None for time in times] == [stays_down] * 3
    assert ("port 5432 stays down" in out.text) == stays_down
