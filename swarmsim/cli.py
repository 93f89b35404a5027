"""The command line; `swarmsim --help` lists its commands.

Everything heavy is imported by the command that needs it, so `swarmsim --help` is quick. Exit codes
(docs/running.md#exit-codes): 0 PASS, 1 FAIL or UNKNOWN, 2 the user's mistake, 3 a bug in swarmsim, 4 two runs of one
seed differed, 130 Ctrl-C, 141 the output was not read to its end.
"""

from __future__ import annotations

import atexit
import copy
import errno
import gc
import os
import shlex
import sys
from collections.abc import Callable, Sequence
from enum import StrEnum
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from .commands import stack_options as options
from .commands.added import Added, Component, Request, Without, using
from .commands.explore import explore
from .commands.output import file_name, room_for, say, write
from .commands.progress import run_progress
from .commands.seeds import MAX_SEED, Seed
from .commands.stack_options import StackOptions
from .commands.survive import survive
from .commands.test import test
from .commands.times import parse_time
from .commands.where import Jobs
from .errors import SwarmsimError

if TYPE_CHECKING:
    from .runner.run import Result
    from .scenario.loader import Scenario

MISTAKE, BUG, INTERRUPTED, UNREAD = 2, 3, 130, 141

app = typer.Typer(
    name="swarmsim",
    help="A deterministic simulator of Docker Swarm's control plane.",
    no_args_is_help=True,
    add_completion=False,
    pretty_exceptions_enable=False,
    rich_markup_mode=None,
    context_settings={"help_option_names": ["-h", "--help"]},
)


def _version(wanted: bool) -> None:
    if wanted:
        from . import __version__

        print(f"swarmsim {__version__}, Python {sys.version.split()[0]}")
        raise typer.Exit


@app.callback()
def every(
    version: Annotated[
        bool, typer.Option("--version", callback=_version, is_eager=True, help="Show the version.")
    ] = False,
) -> None:
    """A deterministic simulator of Docker Swarm's control plane."""


class What(StrEnum):
    """What `swarmsim list` can show."""

    faults = "faults"
    steps = "steps"
    checks = "checks"
    rules = "rules"
    figures = "figures"
    scenarios = "scenarios"
    events = "events"
    experiments = "experiments"


# ---- run -------------------------------------------------------------------------------------------------


@app.command(short_help="Run a scenario or a stack file.")
def run(
    file: Annotated[str, typer.Argument(metavar="FILE", help="A scenario or a stack file.")],
    seed: Seed = None,
    out: Annotated[str, typer.Option(metavar="DIR", help="Folder for the figure; '' for none.")] = "out",
    record: Annotated[
        str | None, typer.Option(metavar="FILE", help="Write the store's changes, as in recordings of a real cluster.")
    ] = None,
    trace: Annotated[str | None, typer.Option(metavar="FILE", help="Write every event as a JSON line.")] = None,
    html: Annotated[
        str | None, typer.Option(metavar="FILE", help="Write the run as a page to click through in a browser.")
    ] = None,
    quiet: Annotated[
        bool, typer.Option("--quiet", "-q", help="Print only verdicts that are not PASS, and the last lines.")
    ] = False,
    crash: Annotated[
        list[str] | None, typer.Option(metavar="NODES@AT[+FOR]", help="Add a crash, such as w1@10s+30s.")
    ] = None,
    request: Request = None,
    missing: Annotated[
        list[str] | None, typer.Option(metavar="IMAGE", help="An image that no registry has; all others exist.")
    ] = None,
    managers: options.Managers = None,
    workers: options.Workers = None,
    label: options.Labels = None,
    node: options.Node = None,
    nodes: options.Nodes = None,
    env: options.Env = None,
    env_file: options.EnvFile = None,
    stand_in: options.StandIn = False,
    over: options.Over = None,
    stack: options.Stack = "",
    deploy: Annotated[
        list[str] | None, typer.Option(metavar="FILE@AT", help="Redeploy the stack, such as shop.v2.yml@30s.")
    ] = None,
    prune: Annotated[
        bool, typer.Option("--prune", help="On redeploy, remove services that are no longer in the file.")
    ] = False,
    failure: Annotated[
        str | None, typer.Option(metavar="NAME", help="Do to a stack what `survive` does, such as gone:w1.")
    ] = None,
    without: Without = None,
    with_: Annotated[
        list[str] | None,
        typer.Option("--with", metavar="RULE", help="Re-enable a rule that the file disables."),
    ] = None,
    with_component: Component = None,
    why: Annotated[
        list[str] | None,
        typer.Option(metavar="WHAT", help="First explain a task's placement (web.3, or an id), or a node's state."),
    ] = None,
) -> int:
    """Run a scenario or a stack file, and report what happened."""
    given = StackOptions.of(
        managers=managers, workers=workers, label=label, node=node, nodes=nodes, env=env, env_file=env_file,
        stand_in=stand_in, over=over, stack=stack, deploy=deploy, prune=prune,
    )  # fmt: skip
    more = Added(crash or [], request or [], missing or [])
    scenario = using(_load(file, more, given, failure, without or [], with_ or []), with_component)
    out = "" if quiet and out == "out" else out
    room_for(trace, record, html, f"{out}/{file_name(scenario.name)}.svg" if out else None)
    from .runner.run import run as run_scenario

    with run_progress(scenario.duration) as hear:
        result = run_scenario(scenario, seed, hear=hear)
    if trace is not None:
        write(trace, (line + "\n" for line in result.trace.lines()))
    if record is not None:
        from .report import recording

        write(record, (line + "\n" for line in recording.lines(result.trace, scenario.name)))
    if html is not None:
        write(html, [result.html()])
    _say_why(result, why or [])
    _report(result, out, quiet)
    return result.exit_code


