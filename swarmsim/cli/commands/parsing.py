"""Extends typer's commands with headings in `--help`, and with checks for missing and repeated option values."""

import glob
import os
import shutil
import sys
from collections.abc import Mapping
from contextlib import suppress
from copy import copy
from itertools import pairwise, takewhile
from typing import Any

from typer.core import TyperCommand, TyperGroup

from swarmsim.errors import SwarmsimError
from swarmsim.files import is_stream, is_yaml, read_start
from swarmsim.text import join_and, shell_join, shell_quote
from .help_examples import COMMON_OPTIONS, EXAMPLES
from .output import echo, is_output


def reject_options(options: Mapping[str, object], conflict: str) -> None:
    """Raise an error for the first of `options` (flag -> value) that is set."""
    for flag, value in options.items():
        if value:
            raise SwarmsimError(f"{flag} cannot be used with {conflict}")


def commands_of(root: Any) -> dict[str, Any]:
    """Return typer's object for every command by its full name, such as `run` or `lab check`."""
    return {
        f"{name} {subcommand}".rstrip(): command
        for name, group in root.commands.items()
        for subcommand, command in getattr(group, "commands", {"": group}).items()
    }


def preferred_flags(param: Any) -> list[str]:
    """Return an option's short flag, and then its first long one. Further long ones work too, but are never shown."""
    return [flag for flag in param.opts if len(flag) <= 2] + [flag for flag in param.opts if len(flag) > 2][:1]


_LIMITS = ("--max-downtime", "--within")
_OUTPUTS = ("-o", "--output", "--out")


def describe_counterpart(flag: str, command: Any) -> str:
    """Say what a command has instead of another command's option, or return ""."""
    options = {preferred_flags(param)[-1]: param for param in command.params}
    if flag in _LIMITS:
        own = "".join(f"its limit is {limit}" for limit in _LIMITS if limit in options)
        return (
            f"{own or 'a scenario sets a limit with `restored_within`'}. In plan, --max-downtime limits the time down "
            "during a deploy. In survive, --within limits the time down or degraded after a failure"
        )
    outputs = [f"{name} {param.metavar}" for name, param in options.items() if name == "--out" or is_output(param)]
    return f"its outputs are named with {join_and(outputs, len(outputs))}" if flag in _OUTPUTS and outputs else ""


def _write_sections(formatter: Any, rows: list[tuple[str, tuple[str, str]]], last: str = "") -> None:
    """Write each (heading, row) under its heading. The heading `last` is moved to the end."""
    for heading in sorted(dict.fromkeys(heading for heading, _ in rows), key=lambda heading: heading == last):
        with formatter.section(heading):
            formatter.write_dl([row for row_heading, row in rows if row_heading == heading])


def _help_order(param: Any) -> int:
    """A sort key that puts the arguments first, and then the common options."""
    if param.param_type_name != "option":
        return -1
    return next((index for index, flag in enumerate(COMMON_OPTIONS) if flag in param.opts), len(COMMON_OPTIONS))


#: The heading of the options that only a stack file takes.
STACK_HEADING = "Options for stack files"
#: The commands that accept a user's command after `--`. It is stored in `ctx.meta`; see `script.py`.
SCRIPT_COMMANDS = ("serve", "run", "test", "explore", "shrink")
_SCRIPT_SUFFIXES = (".sh", ".bash", ".py")


