"""One run of the Raft lab: a student's servers as SimPy processes on the simulated network and disks.

The scenario's timeline comes first, and then the check for progress.
"""

from collections.abc import Container
from contextlib import nullcontext
from functools import partial

from swarmsim.trace.events import SteadyReached, SwarmReady
from .raft_cluster import POLL_INTERVAL, LabCluster, Process
from .raft_progress import ProgressCheck
from .raft_rules import GROUPS
from .raft_scenarios import SIZES, scenario
from .raft_schedules import DirectedTimeline
from .raft_server import ServerMachine
from .raft_timeline import Timeline
from .submission import LOG_HEADING, Lab, LabOutcome, LabScenario, Submission


def run(
    submission: Submission, stage: str, data: LabScenario, seed: int, record: bool, until: Container[str] = ()
) -> LabOutcome:
    size = data["cluster"]["managers"]
    if size not in SIZES:  # the shrinker tries other sizes
        return LabOutcome(None, [])
    cluster = LabCluster(submission, stage, size, seed)
    cluster.until = until
    if record:
        from .raft_animation import Animation

        cluster.animation = Animation(cluster.network, cluster.names)
    with cluster.animation.log.capturing() if cluster.animation else nullcontext():
        _simulate(cluster, (DirectedTimeline if "schedule" in data else Timeline)(cluster, data["timeline"]))
    schedule = f', for the schedule "{data["schedule"]}"' if "schedule" in data else ""
    actions = [f"{0:6.3f} s  start {size} servers{schedule}", *cluster.actions]
    if cluster.animation is None:
        return LabOutcome(cluster.failure, actions, broken=cluster.broken)
    page = cluster.animation.page(cluster.failure, cluster.broken, actions)
    return LabOutcome(cluster.failure, actions, page, LOG_HEADING + cluster.animation.log.text(), cluster.broken)


def _simulate(cluster: LabCluster, timeline: Timeline) -> None:
    def play_and_check() -> Process:
        yield from timeline.play()
        yield from ProgressCheck(cluster).run()

    start_hosts(cluster, ServerMachine)
    cluster.trace.record(SteadyReached(), 0, 0)
    main = cluster.env.process(play_and_check())
    cluster.env.process(watch_timers(cluster))
    while not cluster.failure and not main.triggered:
        cluster.env.step()


def start_hosts(cluster: LabCluster, machine: type[ServerMachine]) -> None:
    def boot(name: str, cause: int) -> None:
        cluster.hosts[name].spawn("raft", machine(cluster, name), None, cause)

    cluster.trace.record(SwarmReady("", tuple(cluster.names), ()), 0, 0)
    for name in cluster.names:
        cluster.hosts[name].boot = partial(boot, name)
        boot(name, 0)
    for name, client in cluster.clients.items():
        cluster.hosts[name].spawn("client", client, None, 0)


def watch_timers(cluster: LabCluster) -> Process:
    while True:
        yield cluster.env.timeout(POLL_INTERVAL // 2)
        for name in cluster.names:
            if cluster.hosts[name].up:
                cluster.checker.check_timer(name, cluster.env.now)


_STAGES = dict.fromkeys(("elections", "replication", "persistence", "key-value"), 200)
LAB = Lab(_STAGES, scenario, run, GROUPS, optional_stages={"snapshots": 320})
