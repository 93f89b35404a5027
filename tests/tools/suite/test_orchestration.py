"""The regression suite for orchestration logic: its names, its files, and how it judges a component."""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.failures import find_failures
from swarmsim.scenario.files import shipped
from swarmsim.scenario.files.header import header_comments
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.swarm.ablation import RULES
from swarmsim.tools.suite.rules import KINDS_BY_PART
from swarmsim.tools.suite.runs import run_one
from tests.support import nightly
from tests.support.command import Command

FILES = sorted(shipped.SUITE.rglob("*.yaml"))
DOCS = Path(__file__).parents[3] / "docs"
PYTHON_BLOCK = re.compile(r"^```python\n(.*?)^```$", re.DOTALL | re.MULTILINE)
ONE_EACH = {"max_replicas_per_node": 1}
BIN_PACK = "swarmsim.components:BinPack"
WEB = {"cluster": {"managers": 1}, "services": {"web": {"image": "web:1"}}}
EXPECTED_COUNTS = [(1, {}), (0, {}), (2, {"at": "8s"}), (1, {"at": "8s"})]
COMPONENTS = """
from swarmsim.components import Availability, Dispatcher, Orchestrator, Placement, RestartSupervisor, Updater

class SlowRestart(RestartSupervisor):
    def delay_of(self, task):
        return max(super().delay_of(task), 60_000_000)

class SlowUpdate(Updater):
    def delay_after(self, slot):
        return max(self.config.delay, 60_000_000)

class SlowDispatcher(Dispatcher):
    def grace(self, period):
        return max(super().grace(period), 60_000_000)

class Hasty(RestartSupervisor):
    def delay_of(self, task):
        return 0

class HastyCanary(Canary):
    def delay_after(self, slot):
        return "20s" if slot is self.first else 0

class Picky(Placement):
    def choose(self, task, nodes):
        return nodes[0] if len(nodes) > 1 else None

class ScalerOfAllServices(Scaler):
    def loop(self, out):
        yield out.sleep("10s")
        for service in list(self.store.services.values()):
            if service.spec.mode != Replicated(2):
                yield from self.api.scale(service, 2, out)

class AtMostNonePerNode(AtMostSixPerNode):
    def check(self, swarm):
        return "a container runs" if swarm.containers() else None

class FixedDelay(RestartSupervisor):
    def delay_of(self, task):
        return "10s"

class AlwaysRestart(RestartSupervisor):
    def refusal(self, *arguments):
        return ""

class TwoPeriods(Dispatcher):
    def grace(self, period):
        return 2 * period

class OnePerNode(Placement):
    def choose(self, task, nodes):
        return next((node for node in nodes if not node.active), None)

class FiveMinutesLate(RestartSupervisor):
    def delay_of(self, task):
        return "5m"

class PausesForFiveMinutes(Orchestrator):
    pause = "5m"

    def begin(self, out):
        out.start(self.run(out))

    def run(self, out):
        yield from self.api.set_availability(self.store.nodes["m1"], Availability.PAUSE, out)
        yield out.sleep(self.pause)
        yield from self.api.set_availability(self.store.nodes["m1"], Availability.ACTIVE, out)

class PausesForSevenMinutes(PausesForFiveMinutes):
    pause = "7m"

class MovesOnce(Orchestrator):
    def begin(self, out):
        out.start(self.run(out))

    def run(self, out):
        yield out.sleep("40s")
        yield from self.move(next(iter(self.store.tasks.values())), out)

class Waiving(RestartSupervisor):
    waives = ["restart-too-soon"]

    def refusal(self, *arguments):
        return super().refusal(*arguments)
"""


