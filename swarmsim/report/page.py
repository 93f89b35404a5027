"""What `swarmsim run` prints (docs/running.md#what-run-prints): it reads like an incident report.

    lines(result, figure)     the page: question, timeline, verdicts, services that fell short, docker's tables, the end
    quiet_lines(result)       the verdicts that are not PASS, and the last lines
    print_run(result)         prints either; colour only on a terminal, where it repeats what a letter says

The timeline: `collect` and `levels` note what is worth a line (`notes`), `lines` decides what shares one, `wording`
finds the words, `columns` shows the nodes. Below it: `verdicts`, and `summary` (services that fell short, docker's
`tables`). All is read from the trace, by way of `swarmsim.history`.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from typing import Any, Protocol, TextIO

from ..api.objects import LINUX
from ..api.values import Micros
from ..checks.outcome import Judgement
from ..errors import printable
from ..history import History
from ..scenario.words import count_of
from ..trace.events import HostsReady, RunEnded, SteadyReached, SwarmReady
from .collect import broken, collect
from .columns import CUT, UNKNOWN, WIDTH, Grid, Line, wrap
from .lines import gather
from .memory_limits import overcommitted
from .outages import main_part
from .outcomes import outcome_lines
from .phrases import both, exact
from .requests import requests
from .summary import docker, services
from .unused import Unused
from .verdicts import STATE_WIDTH, verdicts
from .wording import mark, words_of

MAX_WARNINGS = 5


class Result(Protocol):
    """What is needed of `swarmsim.Result`."""

    scenario: Any
    seed: int
    ended_at: Micros
    took: float

    @property
    def history(self) -> History: ...

    @property
    def state(self) -> str: ...

    @property
    def verdicts(self) -> Sequence[Any]: ...

    @property
    def judgement(self) -> Judgement: ...

    @property
    def unused(self) -> Sequence[Unused]: ...

    @property
    def digest(self) -> str: ...

    @property
    def again(self) -> str: ...


def print_run(result: Result, *, quiet: bool = False, figure: str | None = None, file: TextIO | None = None) -> None:
    """Print the page of a run, or with `quiet` what is not PASS."""
    out = sys.stdout if file is None else file
    page = quiet_lines(result, figure) if quiet else lines(result, figure)
    texts = [Line(spell(printable(line.text), out), line.cells) for line in page]
    if out.isatty() and not os.environ.get("NO_COLOR"):
        _print_coloured(texts, out)
    else:
        out.writelines(line.text + "\n" for line in texts)


def lines(result: Result, figure: str | None = None) -> list[Line]:
    """The whole page."""
    history = result.history
    blocks = [
        *head_and_timeline(result, history),
        [*verdicts(result.verdicts, result.scenario.file), *outcome(result)],
        services(history, result.scenario.services),
        _memory_warning(result),
        _unused(result),
        requests(history),
        docker(history),
        _replay_lines(result),
        closing(result, figure),
    ]
    return _joined([block for block in blocks if block])


def _memory_warning(result: Result) -> list[Line]:
    found = overcommitted(result.scenario, result.history.trace)
    return [Line(line) for text in found for line in wrap(f"warning: {text}", WIDTH, then="  ")]


def _unused(result: Result) -> list[Line]:
    return [Line(line) for one in result.unused for line in wrap(one.warning, WIDTH, then="  ")]


def replay_notes(result: Result) -> list[str]:
    """How a replay has adjusted a session, and whether another release saved a file that does not pass."""
    stamp, changes = result.scenario.stamp, result.scenario.adjustments
    more = [f"{len(changes) - MAX_WARNINGS} more adjustments"] * (len(changes) > MAX_WARNINGS)
    notes = [f"the replay differs from the recording: {'; '.join([*changes[:MAX_WARNINGS], *more])}"] if changes else []
    if stamp is not None and result.state != "PASS":
        notes.append(stamp.release_note(result.digest))
    return [f"note: {note}" for note in notes if note]


def _replay_lines(result: Result) -> list[Line]:
    return [Line(line) for note in replay_notes(result) for line in wrap(note, WIDTH, then="  ")]


def story(result: Result) -> str:
    """The page down to the end of the run, without verdicts and tables: for notebooks, `swarmsim.story(result)`."""
    return "\n".join(line.text for line in _joined(head_and_timeline(result, result.history)))


def quiet_lines(result: Result, figure: str | None = None) -> list[Line]:
    bad = [v for v in result.verdicts if not v.passed]
    unusual = outcome(result) if result.judgement.findings or result.judgement.disabled else []
    return [
        *verdicts(bad, result.scenario.file),
        *unusual,
        *_unused(result),
        *_replay_lines(result),
        *closing(result, figure),
    ]


def outcome(result: Result) -> list[Line]:
    texts = outcome_lines(result.judgement, result.verdicts)
    indents = ((text.lstrip(), " " * (len(text) - len(text.lstrip()))) for text in texts)
    return [Line(line) for text, indent in indents for line in wrap(text, WIDTH, indent, indent + "    ")]


def _joined(blocks: list[list[Line]]) -> list[Line]:
    """The blocks, a blank line between them; what is untouched stands close to the last lines."""
    out: list[Line] = []
    for block in blocks:
        out += [Line(""), *block] if out else block
    return out


# ---- the head ---------------------------------------------------------------------------------------------


def header(result: Result) -> list[Line]:
    scenario = result.scenario
    question = wrap(scenario.question[:1].upper() + scenario.question[1:], WIDTH)
    rules = [line for text in rules_off(result) for line in wrap(text, WIDTH, then="  ")]
    shown = scenario.warnings[:MAX_WARNINGS]
    warned = [line for text in shown for line in wrap(f"warning: {text}", WIDTH, then="  ")]
    if len(scenario.warnings) > len(shown):
        warned.append(f"warning: {len(scenario.warnings) - len(shown)} more; `swarmsim validate` lists them all")
    said = [
        *question,
        *wrap(" · ".join(facts(result)), WIDTH),
        *assumptions(scenario),
        *images_said(scenario),
        *rules,
        *warned,
    ]
    return [Line(text) for text in said]


def assumptions(scenario: Any) -> list[str]:
    """What nodes a stack file was given, as options to copy and change."""
    if not scenario.assumed:
        return []
    out = ["assuming nodes that satisfy the stack's constraints; edit these options or use --nodes FILE:"]
    for option in scenario.assumed:
        if len(out) > 1 and len(out[-1]) + 1 + len(option) <= WIDTH:
            out[-1] += f" {option}"
        else:
            out.append(f"  {option}")
    return out


def images_said(scenario: Any) -> list[str]:
    """What is assumed of images, and how to say otherwise.

    Of a stack that somebody brings that they exist: a tag that is misspelt looks like a good one here. And where nodes
    are not of the platform that every image is made for, that these are made for theirs, too.
    """
    exist = scenario.stack.name and not scenario.cluster.images
    out = ["all images are assumed to exist; use --missing IMAGE for one that does not"] if exist else []
    platforms = dict.fromkeys(host.platform for host in scenario.hosts if host.platform != LINUX)
    other = list(map(str, platforms))
    images = dict.fromkeys(spec.task.container.image for spec in scenario.services.values())
    unsaid = [image for image in images if image not in scenario.cluster.images]
    if other and unsaid:
        text = f"images are assumed to support {both(other)} as well; if one does not, write for example"
        words = f'cluster: {{images: {{"{unsaid[0]}": linux/amd64}}}}'
        words += " in the file that you pass to --nodes" if scenario.stack.name else ""
        out += wrap(f"{text} {words}", WIDTH, then="  ")
    return out


def facts(result: Result) -> list[str]:
    """The run in one line: what it is called, its seed, how long it was, and its cluster."""
    scenario = result.scenario
    named = [scenario.name, f"seed {result.seed}", simulated(result.ended_at), _nodes_said(scenario)]
    return [*named, *_services_said(result)]


def remarks(result: Result) -> list[str]:
    """What an HTML report must say next to its verdicts: how the swarm was changed, and why it did not recover."""
    judgement = result.judgement
    is_plain = not (judgement.findings or judgement.disabled)
    reasons = () if is_plain else map(str.strip, outcome_lines(judgement, result.verdicts))
    return [*rules_off(result), *reasons, *replay_notes(result)]


def rules_off(result: Result) -> list[str]:
    """In what the swarm differs from SwarmKit: components of the user's; what each rule that is off protects, and
    where to read of it, and what the author of the file says will happen.
    """
    from ..ablation import RULES
    from ..components.named import described

    scenario = result.scenario
    said = [f"with {described(kind)}" for kind in scenario.components]
    said += [f"without {name}: {RULES[name].said}" for name in scenario.without]
    said += [f"with {name}, which the file disables: {RULES[name].said}" for name in scenario.restored]
    if scenario.without and scenario.expectation and not scenario.restored:
        said.append(f"expected: {scenario.expectation}")
    return said


def _nodes_said(scenario: Any) -> str:
    managers, workers = len(scenario.managers), len(scenario.workers)
    if scenario.cluster.only:
        return f"Raft-only cluster, {count_of(managers, 'server')}"
    return f"{count_of(managers, 'manager')}, {count_of(workers, 'worker')}"


def _services_said(result: Result) -> list[str]:
    from ..workload.create import describe

    specs = result.scenario.services
    if not specs:
        return []
    said = [f"{name} {_size(describe(spec))}" for name, spec in specs.items()]
    return [", ".join(said) if len(said) <= 4 else f"{len(said)} services"]


def _size(described: str) -> str:
    """`×12`, `global`, `job of 5`."""
    size = described.split(" × ", maxsplit=1)[0]
    return f"×{size}" if size.isdigit() else size


def simulated(us: int) -> str:
    """`60 s`, `47.6 s`, `1 h 30 min`: how long the run was."""
    return f"{us / 1e6:.1f}".removesuffix(".0") + " s" if us < 600_000_000 else exact(us - us % 1_000_000)


def legend(grid: Grid) -> list[Line]:
    alone = grid.history.only_raft
    said = ["number: term" if alone else "number: running containers"]
    said += ["L leader  F follower  C candidate", "× off", *([] if alone else ["D marked DOWN"])]
    said += ["? UNKNOWN"] * (UNKNOWN in grid.marks) + [f"{CUT} network fault"] * (CUT in grid.marks)
    out = [said[0]]
    for word in said[1:]:
        if len(out[-1]) + 3 + len(word) <= WIDTH:
            out[-1] += f" · {word}"
        else:
            out.append(word)
    return [Line(text) for text in out]


# ---- the timeline -----------------------------------------------------------------------------------------


def head_and_timeline(result: Result, history: History) -> list[list[Line]]:
    """The legend stands with the head, and is known when the rows are."""
    if history.ready is None:
        return [header(result)]
    grid = Grid(history, result.scenario)
    rows: list[Line] = []
    wrong = [one for verdict in result.verdicts for one in verdict.broken]
    for group in gather([*collect(history), *broken(wrong)]):
        seen = min(group.last, group.at + 100_000)
        full = group.kind in (SwarmReady, HostsReady, SteadyReached, RunEnded)
        rows += grid.row(group.at, seen, mark(group), words_of(group, history), full)
    return [[*header(result), *legend(grid)], [grid.head(), *rows]]


# ---- the last lines ------------------------------------------------------------------------------------------


def closing(result: Result, figure: str | None) -> list[Line]:
    passed = sum(v.passed for v in result.verdicts)
    facts = [
        f"{passed} of {count_of(len(result.verdicts), 'check')}",
        *worst_said(result.history),
        f"{simulated(result.ended_at)} in {result.took:.2f} s",
        f"digest {result.digest[:12]}",
        *([f"figure {figure}"] if figure else []),
    ]
    out = [f"{result.state:<{STATE_WIDTH}}{facts[0]}"]
    for fact in facts[1:]:
        if len(out[-1]) + 3 + len(fact) <= WIDTH:
            out[-1] += f"   {fact}"
        else:
            out.append(" " * STATE_WIDTH + fact)
    file, overrides, _ = result.scenario.origin
    return [Line(text) for text in [*out, f"again: {result.again}", *overrides.input_note(file)]]


def worst_said(history: History) -> list[str]:
    """`worst: web 0/1 for 1 d, mostly restart delay`: what a verdict alone would hide."""
    found = history.worst_outage
    if found is None:
        return []
    name, outage = found
    until = "" if outage.is_over else " until the end"
    why = main_part(history, outage)
    text = f"worst: {name} {outage.lowest}/{outage.wanted} for {simulated(outage.length)}{until}"
    return [f"{text}, mostly {why}" if why else text]


# ---- letters and colours ------------------------------------------------------------------------------------

#: One letter for one, that columns stay in line; only the arrows, which appear in sentences, get more.
_PLAIN = str.maketrans({"│": "|", "┊": ":", "×": "x", "✗": "X", "·": "-", "…": "~", "→": "->", "↔": "<->"})


def spell(text: str, out: TextIO) -> str:
    """The text in letters that `out` can write."""
    encoding = getattr(out, "encoding", None) or "utf-8"
    try:
        text.encode(encoding)
    except (UnicodeEncodeError, LookupError):
        return text.translate(_PLAIN).encode("ascii", "replace").decode("ascii")
    return text


_STATES = {"PASS": "green", "FAIL": "bold red", "UNKNOWN": "yellow"}


def _print_coloured(page: Sequence[Line], out: TextIO) -> None:
    from rich.console import Console

    console = Console(file=out, highlight=False, soft_wrap=True)
    for line in page:
        console.print(_painted(line), markup=False)


def _painted(line: Line) -> Any:
    """Colours for what stands there anyway: verdicts, outages, leaders, who acts."""
    from rich.text import Text

    text = Text(line.text)
    state = line.text.split(" ", 1)[0]
    if state in _STATES:
        text.stylize(_STATES[state], 0, len(state))
    if line.cells:
        _paint_row(text, line)
    return text


def _paint_row(text: Any, line: Line) -> None:
    for i, letter in enumerate(line.text[: line.cells]):
        style = {"│": "dim", "┊": "yellow", "×": "bold red", "D": "red", "?": "yellow", "L": "green"}.get(letter)
        if style:
            text.stylize(style, i, i + 1)
    style = {">": "cyan", "!": "bold red", "✗": "bold red"}.get(line.text[line.cells : line.cells + 1], "")
    if style:
        text.stylize(style, line.cells, line.cells + 1)
