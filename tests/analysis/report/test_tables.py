"""Docker's tables derived from the trace (`node ls`, `service ls`, `service ps`), and the causes of outages."""

import pytest

from swarmsim.analysis.history import History
from swarmsim.analysis.history.missing import describe_missing, outage_phases
from swarmsim.analysis.report import tables
from swarmsim.api.states import Availability
from swarmsim.errors import NO_DAEMON
from swarmsim.trace import events as ev
from tests.analysis.report.story import Story, us
from tests.support.entries import fault_started

SECOND = 1_000_000


def cells(table: str) -> list[list[str]]:
    """Split a table's rows into cells at the positions of its column headers."""
    head, *rows = table.splitlines()
    starts = [i for i in range(len(head)) if head[i] != " " and (i == 0 or head[i - 2 : i] == "  ")]
    return [[row[a:b].rstrip() for a, b in zip(starts, [*starts[1:], None], strict=True)] for row in [head, *rows]]


# ---- docker node ls ---------------------------------------------------------------------------------------


def test_node_ls_has_dockers_columns_and_marks_the_manager_that_is_asked() -> None:
    """docker/cli formatter: cells at least 10 wide, three blanks apart."""
    s = Story(managers=2, workers=1)

    assert tables.node_ls(s.trace).splitlines() == [
        "ID        HOSTNAME   STATUS    AVAILABILITY   MANAGER STATUS   ENGINE VERSION",
        "m1 *      m1         Ready     Active         Leader           28.2.2",
        "m2        m2         Ready     Active         Reachable        28.2.2",
        "w1        w1         Ready     Active                          28.2.2",
    ]


def test_node_ls_shows_the_managers_view_of_each_node() -> None:
    s = Story(managers=3, workers=2)
    s.crash(1, "m1", how="power off")
    s.elected(12, "m2", 3, ["m2", "m3"])
    s.node(30, "m1", "DOWN")
    s.node(31, "w1", "READY", availability="DRAIN")
    s.node(32, "w2", "UNKNOWN")

    rows = cells(tables.node_ls(s.trace))[1:]

    assert [row[:5] for row in rows] == [
        ["m1", "m1", "Down", "Active", "Unreachable"],
        ["m2 *", "m2", "Ready", "Active", "Leader"],
        ["m3", "m3", "Ready", "Active", "Reachable"],
        ["w1", "w1", "Ready", Availability.DRAIN.name.capitalize(), ""],
        ["w2", "w2", "Unknown", "Active", ""],
    ]


@pytest.mark.parametrize(("until", "status"), [(1.0, "Reachable"), (5.0, "Unreachable")])
def test_a_manager_is_unreachable_once_the_leaders_stream_to_it_is_given_up(until: float, status: str) -> None:
    """manager/state/raft/transport: a stream that stalls for 2 s marks the peer inactive."""
    s = Story(managers=3, workers=0)
    s.add(0.5, fault_started("partition", "partition", ("m3",), ("m1", "m2"), None, ""))
    s.end(until)

    assert tables.manager_status(History(s.trace), "m3") == status


def test_manager_is_reachable_again_after_a_partition_ends() -> None:
    s = Story(managers=3, workers=0)
    wall = s.add(0.5, fault_started("partition", "partition", ("m3",), ("m1", "m2"), us(5), ""))
    s.add(5.5, ev.FaultEnded("partition", "partition", ("m3",)), wall)
    s.end(9)

    assert tables.manager_status(History(s.trace), "m3") == "Reachable"


def test_tables_show_dockers_error_if_there_is_no_leader() -> None:
    s = Story(managers=1, workers=1)
    assert tables.node_ls(s.trace).startswith("ID ")

    s.add(1, ev.SteppedDown("m1", 2, "no quorum heard in an election timeout"))
    assert "The swarm does not have a leader." in tables.node_ls(s.trace)
    assert tables.service_ls(s.trace) == tables.service_ps(s.trace, "web") == tables.node_ls(s.trace)

    s.crash(2, "m1")
    assert tables.node_ls(s.trace) == NO_DAEMON


# ---- docker service ls ------------------------------------------------------------------------------------


def test_service_ls_counts_a_dead_nodes_tasks_too() -> None:
    """Tasks that are RUNNING in the store count in any desired state (controlapi/service.go `ListServiceStatuses`)."""
    s = Story()
    s.service(0, "web", 2, ports=("*:8080->80/tcp",))
    s.up(1, "web.1", "w1")
    s.up(1, "web.2", "w2")
    s.crash(2, "w1")
    s.task(20, "web.1", "RUNNING", "w1", desired="SHUTDOWN")
    s.task(20, "web.1", "ASSIGNED", "w3", new=True)
    s.up(25, "web.1", "w3")

    assert cells(tables.service_ls(s.trace)) == [
        ["ID", "NAME", "MODE", "REPLICAS", "IMAGE", "PORTS"],
        ["id-web", "web", "replicated", "3/2", "web:1", "*:8080->80/tcp"],
    ]