def _say_why(result: Result, subjects: list[str]) -> None:
    from .report.causes import causes
    from .report.why import full_name, why

    names = {life.last.name: None for life in result.history.tasks.by_id.values()}
    for given in subjects:
        if given in result.history.nodes.by_name:
            say("\n".join((*causes(result.history, result.verdicts, given), "")))
            continue
        task = full_name(result.history, result.scenario.stack.name, given)
        if task not in names and not any(id.startswith(task) for id in result.history.tasks.by_id):
            from .scenario.words import did_you_mean, listed

            close = did_you_mean(task, names)
            instead = (
                f"did you mean `{close}`?" if close else f"there are {listed(list(names))}" if names else "none ran"
            )
            raise SwarmsimError(f"--why: there is no task `{given}` in this run; {instead}")
        say(f"{why(result.trace, task)}\n")


def _load(file: str, more: Added, given: StackOptions, failure: str | None, off: list[str], on: list[str]) -> Scenario:
    """The scenario with what the options add. `options` keeps them for the command that repeats the run."""
    from .scenario.loader import is_stack, load
    from .scenario.shipped import found

    called, file = file, found(file)
    extra, again = more.entries(), more.options()
    if is_stack(file):
        scenario = given.load(file, extra)
        again += given.again()
        if failure is not None:
            from .explore.failures import chosen

            scenario = scenario.then([entry for one in chosen(scenario, [failure]) for entry in one.entries])
            again.append(f"--failure {shlex.quote(failure)}")
    elif failure is not None:
        raise SwarmsimError("--failure is for stack files; in a scenario write `timeline`")
    else:
        given.check_unused()
        scenario = load(file, more=extra)
        scenario.called = called
    scenario.switch(off, on)
    scenario.miss(more.missing)
    again += [f"--without {rule}" for rule in off] + [f"--with {rule}" for rule in on]
    scenario.options = " ".join(again)
    return scenario


def _report(result: Result, out: str, quiet: bool) -> None:
    """Drawing takes longer than the run: whoever waits for the verdicts has them before it."""
    from .report import page as report

    figure = str(Path(out) / f"{file_name(result.scenario.name)}-{result.seed}.svg") if out else None
    try:
        report.print_run(result, quiet=quiet, figure=figure)
        sys.stdout.flush()
    finally:  # also where nobody reads the output to its end
        if figure:
            _draw(result, figure)


def _draw(result: Result, path: str) -> None:
    from matplotlib import artist

    # For the help of each of its classes matplotlib lists all properties: half the time of its import.
    listed, artist.kwdoc = artist.kwdoc, lambda artist: ""
    try:
        from . import plots
    finally:
        artist.kwdoc = listed
    try:
        plots.save_run_figure(result, path)
    except OSError as error:
        raise SwarmsimError(f"{path}: cannot be written: {error.strerror}") from None


app.command(short_help="Try the failures that matter on a stack file.")(survive)
app.command(short_help="Search for situations that a swarm does not recover from.")(explore)
app.command()(test)


# ---- replay ----------------------------------------------------------------------------------------------


