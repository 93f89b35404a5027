"""A shorthand means its expansion: `times`, `parallel`, `for_each`, `repeat`, `--crash`, `--request` and `--set`.

Each case is written twice, and the long form uses no code of the product. Both must give the same events at the same
times, and the same verdicts. An expectation with the `after` of a repeated entry stands for one per repetition,
and is tested if any of those is.

Groups give the verdicts of partitions with `peers`, and a `recover` or `heal` at a fixed time those of a `for`.
"""

import json
from dataclasses import dataclass, field
from itertools import combinations
from pathlib import Path
from random import Random
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks import Verdict
from tests.support import exceptions, nightly
from . import runbooks

Keys = dict[str, Any]
PERIOD = 1000
SECOND_ROUND = {
    "10s": "1010s",
    "steady": "steady + 1000s",
    "steady + 5s": "steady + 1005s",
    "steady + 1s..9s": "steady + 1001s..1009s",
}
SERVICES: list[Keys] = [
    {"deploy": {"mode": "global"}},
    {"deploy": {"mode": "replicated-job", "replicas": 2}, "x-sim": {"run": "25s"}},
    {"deploy": {"placement": {"constraints": ["node.hostname == w2"]}}},
]


@dataclass
class Form:
    timeline: list[Keys] = field(default_factory=list)
    expect: list[list[Keys]] = field(default_factory=list)  # the expectations of each inner list share a verdict


def label(name: str, n: int) -> str:
    return f"{name}-{n + 1}" if n else name


