"""Every run has one outcome, and a swarm is reported as recovered only if it really is."""

import json
from collections import Counter
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import swarmsim
from swarmsim.analysis.checks.convergence import problems
from swarmsim.analysis.checks.outcome import Judgement, Outcome
from swarmsim.api.specs import Global, Replicated
from swarmsim.api.states import Availability, NodeState
from swarmsim.cli.app import main
from swarmsim.swarm.agent.agent import Agent
from swarmsim.swarm.manager.scheduler import node_info
from swarmsim.tools.explore import matrix
from tests.support import nightly

LIMITATIONS = Path(__file__).parents[3] / "scenarios" / "limitations"
WEB = {"image": "web:1", "deploy": {"replicas": 2}}
TINY, NONE = {"subnet": "10.9.0.0/30"}, {"condition": "none"}


def run(web: dict[str, Any], *timeline: dict[str, Any], **more: Any) -> swarmsim.Result:
    data = {"checks": "invariants", "cluster": {"managers": 1, "workers": 1}, **more}
    return swarmsim.run(swarmsim.Scenario(services={"web": {**WEB, **web}}, timeline=list(timeline), **data), seed=1)


def test_a_swarm_that_replaces_its_tasks_has_recovered() -> None:
    result = run({}, {"at": "10s", "crash": "w1", "for": "30s"})

    assert result.judgement == Judgement()
    assert result.outcome == "recovered"


@pytest.mark.parametrize(
    ("reason", "web", "more"),
    [
        ("no-suitable-node", {"deploy": {"placement": {"constraints": ["node.labels.disk == ssd"]}}}, {}),
        ("no-suitable-node", {"deploy": {"resources": {"reservations": {"memory": "99G"}}}}, {}),
        ("no-suitable-node", {"logging": {"driver": "unheard-of"}}, {}),
        ("no-address-left", {"networks": ["net"]}, {"networks": {"net": {"ipam": {"config": [TINY]}}}}),
        ("subnet-in-use", {"networks": ["b"]}, {"networks": {name: {"ipam": {"config": [TINY]}} for name in "ab"}}),
        ("cannot-start", {"x-sim": {"fail": "pull"}}, {}),
        ("cannot-start", {"x-sim": {"health": "1h"}}, {}),
        ("keeps-exiting", {"x-sim": {"run": "1s", "exit": 1}}, {"duration": "100s"}),
        ("restart-policy", {"x-sim": {"run": "1s"}, "deploy": {"restart_policy": NONE}}, {"duration": "100s"}),
        ("job-never-ends", {"deploy": {"mode": "replicated-job"}}, {}),
    ],
)  # fmt: skip
def test_an_impossible_request_cannot_be_satisfied(reason: str, web: dict[str, Any], more: dict[str, Any]) -> None:
    result = run(web, **more)

    assert (result.outcome, result.judgement.name, result.state) == (Outcome.UNSATISFIABLE, reason, "PASS")


def test_no_suitable_node_is_checked_against_the_nodes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(node_info, "_is_schedulable", lambda node: False)

    result = run({})

    assert result.state == "FAIL"
    assert result.violations[0].message.endswith(
        "no suitable node (2 nodes not available for new tasks), though it fits m1"
    )


def test_every_problem_is_judged_and_not_only_the_first(monkeypatch: pytest.MonkeyPatch) -> None:
    """Twenty slots that cannot be satisfied come before the one that is a bug."""
    monkeypatch.setattr(node_info, "_is_schedulable", lambda node: False)
    impossible = {"image": "a:1", "deploy": {"replicas": 20, "placement": {"constraints": ["node.role == worker"]}}}
    scenario = swarmsim.Scenario(checks="invariants", cluster={"managers": 1}, services={"a": impossible, "web": WEB})

    counts = Counter((f.problem.service, f.outcome) for f in swarmsim.run(scenario).judgement.findings)

    assert counts == {("a", Outcome.UNSATISFIABLE): 20, ("web", Outcome.VIOLATION): 2}


def test_rewording_the_messages_changes_no_outcome(monkeypatch: pytest.MonkeyPatch) -> None:
    for kind in problems._TEMPLATES:
        monkeypatch.setitem(problems._TEMPLATES, kind, "something else")

    for name in ("update-paused", "attempts-used-up", "job-waits-for-node"):
        judgement = swarmsim.run(LIMITATIONS / f"{name}.yaml").judgement

        assert (judgement.outcome, judgement.name) == (Outcome.LIMITATION, name)
        assert "something else" in judgement.findings[0].text


@pytest.mark.parametrize(
    ("reason", "entry", "more"),
    [
        ("ended-too-early", {"at": "10s", "scale": "web", "replicas": 9}, {"duration": "10200ms"}),
        ("fault-not-over", {"at": "10s", "partition": "w1"}, {}),
    ],
)
def test_inconclusive_run_is_not_judged(reason: str, entry: dict[str, Any], more: dict[str, Any]) -> None:
    result = run({}, entry, **more)

    assert (result.outcome, result.judgement.name) == (Outcome.NOT_JUDGED, reason)


