"""Registers the commands of the command line, and turns their errors into messages and exit codes.

Slow imports are left to the command that needs them, so that `swarmsim --help` is quick. The exit codes
(docs/running.md#exit-codes) are 0 for PASS, 1 for FAIL or UNKNOWN, 2 for a user error, 3 for a bug in swarmsim, 4 if
two runs of one seed differed, 130 for Ctrl-C, and 141 for a broken pipe. With a user's command, SIGHUP gives 129 and
SIGTERM gives 143.
"""

import atexit
import errno
import gc
import os
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cache
from importlib import import_module
from itertools import pairwise
from typing import Annotated, Any

import typer

from swarmsim.errors import InputError, ScenarioError, SwarmsimError
from swarmsim.files import is_closed_pipe, tracking_inputs
from swarmsim.scenario.options.typed_command import typed_arguments
from swarmsim.terminal import replace_unencodable_output
from swarmsim.text import shell_join
from .commands.checksums import judging_command
from .commands.earlier_reports import EarlierReports
from .commands.help_examples import FIRST_STEPS
from .commands.output import echo
from .commands.parsing import CliCommand, CliGroup, commands_of, describe_counterpart
from .commands.termination import Terminated

EXIT_USER_ERROR, EXIT_BUG, EXIT_INTERRUPTED, EXIT_BROKEN_PIPE = 2, 3, 130, 141


def _print_version(requested: bool) -> None:
    if requested:
        from swarmsim import __version__

        print(f"swarmsim {__version__}, Python {sys.version.split()[0]}")
        raise typer.Exit


def global_options(
    version: Annotated[
        bool, typer.Option("--version", callback=_print_version, is_eager=True, help="Show the version.")
    ] = False,
) -> None:
    """A deterministic simulator of Docker Swarm's control plane."""


#: The commands with their summaries, in the order of `--help`.
COMMANDS: dict[str, dict[str, str]] = {
    "Test a stack or a swarm": {
        "plan": "Predict what deploying a stack file will do.",
        "survive": "Try the failures that matter on a stack file.",
        "run": "Run a scenario or a stack file.",
        "test": "Run scenarios and stack files with many seeds, in parallel.",
        "validate": "Check files without running them.",
        "import": "Turn a real swarm into a scenario.",
        "times": "Save how long a real stack's containers take.",
        "new": "Create a commented scenario.",
    },
    "Understand a run": {
        "why": "Say what is wrong with a real swarm, or explain a run.",
        "diff": "Show where two runs differ.",
        "sweep": "Compare settings over many seeds.",
        "replay": "Write an HTML report from a saved trace.",
    },
    "Test scripts and tools that use Docker": {
        "serve": "Run a swarm that the docker CLI can talk to.",
        "env": "Point Docker's clients at a served swarm.",
        "inject": "Break a served swarm, or control its clock.",
    },
    "Learn and teach": {
        "learn": "Learn Raft and Docker Swarm in a browser.",
        "play": "Break a swarm by hand, in a browser.",
        "experiment": "Reproduce a published experiment with Raft or gossip.",
        "site": "Build the lessons and the playground as a static website.",
        "lab": "Write your own Raft or reconciler, and check it under faults.",
    },
    "Find bugs in SwarmKit or in your own components": {
        "explore": "Search for scenarios that a swarm does not recover from.",
        "shrink": "Minimize a failing scenario.",
    },
    "Look things up": {
        "docs": "Print a page of the manual.",
        "list": "List faults, steps, checks, rules, events and more.",
        "examples": "Copy the example scenarios and notebooks into a folder.",
        "schema": "Print the JSON Schema of scenario files, for editors.",
    },
}
_HEADINGS = {name: heading for heading, summaries in COMMANDS.items() for name in summaries}
_ALL_NAMES = tuple(_HEADINGS)


