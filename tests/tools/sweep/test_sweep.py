"""`swarmsim.sweep` runs one scenario with many seeds, with the same results in any process."""

from functools import partial
from pathlib import Path

import pytest

import swarmsim
from swarmsim import Span, sweep
from swarmsim.tools.sweep.grid import run_grid
from swarmsim.tools.sweep.seeds import CHUNK_SIZE, workers_pool
from swarmsim.trace.events import BecameFollower, BecameLeader, HostCrashed
from swarmsim.trace.recorder import Recorded

ROOT = Path(__file__).parents[3]
ELECTION = swarmsim.load(ROOT / "scenarios" / "experiments" / "raft-figure-16.yaml")
DOWNTIME = partial(Span, HostCrashed, BecameLeader)


def test_each_seed_gets_the_measure_of_its_own_run() -> None:
    measures = sweep(ELECTION, [7, 3], DOWNTIME, jobs=1)

    for seed, took in zip([7, 3], measures, strict=True):
        trace = swarmsim.run(ELECTION, seed).trace
        crash = next(r.at for r in trace.of(HostCrashed))
        led = next(r.at for r in trace.of(BecameLeader) if r.at > crash)
        assert took == led - crash


def test_results_do_not_depend_on_the_number_of_processes() -> None:
    seeds = range(1, 2 * CHUNK_SIZE + 4)

    alone, together = sweep(ELECTION, seeds, DOWNTIME, jobs=1), sweep(ELECTION, seeds, DOWNTIME, jobs=2)

    assert alone == together
    assert len(set(alone)) > CHUNK_SIZE


def test_processes_are_not_called_workers_as_nodes_are() -> None:
    with pytest.raises(TypeError, match="workers"):
        sweep(ELECTION, [1], DOWNTIME, workers=1)  # type: ignore[call-arg]


def test_pool_can_be_reused_for_several_sweeps() -> None:
    other = ELECTION.but(cluster={"raft": {"election": "150ms..151ms"}})
    with workers_pool(1) as pool:
        first, second, third = (sweep(s, range(1, 6), DOWNTIME, pool=pool) for s in (ELECTION, other, ELECTION))

    assert first == third
    assert first != second


def test_progress_is_reported_after_each_chunk() -> None:
    reports: list[tuple[int, int]] = []

    sweep(ELECTION, range(1, CHUNK_SIZE + 3), DOWNTIME, jobs=1, progress=lambda done, of: reports.append((done, of)))

    assert reports == [(CHUNK_SIZE, CHUNK_SIZE + 2), (CHUNK_SIZE + 2, CHUNK_SIZE + 2)]


def test_worker_rebuilds_the_same_scenario_from_its_data() -> None:
    """It also finds a stack file next to the scenario."""
    scenario = swarmsim.load(ROOT / "scenarios" / "voting-app.yaml")

    [rebuilt] = sweep(scenario, [2], lambda result: result.scenario)

    assert rebuilt is not scenario
    assert swarmsim.run(rebuilt, 2).digest == swarmsim.run(scenario, 2).digest


def test_run_ends_when_the_measure_is_complete() -> None:
    result = swarmsim.run(ELECTION, 1, until=DOWNTIME().on_event)

    assert result.why_ended == "enough was seen"
    assert type(result.trace[len(result.trace) - 1].event) is BecameLeader
    assert result.ended_at < 1_000_000


def test_run_continues_to_its_end_if_until_never_holds() -> None:
    received: list[int] = []

    result = swarmsim.run(ELECTION, 1, until=lambda recorded: bool(received.append(recorded.seq)))

    assert (result.ended_at, result.why_ended) == (10_000_000, "duration")
    assert received == list(range(1, len(received) + 1)), "what happened before 0 s is told as well"
    assert result.digest == swarmsim.run(ELECTION, 1).digest


@pytest.mark.parametrize("fits", [None, lambda event: event.leader == "m2"])
def test_span_runs_from_the_latest_start_to_the_first_matching_end(fits: object) -> None:
    span = Span(HostCrashed, BecameFollower, fits)  # type: ignore[arg-type]
    events = [
        (1, BecameFollower("m3", 2, "m1")),  # before any start
        (5, HostCrashed("m9", "power")),
        (10, HostCrashed("m1", "power")),
        (40, BecameFollower("m3", 3, "")),
        (70, BecameFollower("m3", 3, "m2")),
    ]

    enough = [span.on_event(Recorded(i, at, 0, event)) for i, (at, event) in enumerate(events, 1)]

    assert span.value() == (30 if fits is None else 60)
    assert enough.index(True) == (3 if fits is None else 4)


def test_a_span_that_does_not_end_is_none() -> None:
    assert Span(HostCrashed, BecameLeader).value() is None


def test_a_run_gets_the_value_that_its_label_hides() -> None:
    def has_the_value(result: swarmsim.Result) -> float:
        return "A=hunter2" in result.scenario.services["web"].task.container.env

    scenario = swarmsim.Scenario(cluster={"managers": 1}, services={"web": {"image": "a", "environment": {"A": "b"}}})

    grid = run_grid(scenario, {"services.web.environment.A": ["hunter2"]}, [1], measures=[has_the_value], jobs=1)

    [run] = grid.runs()
    assert run["has_the_value"] == 1
    assert "hunter2" not in str(grid)