class Case:
    """A random scenario in its short and its long form."""

    def __init__(self, seed: int) -> None:
        self.random = Random(seed)
        self.managers = self.random.choice([["m1"], ["m1"], ["m1", "m2", "m3"]])
        self.short, self.long = Form(), Form()
        self.options: Keys = {}
        self.replicas = 3
        self.length: Keys = {}
        self.other = self.random.choice(SERVICES)
        shorthands = [self.add_times, self.add_parallel, self.add_for_each]
        shorthands[seed % 3]("a")
        if self.random.random() < 0.4:
            self.random.choice(shorthands)("b")
        if self.random.random() < 0.3:
            for form in (self.short, self.long):
                form.timeline.append({"at": "steady + 4s", "update": "web", "image": "web:2"})
        self.add_options()
        for form in (self.short, self.long):
            form.expect += [[{"uptime": "80%"}], [{"service": "web", "uptime": "99%", "until": "1m"}]]

    def fault(self, nodes: Any) -> Keys:
        verb = self.random.choice(["crash", "stop_engine", "partition", "freeze"])
        return {verb: nodes, "for": self.random.choice(["5s", "10s", "20s", "2s..25s"])}

    def start(self) -> Keys:
        waits = {"at": "steady", "when": {"service": "web", "running": "1.."}, "wait": "2s"}
        return self.random.choice([{"at": "10s"}, {"at": "steady + 5s"}, {"at": "steady + 1s..9s"}, waits])

    def later(self, start: Keys, first: str, seconds: int, delay: int = 0) -> Keys:
        """Return the time that many seconds after the start of the entry `first`."""
        fixed = {"10s": f"{10 + delay + seconds}s", "steady + 5s": f"steady + {5 + delay + seconds}s"}
        return {"at": fixed.get(start["at"], f"{first} + {seconds}s")}

    def batches(self) -> tuple[Any, int, list[list[str]]]:
        groups = [("workers", ["w1", "w2", "w3"]), ("managers", self.managers), (["w2", "m1"], ["w2", "m1"])]
        selector, nodes = self.random.choice(groups)
        width = self.random.choice([1, 1, 2])
        return selector, width, [nodes[i : i + width] for i in range(0, len(nodes), width)]

    def add_expectations(self, name: str, count: int) -> None:
        limit, end = self.random.choice(["3s", "15s", "40s"]), self.random.choice(["", ".end"])
        for form, names in ((self.short, [name]), (self.long, [label(name, n) for n in range(count)])):
            form.expect += [
                [{"restored_within": limit, "after": n + end} for n in names],
                [{"service": "web", "running": "3..", "within": limit, "after": n + end} for n in names],
                [{"node": f"{n}.target", "state": "ready", "within": limit, "after": n + end} for n in names],
                [{"service": "web", "running": "3..", "at": f"{n}{end} + {limit}"} for n in names],
            ]

    def add_times(self, name: str) -> None:
        start, fault = self.start(), self.fault(self.random.choice(["w2", "one of workers", "leader"]))
        times, every = self.random.randint(2, 3), self.random.choice([5, 10, 30])
        self.short.timeline.append({**start, **fault, "name": name, "times": times, "every": f"{every}s"})
        for n in range(times):
            at = self.later(start, name, n * every) if n else start
            self.long.timeline.append({**at, **fault, "name": label(name, n)})
        self.add_expectations(name, times)

    def add_parallel(self, name: str) -> None:
        selector, width, batches = self.batches()
        action = self.random.choice([self.fault("each"), self.fault("each"), {"drain": "each"}])
        start, pace = self.add_turns([{**action, "name": name}], batches)
        self.short.timeline.append({**start, **pace, **with_nodes(action, selector), "name": name, "parallel": width})
        self.add_expectations(name, len(batches))

    def add_for_each(self, name: str) -> None:
        selector, width, batches = self.batches()
        empty, ready = {"service": "web", "running": 0, "nodes": "each"}, {"node": "each", "state": "ready"}
        if selector == "managers" and self.random.random() < 0.5:
            ready = {"node": "each", "reachability": "reachable"}
        retry = self.random.choice([{}, {"retry": "10s"}, {"retry": "2m"}])
        first = self.random.choice(
            [{"drain": "each", **retry}, {"pause": "each", **retry}, {"kill": "one of web"}, self.fault("each")]
        )
        before = self.random.choice([{}, {"wait": "5s"}, {"wait": "1s..4s"}, {"when": empty}])
        after = self.random.choice([{}, {"wait": "5s"}, {"when": ready}, {"when": ready, "wait": "1s..3s"}])
        steps = [
            {**first, "name": f"{name}_first"},
            {**before, **self.fault("each"), "name": name},
            {**after, **retry, "activate": "each", "name": f"{name}_last"},
        ]
        rounds = self.random.choice([1, 2])
        start, pace = self.add_turns(steps, batches, rounds)
        if rounds > 1:
            pace["repeat"], self.length = f"{PERIOD}s", {"duration": f"{rounds * PERIOD}s"}
        self.short.timeline.append({**start, **pace, "for_each": selector, "parallel": width, "do": steps})
        self.add_expectations(name, rounds * len(batches))

    def add_turns(self, steps: list[Keys], batches: list[list[str]], rounds: int = 1) -> tuple[Keys, Keys]:
        """Write the steps out for each batch. Return the keys for the start and the pace of the short form."""
        start, every = self.start(), self.random.choice([0, 0, 10, 30])
        for n, nodes in enumerate(batches * rounds):
            round_, turn = divmod(n, len(batches))
            if not turn:
                at = {**start, "at": SECOND_ROUND[start["at"]]} if round_ else start
            elif every:
                at = self.later(start, label(steps[0]["name"], n - turn), turn * every, round_ * PERIOD)
            for step in steps:
                entry = {**at, **with_nodes(step, nodes[0] if len(nodes) == 1 else nodes)}
                entry["name"] = label(step["name"], n)
                if "wait" in entry and "when" not in entry:
                    entry["at"] += f" + {entry.pop('wait')}"
                self.long.timeline.append(entry)
                at = {"at": entry["name"] if "kill" in step else f"{entry['name']}.end"}
        return start, {"every": f"{every}s"} if every else {}

    def add_options(self) -> None:
        if self.random.random() < 0.4:
            node, at = self.random.choice(["w1", "m1", "one of workers"]), self.random.choice(["20s", "steady + 15s"])
            self.options["crash"] = f"{node}@{at}+10s"
            name = {"name": "--crash"} if any("crash" in entry for entry in self.long.timeline) else {}
            self.long.timeline.append({"at": at, "crash": node, "for": "10s", **name})
        if self.random.random() < 0.1:
            self.options["request"] = "web@2/s"
            self.long.timeline.append({"at": "steady + 1s", "request": "web", "rate": "2/s"})
        if self.random.random() < 0.2:
            self.options["set"] = "services.web.deploy.replicas=4"
            self.replicas = 4

    def write(self, form: Form, replicas: int, file: Path) -> Path:
        web: Keys = {"image": "web:1", "deploy": {"replicas": replicas, "update_config": {"delay": "20s"}}}
        if "request" in self.options:
            web["ports"] = ["80:80"]
        keys = {
            "cluster": {"managers": len(self.managers), "workers": 3},
            "services": {"web": web, "other": {"image": "other:1", **self.other}},
            **self.length,
            "timeline": form.timeline,
            "expect": [item for group in form.expect for item in group],
        }
        file.write_text(json.dumps(keys, indent=1))
        return file


