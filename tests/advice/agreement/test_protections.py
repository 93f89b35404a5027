"""`plan` and `survive --baseline` name each protection that a change has removed, and no other."""

import json
from copy import deepcopy
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.advice.findings.protections import PROTECTIONS
from swarmsim.advice.survive import baseline
from swarmsim.api.findings import PROTECTIVE_KEYS
from tests.advice.plan.conftest import PlanChange, write
from tests.advice.survive.conftest import findings_of
from tests.support.command import Command

NODES = "--managers 1 --workers 3 --node m1..w3:memory=8G --stack shop --seeds 1 --jobs 1"
CONSTRAINTS, ORDER = "deploy.placement.constraints", "deploy.update_config.order"
#: The values of each setting, the strongest first. None leaves the key out.
VALUES: dict[str, list[Any]] = {
    "healthcheck": [{"test": "probe --token example-token"}, {"disable": True}],
    "healthcheck.interval": [None, "5m"],
    "healthcheck.timeout": [None, "5m"],
    "healthcheck.retries": [None, 7],
    "stop_grace_period": [None, "1s"],
    "deploy.replicas": [3, 1],
    "deploy.placement.preferences": [[{"spread": "node.labels.zone"}], None],
    "deploy.placement.max_replicas_per_node": [2, 3],
    CONSTRAINTS: [["node.hostname == w1"], ["node.role == worker"], None],
    "deploy.restart_policy.condition": [None, "on-failure", "none"],
    "deploy.restart_policy.max_attempts": [None, 9, 3],
    ORDER: ["start-first", None],
    "deploy.update_config.parallelism": [None, 0],
    "deploy.update_config.delay": ["10s", "2s", None],
    "deploy.update_config.monitor": ["1m", None, "1s"],
    "deploy.update_config.failure_action": ["rollback", None, "continue"],
}
WEB = {"image": "nginx:1.27", "ports": ["80:80"]}
DB = {"image": "postgres:16.3", "volumes": ["rows:/var/lib/postgresql/data"]}
Services = dict[str, dict[str, Any]]


def having(service: dict[str, Any], values: dict[str, Any]) -> dict[str, Any]:
    service = deepcopy(service)
    for key, value in values.items():
        *parents, leaf = key.split(".")
        parent = service
        for name in parents:
            parent = parent.setdefault(name, {})
        parent.pop(leaf, None)
        parent |= {} if value is None else {leaf: deepcopy(value)}
    return service


HARDENED = having(
    WEB | {"x-sim": {"stop": "2s"}}, {key: values[0] for key, values in VALUES.items() if key != CONSTRAINTS}
)
PINNED = having(DB, {CONSTRAINTS: VALUES[CONSTRAINTS][0]})


def planned(command: Command, old: Services, new: Services, options: str = "") -> tuple[int, dict[str, str]]:
    """Return the exit code, and the level of each lost setting."""
    ran = command(f"plan {write('new.yml', new)} --from {write('old.yml', old)} {NODES} {options} --json plan.json")
    assert ran.code in (0, 1), ran.text
    found = (
        each for each in json.loads(Path("plan.json").read_text())["findings"] if each["rule"] == "protection-lost"
    )
    return ran.code, {
        key: each["level"] for each in found for key in VALUES if f"{key}:" in json.dumps(each["details"])
    }


def record(command: Command, services: Services, options: str = "--failure deploy") -> None:
    ran = command(
        f"survive {write('old.yml', services)} {NODES} {options} --baseline known.json --update-baseline --force"
    )
    assert ran.code == 0, ran.text


def compared(command: Command, services: Services, options: str = "--failure deploy") -> tuple[int, dict[Any, Any]]:
    ran = command(f"survive {write('new.yml', services)} {NODES} {options} --baseline known.json --json out.json")
    assert ran.code in (0, 1), ran.text
    return ran.code, findings_of(json.loads(Path("out.json").read_text()))


def lost(findings: dict[Any, Any]) -> list[str]:
    texts = [each["why"] for (cause, _), each in findings.items() if cause == "protection-lost"]
    return [key for key in VALUES if any(f"{key}:" in text for text in texts)]


pytestmark = pytest.mark.usefixtures("in_process", "without_fixes")


def test_the_tests_cover_every_protection() -> None:
    assert {row.key for row in PROTECTIONS} == set(VALUES) == set(PROTECTIVE_KEYS)