@app.command(short_help="Write the page of a saved trace.")
def replay(
    file: Annotated[str, typer.Argument(metavar="TRACE", help="A trace that `swarmsim run --trace` has written.")],
    html: Annotated[
        str | None, typer.Option(metavar="FILE", help="Where to write the page; default: TRACE.html beside it.")
    ] = None,
) -> int:
    """Write the page of a saved trace, to click through in a browser."""
    from .trace.reader import read_trace
    from .web import page_of_trace

    out = html or f"{file.removesuffix('.jsonl')}.html"
    room_for(out)
    if Path(out).resolve() == Path(file).resolve():
        raise SwarmsimError(f"{out}: is the trace itself; write --html and another name")
    try:
        with open(file, encoding="utf-8") as lines:
            trace = read_trace(lines, file)
    except (OSError, UnicodeDecodeError) as error:
        why = error.strerror if isinstance(error, OSError) else "it is no text"
        raise SwarmsimError(f"{file}: cannot be read: {why}") from None
    write(out, [page_of_trace(trace, Path(file).name)])
    print(f"{out} written: open it in a browser")
    return 0


# ---- why -------------------------------------------------------------------------------------------------


@app.command(short_help="Say why something is as it is.")
def why(
    file: Annotated[str, typer.Argument(metavar="FILE", help="A scenario or a stack file.")],
    subject: Annotated[str, typer.Argument(metavar="WHAT", help="A task, node, service or check, or leader.")],
    at: Annotated[str | None, typer.Option(metavar="DURATION", help="At this moment; default: the end.")] = None,
    seed: Seed = None,
) -> None:
    """Say why a task, a node, a service, the leader or a check is as it is: the chain of causes, the latest first."""
    from .report.causes import causes
    from .report.why import full_name
    from .runner.run import run as simulate

    moment = parse_time("--at", at)
    result = simulate(StackOptions().read(file), seed)
    subject = full_name(result.history, result.scenario.stack.name, subject)
    say("\n".join(causes(result.history, result.verdicts, subject, moment)))


# ---- play ------------------------------------------------------------------------------------------------


@app.command(short_help="Break a swarm by hand, in a browser.")
def play(
    file: Annotated[str | None, typer.Argument(metavar="[FILE]", help="A scenario or a stack file.")] = None,
    seed: Seed = None,
    port: Annotated[int, typer.Option(min=0, max=65_535, help="Port on this machine; 0: any that is free.")] = 0,
    browser: Annotated[bool, typer.Option(help="Open the page in your browser.")] = True,
) -> None:
    """Break a swarm by hand: crash, cut, drain, scale, go back, and save it as a scenario. Ctrl-C ends it."""
    import webbrowser

    try:
        from .play.server import serve
    except ModuleNotFoundError as error:
        raise SwarmsimError(f"`swarmsim play` needs {error.name}; run pip install 'swarmsim-docker[play]'") from None
    from .play.session import EXAMPLE, Session
    from .scenario.loader import Scenario

    def told(address: str) -> None:
        print(f"Ctrl-C ends the swarm at {address}", flush=True)
        if browser:
            webbrowser.open(address)

    scenario = StackOptions().read(file) if file is not None else Scenario.of_words(EXAMPLE, "played.yaml")
    serve(Session(scenario, seed), port, told)


# ---- shrink ----------------------------------------------------------------------------------------------


#: Where scenarios are kept that once failed.
REGRESSIONS = "scenarios/regressions"


@app.command(short_help="Minimize a failing scenario.")
def shrink(
    file: Annotated[str, typer.Argument(metavar="FILE", help="A failing scenario.")],
    seed: Annotated[
        int | None, typer.Option(min=0, max=MAX_SEED, help="A seed with which it fails; default: the file's.")
    ] = None,
    out: Annotated[
        str | None, typer.Option(metavar="FILE", help="Where to write the result; default: NAME.small.yaml beside it.")
    ] = None,
    save: Annotated[bool, typer.Option("--save", help=f"Write it into {REGRESSIONS}, to keep it for CI.")] = False,
) -> int:
    """Minimize a failing scenario: remove what its failure does not need. Never overwrites a file."""
    from .explore.shrink import as_file, left
    from .explore.shrink import shrink as smaller
    from .scenario.loader import load

    scenario = load(file)
    if save and out:
        raise SwarmsimError("--save and --out both say where to write; write one of them")
    path = str(Path(REGRESSIONS) / Path(file).name) if save else out or str(Path(file).with_suffix(".small.yaml"))
    room_for(path)
    if Path(path).exists():
        raise SwarmsimError(f"{path}: already exists and is not overwritten; write --out and another name")
    scenario.of_words(scenario.words, path)  # fails here if the files that it names cannot be found from there
    seed = scenario.seed if seed is None else seed
    found = smaller(scenario, seed, _shrinking())
    if found is None:
        raise SwarmsimError(f"{file}: does not fail with seed {seed}; write --seed and a seed with which it fails")
    said = left(scenario.words, found.words)
    question = [f"Question: {scenario.question}"] if scenario.question else []
    wrong = next((str(verdict) for verdict in found.result.verdicts if not verdict.passed), "")
    comments = [*question, f"Source:   {file} under seed {seed}, {said}", f"Failed:   {' '.join(wrong.split())}"]
    write(path, [as_file(found.words, comments)])
    for verdict in found.result.verdicts:
        if not verdict.passed:
            say(verdict)
    print(f"{path} written after {found.runs} runs: {said}")
    print(f"again: swarmsim run {shlex.quote(path)} --seed {seed}")
    return 0