@pytest.mark.parametrize(
    ("published", "shown"),
    [
        (["8000->8000/tcp", "8001->8001/tcp", "8002->8002/tcp"], "*:8000-8002->8000-8002/tcp"),
        (["7000->80/tcp", "7001->80/tcp", "7002->80/tcp"], "*:7000-7002->80/tcp"),
        (["53->53/udp", "53->53/tcp"], "*:53->53/tcp, *:53->53/udp"),
        (["80->80/tcp", "82->82/tcp"], "*:80->80/tcp, *:82->82/tcp"),
        (["80->81/tcp", "81->80/tcp"], "*:80->81/tcp, *:81->80/tcp"),
        (["80->80/tcp", "81->81/tcp", "82->81/tcp"], "*:80-81->80-81/tcp, *:82->81/tcp"),
    ],
)
def test_service_ls_joins_consecutive_ports(published: list[str], shown: str) -> None:
    assert tables.format_ports([f"*:{port}" for port in published]) == shown


@pytest.mark.parametrize(
    ("image", "shown"),
    [
        ("nginx:1.27@sha256:0f04", "nginx:1.27"),
        ("nginx@sha256:0f04", "nginx@sha256:0f04"),
        ("registry:5000/nginx@sha256:0f04", "registry:5000/nginx@sha256:0f04"),
        ("nginx:1.27", "nginx:1.27"),
    ],
)
def test_a_digest_is_shown_only_where_there_is_no_tag(image: str, shown: str) -> None:
    assert tables.format_image(image) == shown


def test_service_ls_shows_the_maximum_replicas_per_node() -> None:
    s = Story()
    s.service(0, "web", 4, max_per_node=1)
    s.up(1, "web.1", "w1")

    assert "1/4 (max 1 per node)" in tables.service_ls(s.trace)


def test_service_ls_shows_replicas_of_global_services_and_jobs() -> None:
    """A global service counts tasks whose desired state is RUNNING. A job adds its current run's completions."""
    s = Story()
    s.service(0, "agent", 0)
    s.up(1, "agent.w1", "w1")
    s.task(1, "agent.w2", "PENDING", "w2")
    s.service(0, "batch", 2, mode="replicated-job", completions=5, iteration=0)
    s.task(1, "batch.1", "COMPLETE", "w1", desired="COMPLETE", iteration=0)
    s.task(2, "batch.2", "RUNNING", "w2", desired="COMPLETE", iteration=0)
    s.service(3, "gone", 1)
    s.service(4, "gone", 1, action="REMOVE")

    rows = cells(tables.service_ls(s.trace))[1:]

    assert [row[1:4] for row in rows] == [
        ["agent", "global", "1/2"],
        ["batch", "replicated job", "1/2 (1/5 completed)"],
    ]


# ---- docker service ps ------------------------------------------------------------------------------------


def test_service_ps_shows_a_slots_history_below_its_newest_task() -> None:
    s = Story()
    s.service(0, "web", 10)
    s.up(1, "web.10", "w1")
    s.up(1, "web.2", "w1")
    s.task(3, "web.2", "FAILED", "w1", desired="SHUTDOWN", error="task: non-zero exit (137)")
    s.task(3, "web.2", "ASSIGNED", "w2", new=True)
    s.up(8, "web.2", "w2")
    s.end(20.5)

    assert cells(tables.service_ps(s.trace, "web")) == [
        ["ID", "NAME", "IMAGE", "NODE", "DESIRED STATE", "CURRENT STATE", "ERROR", "PORTS"],
        ["web.2#2", "web.2", "web:1", "w2", "Running", "Running 12 seconds ago", "", ""],
        [
            "web.2#1",
            " \\_ web.2",
            "web:1",
            "w1",
            "Shutdown",
            "Failed 17 seconds ago",
            '"task: non-zero exit (137)"',
            "",
        ],
        ["web.10#1", "web.10", "web:1", "w1", "Running", "Running 19 seconds ago", "", ""],
    ]


def test_task_age_counts_from_the_last_status_change_not_the_desired_state() -> None:
    s = Story()
    s.service(0, "web", 1)
    s.up(10, "web.1", "w1")
    s.task(30, "web.1", "RUNNING", "w1", desired="SHUTDOWN")

    assert cells(tables.service_ps(s.trace, "web", now=us(70)))[1][4:6] == ["Shutdown", "Running about a minute ago"]


