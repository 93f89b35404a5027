"""`swarmsim env` and `swarmsim inject`: talk to a running `swarmsim serve` (docs/serve.md)."""

import os
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Annotated, Any, get_args

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.text import shell_path, suggest
from .output import Force, Outputs, divert_text, echo, is_file_name
from .parsing import CliCommand

SocketDir = Annotated[
    str | None, typer.Option(metavar="DIR", help="The server's socket folder; only needed if several are running.")
]
#: Parser settings that accept undeclared options, because each fault has its own.
ANY_OPTIONS = {"allow_extra_args": True, "ignore_unknown_options": True}
#: The actions that are not faults, each with the name of its argument. An argument in brackets is optional.
CONTROLS = {
    "heal": "[HOST]",
    "pause": "",
    "resume": "",
    "step": "DURATION",
    "speed": "FACTOR",
    "status": "",
    "report": "",
    "save": "FILE",
}


class EvalSafeCommand(CliCommand):
    """A command whose output the shell evaluates. After an error, it points DOCKER_HOST at an invalid socket.

    `eval` ignores the exit code, so otherwise the next `docker` command would reach the user's real daemon.
    """

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        with self._failing_safely():
            return super().parse_args(ctx, args)

    def invoke(self, ctx: Any) -> Any:
        with self._failing_safely():
            return super().invoke(ctx)

    @contextmanager
    def _failing_safely(self) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            if getattr(error, "exit_code", 1):  # --help ends with an exception too
                print("export DOCKER_HOST=unix:///swarmsim-env-failed; false")
            raise


def env(
    host: Annotated[str | None, typer.Argument(metavar="[HOST]", help="Default: the first host.")] = None,
    socket_dir: SocketDir = None,
) -> int:
    """Print shell commands that point Docker's clients at a served host: eval "$(swarmsim env m1)"."""
    from swarmsim.tools.serve.discovery import CONFLICTING_VARIABLES, call_server, find_server

    url = call_server(find_server(socket_dir), "endpoint", host=host)
    print(f"export DOCKER_HOST={shlex.quote(url)}")
    print(f"unset {' '.join(CONFLICTING_VARIABLES)}")
    return 0


def inject(
    ctx: typer.Context,
    action: Annotated[str, typer.Argument(metavar="ACTION [TARGET] [--SETTING VALUE]...", help="See above.")],
    socket_dir: SocketDir = None,
    force: Force = False,
) -> int:
    """Inject a fault into a served swarm, or control its clock.

    Every fault of `swarmsim list faults` is an action, and its settings are options:

    \b
      swarmsim inject crash w2 --for 30s
      swarmsim inject partition m1,m2 --peers m3
      swarmsim inject kill web.1

    The other actions are:

    \b
      heal [HOST]     End the faults that have no --for.
      pause, resume   Stop and restart the clock.
      step DURATION   Let simulated time pass at once.
      speed FACTOR    Set the simulated seconds per real second.
      status          Show the time, the leader and the faults in force.
      report          Print the report so far; fail unless all checks pass.
      save FILE       Save what happened as a scenario.
    """
    from swarmsim.tools.serve.discovery import call_server, find_server

    if force and action != "save":
        raise SwarmsimError("--force applies only to `swarmsim inject save`")
    if action not in CONTROLS:
        entry = _parse_fault(action, ctx.args)
        echo(call_server(find_server(socket_dir), "inject", words=entry))
        return 0
    argument = CONTROLS[action]
    max_count = 1 if argument else 0
    min_count = 0 if argument.startswith("[") else max_count
    if not min_count <= len(ctx.args) <= max_count:
        raise SwarmsimError(f"usage: swarmsim inject {action} {argument}".rstrip())
    server = find_server(socket_dir)
    value = next(iter(ctx.args), None)
    if action == "save" and value is not None:
        outputs = Outputs({"scenario": divert_text(ctx, value)}, force)
        exported = call_server(server, "export", file=os.path.abspath(value if is_file_name(value) else "-"))
        outputs.write("scenario", [exported["text"]], is_private=True)
        echo(f"saved {value} (digest {exported['digest'][:12]}); again: swarmsim run {shell_path(value)}")
    elif action == "report":
        report = call_server(server, "report")
        echo(report["text"].rstrip("\n"))
        return int(report["exit_code"])
    elif action == "speed":
        try:
            speed = float(value or "")
        except ValueError:
            raise SwarmsimError(f"speed: `{value}` is not a number; write for instance 10") from None
        echo(call_server(server, action, speed=speed))
    else:
        arguments = {"heal": {"host": value}, "step": {"duration": value}}
        echo(call_server(server, action, **arguments.get(action, {})))
    return 0


def _parse_fault(verb: str, arguments: list[str]) -> dict[str, Any]:
    """Parse `crash w1 --for 30s --torn` into the timeline entry `{crash: w1, for: 30s, torn: true}`."""
    from swarmsim.scenario.faults import BY_VERB

    known = [*BY_VERB, "push", *CONTROLS]
    if verb not in known:
        hint = suggest(verb, known, f"there are {', '.join(known)}")
        raise SwarmsimError(f"unknown action `{verb}`; {hint}")
    values_by_key: dict[str, list[str]] = {verb: []}
    key = verb
    for argument in arguments:
        if argument.startswith("--"):
            name, equals, value = argument[2:].partition("=")
            key = name.replace("-", "_")
            if key in values_by_key:
                raise SwarmsimError(f"--{name} is given twice")
            values_by_key[key] = [value] if equals else []
        else:
            values_by_key[key].append(argument)
    if not values_by_key[verb]:
        raise SwarmsimError(f"the target is missing; write it after the fault, as in: swarmsim inject {verb} TARGET")
    fields = BY_VERB[verb].model_fields if verb in BY_VERB else {}
    for name, field in fields.items():
        key = field.alias or name
        is_switch = bool in get_args(field.annotation)
        if values_by_key.get(key) == [] and not is_switch:
            raise SwarmsimError(f"--{key.replace('_', '-')} needs a value" + (", such as 30s" if key == "for" else ""))
    return {key: _parse_option_value(" ".join(values)) if values else True for key, values in values_by_key.items()}


def _parse_option_value(text: str) -> Any:
    is_list = "," in text and not text.startswith(("[", "{"))
    return read_value(f"[{text}]" if is_list else text)


def read_value(text: str) -> Any:
    """Parse a value as in a scenario file. Return the text unchanged if it is not valid YAML."""
    from ruamel.yaml import YAML

    try:
        return YAML(typ="safe", pure=True).load(text)
    except Exception:  # the parser also raises built-in errors, for example for an impossible date
        return text