@pytest.mark.parametrize("key", VALUES)
def test_weakening_one_setting_is_named_and_strengthening_it_is_not(key: str, command: Command) -> None:
    free = [name for name in VALUES if name.startswith("deploy.update_config") or name == "healthcheck"]

    @settings(max_examples=2, deadline=None, derandomize=True, database=None)
    @given(
        st.fixed_dictionaries({name: st.sampled_from(VALUES[name]) for name in free}),
        st.lists(st.sampled_from(range(len(VALUES[key]))), min_size=2, max_size=2, unique=True).map(sorted),
    )
    def law(others: dict[str, Any], places: list[int]) -> None:
        if key == "deploy.update_config.monitor":  # it has no effect if a failed update continues
            others = others | {"deploy.update_config.failure_action": "rollback"}
        if key.startswith("healthcheck."):
            others = others | {"healthcheck": VALUES["healthcheck"][0]}
        base = having(DB if key == CONSTRAINTS else HARDENED, others | ({ORDER: None} if key == CONSTRAINTS else {}))
        strong, weak = ({"app": having(base, {key: VALUES[key][place]})} for place in places)

        record(command, strong)
        code, findings = compared(command, weak)
        assert (code, lost(findings)) == (1, [key])
        assert planned(command, strong, weak) == ((1, {key: "error"}) if key == CONSTRAINTS else (0, {key: "warning"}))

        record(command, weak)
        assert lost(compared(command, strong)[1]) == []
        assert planned(command, weak, strong)[1] == {}

    law()


HOST_PORT = {"ports": [{"target": 80, "published": 80, "mode": "host"}]}
SPELLED_OUT = {"deploy.update_config.delay": "10000ms", "deploy.restart_policy.condition": "any"}


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (HARDENED, having(HARDENED, SPELLED_OUT)),
        (HARDENED, having(WEB, {"deploy.replicas": 0})),
        (HARDENED, having(HARDENED, {"deploy.replicas": None, "deploy.placement": None, "deploy.mode": "global"})),
        (HARDENED, having(HARDENED, {ORDER: None, "deploy.replicas": 4, "deploy.resources.reservations.memory": "5G"})),
        (HARDENED, having(HARDENED | HOST_PORT, {ORDER: None})),
        (having(PINNED, {ORDER: "start-first"}), PINNED),
        ({"deploy": {"replicas": 2}}, {"x-sim": {"role": "singleton"}}),
        ({"image": "redis:7.4", "deploy": {"replicas": 3}}, {"image": "redis:7.4"}),
        (having(WEB, {CONSTRAINTS: ["node.hostname == w1"]}), WEB),
        ({}, {"x-sim": {"role": "job"}, "deploy": {"restart_policy": {"condition": "none"}}}),
    ],
    ids=["spelling", "stopped", "global", "no-room", "host-port", "database", "singleton", "cache", "no-data", "job"],
)
def test_a_harmless_or_advised_change_loses_nothing(old: dict[str, Any], new: dict[str, Any], command: Command) -> None:
    record(command, {"app": old})

    assert lost(compared(command, {"app": new})[1]) == []
    assert planned(command, {"app": old}, {"app": new})[1] == {}


@pytest.mark.parametrize("action", ["rollback", "pause"])
def test_the_delay_protects_a_single_replica_only_with_a_rollback(command: Command, action: str) -> None:
    """Docker also waits after the last step, and watches the new task meanwhile."""
    delay = "deploy.update_config.delay"

    web = having(WEB, {"deploy.update_config.failure_action": action})
    lost = {delay: "warning"} if action == "rollback" else {}

    assert planned(command, {"app": having(web, {delay: "20s"})}, {"app": web}) == (0, lost)


def test_only_a_lost_setting_that_causes_downtime_states_it(plan: PlanChange) -> None:
    old = having(WEB, {ORDER: "start-first", "deploy.update_config.failure_action": "rollback"})

    findings = plan({"app": old}, {"app": WEB | {"image": "nginx:1.28"}}).data["findings"]

    details = [json.dumps(each["details"]) for each in findings if each["rule"] == "protection-lost"]
    assert sorted((ORDER in text, "down for" in text) for text in details) == [(False, False), (True, True)]


def test_an_error_about_the_data_of_another_service_hides_no_lost_constraint(command: Command) -> None:
    files = having({"volumes": ["more:/data"], "image": "mongo:7"}, {CONSTRAINTS: VALUES[CONSTRAINTS][0]})
    old, new = {"db": PINNED, "files": files}, {"db": DB, "files": files | {"volumes": ["nfs:/data"]}}

    assert planned(command, old, new) == (1, {CONSTRAINTS: "error"})


def test_a_service_can_accept_its_losses(command: Command) -> None:
    old, new = {"db": PINNED}, {"db": DB | {"x-sim": {"accept": "protection-lost"}}}
    record(command, old)

    assert lost(compared(command, new)[1]) == []
    assert planned(command, old, new) == (0, {CONSTRAINTS: "note"})


def test_a_baseline_has_no_command_of_a_health_check(command: Command) -> None:
    record(command, {"app": HARDENED})

    assert "example-token" not in Path("known.json").read_text()


