"""*convergence* also asks who is a manager: the swarm's word, the certificates and the Raft group must agree."""

from __future__ import annotations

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


def test_a_formed_swarm_agrees() -> None:
    assert reasons(Story()) == []


def test_a_promoted_node_must_get_a_managers_certificate_and_join_the_group() -> None:
    """One after the other, until all agree."""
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


def test_nothing_is_asked_of_a_node_that_is_off() -> None:
    """But a worker that is off may not be a member."""
    story = Story().node("w1", desired_role=MANAGER).add(HostCrashed("w1", "power"))
    assert reasons(story) == []
    assert reasons(members(story, "m1", "m2", "m3", "w2")) == ["w2 is a member of the Raft group but is not a manager"]


# ---- on real runs, with a fault of old ------------------------------------------------------------------------
def convergence(*timeline: dict[str, Any]) -> str:
    """What *convergence* says of a run if it fails."""
    words = swarmsim.Scenario(cluster={"managers": 3, "workers": 2}, timeline=list(timeline), duration="400s")
    return next((v.seen for v in swarmsim.run(words, 1).verdicts if v.name == "convergence" and v.state is FAIL), "")


def test_it_fails_where_a_promoted_node_asks_a_dead_manager_for_ever(monkeypatch: pytest.MonkeyPatch) -> None:
    replaced: tuple[dict[str, Any], ...] = ({"at": "1s", "crash": "m1"}, {"at": "60s", "promote": "w1"})
    assert convergence(*replaced) == ""

    monkeypatch.setattr(Supervisor, "_pick_after_failure", lambda self, manager, out: "m1")
    monkeypatch.setattr("swarmsim.swarm.agent.session.Remotes.pick", lambda self, rng, but="": "m1")

    assert "w1 should be a manager but has a worker's certificate" in convergence(*replaced)


def test_it_fails_where_a_demoted_node_joins_the_group_again(monkeypatch: pytest.MonkeyPatch) -> None:
    """With a worker's certificate, at a leader that lets anybody in."""
    demoted = {"at": "5s", "demote": "m3"}
    assert convergence(demoted) == ""
    certified = Supervisor._install_certificate

    def goes_on(self: Supervisor, certificate: Any, out: Outbox) -> None:
        certified(self, certificate, out)
        if certificate.role is WORKER:
            self._start_manager(out)

    monkeypatch.setattr(Supervisor, "_install_certificate", goes_on)
    monkeypatch.setattr(AccessGuard, "refusal", lambda self, packet: None)

    assert "m3 is a member of the Raft group but is not a manager" in convergence(demoted)