def _shrinking() -> Callable[[int, int], None] | None:
    """Show the progress on a terminal."""
    if not sys.stderr.isatty():
        return None
    return lambda runs, left: print(f"\r\033[K{runs} runs, {left} entries left", end="\r", file=sys.stderr, flush=True)


# ---- experiment ------------------------------------------------------------------------------------------


@app.command(short_help="Reproduce a published experiment with Raft or gossip.")
def experiment(
    name: Annotated[
        str, typer.Argument(metavar="NAME", help="As `swarmsim list experiments` has it; `gossip`: all with gossip.")
    ],
    runs: Annotated[
        int | None, typer.Option(min=1, max=1_000_000, help="Runs for each curve; the default takes minutes.")
    ] = None,
    jobs: Jobs = None,
) -> int:
    """Reproduce a published experiment with Raft or gossip, and print the results beside the published ones."""
    from .explore.experiments import EXPERIMENTS

    wanted = name.lower()
    chosen = [found for id, found in EXPERIMENTS.items() if id.lower() == wanted or id.startswith(f"{wanted}-")]
    if not chosen:
        raise SwarmsimError(f"unknown experiment `{name}`; there are {', '.join(EXPERIMENTS)}")
    held = True
    for found in chosen:
        table = found.table(found.samples(runs, workers=jobs, told=_telling()))
        if found is not chosen[0]:
            print()
        print(f"{table}\nsource: {found.source}", flush=True)
        held = held and table.held
    return 0 if held else 1


def _telling() -> Callable[[str, int, int], None] | None:
    """Show the progress on a terminal."""
    if not sys.stderr.isatty():
        return None

    def told(curve: str, done: int, of: int) -> None:
        print(f"\r\033[K{curve}: {done} of {of} runs", end="\r" if done == of else "", file=sys.stderr, flush=True)

    return told


# ---- validate, new, schema, list -------------------------------------------------------------------------


@app.command(short_help="Check files without running them.")
def validate(
    files: Annotated[list[str], typer.Argument(metavar="FILES", help="Scenarios, stack files, or folders of them.")],
    env: options.Env = None,
    env_file: options.EnvFile = None,
    stand_in: options.StandIn = False,
) -> int:
    """Check files without running them, and report all mistakes."""
    from .explore import suite

    given = StackOptions.of(env=env, env_file=env_file, stand_in=stand_in)
    scenarios, stacks = suite.collect(files)
    if not scenarios and not stacks:
        raise SwarmsimError(f"nothing to check: no file in {', '.join(files)}")
    bad = 0
    for file in [*scenarios, *stacks]:
        try:
            scenario = given.read(file)
        except SwarmsimError as error:
            say(error, file=sys.stderr)
            bad += 1
            continue
        for warning in scenario.warnings:
            say(f"{file}: warning: {warning}")
        say(f"{file}: OK, {_said(scenario)}" + (" (a stack file)" if file in stacks else ""))
    return MISTAKE if bad else 0


def _said(scenario: Scenario) -> str:
    from .scenario.words import count_of

    nodes = f"{count_of(len(scenario.managers), 'manager')}, {count_of(len(scenario.workers), 'worker')}"
    many = len(scenario.timeline)
    entries = f"{many} entr{'y' if many == 1 else 'ies'}, {count_of(len(scenario.expect), 'expectation')}"
    return f"{nodes}, {count_of(len(scenario.services), 'service')}, {entries}"


