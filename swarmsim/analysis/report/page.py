"""Assembles and prints the report of `swarmsim run` (docs/running.md#what-run-prints).

The report reads like an incident report: a header, the timeline, the verdicts, the under-replicated services, Docker's
tables and a footer. All facts come from the trace, through `swarmsim.analysis.history`. Color is used only on a
terminal, and never shows anything that the text does not. Sections that `--quiet` omits are imported on demand.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any, TextIO

from swarmsim.api.objects import LINUX
from swarmsim.scenario.compose.origin import has_measured_times
from swarmsim.terminal import Line, print_lines
from swarmsim.text import align_table, capitalize_first, count_of, join_and, wrap
from swarmsim.trace.events import HostsReady, RunEnded, SteadyReached, SwarmReady
from ..checks.result import RunResult
from ..history import History
from ..history.constraints import explain_unplaced_services
from ..history.downtime import time_at_lowest
from ..history.missing import main_phase
from .columns import DOTTED_LINE, UNKNOWN, WIDTH, NodeGrid, fill_lines, wrap_each
from .end_states import describe_finished
from .outcomes import outcome_lines
from .phrases import format_exact
from .requests import describe_lost_requests, request_lines
from .stopped_managers import describe_full_disk_risk, stopped_managers
from .unreachable import describe_unreachable, time_unreachable, unreachable_services
from .verdicts import STATE_WIDTH, verdict_lines

if TYPE_CHECKING:
    from .lost_data import MissingData

MAX_WARNINGS = 5
MAX_LISTED_TIMES = 12


def print_run(result: RunResult, *, quiet: bool = False, figure: str | None = None, file: TextIO | None = None) -> None:
    """Print the report of a run. With `quiet`, print only the problems and the footer."""
    out = sys.stdout if file is None else file
    page = quiet_lines(result, figure) if quiet else full_lines(result, figure)
    print_lines(page, out)


def full_lines(result: RunResult, figure: str | None = None) -> list[Line]:
    from .lost_data import find_missing_data
    from .memory_limits import overcommitted
    from .summary import docker_lines, service_lines

    history = result.history
    missing_data = find_missing_data(result)
    sections = [
        *_header_and_timeline(result, missing_data),
        [*verdict_lines(result.verdicts, result.scenario.file), *_outcome_section(result)],
        service_lines(history, result.scenario.services, missing_data),
        _wrapped(f"warning: {text}" for text in overcommitted(result.scenario, history.trace)),
        _wrapped(describe_full_disk_risk(history)),
        _unused_warnings(result),
        request_lines(history),
        docker_lines(history),
        _wrapped(replay_notes(result)),
        footer_lines(result, figure),
    ]
    return _join_sections([section for section in sections if section])


def _wrapped(texts: Iterable[str]) -> list[Line]:
    return [Line(line) for line in wrap_each(texts)]


def _unused_warnings(result: RunResult) -> list[Line]:
    in_verdicts = {text for verdict in result.verdicts for text in (verdict.seen, *verdict.details)}  # with --strict
    return _wrapped(unused.warning for unused in result.unused if unused.text not in in_verdicts)


def replay_notes(result: RunResult) -> list[str]:
    """Return notes on how a replay adjusted a saved session.

    If the run did not pass and another version of swarmsim saved the session, a further note says so.
    """
    stamp, changes = result.scenario.stamp, result.scenario.adjustments
    shown = list(changes[:MAX_WARNINGS])
    if len(changes) > MAX_WARNINGS:
        shown.append(f"{len(changes) - MAX_WARNINGS} more adjustments")
    notes = [f"the replay differs from the recording: {'; '.join(shown)}"] if changes else []
    if stamp is not None and result.state != "PASS":
        notes.append(stamp.release_note(result.digest))
    return [f"note: {note}" for note in notes if note]


def story(result: RunResult) -> str:
    """Return the header and the timeline of a run, without verdicts and tables. Meant for notebooks."""
    from .lost_data import find_missing_data

    return "\n".join(line.text for line in _join_sections(_header_and_timeline(result, find_missing_data(result))))


def quiet_lines(result: RunResult, figure: str | None = None) -> list[Line]:
    not_passed = [v for v in result.verdicts if not v.passed or v.caveat]
    reasons = _outcome_section(result) if result.judgement.findings or result.judgement.disabled else []
    notes = [*_unused_warnings(result), *_wrapped([*describe_full_disk_risk(result.history), *replay_notes(result)])]
    now = _wrapped([result.scenario.describe_now()])
    return [*now, *verdict_lines(not_passed, result.scenario.file), *reasons, *notes, *footer_lines(result, figure)]


def _outcome_section(result: RunResult) -> list[Line]:
    lines = []
    for text in outcome_lines(result.judgement, result.verdicts):
        indent = " " * (len(text) - len(text.lstrip()))
        lines += wrap(text.lstrip(), WIDTH, indent, indent + "    ")
    return [Line(line) for line in [*lines, *wrap_each(_lasting_causes(result.history), "    ")]]


def _lasting_causes(history: History) -> list[str]:
    """Name the managers that an error has stopped, and the constraints that leave services without a node."""
    managers = [manager.text for manager in stopped_managers(history)]
    return [*managers[:MAX_WARNINGS], *list(explain_unplaced_services(history).values())[:MAX_WARNINGS]]


def _join_sections(sections: list[list[Line]]) -> list[Line]:
    """Join the sections with a blank line between them."""
    out: list[Line] = []
    for section in sections:
        out += [Line(""), *section] if out else section
    return out


# ---- header -----------------------------------------------------------------------------------------------


def header_lines(result: RunResult) -> list[Line]:
    scenario = result.scenario
    texts = wrap_each([scenario.describe_now()]) + wrap(capitalize_first(scenario.question), WIDTH)
    texts += wrap(" · ".join(facts(result)), WIDTH)
    texts += node_assumptions(scenario) + _image_assumptions(scenario) + _measured_times(scenario)
    texts += wrap_each(describe_modifications(result))
    texts += wrap_each(f"warning: {text}" for text in scenario.warnings[:MAX_WARNINGS])
    if len(scenario.warnings) > MAX_WARNINGS:
        texts.append(f"warning: {len(scenario.warnings) - MAX_WARNINGS} more; `swarmsim validate` lists them all")
    return [Line(text) for text in texts]


def node_assumptions(scenario: Any) -> list[str]:
    """Describe the nodes that were assumed for a stack file, as options that the user can copy and edit."""
    if not scenario.assumed:
        return []
    heading = "assuming nodes that satisfy the stack's constraints; edit these options or use --nodes FILE:"
    first_option, *other_options = scenario.assumed
    return [heading, *fill_lines([f"  {first_option}", *other_options], " ", indent="  ")]


def _measured_times(scenario: Any) -> list[str]:
    """Say where the containers' times come from, if some were measured on a real swarm."""
    if not has_measured_times(scenario.stack):
        return []
    from swarmsim.scenario.workload.times import times_by_service

    rows = [[name, *times.describe()] for name, times in times_by_service(scenario).items()]
    others = [f"  and {len(rows) - MAX_LISTED_TIMES} more"] if len(rows) > MAX_LISTED_TIMES else []
    return ["container times:", *(f"  {line}" for line in align_table(rows[:MAX_LISTED_TIMES])), *others]


