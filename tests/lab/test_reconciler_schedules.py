"""The directed cases of the reconciler lab find every kind of mistake without luck, and the report names its cause."""

import re
from pathlib import Path

import pytest
from playwright.sync_api import expect

from swarmsim.lab import reconciler_rules, reconciler_run
from swarmsim.lab.check import StageJob, StageResult, check_stage
from swarmsim.lab.reconciler_schedules import SCHEDULES
from swarmsim.lab.submission import Submission
from tests.analysis.web.driver import chromium, tab
from . import bugs

#: Passes on to the correct solution only what it has seen change. `{hide}` conceals the rest.
REACTS_TO_CHANGES = """

class Reconciler(Reconciler):
    def reconcile(self, service, tasks, nodes):
        live = [t for t in tasks if not t.stopped]
        self.calls = getattr(self, "calls", 0) + 1
        {hide}
        super().reconcile(service, tasks, nodes)
"""
MISSED_CHANGES = {
    "first_image": """if vars(self).setdefault("first_image", service.image) == service.image:
            tasks = [t._replace(image=service.image) for t in tasks]""",
    "first_count": """if vars(self).setdefault("first_count", tasks and service.replicas) == service.replicas:
            service = service._replace(replicas=len(live))""",
    "ended_before": """old = vars(self).setdefault("ended_before", [t.id for t in live if t.state == "ended"])
        tasks = [t._replace(state="running") if t.id in old else t for t in tasks]""",
    "SEEN_READY": """globals().setdefault("SEEN_READY", set()).update(n for n in nodes if nodes[n] == "ready")
        nodes = {n: nodes[n] for n in SEEN_READY}""",
}
CACHE = REACTS_TO_CHANGES.format(hide="self.cache = {t.id: t.slot for t in live}")


def check(folder: Path, source: str, stage: str, explain: bool = True) -> StageResult:
    file = folder / "reconciler.py"
    file.write_text(source)
    return check_stage(StageJob("reconciler", str(file), stage, [7001], explain, with_schedules=True))


@pytest.mark.parametrize("stage", SCHEDULES)
@pytest.mark.parametrize("seeds", [range(1, 51), range(7013, 7063), range(45, 49), [3]])
def test_any_seeds_are_completed_to_play_each_case_once(stage: str, seeds: range) -> None:
    played = [*seeds, *reconciler_run.LAB.missing_schedules(stage, seeds)]

    names = filter(None, (reconciler_run.scenario(stage, seed).get("schedule") for seed in played))

    assert sorted(names) == sorted(SCHEDULES[stage])


@pytest.mark.parametrize("bug", bugs.RECONCILER)
def test_the_directed_cases_alone_find_each_typical_bug(tmp_path: Path, bug: str) -> None:
    stage, *replacement = bugs.RECONCILER[bug]
    file = tmp_path / "reconciler.py"
    file.write_text(bugs.source("reconciler", *replacement))
    cases = (reconciler_run.scenario(stage, seed) for seed in reconciler_run.LAB.missing_schedules(stage, []))

    rule = bugs.rule_of(bugs.TABLE["reconciler"][bug])
    runs = (reconciler_run.run(Submission(str(file)), stage, case, 1, False, {rule}) for case in cases)

    assert any(run.failure and run.failure.rule is rule for run in runs)


@pytest.mark.parametrize(
    ("stage", "right", "wrong"),
    [
        ("dead-node", '== "down"', '== "down" and task.state == "running"'),
        (
            "rolling-update",
            '(task.state == "running", task.image == service.image)',
            '(task.image == service.image, task.state == "running")',
        ),
    ],
)
def test_a_mistake_about_starting_tasks_is_found(tmp_path: Path, stage: str, right: str, wrong: str) -> None:
    result = check(tmp_path, bugs.source("reconciler", right, wrong), stage, explain=False)

    assert result.runs > 1  # an added case counts only if it fails


@pytest.mark.parametrize("variable", MISSED_CHANGES)
def test_reacting_to_changes_fails_and_the_report_names_the_lost_variable(tmp_path: Path, variable: str) -> None:
    source = bugs.source("reconciler") + REACTS_TO_CHANGES.format(hide=MISSED_CHANGES[variable])

    result = check(tmp_path, source, "rolling-update" if variable == "first_image" else "leader-change")

    assert result.passed < result.runs
    assert f"{variable} = " in result.reasons[3]
    assert "desired: " in result.reasons[5]