@cache
def root_command(names: tuple[str, ...] = _ALL_NAMES) -> Any:
    """Build the command line with these commands. The others are not imported.

    The result serves any number of calls, because the values of each call are in a context of its own.
    """
    app = typer.Typer(
        name="swarmsim",
        cls=CliGroup,
        help="A deterministic simulator of Docker Swarm's control plane.\n\nTo start, try: swarmsim run worker-crash",
        no_args_is_help=True,
        add_completion=names == _ALL_NAMES,
        pretty_exceptions_enable=False,
        rich_markup_mode=None,
        context_settings={"help_option_names": ["-h", "--help"]},
    )
    app.callback()(global_options)
    for name in names:
        heading = _HEADINGS[name]
        if name == "lab":
            from .commands.lab import lab

            app.add_typer(lab, name=name, help=COMMANDS[heading][name], rich_help_panel=heading)
        else:
            function, settings = _import_command(name)
            app.command(name, short_help=COMMANDS[heading][name], rich_help_panel=heading, **settings)(function)
    return typer.main.get_command(app)


def _needed_commands(arguments: list[str]) -> tuple[str, ...]:
    first = arguments[0] if arguments else ""
    if first == "--version":
        return ()
    if first not in _HEADINGS or (first == "list" and "commands" in arguments):
        return _ALL_NAMES
    return (first,)


def all_commands() -> dict[str, Any]:
    """Return typer's object for every command by its full name, such as `run` or `lab check`."""
    return commands_of(root_command())


def _import_command(name: str) -> tuple[Callable[..., Any], dict[str, Any]]:
    """Return a command's function and its settings for typer. Most have a module and a function of their own name."""
    settings = {"cls": CliCommand}
    if name in ("env", "inject"):
        from .commands.inject import ANY_OPTIONS, EvalSafeCommand, env, inject

        if name == "env":
            return env, {"cls": EvalSafeCommand}
        return inject, {**settings, "context_settings": ANY_OPTIONS}
    others = {"import": ("import_", "import_"), "list": ("list", "list_"), "times": ("save_times", "save_times")}
    module, function = others.get(name, (name, name))
    return getattr(import_module(f"swarmsim.cli.commands.{module}"), function), settings


# ---- entry point -----------------------------------------------------------------------------------------


def main(arguments: Sequence[str] | None = None) -> int:
    """Run a command and return its exit code; never show a traceback."""
    arguments = list(sys.argv[1:] if arguments is None else arguments)
    sys.stdout = sys.stdout or open(os.devnull, "w", encoding="utf-8")  # noqa: SIM115 (it was closed with `>&-`)
    replace_unencodable_output()
    gc.set_threshold(500_000, 10, 10)  # imports create no garbage, and scanning them costs a tenth of the startup time
    os.environ.setdefault("PYDANTIC_DISABLE_PLUGINS", "__all__")  # plugin discovery reads all installed packages
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # NumPy's threads would only spin while a figure is drawn
    atexit.register(gc.freeze)  # the final garbage collection would take a sixth of a short command
    try:
        with tracking_inputs():
            code = _dispatch(arguments)
        sys.stdout.flush()
        return code
    except SwarmsimError as error:
        if isinstance(error.__cause__, Exception):  # an exception raised by a user's class
            _show_traceback(error.__cause__)
        echo(error, file=sys.stderr)
        return EXIT_USER_ERROR
    except KeyboardInterrupt:
        print(("\r\033[K" if sys.stderr.isatty() else "") + "interrupted", file=sys.stderr)
        return EXIT_INTERRUPTED
    except Terminated as error:
        with suppress(OSError):  # after SIGHUP, the terminal may be gone
            print(("\r\033[K" if sys.stderr.isatty() else "") + "terminated", file=sys.stderr)
        return 128 + error.number
    except OSError as error:
        if is_closed_pipe(error):  # `swarmsim run … | head`: the reader has stopped
            _discard_stdout()
            return EXIT_BROKEN_PIPE
        if error.filename is not None or error.errno not in _DISK_FULL_ERRORS:
            return _report_bug(error, arguments)
        _discard_stdout()
        print(f"the output cannot be written: {error.strerror}", file=sys.stderr)
        return EXIT_USER_ERROR
    except Exception as error:
        return _report_bug(error, arguments)


