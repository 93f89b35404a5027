"""`test --crash-points` disturbs what a controller reads, and blames none for being slow or periodic."""

import json
import shutil
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from swarmsim.runner.batch.interruptions import Interruption, run_interrupted
from swarmsim.tools.suite.crash_point_report import Effect

pytestmark = pytest.mark.slow

Search = Callable[..., dict[str, Any]]
SWARM = {
    "cluster": {"managers": 1, "workers": 0},
    "services": {"web": {"image": "web:1"}, "side": {"image": "side:1"}},
    "duration": "30s",
}
GROW = [{"at": "10s", "scale": "web", "replicas": 2}]
TWO = [{"service": "side", "running": 2}]
PREAMBLE = """
import time
from contextlib import suppress
import docker
from docker.errors import APIError
client = docker.from_env()
get = client.services.get
def count(name):
    return get(name).attrs["Spec"]["Mode"]["Replicated"]["Replicas"]
def scale(name, wanted):
    if count(name) != wanted:
        get(name).scale(wanted)
def states(name):
    return [task["Status"]["State"] for task in client.api.tasks({"service": name})]
"""
GIVES_UP = """
with suppress({}):
    while True:
        scale("side", count("web"))
        time.sleep(20)
while True:
    time.sleep(100)
"""


@pytest.fixture
def search(cli: Any, monkeypatch: pytest.MonkeyPatch) -> Search:
    """Return a function that runs only the first interruption of the search that has the given keys."""

    def run(program: str, only: dict[str, Any], **keys: Any) -> dict[str, Any]:
        offered: list[Interruption] = []

        def run_one(base: Any, interruptions: list[Interruption], judge: Any, jobs: int) -> Iterator[Effect | None]:
            offered.extend(interruptions)
            chosen = next(each for each in interruptions if only.items() <= each.entry.items())
            [effect] = run_interrupted(base, [chosen], judge, jobs)
            return (effect if each is chosen else Effect("PASS") for each in interruptions)

        monkeypatch.setattr("swarmsim.tools.suite.crash_points.run_interrupted", run_one)
        Path("swarm.yaml").write_text(json.dumps(SWARM | keys))
        Path("program.py").write_text(PREAMBLE + program)
        cli(f"test swarm.yaml --controller --crash-points -j 1 --json r.json --force -- {sys.executable} program.py")
        report = json.loads(Path("r.json").read_text())["runs"][0]["crash_points"]
        text = " ".join(sentence for group in report["groups"] for sentence in group["sentences"])
        return report | {"text": text, "offered": len(offered)}

    return run


def test_a_failed_read_must_not_end_the_work_and_its_saved_point_repeats(search: Search, cli: Any) -> None:
    report = search(GIVES_UP.format("APIError"), {"effect": "fail_read", "read": "GET /services/web"}, timeline=GROW)

    assert report["state"] == "FAIL"
    assert "`GET /services/web` failed: the swarm had no leader" in report["text"]
    assert "The program then changed nothing more" in report["text"]
    again = report["groups"][0]["again"].removeprefix("swarmsim ")
    assert cli(again)[0] == 1
    Path("program.py").write_text(PREAMBLE + GIVES_UP.format("KeyError"))  # it exits, and is restarted
    assert cli(again)[0] == 0


@pytest.mark.parametrize(("ignored", "state"), [("APIError", "FAIL"), ("KeyError", "PASS")])
def test_a_failed_read_that_an_earlier_release_saved_repeats(cli: Any, ignored: str, state: str) -> None:
    shutil.copy(Path(__file__).parent / "testdata" / "0.8.0-failed-read.yaml", "point.yaml")
    Path("program.py").write_text(PREAMBLE + GIVES_UP.format(ignored))  # after any other error, it is restarted

    assert cli(f"test point.yaml -- {sys.executable} program.py")[1].splitlines()[-1].startswith(state)


@pytest.mark.parametrize(("on_error", "state"), [("wanted = 0", "FAIL"), ("continue", "PASS")])
def test_a_lasting_condition_shows_damage_that_the_next_round_repairs(
    search: Search, on_error: str, state: str
) -> None:
    program = f"""
while True:
    try:
        wanted = count("web")
    except APIError:
        {on_error}
    scale("side", wanted)
    time.sleep(20)
"""
    always = [{"service": "side", "running": "1..", "from": "steady"}]

    report = search(program, {"effect": "fail_read", "read": "GET /services/web"}, timeline=GROW, expect=always)

    assert (report["state"], report["not_judged"]) == (state, [])


@pytest.mark.parametrize(("waits_again", "state"), [(False, "FAIL"), (True, "PASS")])
def test_a_lasting_condition_is_judged_after_a_restart(search: Search, waits_again: bool, state: str) -> None:
    program = f"""
if count("side") == 1 or {waits_again}:
    scale("side", 2)
    time.sleep(20)
scale("web", 0)
time.sleep(999)
"""
    report = search(
        program, {"effect": "kill"}, expect=[{"service": "web", "running": 1, "from": "steady", "until": "20s"}]
    )

    assert report["state"] == state


def test_a_delay_does_not_break_a_condition_that_the_program_has_yet_to_reach(search: Search) -> None:
    report = search('scale("side", 2); time.sleep(999)', {"effect": "conflict"}, expect=[TWO[0] | {"from": "8s"}])

    assert (report["state"], report["groups"]) == ("PASS", [])