@pytest.mark.parametrize("stage", SCHEDULES)
def test_a_harmless_cache_passes_and_added_cases_are_not_counted(tmp_path: Path, stage: str) -> None:
    result = check(tmp_path, bugs.source("reconciler") + CACHE, stage)

    assert (result.state, result.passed, result.runs) == ("PASS", 1, 1)


def test_a_harmless_cache_is_not_blamed_for_another_mistake(tmp_path: Path) -> None:
    stage, *replacement = bugs.RECONCILER["unknown node taken for dead"]

    result = check(tmp_path, bugs.source("reconciler", *replacement) + CACHE, stage, explain=False)

    assert result.rule == reconciler_rules.NEEDLESS
    assert "cache" not in " ".join(result.reasons)


def test_the_report_explains_the_costly_wrong_stop_and_names_the_ignored_node_as_its_cause(tmp_path: Path) -> None:
    stage, *replacement = bugs.RECONCILER["dead node ignored"]
    file = tmp_path / "reconciler.py"
    file.write_text(bugs.source("reconciler", *replacement))

    result = check_stage(StageJob("reconciler", str(file), stage, range(1, 51), explain=True))

    assert result.rule == reconciler_rules.NEEDLESS
    assert reconciler_rules.LOST_TASKS in [broken.rule for broken in result.broken]
    assert any(re.match("a possible cause.* did not stop these dead tasks.*node down", line) for line in result.reasons)


#: Leaves a slot empty once it has seen 21 tasks in it for which `{counts}` holds.
GIVES_UP = """

class Reconciler(Reconciler):
    seen = set()

    def reconcile(self, service, tasks, nodes):
        self.seen |= set((t.slot, t.id) for t in tasks if {counts})
        super().reconcile(service, tasks, nodes)

    def create_task(self, slot):
        if sum(slot == other for other, _ in self.seen) <= 20:
            super().create_task(slot)
"""


@pytest.mark.parametrize(
    ("stage", "case", "counts"),
    [
        ("replicas", "one slot keeps failing to start", "t.state == 'ended'"),
        ("replicas", "one slot keeps dying after it has started", "t.state == 'running'"),
        ("rolling-update", "the new image keeps failing to start", "t.state == 'ended' and t.image == 'web:2'"),
    ],
)
def test_a_limit_of_20_retries_breaks_convergence(tmp_path: Path, stage: str, case: str, counts: str) -> None:
    file = tmp_path / "reconciler.py"
    file.write_text(bugs.source("reconciler") + GIVES_UP.format(counts=counts))
    scenario = {"timeline": SCHEDULES[stage][case], "schedule": case}

    outcome = reconciler_run.run(Submission(str(file)), stage, scenario, 1, False)

    assert [failure.rule for failure in outcome.broken] == [reconciler_rules.CONVERGENCE]


@pytest.mark.slow
def test_the_animation_and_the_log_name_the_lost_variable(tmp_path: Path) -> None:
    file, animation = tmp_path / "reconciler.py", tmp_path / "animation.html"
    file.write_text(bugs.source("reconciler") + REACTS_TO_CHANGES.format(hide=MISSED_CHANGES["ended_before"]))
    seed = reconciler_run.RUNS - list(SCHEDULES["leader-change"]).index("a container dies, before write 1")

    result = check_stage(StageJob("reconciler", str(file), "leader-change", [seed], explain=True))

    assert all(line in result.log for line in result.reasons[2 : result.reasons.index("smallest scenario:")])
    animation.write_text(result.page, encoding="utf-8")
    with chromium() as browser, tab(browser, animation.as_uri()) as page:
        expect(page.locator("#why")).to_contain_text("lacks what the old one remembered: self.ended_before = []")
        expect(page.locator("#why-end")).to_be_empty()
        expect(page.locator("#explanation")).not_to_contain_text("See line")


@pytest.mark.parametrize("mistake", ["self.stop_task(live[0])", "1 / 0", "return"])
def test_a_report_shows_the_tasks_with_their_nodes_and_the_variables(tmp_path: Path, mistake: str) -> None:
    file = tmp_path / "reconciler.py"
    hide = f"if live and service.replicas == 7: self.note = 'mine'; {mistake}"
    file.write_text(bugs.source("reconciler") + REACTS_TO_CHANGES.format(hide=hide))

    result = check_stage(StageJob("reconciler", str(file), "replicas", [reconciler_run.RUNS], explain=True))

    assert any(re.match(r"  actual:  web.1 on w\d, .* \(running", line) for line in result.reasons)
    assert "  self.note = 'mine'" in result.reasons
