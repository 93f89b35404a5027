"""The page's JavaScript model agrees with Python's at twenty sampled times in each of many runs."""

import json
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history import History
from swarmsim.analysis.history.logs import LogHistories
from swarmsim.analysis.report import tables
from swarmsim.analysis.web.data import format_value, run_data
from swarmsim.trace.recorder import Trace
from .browser import evaluated

ROOT = Path(__file__).parents[3]
RUNS = (
    "worker-crash",
    "leader-crash",
    "partition-leader",
    "manager-leaves",
    "drain",
    "situations/start-first",
    "situations/failed-update-rolled-back",
    "situations/leader-demoted",
    "situations/node-removed",
    "incidents/moby-53632-jobs-run-twice",
    "disks/wiped-disk",
    "identity/promoted-behind-a-firewall",
    "ablation/commit-own-term",
)
SAMPLE_COUNT = 20

#: Computes the same as `state`, from the page's data.
CODE = """
const out = data.map(({ run, moments }) => {
  const model = new Model(run);
  return moments.map((time) => {
    const there = model.nodes.filter((node) => node.since <= time);
    const nodes = Object.fromEntries(there.map((node) => {
      const { on, role, term, state, availability, running } = model.node(node, time);
      return [node.name, [on, role, term, state, availability, running]];
    }));
    const logs = Object.fromEntries(there.map((node) => [
      node.name, model.log(node, time).map(({ first, last, term, applied }) => [first, last, term, applied]),
    ]).filter(([, log]) => log.length));
    const known = model.services.filter((service) => service.held.at(time));
    const services = Object.fromEntries(known.map(({ name, serving, wanted, listed }) => [
      name, [serving.at(time), wanted.at(time), listed.at(time)],
    ]));
    const docker = run.raft ? [] : [
      nodeLs(model, time), serviceLs(model, time), ...known.map(({ name }) => servicePs(model, name, time)),
    ];
    return { leader: model.leader.at(time), nodes, logs, services, docker };
  });
});
say(JSON.stringify(out));
"""


def until(trace: Trace, time: int) -> Trace:
    """Return the part of the trace up to and including `time`."""
    before = Trace()
    for recorded in trace:
        if recorded.at <= time:
            before.record(recorded.event, recorded.at, recorded.cause)
    return before


def state(trace: Trace, time: int, hosts: set[str]) -> dict[str, Any]:
    """Return the state at `time`, computed only from the events up to then.

    `hosts` excludes joining nodes that are briefly known only by their IDs.
    """
    before = until(trace, time)
    history = History(before)
    known = [s for s in history.services.by_name.values() if s.event is not None and not s.removed]
    docker = []
    if not trace.is_raft_only():
        docker = [
            table(history, tables.NODE_COLUMNS, tables.node_rows(history)),
            table(history, tables.SERVICE_COLUMNS, tables.service_rows(history)),
        ]
        for service in known:
            tasks = tables.tasks_of(history, service.name)
            docker.append(table(history, tables.TASK_COLUMNS, tables.task_rows(history, tasks, time)))
    return {
        "leader": history.nodes.leader.now,
        "nodes": {
            node.name: [
                int(node.on.now),
                node.role.now[:1].upper(),
                node.term.now,
                format_value(node.state.now),
                format_value(node.availability.now),
                node.running.now,
            ]
            for node in history.nodes.by_name.values()
            if node.name in hosts
        },
        "logs": logs(before, time),
        "services": {s.name: [s.serving.now, s.desired.now, s.listed.now] for s in known},
        "docker": docker,
    }


def table(history: History, heads: tables.Row, rows: list[tables.Row]) -> str:
    return tables.daemon_error(history) or "\n".join(tables.format_table(heads, rows))


def logs(trace: Trace, time: int) -> dict[str, Any]:
    """Return the entries in each server's log at `time`."""
    by_server = {
        name: sorted([e.first, e.last, e.term, e.applied is not None] for e in log.spans if e.until == time + 1)
        for name, log in LogHistories(trace, time + 1).logs.items()
    }
    return {name: entries for name, entries in by_server.items() if entries}


def sample_times(trace: Trace) -> list[int]:
    """Return event times spread evenly over the trace, excluding the last."""
    times = sorted({recorded.at for recorded in trace})[:-1]
    return sorted({times[i * len(times) // SAMPLE_COUNT] for i in range(SAMPLE_COUNT)})


@pytest.fixture(scope="module")
def compared() -> dict[str, list[tuple[int, Any, Any]]]:
    """Return (time, Python's state, the browser's state) for each run."""
    traces = {name: swarmsim.run(str(ROOT / "scenarios" / f"{name}.yaml")).trace for name in RUNS}
    times = {name: sample_times(trace) for name, trace in traces.items()}
    data = [{"run": run_data(History(trace)), "moments": times[name]} for name, trace in traces.items()]
    answer = evaluated(CODE, ("model.js", "docker.js"), data)
    assert answer.startswith("["), answer
    browser_states = dict(zip(RUNS, json.loads(answer), strict=True))
    comparisons = {}
    for name, trace in traces.items():
        hosts = set(History(trace).nodes.by_name)
        pairs = zip(times[name], browser_states[name], strict=True)
        comparisons[name] = [(at, state(trace, at, hosts), there) for at, there in pairs]
    return comparisons


@pytest.mark.parametrize("name", RUNS)
@pytest.mark.slow
def test_browser_state_equals_python_state_at_each_sampled_time(name: str, compared: dict[str, Any]) -> None:
    assert len(compared[name]) >= SAMPLE_COUNT - 2

    for at, expected, there in compared[name]:
        for key, value in expected.items():
            assert there[key] == value, f"{name} at {at / 1e6} s"


@pytest.mark.slow
def test_the_page_shows_a_frozen_manager_as_unreachable() -> None:
    timeline = [{"at": "1s", "freeze": ["m3", "w1"], "for": "5s"}]
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 3, "workers": 1}, timeline=timeline, duration="1m"))
    data = [{"run": run_data(result.history), "moments": [2e6, 4e6, 59e6]}]

    [states] = json.loads(evaluated(CODE, ("model.js", "docker.js"), data))

    assert ["Unreachable" in each["docker"][0] for each in states] == [False, True, False]