@app.command()
def new(file: Annotated[str, typer.Argument(metavar="FILE", help="The file to create.")]) -> int:
    """Create a commented scenario. Never overwrites a file."""
    path = Path(file)
    if path.suffix not in (".yaml", ".yml"):
        raise SwarmsimError(f"{file}: a scenario's name ends with .yaml; write {file}.yaml")
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        with open(path, "x", encoding="utf-8") as out:
            out.write(STARTER)
    except FileExistsError:
        raise SwarmsimError(f"{file}: already exists and is not overwritten; write another name") from None
    except OSError as error:
        raise SwarmsimError(f"{file}: cannot be written: {error.strerror}") from None
    print(f"{file} created; run it: swarmsim run {shlex.quote(file)}")
    return 0


@app.command(short_help="Print a page of the manual.")
def docs(page: Annotated[str, typer.Argument(metavar="PAGE", help="Such as running or scenarios.")] = "") -> int:
    """Print a page of the manual, or the names of all."""
    from .scenario.shipped import pages

    known = pages()
    if page and page not in known:
        raise SwarmsimError(f"there is no page `{page}`; there are {', '.join(known)}")
    if page:
        print(known[page].read_text(encoding="utf-8"), end="")
        return 0
    for name, path in known.items():
        print(f"swarmsim docs {name:<14}{path.read_text(encoding='utf-8').partition(chr(10))[0].lstrip('# ')}")
    return 0


@app.command()
def schema() -> int:
    """Print the JSON Schema of scenario files, for editors."""
    import json

    from .scenario.schema import json_schema

    print(json.dumps(json_schema(), indent=2, sort_keys=True))
    return 0


@app.command("list", short_help="List faults, steps, checks, rules, events and more.")
def list_(what: Annotated[What, typer.Argument(metavar="WHAT", help=", ".join(w.value for w in What))]) -> int:
    """List all faults, steps, checks, rules, figures, scenarios, events or experiments."""
    rows = _LISTS[what]()
    width = max((len(name) for name, _ in rows), default=0)
    for name, text in rows:
        say(f"{name:<{width}}  {text}".rstrip())
    return 0


def _faults() -> list[tuple[str, str]]:
    from .faults import FAULTS

    return [(fault.verb, first_line(fault)) for fault in FAULTS]


def _steps() -> list[tuple[str, str]]:
    from .workload import STEPS

    return [(step.verb, first_line(step)) for step in STEPS]


def _checks() -> list[tuple[str, str]]:
    from .checks import CHECKS

    return [(str(getattr(check, "name", check)), first_line(check)) for check in CHECKS]


def _rules() -> list[tuple[str, str]]:
    """Every rule that can be disabled, what it protects, and where to read about it."""
    from .ablation import RULES

    return [(name, rule.said) for name, rule in RULES.items()]


def _figures() -> list[tuple[str, str]]:
    from .plots import FIGURES

    return [(name, first_line(figure)) for name, figure in FIGURES.items()]


def _scenarios() -> list[tuple[str, str]]:
    """The user's own in ./scenarios, and those that come with the program, by names that `run` takes."""
    from .scenario.loader import questions
    from .scenario.shipped import FOLDER

    shipped, own = FOLDER / "scenarios", Path("scenarios")
    others = [] if own.resolve() == shipped.resolve() else questions(str(own))
    first = sorted(questions(str(shipped)), key=lambda found: Path(found[0]).parent != shipped)
    return [*others, *((Path(file).stem, question) for file, question in first)]


def _experiments() -> list[tuple[str, str]]:
    from .explore.experiments import EXPERIMENTS

    return [(name, found.title) for name, found in EXPERIMENTS.items()]


def _events() -> list[tuple[str, str]]:
    from .trace.recorder import describe_events

    return describe_events()


_LISTS = {
    What.faults: _faults,
    What.steps: _steps,
    What.checks: _checks,
    What.rules: _rules,
    What.figures: _figures,
    What.scenarios: _scenarios,
    What.events: _events,
    What.experiments: _experiments,
}


def first_line(thing: Any) -> str:
    """The first line of the docstring."""
    return (thing.__doc__ or "").strip().split("\n")[0]


