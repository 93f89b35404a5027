"""Writes what was played as a regression test, which passes for ten seeds on any machine.

The test repeats the user's actions, runs until the swarm has settled, and expects what happened with all those seeds.
A service that was left broken may also do better.

It either reads the user's stack files, or carries copies of them. Of the versions that were played under one file name,
only the last can be on the disk, so the earlier ones are always copies.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Generator, Iterator, Mapping, Sequence
from copy import deepcopy
from dataclasses import replace
from math import ceil
from pathlib import Path
from typing import Any, NamedTuple

from swarmsim.analysis.history import History
from swarmsim.analysis.history.downtime import Downtime
from swarmsim.analysis.history.missing import shortfall
from swarmsim.analysis.history.reasons import Reason
from swarmsim.analysis.history.step_function import StepFunction
from swarmsim.analysis.judging.harm import find_harm
from swarmsim.api.states import UPDATE_IN_PROGRESS, UPDATE_PAUSED, UpdateState
from swarmsim.api.values import Micros, format_duration, parse_duration
from swarmsim.errors import SwarmsimError
from swarmsim.runner.result import Result
from swarmsim.runner.run import run
from swarmsim.scenario.compose.reader import STANDARD_INPUT, parse_yaml
from swarmsim.scenario.deployment.deploys import has_contents, stack_owners
from swarmsim.scenario.files import shipped
from swarmsim.scenario.files.stamp import Stamp
from swarmsim.scenario.files.writer import ScenarioData, as_file
from swarmsim.scenario.language.properties import CHECK_NAMES
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.language.schema import as_list
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.portable import latest_contents, with_contents, with_stack_items, without_secrets
from swarmsim.scenario.repairs import allowing_repair
from swarmsim.text import count_of, join_and
from swarmsim.trace.events import ContainerExited, StepSent
from .own_stack import side_files
from .pasted import scenario_of_text
from .saved_raft import by_role, committed_values

TEST_NAME = "swarm-test.yaml"
SEEDS = range(1, 11)
#: A time limit is the longest time that was seen, multiplied by `MARGIN`, and rounded up to a multiple of `STEP`.
MARGIN, STEP = 1.5, 5_000_000
#: The first action comes at least this long after the first start, which takes longer with some seeds.
START_MARGIN: Micros = 10_000_000
#: A command that only some seeds refuse is delayed by `START_MARGIN`. This limits the number of such delays.
MAX_DELAYS = 6
#: The states of a replica between an exit and the next start, if nothing is in its way.
_AFTER_AN_EXIT = (
    Reason.EXITED, Reason.NOT_RESTARTED, Reason.SCHEDULING, Reason.RESTART_DELAY, Reason.PULLING, Reason.STARTING,
)  # fmt: skip
_UNFINISHED = (*UPDATE_IN_PROGRESS, *UPDATE_PAUSED)


class SavedTest(NamedTuple):
    file: str
    command: str
    remark: str  # says whether it passes
    reads: list[str]  # the stack files that it reads, relative to its own folder


class Runner(NamedTuple):
    """Runs the drafts of a test. A test that reads files has the `folder` in which it is to be saved."""

    folder: Path | None

    def run(self, data: ScenarioData, rounds_left: int) -> Generator[int, None, list[Result]]:
        """Run the file as it will be written, with each seed. Before each run, yield the fewest runs that remain."""
        text, results = as_file(data, []), []
        try:
            if self.folder is None:
                scenario = scenario_of_text(text)  # so that it cannot depend on anything on this machine
            else:
                keys, _ = parse_yaml(text, file=TEST_NAME, version="1.2")
                scenario = Scenario.from_data(keys, str(self.folder / TEST_NAME))
        except SwarmsimError as error:
            raise SwarmsimError(
                f"This run cannot be saved as {'a test' if self.folder else 'one file'}.\n{error}"
            ) from None
        for index, seed in enumerate(SEEDS):
            yield (rounds_left + 1) * len(SEEDS) - index
            results.append(run(scenario, seed, gossip=False))
        untested = set.intersection(*({verdict.name for verdict in result.untested} for result in results))
        return [result.as_if_tested(untested) for result in results]


def own_files(scenario: Scenario) -> list[str]:
    """Return the stack files that a test can read. The user has no file of a built-in example or of a piped stack."""
    if scenario.file == STANDARD_INPUT or Path(scenario.file).is_relative_to(shipped.FOLDER / "scenarios"):
        return []
    return list(latest_contents(with_stack_items(scenario.data)))


def make_test(played: Result, question: str, reads: list[str]) -> Generator[int, None, SavedTest]:
    """Write a test that `reads` the `own_files`, or none. It yields before each run, so the caller can give up."""
    data = without_secrets(with_contents(played.scenario.data, played.scenario.file))
    runner = Runner(Path(played.scenario.file).parent if reads else None)
    if reads:
        _restore_files(data, with_stack_items(played.scenario.data))
    data = {key: value for key, value in data.items() if key not in ("duration", "stop_at", "seed", "expect")}
    if played.history.is_raft_only:
        data["timeline"] = by_role(data.get("timeline") or [], played)
    if len(played.scenario.timeline) == sum(entry.live for entry in played.scenario.timeline):
        data["cluster"] = {key: value for key, value in data["cluster"].items() if key != "probes"}  # only for show
        data["timeline"] = _after_the_start(data.get("timeline") or [], played)
    results = yield from _delay_uncertain_commands(data, runner)
    if refusals := _refusals(results):
        data["timeline"] = [entry | refusals.get(index, {}) for index, entry in enumerate(data["timeline"])]
        results = yield from runner.run(data, rounds_left=1)
    own = played.scenario.data.get("expect") or ()
    broken = sorted({result.scenario.stack.short_name(name) for result in results for name in _broken_services(result)})
    data["expect"] = [*own, *(allowing_repair(item, broken) for item in _expectations(results, bool(refusals), broken))]
    results = yield from _excuse_untested(data, runner, first=len(own))
    remarks = list(_left_broken(results))
    if accepted := _accept_harm(data, results, broken):
        results = yield from runner.run(data, rounds_left=0)
        remarks.append(f"It accepts lasting harm with {join_and(accepted)}.")
    if any("nothing_happens" in expectation for expectation in data["expect"]):
        remarks.append("`nothing_happens` lets a service pass with the seeds on which it has no outage.")
    if reads:
        _drop_contents(data)
        if has_contents(data):
            remarks.append("Earlier versions are copies, so a deploy also replaces the tasks whose values they hide.")
    elif has_contents(data):
        remarks.append("It runs its own copy of the stack, so it does not notice changes to a stack file.")
    if "strict" not in data:
        strict_runs = (replace(result, strict=True) for result in results if result.passed)
        objection = next((result.decided[-1].seen for result in strict_runs if result.objections), "")
        data["strict"] = not objection
        remarks += [f"It is not strict, because that would fail: {objection}."] if objection else []
    if refusals:
        remarks.append(f"It expects {count_of(len(refusals), 'command')} to be refused.")
    if any("restored_within" in item for item in data["expect"][len(own) :]):
        remarks.append(f"Its time limits are {MARGIN} times the longest of ten runs.")
    else:
        remarks.append("It adds no time limit for a recovery.")
    command = f"swarmsim test {TEST_NAME} --seeds {SEEDS[0]}..{SEEDS[-1]}"
    text = as_file(data, [f"Question: {question}", "Played by hand.", *remarks, f"Run: {command}"], Stamp("test"))
    return SavedTest(text, command, " ".join([_verdict(results), *remarks]), reads)


def _restore_files(data: ScenarioData, played: ScenarioData) -> None:
    """Undo the copying of the files that the test will read. A file from the page gets its whole content for now."""
    latest = latest_contents(played)
    services = _services_in([content for owner, _ in stack_owners(data) for content in as_list(owner["content"])])
    for (owner, key), (original, _) in zip(stack_owners(data), stack_owners(played), strict=True):
        if "content" not in original:
            owner[key] = original[key]
            del owner["content"]
        elif _is_latest(original, key, latest):
            owner["content"] = original["content"]
            if any(map(side_files, as_list(owner["content"]))):
                owner["stand_in"] = True  # as in the page; secrets are rarely in a repository
            if key == "deploy" and services == _services_in(as_list(owner["content"])):
                owner["prune"] = True  # removes nothing now, but later a service that is lost from the file


def _drop_contents(data: ScenarioData) -> None:
    latest = latest_contents(data)
    for owner, key in stack_owners(data):
        if _is_latest(owner, key, latest):
            del owner["content"]


def _is_latest(owner: Mapping[str, Any], key: str, latest: Mapping[str, Any]) -> bool:
    return "content" in owner and as_list(owner["content"]) == [latest[path] for path in as_list(owner[key])]


def _services_in(contents: Sequence[Mapping[str, Any]]) -> set[str]:
    return {name for content in contents for name in content.get("services") or ()}


def _verdict(results: Sequence[Result]) -> str:
    failed = [result for result in results if not result.passed]
    if not failed:
        return f"It passes with the seeds {SEEDS[0]} to {SEEDS[-1]}."
    verdict = next(verdict for verdict in failed[0].verdicts if not verdict.passed)
    count = f"It does not pass with {count_of(len(failed), 'seed')} of {len(SEEDS)}."
    return f"{count} With seed {failed[0].seed}, `{verdict.name}` is {verdict.state}: {verdict.seen}."


def _left_broken(results: Sequence[Result]) -> Iterator[str]:
    """Say what the test allows to stay broken, because a test that passes suggests that the swarm recovered."""
    counts = Counter(harm for result in results for harm in _lasting_harm(result))
    for count in sorted(set(counts.values()), reverse=True):
        harms = join_and([harm for harm in counts if counts[harm] == count], 4)
        seeds = "every seed" if count == len(results) else f"{count} of {len(results)} seeds"
        yield f"With {seeds}, {harms}; the test accepts that."


def _accept_harm(data: ScenarioData, results: Sequence[Result], broken: list[str]) -> list[str]:
    """Make the test accept the harm of all these runs, and describe each addition."""
    stack, worst = results[0].scenario.stack, {}
    for harm in sorted((harm for result in results for harm in find_harm(result)), key=lambda harm: -harm.lowest):
        worst[harm.service, harm.kind] = harm
    additions = []
    for harm in worst.values():
        name = stack.short_name(harm.service)
        if not harm.service:
            data["expect"].append({"convergence": "waived", "services": []})
            additions.append("`convergence: waived`")
        elif harm.condition:
            key, _, value = harm.condition.partition(": ")
            data["expect"].append(allowing_repair({"service": name, key: value}, broken))
            additions.append(f"`{harm.condition}` for {name}")
        elif any(spec.name == harm.service for spec in stack.services):  # `services` cannot extend a later deploy
            services = data["services"] = deepcopy(data.get("services") or {})
            x_sim = services.setdefault(name, {}).setdefault("x-sim", {})
            x_sim["accept"] = [*as_list(x_sim.get("accept") or []), str(harm.causes[0])]
            additions.append(f"`accept: {harm.causes[0]}` for {name}")
    return additions


def _lasting_harm(result: Result) -> Iterator[str]:
    if not result.history.nodes.leader.now:
        yield "the swarm ends without a leader"
    for name, service in result.history.services.by_name.items():
        short_name, downtime = result.scenario.stack.short_name(name), result.history.downtime.get(name)
        if downtime is not None and not downtime.recovered:
            if not _has_done_its_work(result.history, name):
                yield f"{short_name} does not recover"
            elif service.event is not None and service.event.condition == "any":
                yield f"{short_name} is restarted whenever it has finished"
        elif service.update.now is UpdateState.UPDATING:
            yield f"the update of {short_name} never ends"


def _broken_services(result: Result) -> Iterator[str]:
    """Yield the services that fail a check, lack replicas or completions at the end, or are stuck in an update."""
    for name, service in result.history.services.by_name.items():
        problems = [problem for verdict in result.standard_verdicts for problem in verdict.violations]
        if service.is_job:
            problems += [problem for verdict in result.standard_verdicts for problem in verdict.tolerated]
        lacks_replicas = not result.history.downtime[name].recovered and not _has_done_its_work(result.history, name)
        if lacks_replicas or service.update.now in _UNFINISHED or any(p.service == name for p in problems):
            yield name


def _has_done_its_work(history: History, name: str) -> bool:
    """Return whether the service's replicas are missing only because their containers are meant to exit with 0."""
    event, missing = history.services.by_name[name].event, shortfall(history, name, history.end)
    if event is None or not event.ends_alone or missing is None:
        return False
    if not all(group.names and group.status.reason in _AFTER_AN_EXIT for group in missing.groups):
        return False
    last_exits = {recorded.event.name: recorded.event for recorded in history.trace.of(ContainerExited)}
    finished = {slot for slot, last in last_exits.items() if last.why == "exited" and last.code == 0}
    return all(finished.issuperset(group.names) for group in missing.groups)