def test_the_standard_checks_still_fail_whatever_the_outcome() -> None:
    result = run({"deploy": {"placement": {"constraints": ["node.labels.disk == ssd"]}}}, checks="standard")

    assert (result.outcome, result.state) == (Outcome.UNSATISFIABLE, "FAIL")


def test_violation_has_its_location_and_time() -> None:
    result = run({}, {"at": "10s", "kill": "web.2"}, without=["restart-delay"])

    (violation,) = result.violations
    assert (violation.kind, violation.service, violation.slot) == ("restart-too-soon", "web", 2)
    assert result.trace[violation.cause].at == violation.at
    assert result.trace[violation.cause].event.task == violation.task


# ---- against an independent count --------------------------------------------------------------------------

NODES = st.sampled_from(["m1", "m2", "m3", "w1", "w2"])
SECONDS = st.integers(1, 60).map("{}s".format)
ENTRIES = st.one_of(
    st.fixed_dictionaries({"crash": NODES}, optional={"for": SECONDS}),
    st.fixed_dictionaries({"partition": NODES}, optional={"for": SECONDS}),
    st.fixed_dictionaries({"drain": NODES}),
    st.fixed_dictionaries({"leave": NODES, "force": st.just(True)}),
    st.fixed_dictionaries({"kill": st.just("web")}),
    st.fixed_dictionaries({"scale": st.just("web"), "replicas": st.integers(0, 7)}),
    st.fixed_dictionaries({"update": st.just("web"), "x-sim": st.sampled_from([{"fail": "start"}, {"run": "4s"}])}),
)
DEPLOYS = st.sampled_from(
    [
        {"replicas": 3},
        {"replicas": 3, "restart_policy": {"condition": "none"}},
        {"replicas": 3, "restart_policy": {"max_attempts": 1}},
        {"replicas": 4, "placement": {"max_replicas_per_node": 1}},
    ]
)


@settings(max_examples=nightly.size(25, 80))
@given(
    st.dictionaries(st.integers(5, 90), ENTRIES, max_size=4),
    DEPLOYS,
    st.sampled_from(["standard", "invariants"]),
    st.none() | st.integers(91, 300).map("{}s".format),
)
@pytest.mark.slow
def test_no_run_is_called_recovered_while_under_replicated_or_without_a_leader(
    entries: dict[int, dict[str, Any]], deploy: dict[str, Any], checks: str, duration: str | None
) -> None:
    services = {
        "web": {"image": "web:1", "deploy": deploy},
        "agent": {"image": "agent:1", "deploy": {"mode": "global"}},
    }
    data = {"cluster": {"managers": 3, "workers": 2}, "services": services, "checks": checks}
    timeline = [{"at": f"{at}s", **entry} for at, entry in sorted(entries.items())]
    try:
        scenario = swarmsim.Scenario(timeline=timeline, **data, **({"duration": duration} if duration else {}))
    except swarmsim.SwarmsimError:  # for example, a node crashes twice
        return

    result = swarmsim.run(scenario, seed=1)

    cluster = result.cluster
    leaders = [n for name, n in cluster.nodes.items() if cluster.hosts[name].up and n.raft and n.raft.is_raft_leader]
    assert result.outcome is not Outcome.RECOVERED or (leaders and is_fully_replicated(result, leaders[0].store))


def is_fully_replicated(result: swarmsim.Result, store: Any) -> bool:
    running = [container for engine in result.cluster.engines.values() for container in engine.running()]
    usable = {
        node.hostname
        for node in store.nodes.values()
        if node.status.state is NodeState.READY and node.spec.availability is Availability.ACTIVE
    }
    for service in store.services.values():
        mode, hosts = service.spec.mode, [container.node for container in running if container.service == service.name]
        if (isinstance(mode, Replicated) and len(hosts) < mode.replicas) or (
            isinstance(mode, Global) and usable - {*hosts}
        ):
            return False
    return True


# ---- commands ----------------------------------------------------------------------------------------------


