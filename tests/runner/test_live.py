"""A live simulation, exported as a scenario file and run again, gives the same digest and the same verdicts."""

from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

import swarmsim
from swarmsim import Scenario, ScenarioError, Simulation, SwarmsimError
from swarmsim.scenario.files.writer import as_file
from swarmsim.trace.events import FaultStarted
from tests.support import nightly

S = 1_000_000
WEB = {"web": {"image": "nginx:1.27", "ports": ["80:80"], "deploy": {"replicas": 3}}}
SWARM = {"cluster": {"managers": 3, "workers": 2, "digests": True}, "services": WEB}
#: A scenario with labels, anchors and selectors that an action could disturb. Some entries fire late.
WITH_TIMELINE = {
    **SWARM,
    "timeline": [
        {"at": "0s", "delay": "w2", "by": "5ms"},
        {"at": "steady + 1s", "crash": "one of workers", "for": "2s..9s"},
        {"at": "crash.end + 1s", "scale": "web", "replicas": 4},
        {"when": {"service": "web", "running": 4}, "kill": "one of web"},
        {"at": "50s", "drain": "w1"},
    ],
    "expect": [{"service": "web", "running": "3..", "within": "30s", "after": "crash"}],
}
RAFT = {"cluster": {"managers": 3, "only": "raft", "raft": {"tick": "100ms"}}}

NODES = st.sampled_from(
    ["m1", "m2", "w1", "w9", "leader", "followers", "one of nodes", "workers", "m2..w1", ["m3", "w2"], "zone=a"]
)
DURATIONS = st.sampled_from([{}, {}, {"for": "1us"}, {"for": "1s"}, {"for": "2s..20s"}])
SERVICES = st.sampled_from(["web", "db"])


def entry(verb: str, target: Any, *more: Any, **settings: Any) -> Any:
    return st.builds(lambda selector, *rest: {verb: selector, **settings, **dict(*rest)}, target, *more)


ACTIONS = st.one_of(
    *(entry(verb, NODES, DURATIONS) for verb in ("crash", "partition", "freeze", "stop_engine")),
    entry("crash", NODES, DURATIONS, how="process"),
    entry("loss", NODES, DURATIONS, share="30%"),
    entry("disk", NODES, DURATIONS, **{"is": "stalled"}),
    entry("registry", NODES, DURATIONS, **{"is": "unreachable"}),
    entry("clock", NODES, DURATIONS, ahead="1h"),
    entry("memory", NODES, DURATIONS),
    entry("unhealthy", SERVICES, DURATIONS),
    entry("request", SERVICES, rate="5/s"),
    entry("slow", NODES, DURATIONS, by="1ms..5ms"),
    *(entry(verb, NODES) for verb in ("drain", "activate", "promote", "demote", "leave", "propose", "campaign")),
    entry("label", NODES, add={"zone": "a"}),
    entry("join", st.sampled_from(["w9", "w1"]), st.sampled_from([{}, {"as": "manager"}])),
    entry("scale", SERVICES, st.sampled_from([{}, {"via": "w1"}, {"via": "m3"}]), replicas=2),
    entry("create", SERVICES, st.sampled_from([{}, {"service": {"image": "postgres:16"}}])),
    entry("update", SERVICES, image="nginx:1.28"),
    entry("remove", SERVICES),
    entry("kill", st.sampled_from(["web", "one of web", "db.1"])),
    entry("push", st.sampled_from(["nginx:1.27", "postgres:16"])),
)
STEPS = st.one_of(
    st.tuples(st.sampled_from(["act", "act and wait", "act in a process"]), ACTIONS),
    st.tuples(st.just("advance"), st.sampled_from([0, 1, 2, 700, S, 3 * S, 12 * S])),
    st.tuples(st.sampled_from(["end one", "end all", "look"]), st.none()),
)


def later(simulation: Simulation, data: Any) -> Any:
    yield simulation.env.timeout(S)
    yield simulation.next_turn()
    with suppress(SwarmsimError):
        simulation.act(data)