@pytest.mark.parametrize("has_settings", [True, False])
def test_a_new_note_fails_unless_the_baseline_is_older(has_settings: bool, command: Command) -> None:
    record(command, {"app": HARDENED}, "")
    data = json.loads(Path("known.json").read_text())
    Path("known.json").write_text(json.dumps({k: v for k, v in data.items() if has_settings or k != "protections"}))

    code, findings = compared(command, {"app": having(HARDENED, {"deploy.update_config.failure_action": None})}, "")

    assert (code, findings["no-rollback", "app"]["fails"]) == (has_settings, has_settings)


@pytest.mark.parametrize(("added", "code"), [(WEB | {"ports": ["81:80"]}, 0), (DB, 1)])
def test_a_new_service_fails_only_for_errors(added: dict[str, Any], code: int, command: Command) -> None:
    record(command, {"app": HARDENED}, "")

    assert compared(command, {"app": HARDENED, "added": added}, "")[0] == code


def test_recording_a_stack_with_an_error_passes(command: Command) -> None:
    record(command, {"db": DB}, "--failure gone")

    assert compared(command, {"db": DB}, "--failure gone")[0] == 0
    assert command(f"survive old.yml {NODES} --failure gone").code == 1


def test_a_longer_outage_fails_if_further_seeds_confirm_it(command: Command) -> None:
    record(command, {"app": WEB}, "--failure oom")

    code, findings = compared(command, {"app": having(WEB, {"deploy.restart_policy.delay": "30s"})}, "--failure oom")

    assert (code, lost(findings), findings["one-replica", "app"]["baseline"]) == (1, [], "worse")


def test_an_outage_that_depends_on_the_seed_does_not_fail(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    """Only with some seeds does the one replica run on the leader."""
    survive = f"survive {write('site.yml', {'app': WEB})} --managers 3 --workers 4 --failure leader --jobs 1"
    is_hit = {}
    for seed in range(1, 21):
        command(f"{survive} --seeds {seed} --json out.json")
        is_hit[seed] = bool(json.loads(Path("out.json").read_text())["findings"])
    spared, hit = (next(seed for seed in is_hit if is_hit[seed] is wanted) for wanted in (False, True))
    command(f"{survive} --seeds {spared} --json known.json")  # unlike a recording, this tries no further seeds

    ran = command(f"{survive} --seeds {hit} --baseline known.json")
    assert (ran.code, "new or worse" in ran.text) == (0, False)
    monkeypatch.setattr(baseline, "_due_to_chance", lambda *_: [])
    assert command(f"{survive} --seeds {hit} --baseline known.json").code == 1


def test_a_baseline_knows_the_outages_that_only_further_seeds_show(command: Command) -> None:
    """Only with some seeds are both replicas down at once."""
    update = {"order": "start-first", "failure_action": "rollback", "monitor": "90s", "delay": "10s"}
    web = having(WEB, {"deploy.replicas": 2, "deploy.update_config": update})
    options = "--managers 3 --workers 2 --failure late-crash --jobs 1"

    def survive(service: dict[str, Any], more: str) -> int:
        return command(f"survive {write('site.yml', {'app': service})} {options} {more}").code

    is_hit = {}
    for seed in range(1, 13):
        survive(web, f"--seeds {seed} --json out.json")
        is_hit[seed] = bool(json.loads(Path("out.json").read_text())["findings"])
    spared = next(seed for seed in range(1, 9) if not is_hit[seed] and is_hit[seed + 1])
    survive(web, f"--seeds {spared} --baseline known.json --update-baseline")

    assert survive(web, f"--seeds {spared + 1} --baseline known.json --json out.json") == 0
    assert findings_of(json.loads(Path("out.json").read_text()))["slow-rollback", "app"]["baseline"] == "unchanged"

    slower = having(web, {"deploy.replicas": 1, "x-sim.start": "20s"})
    survive(slower, f"--seeds {spared} --baseline known.json --json out.json")
    assert findings_of(json.loads(Path("out.json").read_text()))["slow-rollback", "app"]["fails"]


@pytest.mark.parametrize("restart", [{"max_attempts": 3}, {"max_attempts": 3, "condition": "on-failure"}])
def test_the_last_line_starts_with_what_was_lost(restart: dict[str, Any], command: Command) -> None:
    record(command, {"app": WEB, "db": PINNED}, "--failure gone:w1")
    new = write("new.yml", {"app": having(WEB, {"deploy.restart_policy": restart}), "db": PINNED})

    last = command(f"survive {new} {NODES} --failure gone:w1 --baseline known.json").out.splitlines()[-1]

    assert last.startswith("FAIL: app ") and "db" not in last
    assert all(key in last.partition(";")[0] for key in restart)