def _excuse_untested(data: dict[str, Any], runner: Runner, first: int) -> Generator[int, None, list[Result]]:
    """Add `nothing_happens` to the expectations from position `first` on that some seed does not test."""
    results = yield from runner.run(data, rounds_left=0)
    untested = [n for n in range(first, len(data["expect"])) if any(run.verdicts[n].is_untested for run in results)]
    for position in untested:
        data["expect"][position]["nothing_happens"] = True
    return (yield from runner.run(data, rounds_left=0)) if untested else results


def _delay_uncertain_commands(data: ScenarioData, runner: Runner) -> Generator[int, None, list[Result]]:
    """Change the timeline until each command is refused with all seeds or with none. Return its runs."""
    results = yield from runner.run(data, rounds_left=1)
    for _ in range(MAX_DELAYS):
        if (index := _first_refused_by_chance(results)) is None:
            break
        data["timeline"] = _delayed(data["timeline"], START_MARGIN, index)
        results = yield from runner.run(data, rounds_left=1)
    return results


def _after_the_start(timeline: Sequence[Mapping[str, Any]], played: Result) -> list[Mapping[str, Any]]:
    """Delay the actions if they began soon after the swarm was steady, because with other seeds it would not be."""
    if played.history.is_raft_only:
        return list(_after_elections(timeline, played.history.nodes.elected))
    steady, times = played.history.entries.steady_at, [parse_duration(entry["at"]) for entry in timeline]
    if steady is None or not times or times[0] < steady:
        return list(timeline)
    return _delayed(timeline, max(0, steady + START_MARGIN - times[0]))


