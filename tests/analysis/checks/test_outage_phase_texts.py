"""How a report explains what kept a lost replica from coming back."""

from __future__ import annotations

import pytest

from swarmsim.analysis.checks.expectations.outage_texts import bare_durations
from swarmsim.api.states import Availability, NodeState
from swarmsim.trace import events as ev
from .outage_story import OutageStory
from .story import S, us

FULL = (("resources", 1, ("m1",)),)
UNNOTICED = "For 90.0 s the managers had not noticed that w1 was off."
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


def test_only_the_normal_phases_count_as_bare_durations() -> None:
    story = OutageStory().at(10).crash("w1", "web.1").at(70).node("w1", state=NodeState.DOWN)
    history = story.restart().at(90).give_up().history()

    assert list(bare_durations(history, "web", history.downtime["web"].outages[0])) == [
        "For 60.0 s the managers had not noticed that w1 was off.",
        "For 20.0 s a replica was waiting for the restart delay.",
        "No replica of web was available for 90.0 s.",
    ]


# ---- failed tasks ----
def test_the_delays_between_rejected_tasks_are_added_up() -> None:
    story = killed().restart().becomes(S.REJECTED, error="no image").at(40).restart()

    assert phases(story) == [
        "For 30.0 s its tasks were rejected (no image).",
        "Between the attempts, the restart delay took 60.0 s in all.",
    ]


def test_the_error_of_a_failed_start_belongs_to_the_retries() -> None:
    story = killed().restart().restart(error="no file").becomes(S.STARTING).at(40).restart(error="no file")

    assert phases(story) == [
        "For 30.0 s a replica was starting.",
        f"For 60.0 s {RETRIES} (the last task ended with `no file`).",
    ]


def test_an_error_is_quoted_only_once() -> None:
    story = killed().becomes(S.FAILED, error="no file").at(40).restart()

    assert phases(story) == [
        "For 30.0 s a task had failed (no file).",
        "For 60.0 s a replica was waiting for the restart delay.",
    ]


@pytest.mark.parametrize(("error", "text"), [("no file", ' The last task ended with "no file".'), ("", "")])
def test_a_replica_that_is_not_restarted_shows_its_last_error(error: str, text: str) -> None:
    assert phases(killed().give_up(error)) == [f"For 90.0 s the restart policy allowed no new task.{text}"]


@pytest.mark.parametrize(
    ("has_check", "text"), [(False, " Without a health check, Swarm takes it for ready."), (True, "")]
)
def test_a_slow_program_is_taken_for_ready_only_without_a_health_check(has_check: bool, text: str) -> None:
    story = OutageStory().at(10).kill().restart()
    story.add(ev.ContainerBoots("w1", story.newest().task, "web.1", us(200))).starts()
    if has_check:
        story.container(ev.ContainerHealthChanged, "starting")

    assert phases(story) == [f"For 90.0 s a replica was not accepting connections yet.{text}"]


# ---- lost nodes ----
@pytest.mark.parametrize(("elected_at", "is_named"), [(10, False), (20, True), (55, False)])
def test_an_election_early_in_the_wait_for_heartbeats_explains_its_length(elected_at: int, is_named: bool) -> None:
    story = OutageStory().at(10).crash("w1", "web.1").at(elected_at).add(ev.BecameLeader("m2", 2))

    anew = " A new leader starts to wait for heartbeats anew, and waits twice as long."
    assert phases(story) == [UNNOTICED + anew if is_named else UNNOTICED]


def test_a_replica_that_cannot_move_says_why() -> None:
    alone = OutageStory(managers=1, workers=0).at(10).crash("m1", "web.1")
    everywhere = OutageStory(mode="global").at(10).crash("w1", "web.w1")

    off = "For 90.0 s a replica was on a node that is off."
    assert phases(alone) == [f"{off} The swarm has no other node."]
    assert phases(everywhere) == [f"{off} A global service's replica is never moved to another node."]


