"""Checks the registry of orchestrators against the list of components that a leader starts."""

from swarmsim.machine import Machine
from swarmsim.swarm.manager.component import START_ORDER, STOP_ORDER, WATCHES
from swarmsim.swarm.manager.orchestrator import ORCHESTRATORS
from swarmsim.swarm.store import MemoryStore


def test_each_orchestrator_is_started_and_notified_of_commits():
    """SwarmKit's manager.go stops all of them when leadership is lost, except the jobs orchestrator."""
    store = MemoryStore()

    assert set(ORCHESTRATORS) <= set(START_ORDER)
    assert set(ORCHESTRATORS) <= set(WATCHES)
    assert set(ORCHESTRATORS) - set(STOP_ORDER) == {"jobs_orchestrator"}
    assert all(isinstance(make("m1", store), Machine) for make in ORCHESTRATORS.values())