def _after_elections(timeline: Sequence[Mapping[str, Any]], elections: list[Micros]) -> Iterator[Mapping[str, Any]]:
    """Give each election of a Raft cluster more time, because votes split with other seeds. The order stays."""
    for entry in timeline:
        start = parse_duration(entry["at"])
        times = (start, start + parse_duration(entry.get("for", "0s")))
        at, end = (time + START_MARGIN * bisect_left(elections, time) for time in times)
        yield {**entry, "at": format_duration(at), **({"for": format_duration(end - at)} if end > at else {})}


def _delayed(timeline: Sequence[Mapping[str, Any]], delay: Micros, first: int = 0) -> list[Mapping[str, Any]]:
    later = ({**entry, "at": format_duration(parse_duration(entry["at"]) + delay)} for entry in timeline[first:])
    return [*timeline[:first], *later]


def _errors(results: Sequence[Result], entry: TimelineEntry) -> list[str]:
    """Return the entry's error in each run, or "" if it had none."""
    answers = ((a.error for a in result.history.entries.actions if a.label == entry.label) for result in results)
    return [next(answer, "") for answer in answers]


def _first_refused_by_chance(results: Sequence[Result]) -> int | None:
    """Return the position of the first command of the user's that only some runs refused, as during an election."""
    commands = (entry for entry in results[0].scenario.timeline if entry.live and not entry.is_fault)
    return next((entry.index for entry in commands if len(set(map(bool, _errors(results, entry)))) > 1), None)