def _image_assumptions(scenario: Any) -> list[str]:
    """State the assumptions about images, and how to override them.

    The images of a user's stack are assumed to exist, so a misspelled tag goes unnoticed. If some nodes are not
    linux/amd64, the images are also assumed to support the platforms of those nodes.
    """
    assumed_to_exist = scenario.stack.name and not scenario.cluster.images
    out = ["all images are assumed to exist; use --missing IMAGE for one that does not"] if assumed_to_exist else []
    platforms = dict.fromkeys(host.platform for host in scenario.hosts if host.platform != LINUX)
    platform_names = list(map(str, platforms))
    images = dict.fromkeys(spec.task.container.image for spec in scenario.services.values())
    undeclared = [image for image in images if image not in scenario.cluster.images]
    if platform_names and undeclared:
        text = f"images are assumed to support {join_and(platform_names)} as well; if one does not, write for example"
        example = f'cluster: {{images: {{"{undeclared[0]}": linux/amd64}}}}'
        example += " in the file that you pass to --nodes" if scenario.stack.name else ""
        out += wrap(f"{text} {example}", WIDTH, then="  ")
    return out


def facts(result: RunResult) -> list[str]:
    """Return the parts of the run's one-line summary: name, seed, duration, nodes and services."""
    scenario = result.scenario
    parts = [scenario.name, f"seed {result.seed}", format_run_time(result.ended_at), _describe_nodes(scenario)]
    return [*parts, *_describe_services(result)]