def take(simulation: Simulation, step: str, value: Any) -> None:
    if step == "advance":
        simulation.advance(value)
    elif step == "look":
        simulation.result()
    elif step.startswith("end"):
        simulation.wait(simulation.end(simulation.active()[-1 if step == "end one" else 0 :]))
    elif step == "act in a process":
        simulation.env.process(later(simulation, value))
    else:
        with suppress(SwarmsimError):  # a refused action must have no effect
            entry_state = simulation.act(value)
            if step == "act and wait" and entry_state.entry.has_end:
                simulation.wait(entry_state.ended)


def from_file(scenario: Scenario) -> swarmsim.Result:
    with TemporaryDirectory() as folder:
        file = Path(folder) / "exported.yaml"
        file.write_text(as_file(scenario.data, []), encoding="utf-8")
        return swarmsim.run(file)


def verdict_states(result: swarmsim.Result) -> list[tuple[str, str]]:
    return [(verdict.name, str(verdict.state)) for verdict in result.verdicts]


def check_export(start: dict[str, Any], seed: int, steps: list[tuple[str, Any]]) -> None:
    simulation = Simulation(Scenario(**start), seed)
    for step in steps:
        take(simulation, *step)

    live = simulation.result()
    again = from_file(live.scenario)

    assert again.trace.events == live.trace.events
    assert again.digest == live.digest == swarmsim.run(live.scenario).digest
    assert verdict_states(again) == verdict_states(live)


RUNS = (st.sampled_from([SWARM, WITH_TIMELINE, RAFT]), st.integers(1, 99), st.lists(STEPS, min_size=8, max_size=16))
SEEDED = {"derandomize": True, "deadline": None, "database": None, "suppress_health_check": list(HealthCheck)}


@settings(max_examples=15, **SEEDED)
@given(*RUNS)
@pytest.mark.slow
def test_random_actions_exported_and_run_again_give_the_same_digest(start: Any, seed: int, steps: Any) -> None:
    check_export(start, seed, steps)


@pytest.mark.slow
@settings(max_examples=nightly.size(20, 150), **SEEDED)
@given(*RUNS)
def test_many_exported_random_actions_give_the_same_digest(start: Any, seed: int, steps: Any) -> None:
    check_export(start, seed, steps)