def with_nodes(keys: Keys, nodes: Any) -> Keys:
    replaced: Keys = json.loads(json.dumps(keys).replace('"each"', json.dumps(nodes)))
    return replaced


def state_of(verdict: Verdict) -> str:
    return "untested" if verdict.is_untested else str(verdict.state)


def states(result: swarmsim.Result, form: Form) -> list[str]:
    """Return the state of each group of expectations, and then the state of each check."""
    by_name = {verdict.name: state_of(verdict) for verdict in result.verdicts}
    own = iter([by_name.pop(e.text) for e in result.scenario.expect])
    precedence = ["untested", "PASS", "UNKNOWN", "FAIL"]
    return [*(max((next(own) for _ in group), key=precedence.index) for group in form.expect), *by_name.values()]


@pytest.mark.parametrize("seed", nightly.first(7, runbooks.seeds(1000)))
def test_a_shorthand_means_its_expansion(seed: int, tmp_path: Path) -> None:
    case, file = Case(seed), tmp_path / "case.yaml"

    short = swarmsim.run(swarmsim.load(case.write(case.short, 3, file), **case.options), seed)
    long = swarmsim.run(swarmsim.load(case.write(case.long, case.replicas, file)), seed)

    steps = {entry.label for entry in short.scenario.timeline if entry.step}
    if stops := [action.ended_at for action in short.history.entries.actions if action.error and action.label in steps]:
        assert short.state == long.state == "FAIL"
        assert [r for r in short.trace if r.at < min(stops)] == [r for r in long.trace if r.at < min(stops)]
        if short.digest != long.digest:  # the runbook stopped, whereas the entries that are written out went on
            exceptions.count("stopped-runbook")
            return
    assert short.digest == long.digest
    assert states(short, case.short) == states(long, case.long)
    assert short.passed == (set(states(long, case.long)) == {"PASS"})
    assert short.outcome == long.outcome


@pytest.mark.parametrize("own", [[], [{"at": "1h", "crash": "w1", "for": "1m"}]])
def test_mtbf_and_mttr_mean_a_crash_of_each_node_for_a_year(own: list[Keys], tmp_path: Path) -> None:
    keys, file = {"cluster": {"managers": 1, "workers": 1}, "timeline": own}, tmp_path / "case.yaml"
    entry = {"crash": "nodes", "mtbf": "90d", "mttr": "1h"}

    file.write_text(json.dumps(keys))
    short = swarmsim.run(swarmsim.load(file, mtbf="90 days", mttr="1 hour"))
    file.write_text(json.dumps({**keys, "duration": "365d", "timeline": [*own, entry]}))

    assert short.digest == swarmsim.run(file).digest