def remarks(result: RunResult) -> list[str]:
    """Return the remarks for an HTML report: how the swarm was modified, why it did not recover, and hidden outages."""
    from .failing_nodes import describe_failing_nodes
    from .hidden_outages import describe_hidden_outages
    from .old_addresses import explain_old_addresses

    judgement = result.judgement
    is_plain = not (judgement.findings or judgement.disabled)
    reasons = () if is_plain else map(str.strip, outcome_lines(judgement, result.verdicts))
    unreachable = list(describe_unreachable(result.history).values())[:3]
    causes = [*_lasting_causes(result.history), *unreachable, *describe_hidden_outages(result.history)]
    causes += describe_failing_nodes(result.history) + explain_old_addresses(result.history, result.history.end)
    now = filter(None, [result.scenario.describe_now()])
    return [*now, *describe_modifications(result), *reasons, *causes, *replay_notes(result)]


def describe_modifications(result: RunResult) -> list[str]:
    """Describe how the simulated swarm differs from SwarmKit.

    Lists the user's components, the purpose of each disabled rule, and the effect that the scenario's author expects.
    """
    from swarmsim.components.loader import describe_component
    from swarmsim.swarm.ablation import RULES

    scenario = result.scenario
    texts = [f"with {describe_component(kind)}" for kind in scenario.components]
    texts += [f"without {name}: {RULES[name].description}" for name in scenario.without]
    texts += [f"with {name}, which the file disables: {RULES[name].description}" for name in scenario.restored]
    if scenario.without and scenario.expectation and not scenario.restored:
        texts.append(f"expected: {scenario.expectation}")
    return texts


def _describe_nodes(scenario: Any) -> str:
    managers, workers = len(scenario.managers), len(scenario.workers)
    if scenario.cluster.only:
        return f"Raft-only cluster, {count_of(managers, 'server')}"
    return f"{count_of(managers, 'manager')}, {count_of(workers, 'worker')}"


def _describe_services(result: RunResult) -> list[str]:
    from swarmsim.scenario.steps.create import describe

    specs = result.scenario.services
    if not specs:
        return []
    texts = [f"{name} {_service_size(describe(spec))}" for name, spec in specs.items()]
    return [", ".join(texts) if len(texts) <= 4 else f"{len(texts)} services"]


def _service_size(description: str) -> str:
    """Shorten a service's description to its size: `×12`, `global` or `job of 5`."""
    size = description.split(" × ", maxsplit=1)[0]
    return f"×{size}" if size.isdigit() else size


def format_run_time(us: int) -> str:
    """Format a simulated duration: `60 s`, `47.6 s` or `1 h 30 min`."""
    if us < 600_000_000:
        return f"{us / 1e6:.1f}".removesuffix(".0") + " s"
    return format_exact(us - us % 1_000_000)  # from ten minutes up, in whole seconds


