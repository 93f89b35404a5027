"""The panel of running and desired replicas: outage labels, and which of many services are shown."""

from swarmsim.analysis.history import History, StepFunction
from swarmsim.analysis.history.downtime import read_downtime
from swarmsim.analysis.plots.replicas import TaskCounts, choose_services, count_spans, describe_others, replicas
from swarmsim.api.states import TaskState
from swarmsim.trace.recorder import Trace
from tests.analysis.history.levels import Levels, service_with
from .story import Story, us, worker_crash


def labels(trace: Trace) -> list[str]:
    return [t.get_text() for t in replicas(trace).texts]


def strips(most: int, **services: tuple[Levels, ...]) -> tuple[list[str], str]:
    """Return the services that get a strip, and the summary line for the others."""
    histories = {name: History(service_with(levels, name)) for name, levels in services.items()}
    all_services = [history.services.get(name) for name, history in histories.items()]
    outages = {name: read_downtime(history, us(60))[name].outages for name, history in histories.items()}
    shown = choose_services(all_services, outages, most)
    return [service.name for service in shown], describe_others(all_services, shown, outages)


def test_a_strip_counts_the_tasks_that_serve_and_not_those_in_the_store() -> None:
    """`docker service ls` says 6, then 8 of 6, while 4 and then 6 run."""
    spans = count_spans(History(worker_crash()).services.get("web"), StepFunction(0), us(60))
    at = {round(start / 1e6, 1): level for start, _, level in spans}

    assert at[8.0] == TaskCounts(4, 6)
    assert at[24.3] == TaskCounts(6, 6)
    assert max(at) == 24.3


def test_outage_is_labeled_with_its_level_and_duration() -> None:
    assert "4 of 6 for 16.3 s" in labels(worker_crash())


def test_job_is_labeled_with_its_completions() -> None:
    story = Story(1, 1)
    story.service(0, "batch", 2, mode="replicated-job")
    for i in (1, 2):
        story.task(1, f"batch.{i}", now=TaskState.ASSIGNED, desired=TaskState.COMPLETE, node="w1", iteration=0)
    for i in (1, 2):
        story.runs(2, f"batch.{i}")
    story.exits(5, "batch.1", 0, "exited")
    story.task(5, "batch.1", now=TaskState.COMPLETE)
    trace = story.end(60)

    assert "job: 1 of 2 completed" in labels(trace)


def test_under_replicated_services_are_shown_first_in_creation_order() -> None:
    quiet = {f"s{i}": ((0, 2, 2),) for i in range(20)}

    selection = strips(3, scaled=((0, 2, 2), (5, 3, 3), (6, 2, 2)), **quiet, bad=((0, 2, 2), (10, 0, 2), (20, 2, 2)))

    assert selection == (["scaled", "bad"], "20 other services: never under-replicated")


def test_hidden_services_are_counted_with_their_outages() -> None:
    _, others = strips(3, **{f"s{i}": ((0, 2, 2), (10, 0, 2), (20, 2, 2)) for i in range(10)})

    assert others == "8 other services: 8 under-replicated at some time"


def test_very_many_outages_are_summed_up() -> None:
    story = Story(1, 1)
    story.service(0, "web", 1)
    story.task(1, "web.1", now=TaskState.ASSIGNED, node="w1")
    for n in range(20):
        story.runs(2 + 2 * n, "web.1")
        story.exits(3 + 2 * n, "web.1")

    assert "under-replicated 20 times: longest 19.0 s, lowest 0 of 1" in labels(story.end(60))


def test_run_without_services_gets_a_note() -> None:
    assert "no services in this run" in labels(Story().end(60))
