"""What all commands have in common: headings in `--help`, and checks for forgotten and repeated values."""

from __future__ import annotations

import sys
from copy import copy
from itertools import pairwise, takewhile
from typing import Any

from typer.core import TyperCommand, TyperGroup

from ..errors import shell_word
from ..files import is_yaml
from .output import say


def _write_sections(formatter: Any, rows: list[tuple[str, tuple[str, str]]], last: str = "") -> None:
    for heading in sorted(dict.fromkeys(heading for heading, _ in rows), key=lambda heading: heading == last):
        with formatter.section(heading):
            formatter.write_dl([row for its_heading, row in rows if its_heading == heading])


#: The heading of the options that only a stack file takes.
STACK_HEADING = "Options for stack files"
#: These get the words after `--` in `ctx.meta`; see `script.py`.
TAKE_A_COMMAND = ("serve", "run", "test", "explore", "shrink")


class Command(TyperCommand):
    """Typer shows the heading of an option, `rich_help_panel`, only in help that Rich draws."""

    def format_options(self, ctx: Any, formatter: Any) -> None:
        rows = []
        for one in self.get_params(ctx):
            if (record := one.get_help_record(ctx)) is not None:
                rows.append((getattr(one, "rich_help_panel", None) or f"{one.param_type_name.title()}s", record))
        _write_sections(formatter, rows, last=STACK_HEADING)

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Refuses `--fix --all`, where the parser would take `--all` for the name of a file."""
        if self.name in TAKE_A_COMMAND and "--" in args and self._ends_in_command(ctx, args):
            args, ctx.meta["command"] = args[: args.index("--")], args[args.index("--") + 1 :]
        options = [one for one in self.get_params(ctx) if one.param_type_name == "option"]
        takes_value = {flag: not getattr(one, "is_flag", False) for one in options for flag in one.opts}
        words = list(takewhile(lambda word: word != "--", args))
        for flag, value in pairwise(words):
            if takes_value.get(flag) and (value.startswith("--") or value.rstrip("0123456789") in takes_value):
                ctx.fail(f"{flag} needs a value, but is followed by the option {value}")
        for option, values in self._repeated(ctx, args, [one for one in options if takes_value[one.opts[0]]]):
            if "--seeds" in option.opts and any(word.partition("=")[0] == "--seed" for word in words):
                args = [*words, f"--seeds={','.join(values)}", *args[len(words) :]]
            else:
                flag, last = max(option.opts, key=len), shell_word(values[-1])
                say(f"warning: {flag} is given more than once; only the last value, {last}, is used", file=sys.stderr)
        return super().parse_args(ctx, args)

    def _ends_in_command(self, ctx: Any, args: list[str]) -> bool:
        """`--` may also stand before the name of a file, as in any program."""
        at = args.index("--")
        given = self.make_parser(ctx).parse_args(args[:at])[0]
        files = [one for one in self.get_params(ctx) if one.param_type_name == "argument" and one.required]
        has_file = all(isinstance(value := given.get(one.name), str | tuple) and value for one in files)
        return self.name == "serve" or (has_file and not any(map(is_yaml, args[at + 1 : at + 2])))

    def collect_usage_pieces(self, ctx: Any) -> list[str]:
        return [*super().collect_usage_pieces(ctx), *["[-- COMMAND...]"] * (self.name in TAKE_A_COMMAND)]

    def _repeated(self, ctx: Any, args: list[str], options: list[Any]) -> list[tuple[Any, list[str]]]:
        """Those of the options that take one value but were given different ones, with these values."""
        parser = self.make_parser(ctx)
        single = [copy(one) for one in options if not one.multiple]
        for one in single:
            one.multiple = True
            one.add_to_parser(parser, ctx)
        given = parser.parse_args(list(args))[0]
        return [(one, given[one.name]) for one in single if len(set(given.get(one.name, ()))) > 1]


class Commands(TyperGroup):
    """Lists the commands under the headings of their audiences."""

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        commands: dict[str, Any] = dict(self.commands)
        rows = [(one.rich_help_panel, (name, one.get_short_help_str(80))) for name, one in commands.items()]
        _write_sections(formatter, rows)