@pytest.mark.parametrize("command", [["run", "--quiet"], ["test", "--jobs", "1"]])
def test_a_swarm_without_a_leader_passes_with_its_limitation_named_and_fails_with_strict(
    command: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    arguments = [*command, str(LIMITATIONS / "manager-without-log.yaml")]

    assert main(arguments) == 0
    assert "SwarmKit limitation (manager-without-log)" in capsys.readouterr().out

    assert main([*arguments, "--strict"]) == 1
    assert " --strict --seed 1" in capsys.readouterr().out


def test_junit_and_json_have_the_outcome_and_the_fields(tmp_path: Path) -> None:
    junit, report = tmp_path / "junit.xml", tmp_path / "report.json"

    main(["test", str(LIMITATIONS / "attempts-used-up.yaml"), "--junit", str(junit), "--json", str(report), "-j", "1"])

    properties = {element.get("name"): element.get("value") for element in ElementTree.parse(junit).iter("property")}
    expected = {
        "outcome": "limitation",
        "name": "attempts-used-up",
        "kind": "no-task",
        "service": "agent",
        "slot": "w1",
    }
    data = json.loads(report.read_text(encoding="utf-8"))
    assert expected.items() <= properties.items()
    assert expected.items() <= data["runs"][0]["findings"][0].items()
    assert data["outcomes"] == {"recovered": 0, "unsatisfiable": 0, "limitation": 1, "not-judged": 0, "violation": 0}


def test_the_html_report_and_its_replay_name_the_limitation(tmp_path: Path) -> None:
    page, trace, again = tmp_path / "run.html", tmp_path / "run.jsonl", tmp_path / "again.html"

    main(["run", str(LIMITATIONS / "no-quorum.yaml"), "--quiet", "--html", str(page), "--trace", str(trace)])
    main(["replay", str(trace), "-o", str(again)])

    assert "SwarmKit limitation (no-quorum)" in page.read_text(encoding="utf-8")
    assert "SwarmKit limitation (no-quorum)" in again.read_text(encoding="utf-8")


def test_the_crash_matrix_does_not_call_an_empty_slot_recovered() -> None:
    web = {"deploy": {"replicas": 2, "restart_policy": NONE}}

    result = run(web, {"at": "10s", "crash": "w1", "for": "30s"}, checks="standard")

    assert [verdict.name for verdict in result.verdicts if not verdict.passed] == ["harm"]
    assert matrix.recovery_of(result) is matrix.CrashOutcome.LOST


def test_explore_counts_a_limitation_and_writes_its_scenario_with_strict(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    arguments = ["explore", "--seeds", "7000487", "--jobs", "1", "--out", str(tmp_path)]

    assert main(arguments) == 0
    out = capsys.readouterr().out
    assert "1  promotion-interrupted, first with seed 7000487" in out
    assert "outcomes: SwarmKit limitation ×1\n" in out

    assert main([*arguments, "--strict"]) == 1
    (written,) = tmp_path.iterdir()
    assert swarmsim.run(written).judgement.name == "promotion-interrupted"


def test_explore_says_which_parts_of_a_file_it_ignores(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "expects.yaml"
    file.write_text("cluster: {managers: 1}\nexpect: [{leader: none}]\nduration: 5s\n", encoding="utf-8")

    main(["explore", str(file), "--seeds", "1", "--jobs", "1", "--out", str(tmp_path)])

    assert "ignoring `expect`, `duration`, because" in capsys.readouterr().out


def test_stop_at_does_not_end_generated_scenarios_early(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "stops.yaml"
    file.write_text("cluster: {managers: 1}\nstop_at: 1s\n", encoding="utf-8")
    (tmp_path / "ends_late.py").write_text(
        "from swarmsim.components import Invariant\n"
        "class EndsLate(Invariant):\n"
        "    def at_end(self, swarm):\n"
        "        assert swarm.now > 1_000_000\n",
        encoding="utf-8",
    )
    arguments = ["explore", str(file), "--with-component", "ends_late:EndsLate", "--seeds", "1..3", "--jobs", "1"]

    assert main([*arguments, "--out", str(tmp_path)]) == 0
    assert "ignoring `stop_at`, because" in capsys.readouterr().out


def test_a_search_without_a_run_does_not_pass(tmp_path: Path) -> None:
    assert main(["explore", "--for", "0s", "--jobs", "1", "--out", str(tmp_path)]) == 2


def test_hosts_that_never_form_a_swarm_have_not_lost_a_quorum() -> None:
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 2, "swarm": "none"}, duration="200s"))

    assert (result.outcome, result.judgement.name) == (Outcome.NOT_JUDGED, "no-swarm")


@pytest.mark.parametrize(
    ("stop_at", "state", "summary"), [("10s", "UNKNOWN", "not judged (stopped-early)"), ("200s", "PASS", "recovered")]
)
def test_invariants_do_not_pass_a_run_that_was_stopped_before_an_entry(stop_at: str, state: str, summary: str) -> None:
    data = {"cluster": {"managers": 1, "workers": 2}, "services": {"web": {"image": "web:1"}}, "checks": "invariants"}

    result = swarmsim.run(swarmsim.Scenario(**data, stop_at=stop_at, timeline=[{"at": "20s", "kill": "web.1"}]))

    assert (result.state, result.judgement.summary) == (state, summary)


def test_rejections_for_lack_of_an_address_are_a_violation_on_a_large_network(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Agent, "_has_attachments", lambda self, task: False)

    result = run({**WEB, "networks": ["net"]}, networks={"net": {}}, duration="125s")

    assert result.outcome == "violation"
