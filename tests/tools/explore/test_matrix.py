"""`swarmsim explore --matrix`: a crash at each step of a service's creation."""

import pytest

import swarmsim
from swarmsim.tools.explore.matrix import STEPS, CrashOutcome, matrix, recovery_of
from swarmsim.trace.events import HostCrashed, TaskPlaced
from tests.support.command import Command

BASE = swarmsim.Scenario(cluster={"managers": 3, "workers": 2}, services={"web": {"image": "nginx"}})


@pytest.mark.slow
def test_a_swarm_recovers_from_a_crash_at_any_step() -> None:
    cells = list(matrix(BASE, [1], 2))

    assert {cell.step for cell in cells} == set(STEPS)
    assert [cell for cell in cells if cell.recovery is not CrashOutcome.RECOVERED] == []


def test_a_cell_crashes_its_node_right_after_the_step() -> None:
    cell = next(c for c in matrix(BASE, [1], 2) if (c.step, c.role) == ("node chosen", "its node"))

    trace = swarmsim.run(cell.spec.load(), seed=1).trace
    placed, crash = next(iter(trace.of(TaskPlaced))), next(iter(trace.of(HostCrashed)))
    assert (crash.at, crash.event.node) == (placed.at + 1, placed.event.node)


def test_a_service_that_does_not_come_back_is_lost() -> None:
    pinned = {"placement": {"constraints": ["node.hostname == w1"]}}
    result = swarmsim.run(
        swarmsim.Scenario(
            cluster={"managers": 1, "workers": 1},
            services={"web": {"image": "nginx", "deploy": pinned}},
            timeline=[{"at": "steady", "crash": "w1"}],
        )
    )

    assert recovery_of(result) is CrashOutcome.LOST


@pytest.mark.parametrize(
    ("x_sim", "outcome"), [({}, CrashOutcome.VIOLATED), ({"accept": "empty-volume"}, CrashOutcome.RECOVERED)]
)
def test_a_database_that_is_back_in_time_without_its_data_is_not_late(
    x_sim: dict[str, str], outcome: CrashOutcome
) -> None:
    scenario = BASE.but(
        services={"db": {"image": "postgres:16", "x-sim": x_sim}},
        timeline=[{"at": "10s", "crash": "node running db.1", "for": "30s"}],
    )

    assert recovery_of(swarmsim.run(scenario)) is outcome


@pytest.mark.slow
def test_the_matrix_without_a_file_passes(command: Command) -> None:
    assert command("explore --matrix --seeds 1").code == 0
