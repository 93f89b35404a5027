"""Convergence requires that desired roles, certificates and the Raft group agree on the managers."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks import FAIL, ConvergenceWatch
from swarmsim.api.states import NodeRole
from swarmsim.machine import Outbox
from swarmsim.trace.events import HostCrashed, MembershipChanged, RoleTaken
from swarmsim.world.node import AccessGuard, Supervisor
from tests.analysis.checks.story import Story

MANAGER, WORKER = NodeRole.MANAGER, NodeRole.WORKER


def reasons(story: Story) -> list[str]:
    watch = ConvergenceWatch()
    for recorded in story.trace:
        watch.on_event(recorded)
    assert watch.converged == (watch.reasons() == [])
    return watch.reasons()


def members(story: Story, *names: str) -> Story:
    story.index += 1
    return story.add(MembershipChanged("m1", story.index, names, ()))


def test_preformed_swarm_has_consistent_roles() -> None:
    assert reasons(Story()) == []


def test_a_promoted_node_must_get_a_managers_certificate_and_join_the_group() -> None:
    """Each missing step is reported in turn."""
    story = Story()
    assert reasons(story.node("w1", desired_role=MANAGER)) == ["w1 should be a manager but has a worker's certificate"]
    story.node("w1", role=MANAGER)
    assert reasons(story.add(RoleTaken("w1", "w1", MANAGER))) == [
        "w1 is a manager but is not a member of the Raft group"
    ]
    assert reasons(members(story, "m1", "m2", "m3", "w1")) == []


def test_a_demoted_node_must_leave_the_group_and_get_a_workers_certificate() -> None:
    story = members(Story().node("m3", desired_role=WORKER), "m1", "m2")
    assert reasons(story) == ["m3 should be a worker but has a manager's certificate"]
    story.node("m3", role=WORKER)
    assert reasons(story.add(RoleTaken("m3", "m3", WORKER))) == []
    assert reasons(members(story, "m1", "m2", "m3")) == ["m3 is a member of the Raft group but is not a manager"]


def test_role_of_a_node_that_is_off_is_not_checked() -> None:
    """A worker still must not be a member of the Raft group."""
    story = Story().node("w1", desired_role=MANAGER).add(HostCrashed("w1", "power"))
    assert reasons(story) == []
    assert reasons(members(story, "m1", "m2", "m3", "w2")) == ["w2 is a member of the Raft group but is not a manager"]


# ---- real runs with former bugs planted again ----
def convergence(*timeline: dict[str, Any]) -> str:
    """Return the message of the convergence check if it fails, or ""."""
    scenario = swarmsim.Scenario(cluster={"managers": 3, "workers": 2}, timeline=list(timeline), duration="400s")
    return next((v.seen for v in swarmsim.run(scenario, 1).verdicts if v.name == "convergence" and v.state is FAIL), "")


@pytest.mark.slow
def test_convergence_fails_if_a_promoted_node_keeps_asking_a_dead_manager(monkeypatch: pytest.MonkeyPatch) -> None:
    replaced: tuple[dict[str, Any], ...] = ({"at": "1s", "crash": "m1"}, {"at": "60s", "promote": "w1"})
    assert convergence(*replaced) == ""

    monkeypatch.setattr(Supervisor, "_pick_after_failure", lambda self, manager, out: "m1")
    monkeypatch.setattr("swarmsim.swarm.agent.session.Remotes.pick", lambda self, rng, but="": "m1")

    assert "w1 should be a manager but has a worker's certificate" in convergence(*replaced)


def test_convergence_fails_if_a_demoted_node_rejoins_the_raft_group(monkeypatch: pytest.MonkeyPatch) -> None:
    """The node has a worker's certificate, and the leader skips its access check."""
    demoted = {"at": "5s", "demote": "m3"}
    assert convergence(demoted) == ""
    install = Supervisor._install_certificate

    def install_and_restart_manager(self: Supervisor, certificate: Any, out: Outbox) -> None:
        install(self, certificate, out)
        if certificate.role is WORKER:
            self._start_manager(out)

    monkeypatch.setattr(Supervisor, "_install_certificate", install_and_restart_manager)
    monkeypatch.setattr(AccessGuard, "refusal", lambda self, packet: None)

    assert "m3 is a member of the Raft group but is not a manager" in convergence(demoted)