def _refusals(results: Sequence[Result]) -> dict[int, dict[str, str]]:
    """Return the key `refused` for each entry that was refused in every run, by its position in the timeline."""
    refusals = {}
    for entry in results[0].scenario.timeline:
        errors = _errors(results, entry)
        if all(errors) and not entry.is_fault and entry.step is None:  # a step of `do` is shared by all nodes
            text = _common_text([error.rpartition(" desc = ")[2].removeprefix(_DAEMON) for error in errors])
            refusals[entry.index] = {"refused": text}
    return refusals


_DAEMON = "Error response from daemon: "


def _common_text(errors: Sequence[str]) -> str:
    """Return the longest run of words that all errors have, because an ID in them differs between seeds."""
    parts = errors[0].splitlines()[0].split(" ")[:40]
    runs = (" ".join(parts[start:stop]) for start in range(len(parts)) for stop in range(start + 1, len(parts) + 1))
    return max((text for text in runs if all(text in error for error in errors)), key=len, default=errors[0])


def _expectations(results: Sequence[Result], has_refusals: bool, broken: list[str]) -> Iterator[dict[str, Any]]:
    first = results[0]
    yield from _first_counts(results)
    yield from committed_values(results)
    for name, service in first.history.services.by_name.items():
        if not service.removed and all(name in result.history.services.by_name for result in results):
            short_name = first.scenario.stack.short_name(name)
            yield from ({"service": short_name, **keys} for keys in _of_service(name, results, has_refusals))
    every_service = [list(result.history.downtime.values()) for result in results]
    if has_refusals and all(_is_measured(downtimes) for downtimes in every_service):
        yield {"restored_within": _limit(max(d.longest for downtimes in every_service for d in downtimes))}
    leaders = {bool(result.history.nodes.leader.now) for result in results}
    if len(leaders) == 1:
        yield {"leader": "any" if leaders.pop() else "none"}
    for check in CHECK_NAMES:
        states = {str(v.state) for result in results for v in result.verdicts if v.name == check}
        if states == {"FAIL"} and check not in ("convergence", "timeline"):
            yield {"violates": check}
    if any(not v.passed for result in results for v in result.verdicts if v.name in ("convergence", "applications")):
        yield {"convergence": "waived", "services": broken}


