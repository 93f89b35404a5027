"""A run that ends with an impossible service continues with the commands that make the service possible."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.outcome import Outcome
from swarmsim.runner.live import Simulation
from swarmsim.swarm.manager.orchestrator.replicated import ReplicatedOrchestrator
from swarmsim.swarm.manager.scheduler import Scheduler
from swarmsim.tools.explore.generators.repairs import Repairs
from swarmsim.tools.explore.search import GeneratedRun, judge_scenario, search
from swarmsim.tools.explore.smallest import shrink_failure
from tests.support import nightly
from tests.support.slips import Slip

YamlDict = dict[str, Any]

ON_W1 = {"deploy": {"placement": {"constraints": ["node.hostname == w1"]}}}
NOT_IN_ZONE_A = {"deploy": {"placement": {"constraints": ["node.role == worker", "node.labels.zone != a"]}}}
ONE_PER_NODE = {"deploy": {"replicas": 2, "placement": {"max_replicas_per_node": 1}}}
NO_RESTART = {"deploy": {"restart_policy": {"condition": "none"}}}
TOO_LARGE = {"deploy": {"resources": {"reservations": {"cpus": "1000"}}}}
BROKEN = {"update": "web", "image": "web:2", "x-sim": {"fail": "start"}}
IGNORES_ACTIVATION = "change.old and change.old.spec.availability or self.nodes.create_or_update(change.new, out.rng)"


def scenario_with(service: YamlDict, *commands: YamlDict) -> YamlDict:
    timeline = [{"at": f"{20 * (i + 1)}s", **command} for i, command in enumerate(commands)]
    services = {"web": {"image": "web:1", **service}}
    cluster = {"managers": 1, "workers": 1}
    return {"cluster": cluster, "services": services, "timeline": timeline, "duration": "3m", "seed": 1}


def repaired(data: YamlDict, is_users: bool = True, **keys: Any) -> tuple[GeneratedRun, list[str]]:
    """Return the record of the repaired run, and the verbs of the repairs."""
    base = swarmsim.Scenario(cluster=data["cluster"], services=data["services"] if is_users else {}, **keys)
    repairs = Repairs(base, data["seed"])
    record = judge_scenario(data, base.file, repairs)
    return record, [next(iter(command)) for command in repairs.sent]


@pytest.mark.parametrize(
    ("service", "commands", "verbs"),
    [
        (ON_W1, [{"drain": "w1"}], ["activate"]),
        (ON_W1, [{"remove_node": "w1", "force": True}], ["leave", "join"]),
        (NOT_IN_ZONE_A, [{"label": "w1", "labels": {"zone": "a"}}], ["label"]),
        (ONE_PER_NODE, [{"scale": "web", "replicas": 5}], ["scale"]),
        (NO_RESTART, [{"kill": "web"}], ["update"]),
        ({"deploy": {"replicas": 2}}, [BROKEN], ["rollback"]),
        ({"deploy": {"replicas": 2}}, [{"update": "web", "image": "web:3"}, BROKEN], ["update"]),
    ],
)
def test_the_command_that_made_a_service_impossible_is_undone(
    service: YamlDict, commands: list[YamlDict], verbs: list[str]
) -> None:
    data = scenario_with(service, *commands)

    record, sent = repaired(data)

    assert judge_scenario(data, "drawn").judgement.outcome is not Outcome.RECOVERED
    assert (record.judgement.summary, sent) == ("recovered", verbs)


def test_only_a_generated_service_loses_a_requirement_of_its_definition() -> None:
    users, sent_to_users = repaired(scenario_with(TOO_LARGE))
    generated, sent_to_generated = repaired(scenario_with(TOO_LARGE), is_users=False)

    assert (users.judgement.name, sent_to_users) == ("no-suitable-node", [])
    assert (generated.judgement.summary, sent_to_generated) == ("recovered", ["update"])


def test_a_repair_uses_only_the_verbs_of_the_budget() -> None:
    record, sent = repaired(scenario_with(ON_W1, {"drain": "w1"}), budget={"only": ["drain"]})

    assert (record.judgement.name, sent) == ("no-suitable-node", [])


def test_a_run_with_a_violation_is_not_repaired(monkeypatch: pytest.MonkeyPatch) -> None:
    Slip(ReplicatedOrchestrator, "_note_node", "not is_invalid_node(node)", "True").plant(monkeypatch)

    record, sent = repaired(scenario_with(ON_W1, {"crash": "w1", "for": "2m"}, {"drain": "w1"}))

    assert (record.state, sent) == ("FAIL", [])


def test_a_bug_that_only_the_repair_reveals_is_found_and_minimized(monkeypatch: pytest.MonkeyPatch) -> None:
    data = scenario_with(ON_W1, {"drain": "w1"})
    Slip(Scheduler, "_follow_node", "self.nodes.create_or_update(change.new, out.rng)", IGNORES_ACTIVATION).plant(
        monkeypatch
    )

    record, _ = repaired(data)
    _, small = shrink_failure(None, record)

    assert judge_scenario(data, "drawn").judgement.name == "no-suitable-node"
    assert record.state == "FAIL"
    assert any("activate" in entry for entry in small["timeline"])
    assert not swarmsim.run(swarmsim.Scenario.from_data(small, "drawn")).passed


def test_a_paused_update_that_is_repaired_after_the_probe_counts_as_recovered() -> None:
    data = scenario_with({"deploy": {"replicas": 2}}, BROKEN)
    data["services"]["probe"] = {"image": "probe:1"}
    data |= {"timeline": [*data["timeline"], {"at": "2m", "create": "probe"}], "duration": "5m"}

    record, sent = repaired(data)

    assert (record.judgement.summary, sent) == ("recovered", ["rollback"])


@pytest.mark.parametrize("duration", ["3m", None])
def test_a_prolonged_run_equals_a_run_of_the_longer_scenario(duration: str | None) -> None:
    scenario = swarmsim.Scenario(**scenario_with(ON_W1, {"drain": "w1"})).but(checks="invariants", duration=duration)
    longer = scenario.but(duration="7m").then([{"at": "4m", "activate": "w1"}])
    simulation = Simulation(scenario, live=False)
    ended = simulation.run_to_end()
    assert ended.judgement.name == "no-suitable-node"

    prolonged = simulation.prolong(ended, longer)

    assert (prolonged.digest, prolonged.outcome) == (swarmsim.run(longer).digest, Outcome.RECOVERED)


@pytest.mark.slow
def test_most_runs_but_not_all_end_with_every_service_recovered() -> None:
    outcomes = [record.judgement.outcome for record in search(None, range(1, nightly.size(17, 33)), jobs=1)]

    assert outcomes.count(Outcome.RECOVERED) >= 0.75 * len(outcomes)
    assert Outcome.UNSATISFIABLE in outcomes