def assert_same_verdicts(random: Random, short: list[Keys], long: list[Keys], anchors: list[tuple[str, str]]) -> None:
    """Run both timelines. Each pair of anchors names the same time in the short one and in the long one."""
    data = runbooks.scenario(random, repairs=False) | {"cluster": {"managers": 3, "workers": 3}}
    other = {"at": f"{random.choice([50, 65, 100, 130])}s", "name": "other", **runbooks.fault(random)}
    if other.keys() & {"crash", "stop_engine", "partition"}:
        other.setdefault("for", "1m")  # so that no repair ends it
    others = random.choice([[], [other]])
    limit, view = random.choice(["10s", "45s", "2m"]), runbooks.node_view(random)
    timed = [condition | {"within": limit} for condition in random.sample(runbooks.conditions(data), 4)]
    timed += [{"restored_within": limit}, {"leader": "any", "restored_within": limit}]
    results = []
    for timeline, after in zip((short, long), random.choice(anchors), strict=True):
        expect = [keys | {"after": after} for keys in timed]
        expect += [{"leader_changes": 0}, {"service": "web", "uptime": "90%"}, view | {"at": f"{after} + {limit}"}]
        results.append(runbooks.run(data, timeline=[*others, *timeline], expect=expect))
    verdicts, has_idle_fault = [result.verdicts for result in results], results[0].history.entries.not_fired
    if [verdict.state for verdict in verdicts[0]] != [verdict.state for verdict in verdicts[1]] and has_idle_fault:
        # A fault that did not fire has no end, although its repair has a time. Neither run may pass then.
        exceptions.count("not-fired")
        assert [verdict.state for each in verdicts for verdict in each if verdict.name == "timeline"] == ["UNKNOWN"] * 2
        return
    for own, expanded in zip(*verdicts, strict=True):
        assert runbooks.agree(own, expanded), f"{others} {short}: {own}; {expanded}"


NODES = ["m1", "m2", "m3", "w1", "w2", "w3"]


@pytest.mark.parametrize("seed", nightly.first(4, runbooks.seeds(1000)))
def test_groups_give_the_verdicts_of_partitions_with_peers(seed: int) -> None:
    random = Random(seed)
    groups = runbooks.groups(random, NODES)
    keys = {"at": "60s", "for": random.choice(["5s", "40s", "2m"])}
    keys |= random.choice([{}, {}, {"port": 2377}, {"port": 7946}])
    pairs = enumerate(combinations(groups, 2))
    long = [keys | {"name": f"cut{n}", "partition": nodes, "peers": peers} for n, (nodes, peers) in pairs]
    short = [keys | {"name": "cut0", "partition": groups}]

    assert_same_verdicts(random, short, long, [("cut0", "cut0"), ("cut0.end", "cut0.end")])


@pytest.mark.parametrize("seed", nightly.first(6, runbooks.seeds(1000)))
def test_an_end_at_a_fixed_time_gives_the_verdicts_of_for(seed: int) -> None:
    random = Random(seed)
    verb = random.choice(["crash", "stop_engine", "freeze", "partition"])
    (early, late), length = sorted(random.sample(NODES, 2)), random.choice([5, 40, 120])
    fault = {"at": "60s", "name": "a", verb: [early, late]}
    repair = random.choice([{"heal": "all"}, {"heal": late} if verb == "partition" else {"recover": "a.target"}])
    short = [fault, {"at": f"{60 + length}s", "name": "repair", **repair}]
    long = [fault | {"for": f"{length}s"}]
    anchors = [("a", "a"), ("a.end", "a.end"), ("repair", "a.end")]
    if verb != "partition" and random.random() < 0.5:
        short.append({"at": f"{60 + length // 2}s", "name": "part", "recover": early})
        long = [fault | {"name": "b", verb: early, "for": f"{length // 2}s"}, long[0] | {verb: late}]
        anchors.append(("part", "b.end"))

    assert_same_verdicts(random, short, long, anchors)