def _first_counts(results: Sequence[Result]) -> Iterator[dict[str, Any]]:
    """Expect the replicas that the stack starts with, unless the count at the end shows whether the file has fewer."""
    stack, actions = results[0].scenario.stack, (a for result in results for a in result.history.entries.actions)
    commands = [action.at for action in actions if isinstance(action.event, StepSent) and action.at]
    until = min(commands or [result.history.end for result in results])
    timing = {"reached_within": f"{ceil(until / 1_000_000)}s", "after": "0s"}
    for spec in stack.services:
        services = [result.history.services.by_name.get(spec.name) for result in results]
        histories = [service for service in services if service and service.event and not service.is_job]
        if len(histories) < len(results):
            continue
        desired = min(_peak(service.desired, until) for service in histories)
        is_shown_at_end = all(s.running.now == desired and not (s.event and s.event.ends_alone) for s in histories)
        count = min(desired, *(_peak(service.running, until) for service in histories))
        if count and (commands or not is_shown_at_end):
            yield {"service": stack.short_name(spec.name), "running": f"{count}..", **timing}


def _peak(counts: StepFunction[int], until: Micros) -> int:
    return max((count for _, _, count in counts.spans(0, until)), default=0)


def _of_service(name: str, results: Sequence[Result], has_refusals: bool) -> Iterator[dict[str, Any]]:
    services = [result.history.services.by_name[name] for result in results]
    downtimes = [result.history.downtime[name] for result in results]
    ends_alone = services[0].event is not None and services[0].event.ends_alone
    if services[0].is_job:
        yield {"completed": _counts([service.completed.now for service in services])}
        return
    # After a refused command, a recovery time is UNKNOWN in a run without an outage.
    can_be_judged = not has_refusals or all(downtime.outages for downtime in downtimes)
    updates = {service.update.now for service in services}
    if all(d.recovered for d in downtimes) and can_be_judged and not ends_alone and updates.isdisjoint(_UNFINISHED):
        if longest := max(downtime.longest for downtime in downtimes):
            is_sometimes_spared = not all(downtime.outages for downtime in downtimes)  # such a seed is untested
            yield {"restored_within": _limit(longest), **({"nothing_happens": True} if is_sometimes_spared else {})}
    if not ends_alone:
        yield {"running": _counts([service.running.now for service in services])}
    if len(updates) == 1 and (state := updates.pop()) is not None and state not in _UNFINISHED:
        yield {"update": state.name.lower()}


def _is_measured(downtimes: Sequence[Downtime]) -> bool:
    """Return whether a run had an outage, and all services recovered."""
    return any(downtime.outages for downtime in downtimes) and all(downtime.recovered for downtime in downtimes)


def _limit(longest: Micros) -> str:
    return f"{ceil(longest * MARGIN / STEP) * STEP // 1_000_000}s"


def _counts(values: Sequence[int]) -> int | str:
    return values[0] if len(set(values)) == 1 else f"{min(values)}..{max(values)}"