@pytest.mark.parametrize(("looks_again", "state"), [(False, "FAIL"), (True, "PASS")])
def test_a_change_between_two_event_streams_must_be_noticed(search: Search, looks_again: bool, state: str) -> None:
    program = f"""
while True:
    events = client.events(filters={{"type": "service", "service": "web"}})
    if {looks_again}:
        scale("side", count("web"))
    for _ in events:
        scale("side", count("web"))
    time.sleep(1)
"""
    assert search(program, {"effect": "end_events"}, timeline=GROW)["state"] == state


@pytest.mark.parametrize(
    ("misread", "before", "state"), [([], True, "FAIL"), (["new"], False, "FAIL"), (["rejected"], True, "PASS")]
)
def test_a_read_of_tasks_can_overtake_the_orchestrator(search: Search, misread: Any, before: bool, state: str) -> None:
    program = f"""
client.services.create("job:1", name="job")
if states("job") == {misread}:
    scale("side", 0)
time.sleep(10**8)
"""
    assert search(program, {"effect": "early_read", "before": before})["state"] == state


@pytest.mark.parametrize(("expect", "state"), [(TWO, "FAIL"), ([], "PASS")])
def test_after_a_dead_container_only_an_expectation_fails(search: Search, expect: Any, state: str) -> None:
    program = 'scale("side", 2 if "running" in states("web") else 3); time.sleep(10**8)'

    assert search(program, {"effect": "kill_task"}, expect=expect)["state"] == state


@pytest.mark.parametrize(
    ("labels", "state"), [("old", "FAIL"), ('side.attrs["Spec"]["Labels"]', "PASS"), ("{}", "PASS")]
)
def test_another_clients_label_must_survive_if_it_does_undisturbed(search: Search, labels: str, state: str) -> None:
    program = f"""
old = get("side").attrs["Spec"]["Labels"]
while "done" not in (side := get("side")).attrs["Spec"]["Labels"]:
    with suppress(APIError):
        side.update(labels={labels} | {{"done": "yes"}})
time.sleep(999)
"""
    assert search(program, {"effect": "conflict"})["state"] == state


@pytest.mark.parametrize(
    ("wait", "state"),
    [("time.sleep(3600)", "PASS"), ("for _ in range(10): time.sleep(60)", "PASS"), ("time.sleep(10**6)", "UNKNOWN")],
)
def test_a_slow_program_gets_its_next_round(search: Search, wait: str, state: str) -> None:
    program = f"""
while True:
    with suppress(APIError):
        scale("side", 2)
    {wait}
"""
    assert search(program, {"effect": "conflict"}, expect=TWO)["state"] == state


@pytest.mark.parametrize(("on_error", "state"), [("time.sleep(17)", "PASS"), ("time.sleep(10**8)", "FAIL")])
def test_a_cycle_may_shift_but_not_stop(search: Search, on_error: str, state: str) -> None:
    program = f"""
while True:
    try:
        for replicas in (0, 1):
            scale("side", replicas)
            time.sleep(18)
    except APIError:
        {on_error}
"""
    report = search(program, {"effect": "fail_read"}, expect=[{"service": "side", "running": 1}])

    assert (report["state"], report["not_judged"]) == (state, [])


def test_more_polls_and_more_idle_writes_add_no_points(search: Search) -> None:
    program = 'while True: get("side").scale(count("web")); time.sleep({})'

    rare, often = (search(program.format(pause), {"effect": "kill"}, timeline=GROW) for pause in (12, 4))

    assert often["total"] == rare["total"]
    assert often["offered"] <= 2 * rare["offered"]


def test_a_run_ends_once_its_program_only_crashes(
    search: Search, monkeypatch: pytest.MonkeyPatch, tmp_path_factory: Any
) -> None:
    monkeypatch.setattr("swarmsim.tools.scripts.controller.MAX_CRASHES", 2)
    monkeypatch.setattr("swarmsim.tools.scripts.command.RESTART_DELAY", 60_000_000)
    starts = tmp_path_factory.mktemp("outside") / "starts"
    program = f"""
print(file=open("{starts}", "a"), flush=True)
client.services.create("job:1", name="job")
scale("side", 2)
time.sleep(999)
"""
    assert search(program, {"effect": "kill"})["state"] == "FAIL"
    assert len(starts.read_text()) < 12


def test_errors_do_not_end_a_run_before_its_duration(search: Search, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("swarmsim.tools.scripts.controller.MAX_CRASHES", 2)
    program = """
from pathlib import Path
lock = Path("lock")
if lock.exists() and time.time() < float(lock.read_text()):
    raise SystemExit("locked")
lock.write_text(str(time.time() + 20))
scale("web", 2)
scale("side", 2)
time.sleep(999)
"""
    assert search(program, {"effect": "kill"}, expect=TWO)["state"] == "PASS"


@pytest.mark.parametrize(("on_error", "state"), [("time.sleep(7)", "PASS"), ("pause *= 2", "FAIL")])
def test_a_strict_run_passes_a_controller_that_keeps_its_rhythm(search: Search, on_error: str, state: str) -> None:
    program = f"""
pause = 18
while True:
    try:
        get("side").force_update()
    except Exception:
        {on_error}
    time.sleep(pause)
"""
    assert search(program, {"effect": "lose_answer"}, strict=True)["state"] == state