STARTER = """\
# Question: what do you want to know?
# Expect:   what should happen, and when.
# Source:   why you expect it: a paper, SwarmKit's code, an incident.
#
# The language: `swarmsim docs scenarios`. Check this file with `swarmsim validate`, run it with `swarmsim run`.
duration: 60s
cluster:
  managers: 3                   # m1 m2 m3; m1 leads at 0s
  workers: 3                    # w1 w2 w3
services:                       # Compose services, created at 0s
  web:
    image: nginx:1.27
    deploy: {replicas: 6}
    x-sim: {pull: 1s..3s}       # how its containers behave: pull, start, stop, run, exit, stop_exit
timeline:                       # what operators do and what fails; each entry has one verb
  - {at: steady + 5s, crash: one of workers, for: 20s}
  # - {at: crash.end + 2s, scale: web, replicas: 9}
expect:                         # what must hold, besides the checks that always run
  - {service: web, running: 6, within: 30s, after: crash}
  - {leader_changes: 0}
"""


# ---- entry point -----------------------------------------------------------------------------------------


def main(arguments: Sequence[str] | None = None) -> int:
    """Run a command and return its exit code; never show a traceback."""
    arguments = list(sys.argv[1:] if arguments is None else arguments)
    gc.set_threshold(500_000, 10, 10)  # what is imported stays: looking through it would take a tenth of a start
    os.environ.setdefault("PYDANTIC_DISABLE_PLUGINS", "__all__")  # looking for them reads all installed packages
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # NumPy's threads would only spin while a figure is drawn
    atexit.register(gc.freeze)  # Python's last look for garbage would take a sixth of a short command
    try:
        code = _dispatch(arguments)
        sys.stdout.flush()
        return code
    except SwarmsimError as error:
        if isinstance(error.__cause__, Exception):  # what a class of the user's raised
            _show_traceback(error.__cause__)
        say(error, file=sys.stderr)
        return MISTAKE
    except KeyboardInterrupt:
        print(("\r\033[K" if sys.stderr.isatty() else "") + "interrupted", file=sys.stderr)
        return INTERRUPTED
    except BrokenPipeError:  # `swarmsim run … | head`: the reader has stopped
        _write_no_more()
        return UNREAD
    except OSError as error:
        if error.filename is not None or error.errno not in _FULL:
            return _bug(error, arguments)
        _write_no_more()
        print(f"the output cannot be written: {error.strerror}", file=sys.stderr)
        return MISTAKE
    except Exception as error:
        return _bug(error, arguments)


#: Errors of a redirected output. Errors of files that were asked for carry the name of the file.
_FULL = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)


def _write_no_more() -> None:
    """Discard what is left in the buffer: it would fail again when Python ends."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


#: The base class of all usage errors. It is found through typer, because some versions of typer bring their own click.
_UsageError: Any = next(c for c in typer.BadParameter.__mro__ if c.__name__ == "ClickException")


def _app_for(arguments: list[str]) -> typer.Typer:
    """With only the command that is called, if one is: typer would read the options of all."""
    called = [one for one in app.registered_commands if getattr(one.callback, "__name__", "") in arguments[:1]]
    smaller = copy.copy(app)
    smaller.registered_commands = called or app.registered_commands
    return smaller


def _dispatch(arguments: list[str]) -> int:
    try:
        code = int(_app_for(arguments)(arguments, prog_name="swarmsim", standalone_mode=False) or 0)
        if code == INTERRUPTED:  # typer caught Ctrl-C
            raise KeyboardInterrupt
        return code
    except typer.Exit as error:
        return error.exit_code
    except typer.Abort:
        raise KeyboardInterrupt from None
    except SystemExit:  # typer noticed that the reader has stopped
        raise BrokenPipeError from None
    except _UsageError as error:
        context = getattr(error, "ctx", None)
        command = context.command_path if context is not None else "swarmsim"
        text = error.format_message()
        if type(error).__name__ == "NoArgsIsHelpError":
            print(text)
        else:
            print(f"{command}: {text.rstrip('.')}; see {command} --help", file=sys.stderr)
        return MISTAKE


def _show_traceback(error: Exception) -> None:
    """Where the environment asks for it."""
    if os.environ.get("SWARMSIM_TRACEBACK"):
        import traceback

        traceback.print_exception(error)


def _bug(error: Exception, arguments: list[str]) -> int:
    """Report an unexpected exception as a bug, with the command that repeats it."""
    from .bugs import bug_said

    _show_traceback(error)
    say(f"a bug in swarmsim: {bug_said(error)}", file=sys.stderr)
    print("please report it together with the file; SWARMSIM_TRACEBACK=1 shows the traceback", file=sys.stderr)
    say(f"again: {shlex.join(['swarmsim', *arguments])}", file=sys.stderr)
    return BUG


if __name__ == "__main__":
    sys.exit(main())