def test_live_simulation_in_small_steps_matches_a_normal_run() -> None:
    whole = swarmsim.run("worker-crash")
    simulation = Simulation(whole.scenario)

    while simulation.now < whole.ended_at:
        simulation.advance(S // 4)
        simulation.export()

    assert simulation.result().digest == whole.digest


def test_result_does_not_change_when_the_simulation_continues() -> None:
    simulation = Simulation(Scenario(**SWARM))
    simulation.advance(5 * S)
    crash = simulation.act({"crash": "w1"})
    simulation.advance(S)
    early = simulation.result()

    simulation.wait(simulation.end([crash]))
    simulation.advance(S)

    assert [r.event.duration for r in early.trace.of(FaultStarted)] == [None]
    assert [r.event.duration for r in simulation.trace.of(FaultStarted)] == [S]
    assert early.digest == from_file(early.scenario).digest


def test_the_export_has_the_times_and_targets_of_the_actions() -> None:
    simulation = Simulation(Scenario(**SWARM))
    simulation.advance(5 * S)
    simulation.wait(simulation.act({"promote": "w1"}).ended)
    simulation.advance_to(20 * S)
    cut = simulation.act({"partition": "leader"})
    simulation.act({"crash": "workers", "for": "3s"})
    simulation.advance(10 * S)
    simulation.wait(simulation.end([cut]))

    data = simulation.export().data

    assert data["duration"] == "30s"
    assert data["timeline"] == [
        {"at": "5s", "promote": "w1", "live": True},
        {"at": "20s", "partition": "leader", "for": "10s", "live": True},
        {"at": "20s", "crash": "w2", "for": "3s", "live": True},
    ]


def test_an_expectation_that_an_action_breaks_fails() -> None:
    simulation = Simulation(Scenario(**SWARM, expect=[{"leader_changes": 0}]))
    simulation.advance(60 * S)
    assert simulation.result().state == "PASS"

    simulation.act({"crash": "leader"})
    simulation.advance(60 * S)

    assert simulation.result().state == "FAIL"


def test_invariants_judge_a_live_simulation_too() -> None:
    simulation = Simulation(swarmsim.load("one-vote").but(checks="invariants", expect=None))
    simulation.advance(10 * S)

    assert simulation.result().early_violations


def test_a_stack_that_is_deployed_live_is_deployed_in_the_export(tmp_path: Path) -> None:
    stack = tmp_path / "blog.yml"
    stack.write_text("services: {web: {image: ghost}}", encoding="utf-8")
    simulation = Simulation(swarmsim.load("shop").but(expect=[{"service": "web", "running": 3}]))
    simulation.advance(10 * S)
    simulation.wait(simulation.act({"deploy": str(stack), "stack": "blog"}).ended)
    simulation.advance(S)
    simulation.wait(simulation.act({"scale": "blog_web", "replicas": 2}).ended)
    simulation.advance(10 * S)

    live = simulation.result()

    assert len(simulation.cluster.containers("blog_web")) == 2
    assert swarmsim.run(Scenario(**live.scenario.data)).digest == live.digest


@pytest.mark.parametrize(
    ("action", "error"),
    [
        ({"at": "5s", "crash": "w1"}, "remove `at`"),
        ({"crash": "w1", "times": 2, "every": "1s"}, "`times` is not possible in a live action"),
        ({"kill": "web"}, "`kill`: web wanted, 0 containers"),
        ({"push": "nginx:1.27"}, "digests: true"),
        ({"propose": "m1"}, "only: raft"),
        ({"scale": "web", "replicas": 2_000_000}, "too many"),
        ({"create": "db", "service": {"imagee": "x"}}, "imagee"),
        ("crash w1", "an action must be a mapping"),
    ],
)
def test_an_action_that_is_refused_is_not_recorded(action: Any, error: str) -> None:
    simulation = Simulation(Scenario(cluster={"managers": 1, "workers": 1}, services=WEB))

    with pytest.raises(SwarmsimError, match=error):
        simulation.act(action)

    assert simulation.export().data["timeline"] == []


def test_process_must_wait_for_its_turn_and_cannot_advance_time() -> None:
    simulation = Simulation(Scenario(**SWARM))
    errors = []

    def process() -> Any:
        yield simulation.env.timeout(S)
        for invalid_call in (lambda: simulation.act({"crash": "w1"}), lambda: simulation.advance(S)):
            with pytest.raises(SwarmsimError) as error:
                invalid_call()
            errors.append(str(error.value))

    simulation.wait(simulation.env.process(process()))

    assert "next_turn" in errors[0]
    assert "cannot advance" in errors[1]


def test_stop_at_ends_a_run_before_its_entries_and_duration_does_not() -> None:
    late = {**SWARM, "timeline": [{"at": "9s", "crash": "w1"}]}
    with pytest.raises(ScenarioError, match="after the end of the run"):
        Scenario(**late, duration="5s")

    result = swarmsim.run(Scenario(**late, stop_at="5s"))

    assert result.ended_at == 5 * S
    assert not result.passed


@pytest.mark.slow
def test_an_endless_loop_stops_a_live_simulation_where_it_stops_a_run() -> None:
    """Uses the two job orchestrators from `test_endless_loops`."""
    job = {"mode": "global-job", "resources": {"reservations": {"cpus": "2"}}}
    services = {"web": {"image": "nginx", "deploy": job, "networks": ["back"]}}
    cluster = {"managers": 3, "nodes": {"m1": {"cpus": 1}}}
    simulation = Simulation(Scenario(cluster=cluster, services=services, networks={"back": {}}, seed=3))
    simulation.advance(40_126_000)
    simulation.act({"partition": "m3", "for": "27.211s"})

    simulation.advance(600 * S)

    result = simulation.result()
    assert (result.state, result.ended_at < 100 * S) == ("FAIL", True)
    assert from_file(result.scenario).digest == result.digest
    with pytest.raises(SwarmsimError, match="endless loop"):
        simulation.act({"crash": "m1"})
