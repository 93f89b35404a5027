"""The page says of every moment what Python says: in a browser, at twenty moments of runs of all kinds."""

from __future__ import annotations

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
MOMENTS = 20

#: The same as `state`, from the data of the page.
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
    """What had happened by then."""
    before = Trace()
    for recorded in trace:
        if recorded.at <= time:
            before.record(recorded.event, recorded.at, recorded.cause)
    return before


def state(trace: Trace, time: int, hosts: set[str]) -> dict[str, Any]:
    """All that can be said of a moment by who knows only what had happened by then.

    `hosts`: all nodes but newcomers that are known by their ids for a moment.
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
    """The entries that each server has and has not lost."""
    found = {
        name: sorted([e.first, e.last, e.term, e.applied is not None] for e in log.spans if e.until == time + 1)
        for name, log in LogHistories(trace, time + 1).logs.items()
    }
    return {name: entries for name, entries in found.items() if entries}


def chosen(trace: Trace) -> list[int]:
    """Moments at which something happened, evenly over the events, but for the last."""
    times = sorted({recorded.at for recorded in trace})[:-1]
    return sorted({times[i * len(times) // MOMENTS] for i in range(MOMENTS)})


@pytest.fixture(scope="module")
def compared(tmp_path_factory: pytest.TempPathFactory) -> dict[str, list[tuple[int, Any, Any]]]:
    """For each run (time, what Python says, what the browser says): one browser for all."""
    traces = {name: swarmsim.run(str(ROOT / "scenarios" / f"{name}.yaml")).trace for name in RUNS}
    moments = {name: chosen(trace) for name, trace in traces.items()}
    data = [{"run": run_data(History(trace)), "moments": moments[name]} for name, trace in traces.items()]
    answer = evaluated(CODE, ("model.js", "docker.js"), tmp_path_factory.mktemp("browser"), data)
    assert answer.startswith("["), answer
    said_there = dict(zip(RUNS, json.loads(answer), strict=True))
    found = {}
    for name, trace in traces.items():
        hosts = set(History(trace).nodes.by_name)
        pairs = zip(moments[name], said_there[name], strict=True)
        found[name] = [(at, state(trace, at, hosts), there) for at, there in pairs]
    return found


@pytest.mark.parametrize("name", RUNS)
@pytest.mark.mostly_slow(keep_every=4)
def test_the_browser_says_of_every_moment_what_python_says(name: str, compared: dict[str, Any]) -> None:
    assert len(compared[name]) >= MOMENTS - 2

    for at, expected, there in compared[name]:
        for key, value in expected.items():
            assert there[key] == value, f"{name} at {at / 1e6} s"