class CliCommand(TyperCommand):
    """A command that groups its options by `rich_help_panel`, which typer does only in help drawn by Rich."""

    def format_help_text(self, ctx: Any, formatter: Any) -> None:
        super().format_help_text(ctx, formatter)
        if example := EXAMPLES.get(ctx.command_path.partition(" ")[2]):
            with formatter.section("Example"):
                formatter.write(f"  swarmsim {example}\n")

    def format_options(self, ctx: Any, formatter: Any) -> None:
        rows = []
        for param in map(copy, sorted(self.get_params(ctx), key=_help_order)):
            param.opts = preferred_flags(param)
            if (record := param.get_help_record(ctx)) is not None:
                rows.append((getattr(param, "rich_help_panel", None) or f"{param.param_type_name.title()}s", record))
        _write_sections(formatter, rows, last=STACK_HEADING)

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Split off the command after `--`, report common mistakes, and parse the other arguments."""
        if ctx.resilient_parsing:  # the shell is completing an unfinished line
            return super().parse_args(ctx, args)
        if self.name in SCRIPT_COMMANDS and "--" in args and self._ends_in_command(ctx, args):
            separator = args.index("--")
            ctx.meta["command"] = args[separator + 1 :]
            args = args[:separator]
        options = [param for param in self.get_params(ctx) if param.param_type_name == "option"]
        if sys.platform == "win32":
            args = _expand_for_windows(args, options)
        takes_value = {flag: not getattr(param, "is_flag", False) for param in options for flag in param.opts}
        own_args = list(takewhile(lambda arg: arg != "--", args))
        _reject_option_as_value(ctx, own_args, takes_value)
        if self.name in SCRIPT_COMMANDS and "command" not in ctx.meta:
            _reject_script_without_separator(ctx, own_args, takes_value)
            after_separator = args[len(own_args) + 1 :]
            if after_separator and _looks_like_command(after_separator[0], is_extra=False):
                raise SwarmsimError(f"a file is missing before --; write: {ctx.command_path} FILE -- COMMAND")
        if "-c" in takes_value:
            self._reject_further_files(ctx, args)
        value_options = [param for param in options if takes_value[param.opts[0]]]
        for option, values in self._repeated_options(ctx, args, value_options):
            # `--seed 1 --seed 2` means both seeds.
            if option.opts[0] == "--seeds" and any(arg.partition("=")[0] == "--seed" for arg in own_args):
                args = [*own_args, f"--seeds={','.join(values)}", *args[len(own_args) :]]
            else:
                flag, last = preferred_flags(option)[-1], shell_quote(values[-1])
                echo(f"warning: {flag} is given more than once; only the last value, {last}, is used", file=sys.stderr)
        return super().parse_args(ctx, args)

    def _ends_in_command(self, ctx: Any, args: list[str]) -> bool:
        """Return whether `--` is followed by a command. As in other programs, it may also precede a file name."""
        separator = args.index("--")
        values = self.make_parser(ctx).parse_args(args[:separator])[0]
        files = [param for param in self.get_params(ctx) if param.param_type_name == "argument" and param.required]
        # The parser gives a string or a tuple only for an argument that is present.
        has_file = all(isinstance(value := values.get(param.name), str | tuple) and value for param in files)
        is_followed_by_file = any(map(is_yaml, args[separator + 1 : separator + 2]))
        return self.name == "serve" or (has_file and not is_followed_by_file)

    def _reject_further_files(self, ctx: Any, args: list[str]) -> None:
        """Say what to write if a command that reads one stack file is given several files."""
        values, further, _ = self.make_parser(ctx).parse_args(list(args))
        if not further or not all(map(os.path.isfile, further)) or values.get("help") is True:
            return
        from swarmsim.scenario.docker_import.inspect_output import holds_dump, reject_dump

        arguments = (param.name for param in self.get_params(ctx) if param.param_type_name == "argument")
        files = [*(values[name] for name in arguments), *further]
        if self.name == "plan" and holds_dump(files):
            ctx.fail("write --from before each file of a dump, or give it their folder")
        reject_dump([file for file in files if not is_yaml(file)])
        if all(map(is_yaml, further)):
            merged = " -c ".join(map(shell_quote, files))
            has_start = any(arg.partition("=")[0] in ("--from", "--from-docker", "--from-git") for arg in args)
            if self.name == "plan" and len(files) == 2 and not has_start:
                old, new = map(shell_quote, files)
                ctx.fail(f"too many files; to go from the first to the second, write swarmsim plan {new} --from {old}")
            ctx.fail(f"too many files; to merge stack files, write {merged}, and to run each one, use swarmsim test")

    def collect_usage_pieces(self, ctx: Any) -> list[str]:
        return [*super().collect_usage_pieces(ctx), *(["[-- COMMAND...]"] if self.name in SCRIPT_COMMANDS else [])]

    def _repeated_options(self, ctx: Any, args: list[str], options: list[Any]) -> list[tuple[Any, list[str]]]:
        """Return each single-value option that was given several different values, together with those values."""
        parser = self.make_parser(ctx)
        single = [copy(option) for option in options if not option.multiple]
        for option in single:
            option.multiple = True
            option.add_to_parser(parser, ctx)
        values = parser.parse_args(list(args))[0]
        return [(option, values[option.name]) for option in single if len(set(values.get(option.name, ()))) > 1]


def _expand_for_windows(args: list[str], options: list[Any]) -> list[str]:
    """Expand the patterns in the names of inputs, and read `''` as empty. Other systems' shells have done both."""
    not_inputs = set()
    for option in options:
        if not option.is_flag and (is_output(option) or option.metavar not in ("FILE", "PATH", "[NAME=]FILE")):
            not_inputs.update(option.opts)
    expanded = []
    for previous, arg in pairwise(["", *args]):
        matches = []
        if previous not in not_inputs and not os.path.lexists(arg):
            # Brackets are more often part of a name than a set of characters.
            matches = glob.glob(arg.replace("[", "[[]"), recursive=True) or glob.glob(arg, recursive=True)
        paths = sorted(f"./{path}" if path.startswith("-") else path for path in matches)
        expanded += paths or ["" if arg == "''" else arg]
    return expanded


