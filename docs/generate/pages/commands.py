"""The commands and their options, from the declarations that `--help` prints."""

import inspect
import re
from collections.abc import Iterator
from typing import Any

from swarmsim.cli.app import COMMANDS, all_commands
from swarmsim.cli.commands.parsing import SCRIPT_COMMANDS, preferred_flags
from swarmsim.scenario.options.overrides import OPTIONS, STACK_OPTIONS, flags
from ..markdown import table

WINDOWS = """\
## Windows shells

On Windows, swarmsim expands patterns such as `scenarios/*.yaml` itself. It prints commands with double quotes and
forward slashes, which suit both `cmd.exe` and PowerShell, with these limits:

- An argument that contains `${`, `$(` or a backtick is quoted only for PowerShell. Commands that use `$(docker ...)`
  do not work in `cmd.exe` either.
- PowerShell before 7.3 drops empty arguments, and double quotes within an argument. Write `--out=` for `--out ""`.
- PowerShell splits an argument that begins with punctuation and has `$NAME` or two `%`. Retype it in single quotes.
- PowerShell needs `&` before a program whose path is in quotes.
- Redirected output uses the system's code page, and replaces other characters. Set `PYTHONUTF8` to `1` for UTF-8."""

STAND_INS = """\
## Stand-ins

Without [`--stand-in` or `--stand-in-env`](../stacks.md#variables-and-secrets), it matters whether the stack file
loads:

- **If it loads**, its unset variables are empty, as in `docker stack deploy`, and you get a warning. For example,
  `${ROOT}/data` becomes `/data`, and the run can pass. `run` stops only for an empty placement constraint.
- **If it does not load**, `run` uses such *stand-ins* by itself, and names them beside its result. It stops instead
  if an unset variable decides replicas, mode, placement, resources, a policy, a volume's source, or more of an image
  than its registry and tag.

A missing file can hide a dependency, so other commands use stand-ins only if you give the option. The same goes for
a run with expectations or `--strict`. The error shows the command to copy."""


def page() -> Iterator[str]:
    commands = all_commands()
    yield "# Commands"
    yield "Each command prints its section with `--help`. See also the [exit codes](../running.md#exit-codes)."
    yield ", ".join(f"[`{name}`](#swarmsim-{name.replace(' ', '-')})" for name in sorted(commands))
    for heading, summaries in COMMANDS.items():
        yield f"## {heading}"
        for name, command in commands.items():
            if name.split()[0] in summaries:
                yield from _section(name, command)
    shared = [param for param in commands["run"].params if param.name in OPTIONS]
    yield "## Options that change a run"
    yield _options([param for param in shared if param.name not in STACK_OPTIONS])
    yield "These apply only to stack files. A scenario has [keys](scenario-keys.md) for the same purposes."
    yield _options([param for param in shared if param.name in STACK_OPTIONS])
    yield "## Secrets in errors"
    yield (
        "An error does not repeat the value after a name in capitals or a name such as `password` or `token`, the "
        "password of a URL, a key in PEM format, or a token of 20 or more characters with digits and both cases. "
        "Other values are quoted, so that you can see a typo."
    )
    yield "## Replacing output files"
    yield (
        "An [output](../running.md#output-files) replaces only an empty file or an earlier output of the same kind. "
        "The `--json` reports of all commands count as one kind. If another file is in the way in the default folder "
        "`out`, the command only warns."
    )
    yield (
        "You need `--force` to replace a report to which you have added a key, a column or lines at the end. Other "
        "edits do not protect a report. Even `--force` never replaces an input of the command, such as the file of "
        "`--log` or `--baseline`."
    )
    yield (
        "A command that fails before it writes a report removes its own earlier report of that name. It keeps a "
        "report that was edited, lacks its closing `checksum`, or is behind a symbolic link. A mistake in the options "
        "touches no file."
    )
    yield (
        "Files are replaced atomically, and missing folders are created. Output to a pipe or to "
        "`$GITHUB_STEP_SUMMARY` is appended."
    )
    yield WINDOWS
    yield STAND_INS


def _section(name: str, command: Any) -> Iterator[str]:
    arguments = [param.metavar for param in command.params if param.param_type_name == "argument"]
    script = ["[-- COMMAND...]"] if name in SCRIPT_COMMANDS else []
    yield f"### `swarmsim {name}`"
    yield f"```text\n{' '.join(['swarmsim', name, *arguments, '[OPTIONS]', *script])}\n```"
    for paragraph in inspect.cleandoc(command.help).split("\n\n"):
        is_preformatted = paragraph.startswith("\b")
        yield f"```text{paragraph[1:]}\n```" if is_preformatted else _with_code(paragraph)
    shared = [p for p in command.params if p.name in OPTIONS and p.help == OPTIONS[p.name].metadata["help"]]
    yield _options([param for param in command.params if param not in shared])
    if shared:
        taken = {param.name for param in command.params}
        missing = ", ".join(f"`{flags(option)[-1]}`" for option in OPTIONS if option not in taken)
        exceptions = f", except {missing}" if missing else ""
        yield f"It also takes the [options that change a run](#options-that-change-a-run){exceptions}."


def _options(params: list[Any]) -> str:
    return table(("argument or option", "meaning"), ((_usage(param), _meaning(param)) for param in params))


def _usage(param: Any) -> str:
    if param.param_type_name == "argument":
        return f"`{param.metavar}`"
    value = "" if param.is_flag else f" {param.metavar or 'N'}"
    return ", ".join(f"`{flag}{value}`" for flag in (*preferred_flags(param), *param.secondary_opts))


def _meaning(param: Any) -> str:
    has_default = param.default and type(param.default) in (str, int, float) and "default" not in param.help
    default = f" Default: `{param.default}`." if has_default else ""
    is_repeatable = param.multiple and param.help != OPTIONS["failure"].metadata["help"]  # a second one is an error
    return _with_code(param.help) + default + (" Can be repeated." if is_repeatable else "")


def _with_code(text: str) -> str:
    """Put the options in a help text in backticks."""
    return re.sub(r"`[^`]*`|(--[a-z][\w-]*)", lambda match: f"`{match[1]}`" if match[1] else match[0], text)
