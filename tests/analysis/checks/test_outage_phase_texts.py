"""How a report explains what kept a lost replica from coming back."""

import pytest

from swarmsim.analysis.checks.expectations.outage_texts import explain_outage
from swarmsim.analysis.history import View
from swarmsim.analysis.history.step_function import FOREVER, Period
from swarmsim.api.states import Availability, NodeState
from swarmsim.trace import events as ev
from .outage_story import OutageStory
from .story import S, us

FULL = (("resources", 1, ("m1",)),)
UNNOTICED = "For 90.0 s the managers had not noticed that w1 was off"
RETRIES = "new tasks kept failing, and each waited for the restart delay"


def phases(story: OutageStory) -> list[str]:
    return story.explain()[1:]


def killed(**spec: object) -> OutageStory:
    """Return a swarm of one node, in which web.1 is killed at 10 s."""
    return OutageStory(managers=1, workers=0, **spec).at(10).kill()


@pytest.mark.parametrize(("at", "texts"), [(23.5, ["For 13.5 s the managers had not noticed the exit."]), (23, [])])
def test_a_usual_phase_is_named_from_15_percent_of_the_outage_on(at: float, texts: list[str]) -> None:
    delay = f"For {100 - at:.1f} s a replica was waiting for the restart delay."

    assert phases(killed().at(at).restart()) == [*texts, delay]


def waits(story: OutageStory, failed_at: int = 100, counted_from: int = 0) -> list[str]:
    """Return what a FAIL says about the outage from 10 s to 100 s, after the sentence on the loss."""
    period = Period(us(10), us(100))
    return explain_outage(
        story.history(), "web", period, View.AVAILABLE, us(failed_at), Period(us(counted_from), FOREVER)
    )[1:]


def noticed_late() -> OutageStory:
    story = OutageStory().at(10).crash("w1", "web.1").at(70).node("w1", state=NodeState.DOWN)
    return story.restart().at(90).becomes(S.STARTING, node="w2")


def test_a_failure_names_only_the_longest_phase() -> None:
    assert waits(noticed_late()) == ["For 60.0 s the managers had not noticed that w1 was off."]


def test_a_failure_names_the_longest_phase_of_the_time_that_counts() -> None:
    assert waits(noticed_late(), counted_from=60) == ["For 20.0 s a replica was waiting for the restart delay."]


def test_a_phase_is_bare_only_if_the_table_of_times_says_as_much() -> None:
    (usual,), (rejected,) = waits(noticed_late()), waits(killed().restart().becomes(S.REJECTED, error="no image"))

    assert (usual.beside_times, rejected.beside_times) == ("", rejected)


# ---- failed tasks ----
def test_rejected_tasks_are_named_with_their_error() -> None:
    story = killed().restart().becomes(S.REJECTED, error="no image").at(40).restart()

    assert phases(story)[0] == "For 30.0 s its tasks were rejected (no image)."


def test_the_retries_are_named_with_the_error_of_the_failed_start() -> None:
    story = killed().restart().restart(error="no file").becomes(S.STARTING).at(40).restart(error="no file")

    assert waits(story) == [f"For 60.0 s {RETRIES} (the last task ended with `no file`)."]


@pytest.mark.parametrize(("error", "text"), [("no file", '; the last task ended with "no file"'), ("", "")])
def test_a_replica_that_is_not_restarted_shows_its_last_error(error: str, text: str) -> None:
    assert phases(killed().give_up(error)) == [f"For 90.0 s the restart policy allowed no new task{text}."]


@pytest.mark.parametrize(
    ("has_check", "text"), [(False, "; without a health check, Swarm takes it for ready"), (True, "")]
)
def test_a_slow_program_is_taken_for_ready_only_without_a_health_check(has_check: bool, text: str) -> None:
    story = OutageStory().at(10).kill().restart()
    story.add(ev.ContainerBoots("w1", story.newest().task, "web.1", us(200))).starts()
    if has_check:
        story.container(ev.ContainerHealthChanged, "starting")

    assert phases(story) == [f"For 90.0 s a replica was not accepting connections yet{text}."]


# ---- lost nodes ----
@pytest.mark.parametrize(("elected_at", "is_named"), [(10, False), (20, True), (55, False)])
def test_an_election_early_in_the_wait_for_heartbeats_explains_its_length(elected_at: int, is_named: bool) -> None:
    story = OutageStory().at(10).crash("w1", "web.1").at(elected_at).add(ev.BecameLeader("m2", 2))

    anew = "; a new leader starts to wait for heartbeats anew, and waits twice as long"
    assert phases(story) == [f"{UNNOTICED}{anew}." if is_named else f"{UNNOTICED}."]