def test_long_errors_and_ids_are_cut_as_docker_cuts_them() -> None:
    """docker/cli task/print.go: 30 letters, the last an ellipsis, in quotes."""
    s = Story()
    s.service(0, "web", 1)
    s.task(1, "web.1", "PENDING", error="no suitable node (insufficient resources on 2 nodes)")

    assert cells(tables.service_ps(s.trace, "web"))[1][6] == '"no suitable node (insufficien…"'


def test_service_ps_of_a_missing_service_is_an_error() -> None:
    s = Story()
    s.service(0, "web", 1)
    s.service(1, "web", 1, action="REMOVE")

    assert tables.service_ps(s.trace, "web") == "no such service: web"
    assert tables.service_ps(s.trace, "wbe") == "no such service: wbe"


@pytest.mark.parametrize(
    ("seconds", "expected"),
    [
        (0.9, "Less than a second"),
        (1.9, "1 second"),
        (59, "59 seconds"),
        (60, "About a minute"),
        (119, "About a minute"),
        (120, "2 minutes"),
        (59 * 60, "59 minutes"),
        (60 * 60, "About an hour"),
        (89 * 60, "About an hour"),
        (90 * 60, "2 hours"),
        (47 * 3600, "47 hours"),
        (48 * 3600, "2 days"),
        (13 * 86400, "13 days"),
        (14 * 86400, "2 weeks"),
        (60 * 86400, "2 months"),
        (800 * 86400, "2 years"),
    ],
)
def test_durations_are_formatted_as_docker_formats_them(seconds: float, expected: str) -> None:
    """github.com/docker/go-units `HumanDuration`."""
    assert tables.human_duration(us(seconds)) == expected


def test_table_that_is_too_wide_drops_its_least_useful_columns() -> None:
    heads = ("ID", "NAME", "NODE", "ERROR", "PORTS")
    rows = [("a" * 12, "web.1", "ip-10-0-0-1.example.org", '"task: non-zero exit (1)"', "")]

    def heads_at(width: int | None) -> str:
        return " ".join(tables.format_table(heads, rows, width)[0].split())

    assert [heads_at(w) for w in (None, 90, 70, 55)] == [
        "ID NAME NODE ERROR PORTS",
        "ID NAME NODE ERROR PORTS",
        "NAME NODE ERROR",
        "NAME NODE ERROR",
    ]
    assert tables.format_table(heads, rows, 55)[1] == 'web.1  ip-10-0-0-1  "task: non-zero exit (1)"'
    assert tables.format_table(heads, rows, 30)[1] == 'web.1  ip-10-0-0-1  "task: no…'


# ---- the causes and phases of an outage ----


def test_task_that_runs_only_in_the_store_is_explained_by_its_node() -> None:
    s = Story()
    s.service(0, "web", 2)
    s.up(1, "web.1", "w1")
    s.up(1, "web.2", "w2")
    s.exits(10, "web.1", "w1", s.crash(10, "w1"))
    history = s.end(30).history

    assert describe_missing(history, "web", history.end) == "1 on a node that is off"


def test_unplaceable_task_explains_under_replication() -> None:
    s = Story()
    s.service(2, "web", 2)
    s.up(3, "web.1", "w1")
    s.task(3, "web.2", "PENDING", error="no suitable node")
    s.add(3, ev.TaskNotPlaced("web.2#1", "web.2", "no suitable node"))
    history = s.end(12).history

    assert describe_missing(history, "web", history.end) == "1 pending: no suitable node"


def test_outage_phases_are_the_reasons_over_time_and_add_up() -> None:
    """The first phase ends when the task is replaced, and the restart delay when the task is released."""
    s = Story()
    s.service(0, "web", 1)
    s.up(1, "web.1", "w1")
    crash = s.crash(10, "w1")
    gone = s.exits(10, "web.1", "w1", crash)
    down = s.down(21, "w1", 14, gone)
    s.task(21.01, "web.1", "NEW", cause=down, desired="READY", new=True)
    s.add(21.01, ev.RestartScheduled("web.1#1", "web.1#2", "web.1", us(5), "w1 is down"), down)
    s.task(21.1, "web.1", "ASSIGNED", "w2", down, desired="READY")
    s.task(26.01, "web.1", "PREPARING", "w2", down)
    s.up(28, "web.1", "w2", s.task(27.5, "web.1", "STARTING", "w2", down))

    history = s.end(40).history
    (outage,) = history.downtime["web"].outages
    phases = outage_phases(history, "web", outage)

    assert [(phase.name, phase.length / SECOND) for phase in phases] == [
        ("detection", 11.01),
        ("restart delay", 5.0),
        ("pull", 1.49),
        ("start", 0.5),
    ]
    assert sum(phase.length for phase in phases) == outage.length