def test_a_time_without_a_leader_repeats_its_entry_and_explains_the_quorum() -> None:
    story = OutageStory(managers=2, workers=0).at(10).crash("m1", "web.1")

    assert phases(story) == [
        "For 90.0 s there was no leader, because of `crash m1`. Only 1 of 2 managers was working, which is no quorum."
    ]


# ---- failing containers ----
def hanging() -> OutageStory:
    return OutageStory(replicas=2).at(10).container(ev.ContainerFailing, "", "unhealthy", us(60))


def test_only_a_later_health_check_of_its_own_stops_a_hang() -> None:
    story = OutageStory().deploy("db").at(5).container(ev.ContainerHealthChanged, "unhealthy")
    story.container(ev.ContainerHealthChanged, "healthy").at(10).container(ev.ContainerFailing, "", "fail", 0)
    story.at(20).container(ev.ContainerHealthChanged, "unhealthy", name="db.1")

    assert phases(story)[0].endswith("No health check stopped it.")


@pytest.mark.parametrize(
    ("at", "text"), [(71, ""), (80, " Then Docker waited 10.0 s for it to stop (`stop_grace_period`).")]
)
def test_a_stop_of_more_than_a_second_after_a_hang_is_named(at: int, text: str) -> None:
    story = hanging().at(70).container(ev.ContainerHealthChanged, "unhealthy").at(at).dies()

    assert phases(story)[0].endswith(f"The health check failed after 60.0 s.{text}")


def test_a_container_that_survives_sigkill_is_named() -> None:
    story = hanging().at(70).container(ev.ContainerHealthChanged, "unhealthy").at(80).container(ev.ContainerNotKilled)

    assert phases(story)[0].endswith("Then the container survived SIGKILL.")


@pytest.mark.parametrize("exits_at", [11, 99])
def test_the_outage_of_a_needed_service_is_explained_once(exits_at: int) -> None:
    story = OutageStory().deploy("db").at(10).kill("db.1").container(ev.ContainerFailing, "db", "exit", us(90))

    text = " ".join(phases(story.at(exits_at).dies()))

    assert text.count("In db, for 90.0 s the managers had not noticed the exit.") == 1


# ---- pending tasks ----
@pytest.mark.parametrize(("nodes", "text"), [(("w1",), "w1 was"), (("w1", "w2"), "w1 and w2 were")])
def test_a_placement_that_declines_suitable_nodes_is_the_only_cause(nodes: tuple[str, ...], text: str) -> None:
    story = OutageStory().at(10).kill().pending(refusals=FULL, declined_by="BinPack", declined=nodes)

    assert phases(story) == [f"For 90.0 s BinPack chose no node, although {text} suitable."]


def test_dockers_error_is_quoted_for_a_full_node_but_not_for_a_drained_one() -> None:
    full = killed().pending(refusals=FULL)
    drained = killed().step("drain", "m1").node("m1", availability=Availability.DRAIN).pending()

    assert phases(full) == ['For 90.0 s no node was suitable: m1 is full. Docker says "no suitable node".']
    assert phases(drained) == [
        "For 90.0 s no node was suitable: m1 is drained. Fewer nodes were available due to `drain m1`."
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
    assert phases(killed().pending(refusals=FULL, lacks=(lack,)))[0].endswith(f"A task of web reserves {text}.")


def test_a_shortage_adds_up_the_pending_tasks_that_should_run_and_lack_that_resource() -> None:
    story = OutageStory().deploy("db", replicas=4).at(10)
    for name, resource, amount in [("web.1", "gpu", 1), ("db.1", "gpu", 2), ("db.2", "gpu", 4), ("db.3", "ssd", 8)]:
        story.dies(name).pending(name, refusals=FULL, lacks=((resource, amount, 0),))
    story.becomes(S.PENDING, "db.2", desired=S.SHUTDOWN)

    assert phases(story)[0].endswith("; 2 tasks of db and web need 3 of `gpu` in all.")