def test_a_replica_that_cannot_move_says_why() -> None:
    alone = OutageStory(managers=1, workers=0).at(10).crash("m1", "web.1")
    everywhere = OutageStory(mode="global").at(10).crash("w1", "web.w1")

    off = "For 90.0 s a replica was on a node that is off"
    assert phases(alone) == [f"{off}; the swarm has no other node."]
    assert phases(everywhere) == [f"{off}; a global service's replica is never moved to another node."]


def test_a_time_without_a_leader_repeats_its_entry_and_explains_the_quorum() -> None:
    story = OutageStory(managers=2, workers=0).at(10).crash("m1", "web.1")

    assert phases(story) == [
        "For 90.0 s there was no working leader, because of `crash m1`; "
        "only 1 of 2 managers was working, which is no quorum."
    ]


# ---- failing containers ----
def hanging() -> OutageStory:
    return OutageStory(replicas=2).at(10).container(ev.ContainerFailing, "", "unhealthy", us(60))


def test_only_a_later_health_check_of_its_own_stops_a_hang() -> None:
    story = OutageStory().deploy("db").at(5).container(ev.ContainerHealthChanged, "unhealthy")
    story.container(ev.ContainerHealthChanged, "healthy").at(10).container(ev.ContainerFailing, "", "fail", 0)
    story.at(20).container(ev.ContainerHealthChanged, "unhealthy", name="db.1")

    assert phases(story)[0].endswith("no health check stopped it.")


@pytest.mark.parametrize(
    ("at", "text"), [(71, ""), (80, ", and then Docker waited 10.0 s for it to stop (`stop_grace_period`)")]
)
def test_a_stop_of_more_than_a_second_after_a_hang_is_named(at: int, text: str) -> None:
    story = hanging().at(70).container(ev.ContainerHealthChanged, "unhealthy").at(at).dies()

    assert phases(story)[0].endswith(f"the health check failed after 60.0 s{text}.")


def test_a_container_that_survives_sigkill_is_named() -> None:
    story = hanging().at(70).container(ev.ContainerHealthChanged, "unhealthy").at(80).container(ev.ContainerNotKilled)

    assert phases(story)[0].endswith("then the container survived SIGKILL.")


def test_the_outage_of_a_needed_service_is_explained_once() -> None:
    story = OutageStory().deploy("db").at(10).kill("db.1").container(ev.ContainerFailing, "db", "exit", us(90))

    text = " ".join(phases(story.at(99).dies()))

    assert text.count("in db, for 90.0 s the managers had not noticed the exit.") == 1


# ---- pending tasks ----
@pytest.mark.parametrize(("nodes", "text"), [(("w1",), "w1 was"), (("w1", "w2"), "w1 and w2 were")])
def test_a_placement_that_declines_suitable_nodes_is_the_only_cause(nodes: tuple[str, ...], text: str) -> None:
    story = OutageStory().at(10).kill().pending(refusals=FULL, declined_by="BinPack", declined=nodes)

    assert phases(story) == [f"For 90.0 s BinPack chose no node, although {text} suitable."]


def test_dockers_error_is_quoted_for_a_full_node_but_not_for_a_drained_one() -> None:
    full = killed().pending(refusals=FULL)
    drained = killed().step("drain", "m1").node("m1", availability=Availability.DRAIN).pending()

    assert phases(full) == ['For 90.0 s no node was suitable: m1 is full; Docker says "no suitable node".']
    assert phases(drained) == [
        "For 90.0 s no node was suitable: m1 is drained; fewer nodes were available due to `drain m1`."
    ]


@pytest.mark.parametrize(
    ("lack", "text"),
    [
        (("cpus", 2 * 10**9, 10**9), "2 CPUs, but at most 1 CPU is free on one node"),
        (("memory", 2**30, 0), "1GiB of memory, but none is free"),
        (("gpu", 1, 0), "1 of `gpu`, but none is free"),
    ],
)
def test_a_shortage_is_given_in_the_unit_of_its_resource(lack: tuple[str, int, int], text: str) -> None:
    assert phases(killed().pending(refusals=FULL, lacks=(lack,)))[0].endswith(f"a task of web reserves {text}.")


def test_a_shortage_adds_up_the_pending_tasks_that_should_run_and_lack_that_resource() -> None:
    story = OutageStory().deploy("db", replicas=4).at(10)
    for name, resource, amount in [("web.1", "gpu", 1), ("db.1", "gpu", 2), ("db.2", "gpu", 4), ("db.3", "ssd", 8)]:
        story.dies(name).pending(name, refusals=FULL, lacks=((resource, amount, 0),))
    story.becomes(S.PENDING, "db.2", desired=S.SHUTDOWN)

    assert phases(story)[0].endswith("(2 tasks of db and web need 3 of `gpu` in all).")
