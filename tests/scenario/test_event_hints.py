"""A guess gets a correction that loads and means what its author meant (docs/running.md#errors)."""

import re
from typing import Any

import pytest

import swarmsim
from swarmsim.cli.app import main
from swarmsim.errors import Problem, ScenarioError
from swarmsim.scenario.compose.reader import parse_yaml
from swarmsim.scenario.language.event_fields import selectable_keys
from swarmsim.scenario.loader import Scenario
from swarmsim.trace.events import EVENTS

SWARM = "cluster: {managers: 3, workers: 2}\nservices: {web: {image: nginx, deploy: {replicas: 3}}}\n"
CRASH = SWARM + "timeline: [{at: 10s, crash: w1, for: 1m}]\n"
LOG = "timeline: [{at: 10s, propose: leader, value: x=1}]\nexpect: [{node: m1, log: [x=1]}]\n"


def parsed(text: str) -> Any:
    return parse_yaml(text, file="guess.yaml")[0]


def problems_of(text: str) -> list[Problem]:
    with pytest.raises(ScenarioError) as error:
        Scenario(**parsed(text))
    return error.value.problems


def offered(start: str, guess: str) -> Any:
    [problem] = problems_of(f"{start}expect: [{{{guess}}}]")
    return parsed(re.findall(r"\{.*\}", problem.offer or problem.text)[0].replace("NAME", "m3"))


def passes(start: str, expectation: Any) -> bool:
    return swarmsim.run(Scenario(**parsed(start), expect=[expectation])).passed


@pytest.mark.parametrize(
    ("guess", "meant"),
    [
        ("service: web, per_node: ..1, at: end", "service: web, running: ..1, per: node, at: end"),
        ("service: web, max_replicas_per_node: 2", "service: web, running: ..2, per: node"),
        ("leader: any, within: 40s, after: heal", "leader: any, within: 40s, after: crash.end"),
        ("service: web, running: 3, from: recover", "service: web, running: 3, from: crash.end"),
        ("service: web, max_restarts: 3", "event: RestartScheduled, service: web, count: ..3"),
        ("elections: 2.., after: crash", "event: BecameCandidate, count: 2.., from: crash"),
        ("node: m3, role: not leader, from: steady", "event: BecameLeader, node: m3, count: 0, from: steady"),
        ("not: {node: m3, role: leader}", "event: BecameLeader, node: m3, count: 0"),
        ("never: {node: w2, gossip: dead}", "event: PeerDeclaredDead, peer: w2, count: 0"),
        ("node: m3, never: leader", "event: BecameLeader, node: m3, count: 0"),
        ("never: {event: PeerSuspected}", "event: PeerSuspected, count: 0"),
        ("event: PeerSuspected, never: true", "event: PeerSuspected, count: 0"),
    ],
)
def test_a_guess_is_rewritten(guess: str, meant: str) -> None:
    assert offered(CRASH, guess) == parsed(f"{{{meant}}}")


@pytest.mark.parametrize(("kills", "is_met"), [(3, True), (4, False)])
def test_the_hint_for_restarts_leaves_out_the_first_starts(kills: int, is_met: bool) -> None:
    start = f"{SWARM}timeline: [{{at: 30s, kill: web.1, every: 20s, times: {kills}}}]\n"
    assert passes(start, offered(start, "service: web, restarts: ..3")) == is_met


@pytest.mark.parametrize(("entry", "is_met"), [("partition: m3, for: 30s", True), ("campaign: m3", False)])
def test_the_hint_to_rule_out_a_leader_allows_a_candidate(entry: str, is_met: bool) -> None:
    timeline = f"[{{at: 10s, {entry}}}, {{at: 12s, propose: leader, value: x=1}}]"
    start = f"cluster: {{managers: 3, raft: textbook}}\ntimeline: {timeline}\n"
    assert passes(start, offered(start, "leader: [m1, m2, none], from: steady")) == is_met


def test_the_text_of_a_field_is_no_negation() -> None:
    meant = {"event": "TaskChanged", "error": "not found", "from": "crash"}
    assert offered(CRASH, "event: TaskChanged, error: not found, form: crash") == meant


def test_a_negation_without_an_event_gets_an_example_that_loads() -> None:
    assert passes(CRASH, offered(CRASH, "never: {service: web, running: 0}"))


@pytest.mark.parametrize(
    "guess",
    ["order: [{event: PeerSuspected}, {event: PeerDeclaredDead}]", "node: w1, state: down, before: {leader: m2}"],
)
def test_an_order_gets_an_example_that_fails_if_it_is_reversed(guess: str) -> None:
    [problem] = problems_of(f"{CRASH}expect: [{{{guess}}}]")
    example = parsed(problem.offer.partition("\n")[2])
    [moment], [count] = example["timeline"], example["expect"]
    data = parsed(CRASH)
    assert swarmsim.run(Scenario(**data).but(timeline=[*data["timeline"], moment], expect=[count])).passed

    moment["when"]["event"], count["event"] = count["event"], moment["when"]["event"]
    assert not swarmsim.run(Scenario(**data).but(timeline=[*data["timeline"], moment], expect=[count])).passed


def test_a_misplaced_key_gives_one_error_and_hides_no_other_mistake() -> None:
    text = "only: raft\ncluster: {managers: 3}\n" + LOG
    assert [problem.path for problem in problems_of(text)] == [("only",)]
    assert ("expect", 0, "node") in [problem.path for problem in problems_of(text.replace("node: m1", "node: m9"))]


def test_list_events_shows_every_field_and_the_enumerated_values(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["list", "events"]) == 0
    rows = dict(line.split(maxsplit=1) for line in capsys.readouterr().out.splitlines())
    assert all(f"`{field}`" in rows[kind.__name__] for kind in EVENTS for field in selectable_keys(kind))
    assert "`delay` (time)" in rows["RestartScheduled"]
    assert re.search(r"`now` \(NEW, .*RUNNING", rows["TaskChanged"])
    assert "`why` (exited, killed, stopped, crash)" in rows["ContainerExited"]
    assert "`service`" in rows["RestartScheduled"]