def _reject_option_as_value(ctx: Any, args: list[str], takes_value: Mapping[str, bool]) -> None:
    """Reject `--fix --all`, where the parser would take `--all` as the name of a file."""
    for flag, value in pairwise(args):
        is_option = value.startswith("--") or value.rstrip("0123456789") in takes_value  # such as -j or -j4
        if takes_value.get(flag) and is_option:
            ctx.fail(f"{flag} needs a value, but is followed by the option {value}")


def _reject_script_without_separator(ctx: Any, args: list[str], takes_value: Mapping[str, bool]) -> None:
    """Suggest `--` if a script or a program stands where a scenario is expected."""
    from swarmsim.scenario.files.shipped import scenarios

    has_file = False
    for index, (previous, arg) in enumerate(pairwise(["", *args])):
        if arg.startswith("-") and arg != "-":
            flag = arg.partition("=")[0].rstrip("0123456789")
            if flag not in takes_value or arg in ("-h", "--help"):
                return  # the parser reports an unknown option, or prints the help
            continue
        if takes_value.get(previous):
            continue  # the value of an option
        is_extra = has_file and ctx.info_name != "test"  # only `test` takes several files
        if _looks_like_command(arg, is_extra):
            is_shipped_scenario = not is_extra and not os.path.exists(arg) and arg in scenarios()
            if not is_shipped_scenario:
                corrected = _with_separator(args, index, takes_value)
                if not has_file and ctx.info_name != "serve":
                    corrected.insert(0, "FILE")
                line = shell_join(corrected)
                raise SwarmsimError(f"{arg}: a command to run goes after --; write: {ctx.command_path} {line}")
        has_file = True


def _with_separator(args: list[str], start: int, takes_value: Mapping[str, bool]) -> list[str]:
    """Return the arguments with the command that begins at `start` moved behind `--`."""
    program, end = args[start], len(args)
    # swarmsim's options after a script stay swarmsim's. A program's arguments are all its own.
    if os.path.isfile(program):
        own_options = (i for i in range(start, len(args)) if args[i].partition("=")[0] in takes_value)
        end = next(own_options, end)
        if os.sep not in program:
            program = os.path.join(os.curdir, program)
    return [*args[:start], *args[end:], "--", program, *args[start + 1 : end]]


def _looks_like_command(arg: str, is_extra: bool) -> bool:
    """Return whether `arg` is a script or a program. With `is_extra`, it cannot be meant as a scenario."""
    if is_yaml(arg) or os.path.isdir(arg):
        return False
    if not os.path.isfile(arg):
        return arg.endswith(_SCRIPT_SUFFIXES) or (shutil.which(arg) is not None and not os.path.exists(arg))
    start = b""
    if not is_stream(arg):
        with suppress(OSError):
            start = read_start(arg, 200).partition(b"\n")[0]
    # A scenario or a stack file can have a shebang too.
    is_script = start.startswith((b"#!", b"\x7fELF")) and b"swarmsim" not in start and b"docker" not in start
    return is_script or arg.endswith(_SCRIPT_SUFFIXES) or (is_extra and os.access(arg, os.X_OK))


class CliGroup(TyperGroup):
    """The top-level command, whose help lists the subcommands under headings by purpose."""

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        commands: dict[str, Any] = dict(self.commands)
        rows = [(command.rich_help_panel, (name, command.get_short_help_str(80))) for name, command in commands.items()]
        _write_sections(formatter, rows)