#: If such an error has no file name, it comes from a redirected stdout and not from an output file.
_DISK_FULL_ERRORS = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)


def _discard_stdout() -> None:
    """Discard the rest of the stdout buffer, because flushing it would fail again when Python exits."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


#: The base class of all usage errors. It is found through typer, because some versions of typer bring their own click.
_UsageError: Any = next(c for c in typer.BadParameter.__mro__ if c.__name__ == "ClickException")


def _dispatch(arguments: list[str]) -> int:
    root = root_command(_needed_commands(arguments))
    earlier_reports = EarlierReports(root, arguments)
    token = judging_command.set(earlier_reports.command)
    typed_token = typed_arguments.set(arguments)
    try:
        code = _invoke(root, arguments)
    except Exception as error:
        if not _is_mistake_in_arguments(error):
            earlier_reports.remove()
        raise
    finally:
        judging_command.reset(token)
        typed_arguments.reset(typed_token)
    if code != 0:
        earlier_reports.remove()
    return code


def _is_mistake_in_arguments(error: Exception) -> bool:
    if isinstance(error, ScenarioError):  # a problem that `--set` has caused is located in that option
        return all(problem.file.startswith("--") for problem in error.problems)
    return isinstance(error, SwarmsimError) and not isinstance(error, InputError)


def _invoke(root: Any, arguments: list[str]) -> int:
    try:
        code = int(root(arguments, prog_name="swarmsim", standalone_mode=False) or 0)
        if code == EXIT_INTERRUPTED:  # typer caught Ctrl-C
            raise KeyboardInterrupt
        return code
    except typer.Exit as error:
        return error.exit_code
    except typer.Abort:
        raise KeyboardInterrupt from None
    except SystemExit as error:
        if isinstance(error.__context__, BrokenPipeError):  # typer noticed that the reader has stopped
            raise BrokenPipeError from None
        return EXIT_USER_ERROR if error.code else 0  # shell completion ends in this way
    except _UsageError as error:
        context = getattr(error, "ctx", None)
        command = context.command_path if context is not None else "swarmsim"
        text, flag = error.format_message(), getattr(error, "option_name", "")
        if context is not None and flag and (counterpart := describe_counterpart(flag, context.command)):
            text = f"there is no option {flag}; {counterpart}"
        if type(error).__name__ != "NoArgsIsHelpError":
            raise SwarmsimError(f"{command}: {text.rstrip('.')}; see {command} --help") from None
        print(text if arguments else FIRST_STEPS)
        return EXIT_USER_ERROR


def _show_traceback(error: Exception) -> None:
    """Print the traceback if `SWARMSIM_TRACEBACK` is set."""
    if os.environ.get("SWARMSIM_TRACEBACK"):
        import traceback

        traceback.print_exception(error)


def _report_bug(error: Exception, arguments: list[str]) -> int:
    """Report an unexpected exception as a bug, with the command that repeats it."""
    from swarmsim.bugs import describe_bug

    _show_traceback(error)
    echo(f"a bug in swarmsim: {describe_bug(error)}", file=sys.stderr)
    print("please report it together with the file; SWARMSIM_TRACEBACK=1 shows the traceback", file=sys.stderr)
    echo(f"again: swarmsim {shell_join(_without_values(arguments))}", file=sys.stderr)
    return EXIT_BUG


def _without_values(arguments: list[str]) -> Iterator[str]:
    """Yield the arguments without the values of variables. No file is read, so none of them counts as shown."""
    from swarmsim.scenario.options.overrides import printable_variable
    from swarmsim.scenario.options.settings import Setting

    for previous, argument in pairwise(["", *arguments]):
        flag, prefix = previous, ""
        if argument.startswith(("--env=", "--set=")):
            flag, _, argument = argument.partition("=")
            prefix = f"{flag}="
        path, equals, text = argument.partition("=")
        if flag == "--env":
            argument = printable_variable(argument)
        elif flag == "--set" and equals:
            argument = "=".join(Setting(path, text).printable())
        yield prefix + argument