@pytest.fixture(autouse=True)
def components(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Write the manual's classes and those above into one module, in the test's working directory."""
    monkeypatch.chdir(tmp_path)
    pages = (DOCS / name for name in ("components.md", "first-scheduler.md"))
    blocks = [block for page in pages for block in PYTHON_BLOCK.findall(page.read_text(encoding="utf-8"))]
    classes = [block for block in blocks if "\nclass " in block]
    (tmp_path / "choices.py").write_text("\n".join([*classes, COMPONENTS]), encoding="utf-8")


def write(name: str, **keys: Any) -> None:
    Path(name).write_text(json.dumps(WEB | keys), encoding="utf-8")


@pytest.mark.parametrize("seeds", [range(1, 2), nightly.drawn(nightly.moved(range(2, 5)))], ids=["one", "more"])
@pytest.mark.parametrize("file", FILES, ids=shipped.name_in_suite)
def test_every_file_passes_without_a_warning(file: Path, seeds: range) -> None:
    scenario = swarmsim.load(file)

    for seed in seeds:
        result = swarmsim.run(scenario, seed, gossip=False)
        assert result
        assert seed > 1 or result.unused == ()


def test_every_file_states_its_rule_and_is_judged_by_all_checks() -> None:
    assert {file.parent.name for file in FILES} == set(KINDS_BY_PART)
    for file in FILES:
        assert header_comments(file.read_text(encoding="utf-8")).keys() == {"rule", "source"}, file
        assert re.search(r"\.go, [\w.]+", header_comments(file.read_text(encoding="utf-8"))["source"]), file
        assert swarmsim.load(file).keeps_standard_checks, file


def test_a_file_of_the_suite_is_named_only_by_its_path(command: Command) -> None:
    assert not any(path.is_relative_to(shipped.SUITE) for path in shipped.scenarios().values())
    assert Path(shipped.resolve_file("max-attempts")).parent.name == "ablation"
    for name in ("orchestration/updater/parallelism", "orchestration/updater/parallelism.yaml"):
        assert Path(shipped.resolve_file(name)) == shipped.SUITE / "updater" / "parallelism.yaml"


def test_a_folder_of_the_suite_runs_from_anywhere(command: Command) -> None:
    ran = command("test orchestration/allocator --json r.json")

    files = [run["file"] for run in json.loads(Path("r.json").read_text(encoding="utf-8"))["runs"]]
    assert ran.code == 0
    assert files == [f"orchestration/allocator/{file.stem}" for file in FILES if file.parent.name == "allocator"]


def test_a_path_that_exists_wins_over_the_suite(command: Command) -> None:
    Path("orchestration").mkdir()
    write("orchestration/own.yaml")

    assert command("test orchestration").out.splitlines()[-1].startswith("PASS: 1 passed")


def test_the_list_of_scenarios_has_one_line_for_each_folder(command: Command) -> None:
    assert command("list scenarios").out.count("orchestration/") == len(KINDS_BY_PART)


@pytest.mark.parametrize(("checks", "state"), [("all", "FAIL"), ("invariants", "PASS")])
def test_a_missing_refusal_fails_with_all_checks(checks: str, state: str) -> None:
    timeline = [{"at": "9s", "scale": "web", "replicas": 2, "refused": "not allowed"}]

    assert swarmsim.run(swarmsim.Scenario(**WEB, checks=checks, timeline=timeline)).state == state


@pytest.mark.parametrize(("checks", "state"), [("all", "FAIL"), ("standard", "PASS")])
def test_a_broken_invariant_fails_with_all_checks(checks: str, state: str) -> None:
    web = {"image": "web:1", "deploy": {"restart_policy": {"max_attempts": 1}}, "x-sim": {"run": "1s", "exit": 1}}
    keys = WEB | {"services": {"web": web}, "without": ["max-attempts"], "duration": "40s"}
    keys["expect"] = [{"service": "web", "running": "0.."}]

    assert swarmsim.run(swarmsim.Scenario(**keys, checks=checks)).state == state


@pytest.mark.parametrize(
    ("pin", "component", "is_skipped"),
    [
        ("choose", BIN_PACK, True),
        ("placed-on-crowded-node", BIN_PACK, True),
        ("delay_of", BIN_PACK, False),
        ("restart-too-soon", "choices:Waiving", True),
        ("delay_of", "choices:Waiving", False),
        ("handle", "swarmsim.components:Rebalancer", True),
    ],
)
def test_a_file_is_skipped_if_the_component_changes_what_it_pins(
    command: Command, pin: str, component: str, is_skipped: bool
) -> None:
    write("a.yaml", pins=[pin], timeline=[{"at": "9s", "kill": "web.1"}])
    state = "UNKNOWN" if is_skipped else "PASS"

    for line in ("run a.yaml --quiet", "test a.yaml"):
        ran = command(f"{line} --with-component {component}")
        assert (ran.code, ran.out.splitlines()[-1].partition(":")[0]) == (int(is_skipped), state)
    assert swarmsim.run("a.yaml", components=[component]).state == state
    assert swarmsim.run("a.yaml").state == "PASS"


@pytest.mark.parametrize(("files", "code"), [(["a.yaml"], 1), (["a.yaml", "b.yaml"], 0)])
def test_a_skipped_file_fails_nothing_unless_all_are_skipped(command: Command, files: list[str], code: int) -> None:
    write("a.yaml", pins=["choose"], expect=[{"service": "web", "running": 9}])
    write("b.yaml")
    arguments = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "--swarmsim-component", BIN_PACK, *files]

    by_pytest = subprocess.run(arguments, capture_output=True, text=True, check=False)
    ran = command(f"test {' '.join(files)} --with-component {BIN_PACK}")

    assert (ran.code, by_pytest.returncode) == (code, code)
    assert "1 skipped" in ran.out
    assert "replicas are spread" in ran.out.splitlines()[-1]
    assert "1 skipped" in by_pytest.stdout


@pytest.mark.parametrize(("delay", "state"), [("5s", "UNKNOWN"), ("1m", "FAIL")])
def test_a_pin_excuses_the_expectations_but_not_the_invariants(command: Command, delay: str, state: str) -> None:
    services = {"web": {"image": "web:1", "deploy": {"restart_policy": {"delay": delay}}}}
    keys = {"timeline": [{"at": "9s", "kill": "web.1"}], "expect": [{"service": "web", "running": 9}]}
    write("a.yaml", services=services, checks="all", pins=["delay_of"], **keys)
    write("b.yaml")

    result = swarmsim.run("a.yaml", components=["choices:FixedDelay"])
    ran = command("test a.yaml b.yaml --with-component choices:FixedDelay")

    assert (result.state, ran.code) == (state, int(state == "FAIL"))
    assert [problem.kind for problem in result.violations] == ["restart-too-soon"] * (state == "FAIL")


def test_a_supervisor_with_its_own_refusal_may_restart_beyond_max_attempts() -> None:
    web = {"image": "web:1", "deploy": {"restart_policy": {"max_attempts": 1}}}
    timeline = [{"at": "9s", "kill": "web.1", "every": "20s", "times": 3}]
    write("a.yaml", services={"web": web}, timeline=timeline, checks="all")

    assert swarmsim.run("a.yaml", components=["choices:AlwaysRestart"]).passed


@pytest.mark.parametrize(("duration", "is_run"), [("1m", True), ("1d", False)])
def test_a_pinned_file_of_many_hours_is_not_run_with_a_dispatcher(duration: str, is_run: bool) -> None:
    write("a.yaml", pins=["grace"], duration=duration)

    record = run_one(RunSpec("a.yaml").adding(with_component=["choices:TwoPeriods"]), 1)

    assert (record.state, record.ended_at > 0) == ("SKIPPED", is_run)


def test_a_placement_that_gives_an_unsuitable_node_is_told_the_node_the_task_and_the_reason(command: Command) -> None:
    choose = "def choose(self, task, nodes): return vars(self).setdefault('home', nodes[0])"
    Path("homely.py").write_text(f"from swarmsim.components import Placement\nclass Mine(Placement):\n  {choose}\n")
    web = {"image": "web:1", "deploy": {"replicas": 2, "placement": ONE_EACH}}
    write("a.yaml", cluster={"managers": 3}, services={"web": web})

    text = command("test a.yaml --with-component homely:Mine").text

    assert re.search(r"gave \w+ for the task web\.\d, .*max replicas per node", text)


@pytest.mark.parametrize(("options", "code"), [([], 0), (["--swarmsim-component", "idle:Mine"], 1)])
def test_the_fixture_uses_the_component_of_the_option(options: list[str], code: int) -> None:
    choose = "def choose(self, task, nodes): return None"
    Path("idle.py").write_text(f"from swarmsim.components import Placement\nclass Mine(Placement):\n  {choose}\n")
    write("a.yaml")
    test = "def test_web(docker_swarm):\n  docker_swarm.step('20s')\n  assert docker_swarm.running('web')\n"
    Path("test_web.py").write_text(f"import pytest\n@pytest.mark.swarmsim('a.yaml')\n{test}")
    arguments = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", *options, "test_web.py"]

    assert subprocess.run(arguments, capture_output=True, check=False).returncode == code


def test_a_passing_test_that_is_no_scenario_does_not_hide_that_all_were_skipped() -> None:
    write("a.yaml", pins=["choose"])
    other = "def test_other(record_property):\n    record_property('outcome', 'fine')\n"
    Path("test_other.py").write_text(other, encoding="utf-8")
    arguments = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "--swarmsim-component", BIN_PACK]

    assert subprocess.run([*arguments, "a.yaml", "test_other.py"], capture_output=True, check=False).returncode == 1


def test_a_skipped_test_that_is_no_scenario_is_not_taken_for_a_pinned_file() -> None:
    other = "import pytest\ndef test_other(record_property):\n    record_property('pinned', 1)\n    pytest.skip()\n"
    Path("test_other.py").write_text(other, encoding="utf-8")
    arguments = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "test_other.py"]

    assert subprocess.run(arguments, capture_output=True, check=False).returncode == 0


def test_an_expectation_that_was_open_when_a_violation_ended_the_run_is_unknown_and_not_printed() -> None:
    expect = [{"service": "web", "running": count, **when} for count, when in EXPECTED_COUNTS]
    write("a.yaml", checks="all", timeline=[{"at": "9s", "kill": "web.1"}], expect=expect)

    result = swarmsim.run("a.yaml", components=["choices:Hasty"])

    assert [verdict.state for verdict in result.verdicts[:4]] == ["UNKNOWN", "UNKNOWN", "FAIL", "PASS"]
    printed = {failure.verdict.name for failure in find_failures(result)}
    assert printed >= {result.verdicts[2].name, "invariants"}
    assert printed.isdisjoint(verdict.name for verdict in result.verdicts[:2])


@pytest.mark.parametrize(("count", "option", "listed"), [(30, "", 30), (31, "", 1), (31, "--all", 31)])
def test_of_many_files_only_those_with_a_warning_are_listed(
    command: Command, count: int, option: str, listed: int
) -> None:
    Path("many").mkdir()
    for number in range(1, count):
        write(f"many/{number}.yaml")
    write("many/idle.yaml", services={"web": {"image": "web:1", "x-sim": {"exit": 1}}})

    lines = command(f"test many {option} --json r.json").out.splitlines()

    assert sum(line.startswith("many/") and ".yaml" in line for line in lines) == listed
    assert (f"many/ {'.' * count}" in lines) == (listed == 1)
    assert len(json.loads(Path("r.json").read_text(encoding="utf-8"))["runs"]) == count


def broken_rules(command: Command, arguments: str) -> list[tuple[str, int]]:
    command(f"test {arguments} --quiet --json r.json")
    rules = json.loads(Path("r.json").read_text(encoding="utf-8"))["broken_rules"]
    return [(rule["part"], len(rule["files"])) for rule in rules]


#: The part of each rule that can be disabled, apart from Raft's rules and the quirks.
PART_OF_RULE = {
    **dict.fromkeys(("restart-delay", "max-attempts", "one-task-per-slot", "resync"), "orchestrator"),
    **dict.fromkeys(("heartbeat-grace", "unknown-grace", "orphaning"), "dispatcher"),
    **dict.fromkeys(("debounce", "fault-penalty"), "scheduler"),
    "history-limit": "orchestrator",
    "dirty-slots": "updater",
    "stop-before-start": "updater",  # restarts and updates share this wait, and more files are about updates
    "stop-on-demotion": "roles",
}
QUIRKS = ("jobs-outlive-leadership", "unlevelled-batches")


@pytest.mark.slow
@pytest.mark.parametrize("rule", nightly.sample(3, [rule for rule in RULES if rule not in QUIRKS]))
def test_the_suite_fails_without_a_rule_and_names_its_part(command: Command, rule: str) -> None:
    part = PART_OF_RULE.get(rule, "raft")
    folder = "orchestration" if rule in PART_OF_RULE else "orchestration/raft"  # each Raft rule needs every heartbeat

    assert broken_rules(command, f"{folder} --without {rule}")[0][0] == part


def test_the_files_that_one_component_broke_are_one_rule_of_its_part(command: Command) -> None:
    names = ("scheduler/cpu-reservations", "scheduler/constraint-equals", "updater/parallelism")
    files = " ".join(f"orchestration/{name}" for name in names)

    assert broken_rules(command, f"{files} --with-component choices:OnePerNode") == [("scheduler", 3)]


def test_refused_commands_are_one_rule_of_the_api(command: Command) -> None:
    keys = WEB | {"checks": "all", "timeline": [{"at": "9s", "demote": "m1"}]}
    for folder in ("scheduler", "updater"):
        Path("own", folder).mkdir(parents=True)
        Path("own", folder, "a.yaml").write_text(f"# Rule: It holds.\n{json.dumps(keys)}", encoding="utf-8")

    assert broken_rules(command, "own") == [("api", 2)]


@pytest.mark.parametrize(("component", "state"), [("PausesForFiveMinutes", "PASS"), ("PausesForSevenMinutes", "FAIL")])
def test_a_run_waits_six_minutes_for_a_node_that_a_component_withholds(component: str, state: str) -> None:
    write("a.yaml", checks="all")

    assert swarmsim.run("a.yaml", components=[f"choices:{component}"]).state == state


@pytest.mark.parametrize(("checks", "state"), [("all", "PASS"), ("standard", "FAIL")])
def test_a_late_move_passes_only_if_the_invariants_watch_it(checks: str, state: str) -> None:
    write("a.yaml", checks=checks, duration="90s")

    assert swarmsim.run("a.yaml", components=["choices:MovesOnce"]).state == state


def test_a_task_that_is_lost_while_it_waits_gets_the_delay_of_a_component_twice() -> None:
    web = {"image": "web:1", "deploy": {"placement": {"constraints": ["node.hostname == w1"]}}}
    timeline = [{"at": "9s", "kill": "web.1"}, {"at": "39s", "crash": "w1", "for": "30s"}]
    write("a.yaml", cluster={"managers": 1, "workers": 1}, services={"web": web}, timeline=timeline)

    assert swarmsim.run("a.yaml", components=["choices:FiveMinutesLate"]).passed


def test_a_removed_node_that_is_still_a_member_can_become_the_leader() -> None:
    removal = {"when": {"node": "m4", "reachability": "reachable"}, "remove_node": "m3", "force": True}
    timeline = [{"at": "1s", "partition": "m4", "for": "7s"}, {"at": "6s", "demote": "m2"}]
    timeline += [{"at": "6001ms", "demote": "m3"}, {"at": "partition.end", **removal}]

    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 4}, timeline=timeline))

    assert "m3" in result.history.nodes.leader.values


@pytest.mark.parametrize("seed", [13, 20])
def test_a_heartbeat_that_was_overtaken_does_not_cost_a_healthy_node_its_session(seed: int) -> None:
    cluster = {"managers": 1, "workers": 1, "nodes": {"m1": {"availability": "drain"}}}
    timeline = [{"at": "steady + 1s", "partition": "w1"}, {"at": "partition + 1s", "kill": "www.1"}]
    timeline += [{"at": "kill", "when": {"event": "SessionFailed", "node": "w1"}, "heal": "w1"}]
    keys = {"services": {"www": {"image": "app:1"}}, "timeline": timeline, "checks": "all"}

    assert swarmsim.run(swarmsim.Scenario(cluster=cluster | {"swarm": {"dispatcher_heartbeat": "30s"}}, **keys), seed)


def test_a_misspelt_hook_is_an_error() -> None:
    with pytest.raises(swarmsim.ScenarioError, match="delay_of"):
        swarmsim.Scenario(**WEB, pins=["delay_off"])


@pytest.mark.parametrize("acts", [False, True])
def test_a_component_is_untested_only_if_it_acted_in_no_file(command: Command, acts: bool) -> None:
    write("a.yaml")
    write("b.yaml", timeline=[{"at": "9s", "kill": "web.1"}] * acts)
    arguments = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "a.yaml", "b.yaml"]

    by_pytest = subprocess.run(
        [*arguments, "--swarmsim-component", "choices:SlowRestart"], capture_output=True, text=True, check=False
    )
    ran = command("test a.yaml b.yaml --with-component choices:SlowRestart")

    assert ran.code == by_pytest.returncode == int(not acts)
    assert ran.out.count("warning:") == by_pytest.stdout.count("warning:") == int(not acts)  # about its method


CORRECT = [
    BIN_PACK,
    "swarmsim.components:Rebalancer",
    "swarmsim.components:Autoscaler",
    "choices:SlowRestart",
    "choices:SlowUpdate",
    "choices:SlowDispatcher",
    "choices:Canary",
    "choices:BinPack",
    "choices:AtMostSixPerNode",
]


@pytest.mark.parametrize("component", nightly.first(0, CORRECT))
def test_a_correct_component_passes_the_suite(command: Command, component: str) -> None:
    ran = command(f"test orchestration --quiet --with-component {component}")

    assert ran.code == 0, ran.out


@pytest.mark.nightly
def test_a_component_that_never_acts_in_the_suite_breaks_no_file_but_is_untested(command: Command) -> None:
    ran = command("test orchestration --quiet --json report.json --with-component choices:Scaler")

    report = json.loads(Path("report.json").read_text(encoding="utf-8"))
    assert (ran.code, bool(report["untested_components"])) == (1, True)
    assert {run["state"] for run in report["runs"]} == {"PASS", "SKIPPED"}


@pytest.mark.parametrize(
    ("component", "part"),
    [
        ("choices:HastyCanary", "updater"),
        ("choices:Picky", "allocator"),
        ("choices:Hasty", "orchestrator"),
        ("choices:ScalerOfAllServices", "updater"),
        ("choices:AtMostNonePerNode", "scheduler"),
    ],
)
def test_a_broken_component_fails_the_suite(command: Command, component: str, part: str) -> None:
    files = (file for file in FILES if file.parent.name == part)

    assert any(swarmsim.run(file, components=[component], gossip=False).state == "FAIL" for file in files)


def test_the_broken_rule_comes_before_the_files_that_broke_it(command: Command) -> None:
    files = " ".join(f"orchestration/updater/{name}" for name in ("long-delay-is-kept", "parallelism"))

    ran = command(f"test {files} --quiet --with-component choices:HastyCanary --json r.json")

    [first, *_] = json.loads(Path("r.json").read_text(encoding="utf-8"))["broken_rules"]
    assert (first["part"], first["kind"]) == ("updater", "update-too-fast")
    assert all(ran.out.index(first["kind"]) < ran.out.index(file) for file in first["files"])