def legend(grid: NodeGrid) -> list[Line]:
    raft_only = grid.history.is_raft_only
    items = ["number: term" if raft_only else "number: running containers"]
    items += ["L leader  F follower  C candidate", "× off", *([] if raft_only else ["D marked DOWN"])]
    items += ["? UNKNOWN"] if UNKNOWN in grid.used_marks else []
    items += [f"{DOTTED_LINE} network fault"] if DOTTED_LINE in grid.used_marks else []
    return [Line(text) for text in fill_lines(items, " · ")]


# ---- timeline ---------------------------------------------------------------------------------------------


def _header_and_timeline(result: RunResult, missing_data: Sequence[MissingData]) -> list[list[Line]]:
    """Return the header and the timeline. They are built together because the legend depends on the rows."""
    from .timeline.collect import collect_notes, violation_notes
    from .timeline.lines import group_notes
    from .timeline.wording import format_group, group_mark

    history = result.history
    if history.ready is None:
        return [header_lines(result)]
    grid = NodeGrid(history, result.scenario)
    rows: list[Line] = []
    violations = [violation for verdict in result.verdicts for violation in verdict.broken]
    for group in group_notes([*collect_notes(history, missing_data), *violation_notes(violations)]):
        # The row shows the nodes' state after the group's last note, but at most 100 ms after its first.
        state_at = min(group.last_at, group.at + 100_000)
        all_cells = group.kind in (SwarmReady, HostsReady, SteadyReached, RunEnded)
        rows += grid.row(group.at, state_at, group_mark(group), format_group(group, history), all_cells)
    return [[*header_lines(result), *legend(grid)], [grid.heading_line(), *rows]]


# ---- footer -----------------------------------------------------------------------------------------------


def footer_lines(result: RunResult, figure: str | None) -> list[Line]:
    count = sum(verdict.state == result.state for verdict in result.verdicts)
    ending = {"PASS": "", "FAIL": " failed", "UNKNOWN": " undecided"}[result.state]
    facts = [
        f"{result.state:<{STATE_WIDTH}}{count} of {count_of(len(result.verdicts), 'check')}{ending}",
        *describe_harm(result.history),
        f"{format_run_time(result.ended_at)} in {result.took:.2f} s",
        f"digest {result.digest[:12]}",
        *([f"figure {figure}"] if figure else []),
    ]
    texts = fill_lines(facts, "   ", indent=" " * STATE_WIDTH)
    file, overrides, _ = result.scenario.origin
    return [Line(text) for text in [*texts, f"again: {result.again}", *overrides.input_note(file)]]


def describe_harm(history: History) -> list[str]:
    """Describe the lost requests and the worst outage, for a run's one-line summary."""
    unreachable = [f"{name} {time_unreachable(history, name)}" for name in unreachable_services(history)[:1]]
    partly = [f"{name} partly unreachable" for name in list(describe_unreachable(history))[:1]]
    finished = {name: describe_finished(history, name) for name in history.services.by_name}
    ending = [f"{name}: {text} at the end" for name, text in finished.items() if text][:1]
    return [*describe_lost_requests(history), *describe_worst_outage(history), *(unreachable or partly), *ending]


def describe_worst_outage(history: History) -> list[str]:
    """Describe the worst outage, which a PASS would hide: `worst: web 0/1 for 1 d, mostly restart delay`."""
    worst = history.worst_outage
    if worst is None:
        return []
    name, outage = worst
    until = "" if outage.is_over else " until the end"
    phase = main_phase(history, name, outage)
    time = format_run_time(outage.length)
    if (at_lowest := time_at_lowest(history, name, outage)) < outage.length:
        time = f"{format_run_time(at_lowest)} in an outage of {time}"
    text = f"worst: {name} {outage.lowest}/{outage.desired} for {time}{until}"
    return [f"{text}, mostly {phase.name}" if phase else text]
