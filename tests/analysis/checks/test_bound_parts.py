"""When each part of the bound of convergence applies, and how long it is (docs/reference/checks.md)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks import dispatch_events
from swarmsim.analysis.checks.convergence.failed_attempts import FailedAttempts
from swarmsim.analysis.checks.convergence.network_syncs import NetworkSyncs
from swarmsim.api.states import NodeRole, NodeState
from swarmsim.trace import events
from tests.analysis.checks.story import SECOND, S, Story, us
from tests.analysis.checks.test_bound import bound_of, parts, web
from tests.support.entries import fault_ended, fault_started


def part(story: Story, name: str) -> float:
    return parts(story).get(name, 0)


# -- nodes --
def test_the_longest_start_of_an_engine_counts() -> None:
    assert part(web().add(events.EngineStarting("w1", us(7)), events.EngineStarting("w2", us(3))), "engine start") == 7


@pytest.mark.parametrize(("at", "seconds"), [(10, 30), (120, 140), (121, 0)])
def test_a_backoff_counts_if_it_begins_within_the_time_for_an_election(at: int, seconds: int) -> None:
    assert part(web().at(at).add(events.ConnectionDelayed("m1", "m2", us(20), "")), "reconnection") == seconds


def test_an_undisturbed_run_lists_only_the_parts_that_always_apply() -> None:
    assert list(dict(bound_of(web()).parts())) == ["restart delay", "pull and start", "always"]


@pytest.mark.parametrize(("node", "detection"), [("w1", 16.5), ("m2", 33)])
def test_a_node_that_leaves_counts_like_one_that_crashes(node: str, detection: float) -> None:
    assert part(web().add(events.NodeLeft(node)), "detection") == detection


def test_a_cluster_with_a_service_has_agents_to_detect() -> None:
    assert part(Story(0, 0).service().fault(), "detection") == 16.5


@pytest.mark.parametrize("duration", [None, us(40)])
def test_a_role_change_adds_twice_the_longest_fault(duration: int | None) -> None:
    story = web()
    start = story.trace.record(fault_started("crash", "crash", ("w1",), duration=duration), us(10), 0)
    story.trace.record(fault_ended("crash", "crash", ("w1",)), us(50), start)
    assert part(story, "role") == 0
    assert part(story.at(50).node("w1", desired_role=NodeRole.MANAGER), "role") == 80


def test_a_role_change_without_a_fault_adds_no_part() -> None:
    assert "role" not in dict(bound_of(web().node("w1", desired_role=NodeRole.MANAGER)).parts())


# -- components --
@pytest.mark.parametrize(
    ("grace", "new_leader", "seconds"), [(360, False, 360), (361, False, 16.5), (720, True, 720), (721, True, 16.5)]
)
def test_a_components_heartbeat_timeout_counts_up_to_a_limit(grace: int, new_leader: bool, seconds: float) -> None:
    assert part(web().fault().add(events.GraceChosen("w1", us(grace), new_leader)), "detection") == seconds


@pytest.mark.parametrize(("delay", "seconds"), [(360, 360), (361, 5)])
def test_a_components_restart_delay_counts_up_to_six_minutes(delay: int, seconds: int) -> None:
    assert part(web().add(events.DelayChosen("web", "t1", us(delay))), "restart delay") == seconds


def test_a_components_update_gets_the_same_time_as_the_operators() -> None:
    command = events.ComponentCommand(9, "Mine", "update", "web", "", stops=True, updates=True)
    assert parts(web().add(command)) == parts(web().step("update"))


# -- services --
@pytest.mark.parametrize(
    ("kind", "action", "seconds"), [("service", "UPDATE", 20.5), ("service", "CREATE", 0), ("config", "UPDATE", 0)]
)
def test_a_deploy_adds_an_update_only_for_an_existing_service(kind: str, action: str, seconds: float) -> None:
    assert part(web().add(events.ClientSaid("deploy", "", kind, "web", action)), "update") == seconds


def test_a_job_gets_one_more_round_after_a_refused_restart() -> None:
    story = web(mode="global-job", run_time=us(7))
    assert part(story, "jobs") == 10
    assert part(story.add(events.RestartRefused("t1", "web.1", "")), "jobs") == 20


@pytest.mark.parametrize(("tasks", "seconds"), [(0, 10), (1, 20), (3, 40), (50, 40)])
def test_a_job_gets_a_round_for_each_task_that_waited_for_a_node_up_to_its_size(tasks: int, seconds: int) -> None:
    story = web(mode="replicated-job", replicas=3, completions=3, run_time=us(7))
    story.add(
        events.TaskNotPlaced("never placed", "web.1", ""), events.TaskPlaced("at once", "web.2", "w1", 1, 0, "", "")
    )
    for task in map(str, range(tasks)):
        story.add(events.TaskNotPlaced(task, "web.0", ""), events.TaskPlaced(task, "web.0", "w1", 1, 0, "", ""))

    assert part(story, "jobs") == seconds


@pytest.mark.parametrize("jobs", [{"a": (3, "20m")}, {"a": (1, "20m"), "b": (1, "5m"), "c": (2, "10m")}])
def test_jobs_that_must_take_turns_on_a_node_converge_in_time(jobs: dict[str, tuple[int, str]]) -> None:
    deploy = {"mode": "replicated-job", "resources": {"reservations": {"cpus": "3"}}}
    services = {
        name: {"image": "job:1", "deploy": {**deploy, "replicas": tasks}, "x-sim": {"run": run}}
        for name, (tasks, run) in jobs.items()
    }

    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "workers": 0}, services=services, checks="all"))

    assert any(result.trace.of(events.TaskNotPlaced))
    assert result.state == "PASS"


def test_a_failing_application_adds_the_boot_its_reaction_and_one_replacement() -> None:
    story = web().add(events.ContainerBoots("w1", "t2", "db.1", us(30)))
    story.add(events.ContainerFailing("w1", "t1", "web.1", "web", "db", "exit", us(4)))
    assert part(story, "applications") == 30 + 4 + (13 + 5 + 2.5)


def test_an_unkillable_container_adds_the_engines_attempts_to_kill_it() -> None:
    assert part(web().fault("unkillable", "web.1"), "kill") > 0


def test_a_slow_registry_counts_only_for_a_task_that_its_node_accepts_meanwhile() -> None:
    def slow() -> Story:
        return web().add(fault_started("registry", "registry", ("w1",))._replace(pull_delay=us(40)))

    accepted = events.TaskAccepted("w1", "t1", "web.1")
    assert part(slow().add(accepted), "slow pull") == 40
    assert part(slow().add(accepted._replace(node="w2")), "slow pull") == 0
    assert part(slow().fault_ends("registry").add(accepted), "slow pull") == 0


# -- restart delays --
def restarting(delay: int = 30) -> Story:
    """Return a story in which the task t2 waits for its restart delay."""
    story = web(restart_delay=us(delay)).add(events.RestartScheduled("t1", "t2", "web.1", us(delay), ""))
    return story.task("t2", S.READY, desired=S.READY)


def test_a_delay_above_six_minutes_counts_only_after_a_restart_or_an_update() -> None:
    assert part(web(restart_delay=us(360)), "restart delay") == 360
    assert part(web(restart_delay=us(361)), "restart delay") == 0
    assert part(web(restart_delay=us(361)).step("update"), "restart delay") == 361
    assert part(restarting(361), "restart delay") == 361


@pytest.mark.parametrize(("delay", "seconds"), [(10, 10), (11, 22)])
def test_a_delay_above_ten_seconds_counts_twice_if_the_waiting_task_is_lost(delay: int, seconds: int) -> None:
    story = restarting(delay).task("t2", S.READY, desired=S.SHUTDOWN)
    assert part(story, "restart delay") == seconds
    assert part(story.fault(), "restart delay") == delay


def test_a_task_that_ran_or_failed_by_itself_or_was_scaled_away_is_not_lost() -> None:
    assert part(restarting().task("t2", S.RUNNING, desired=S.SHUTDOWN), "restart delay") == 30
    assert part(restarting().task("t2", S.REJECTED, desired=S.SHUTDOWN), "restart delay") == 30
    assert part(restarting().task("t2", S.READY, desired=S.REMOVE), "restart delay") == 30
    assert part(restarting().fault().task("t2", S.REJECTED, desired=S.SHUTDOWN), "restart delay") == 60


def test_a_second_delay_is_possible_while_a_disturbed_task_waits() -> None:
    assert bound_of(restarting().fault()).possible_second_delay == us(30)
    assert bound_of(restarting()).possible_second_delay == 0
    assert bound_of(restarting(10).fault()).possible_second_delay == 0
    assert bound_of(restarting().fault().task("t2", S.RUNNING)).possible_second_delay == 0


# -- retries --
def failing(story: Story, *times: int, was: S = S.STARTING, **task: Any) -> Story:
    for at in times:
        story.at(at).task(f"t{at}", was, **task).task(f"t{at}", S.FAILED).task(f"t{at}", S.FAILED, desired=S.SHUTDOWN)
    return story


@pytest.mark.parametrize(("attempts", "seconds"), [(0, 0), (1, 25), (2, 35), (100, 45), (101, 0)])
def test_retries_last_until_one_delay_after_the_last_granted_attempt(attempts: int, seconds: int) -> None:
    assert part(failing(web(max_attempts=attempts), 10, 20, 30, 40), "retries") == seconds


def test_a_policy_that_no_longer_restarts_grants_no_retries() -> None:
    assert part(failing(web(max_attempts=2).service(condition="none"), 10), "retries") == 0


def test_retries_are_counted_again_after_a_disturbance() -> None:
    assert part(failing(failing(web(max_attempts=1), 10, 20).fault(), 30), "retries") == 15


def test_the_failure_of_a_running_task_counts_only_if_it_repeats_or_is_a_jobs() -> None:
    assert part(failing(web(max_attempts=3), 10, was=S.RUNNING), "retries") == 0
    assert part(failing(web(max_attempts=3), 10, 20, was=S.RUNNING), "retries") == 25
    assert part(failing(web(max_attempts=3, ends_alone=True), 10, 20, was=S.RUNNING), "retries") == 0
    assert part(failing(web(max_attempts=3), 10, was=S.RUNNING, iteration=0), "retries") == 15


# -- failed attempts --
def rejected(story: Story, *times: int, broken: bool = True, elsewhere: bool = True) -> Story:
    for at in times:
        story.at(at).add(events.NodeFailedTask("w1", f"t{at}", "web.1", "web", "error", broken, elsewhere))
    return story


def test_five_failures_count_for_each_version_and_leader() -> None:
    def five() -> Story:
        return rejected(web(), 1, 2, 3, 4, 5)

    assert part(rejected(five().service(), 20), "failed attempts") == 10
    assert part(rejected(five().service(spec_version=2), 20), "failed attempts") == 25
    assert part(rejected(five().add(events.LeadershipGained("m2", 3)), 20), "failed attempts") == 25
    assert part(rejected(five().service(action="REMOVE").service(action="CREATE"), 20), "failed attempts") == 25


def test_a_failure_does_not_count_if_no_other_node_can_take_the_task() -> None:
    assert part(rejected(web(), 1, elsewhere=False), "failed attempts") == 0
    assert part(rejected(web(mode="global"), 1), "failed attempts") == 0
    assert part(rejected(web().service(action="REMOVE"), 1), "failed attempts") == 0


@pytest.mark.parametrize(("failures", "under_way"), [(5, {"web.1"}), (6, set())])
def test_attempts_are_under_way_until_the_scheduler_should_avoid_the_node(failures: int, under_way: set[str]) -> None:
    attempts = FailedAttempts()
    dispatch_events(rejected(rejected(web(), 0), *range(1, failures), broken=False).trace, [attempts])
    assert (attempts.under_way, attempts.on_broken_nodes) == (under_way, {"t0"})


# -- slow stops --
def patient(grace: int = 100) -> Story:
    return web(stop_grace=us(grace)).running()


def test_a_long_grace_period_counts_once_anything_stops_the_container() -> None:
    health = events.ContainerHealthChanged("w1", "t1", "web.1", "web", "healthy")
    assert part(patient().task().add(health, events.HostStarted("w2")), "stopping") == 0
    assert part(patient().task(desired=S.SHUTDOWN), "stopping") == 103
    assert part(patient().task(action="REMOVE"), "stopping") == 103
    assert part(patient().add(health._replace(health="unhealthy")), "stopping") == 103


def test_a_default_grace_period_or_an_exited_container_is_no_slow_stop() -> None:
    assert part(patient(10).task(desired=S.SHUTDOWN), "stopping") == 0
    assert part(patient().exits().task(desired=S.SHUTDOWN), "stopping") == 0


@pytest.mark.parametrize(("took", "seconds"), [(10, 0), (11, 11), (200, 103)])
def test_a_finished_slow_stop_counts_for_its_length_up_to_the_grace_period(took: int, seconds: int) -> None:
    assert part(patient().task(desired=S.SHUTDOWN).at(took).exits(), "stopping") == seconds


def test_a_container_on_a_down_node_stops_only_when_the_node_or_its_engine_is_back() -> None:
    def down() -> Story:
        return patient().node("w1", state=NodeState.DOWN)

    assert part(down().task(desired=S.SHUTDOWN), "stopping") == 0
    assert part(down().task(desired=S.SHUTDOWN).node("w1", state=NodeState.READY), "stopping") == 103
    assert part(down().add(events.HostStarted("w1")), "stopping") == 103


def test_an_update_waits_up_to_a_minute_for_a_global_task_that_no_agent_knows() -> None:
    def stopping(story: Story) -> float:
        return part(story.step("update"), "update") - 5 - 2.5  # without monitoring and starting

    def pending(**task: Any) -> Story:
        return web(mode="global", parallelism=0).task("t1", S.PENDING, **{"slot": 0, **task})

    assert stopping(pending()) == 13
    assert stopping(pending(desired=S.SHUTDOWN)) == 60
    assert stopping(pending(desired=S.SHUTDOWN).at(20).task("t1", S.ASSIGNED)) == 20
    assert stopping(web().task("t1", S.PENDING, desired=S.SHUTDOWN)) == 13


# -- network syncs --
def syncs(*waits: tuple[int, str]) -> NetworkSyncs:
    """Return the waits of tasks of web.1, given as (start, task). Each has a timeout of 10 s."""
    story, result = Story(0, 0), NetworkSyncs()
    for at, task in waits:
        story.at(at).add(events.NetworkSyncAwaited("w1", task, "web.1", "w2", "", 10 * SECOND))
    for recorded in story.trace:
        result.on_awaited(recorded)
    return result


def test_a_tasks_waits_for_several_members_add_up_without_overlap() -> None:
    waits = syncs((0, "t1"), (4, "t1"), (20, "t2"))
    assert [waits.longest_of("web", us(start)) for start in (13, 14, 30)] == [us(14), us(10), 0]
    assert waits.longest_of("db", 0) == 0
    assert syncs((0, "t1")).longest_of("web", 0) == us(10)


def test_all_waits_of_the_first_five_tasks_after_the_disturbance_count() -> None:
    waits = syncs((0, "t0"), (10, "t1"), (20, "t2"), (30, "t3"), (40, "t4"), (50, "t5"), (60, "t5"), (70, "t6"))
    assert waits.time_after(us(10)) == us(60)


def test_a_network_sync_before_the_last_disturbance_adds_no_part() -> None:
    story = web().add(events.NetworkSyncAwaited("w1", "t1", "web.1", "w2", "", SECOND)).at(5).fault()
    assert "network sync" not in dict(bound_of(story).parts())
