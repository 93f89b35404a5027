"""Adds the options that change a run to a command. They are declared once, in `scenario/options/overrides.py`."""

import functools
import inspect
from collections.abc import Callable
from typing import Annotated, Any

import typer

from swarmsim.scenario.options.overrides import OPTIONS, STACK_OPTIONS, Overrides, flags
from .parsing import STACK_HEADING

CommandFunction = Callable[..., Any]

#: The options of every command that reads a file.
FILE_OPTIONS = (*STACK_OPTIONS, "set")


def with_overrides(*names: str) -> Callable[[CommandFunction], CommandFunction]:
    """Add these fields of `Overrides` as options, or all of them, and pass the command their values as `overrides`.

    @with_overrides(*FILE_OPTIONS, "without")
    def check(file: File, overrides: Overrides) -> int:
        scenario = RunSpec(file, overrides).load()
    """
    accepted = [name for name in OPTIONS if name in (names or OPTIONS)]

    def decorate(command: CommandFunction) -> CommandFunction:
        own = inspect.signature(command).parameters.values()
        parameters = [*(parameter for parameter in own if parameter.name != "overrides"), *map(_parameter, accepted)]

        @functools.wraps(command)
        def with_options(**values: Any) -> Any:
            overrides = Overrides().adding(**{name: values.pop(name) for name in accepted})
            return command(**values, overrides=overrides)

        with_options.__signature__ = inspect.Signature(parameters)  # type: ignore[attr-defined]
        with_options.__annotations__ = {parameter.name: parameter.annotation for parameter in parameters}
        return with_options

    return decorate


def _parameter(name: str) -> inspect.Parameter:
    field = OPTIONS[name]
    kind: Any = str | None
    if field.default is False:
        kind = bool
    elif field.default == ():
        kind = list[str] | None
    heading = STACK_HEADING if name in STACK_OPTIONS else None
    metavar, help = field.metadata["metavar"], field.metadata["help"]
    option = typer.Option(*flags(name), metavar=metavar, help=help, rich_help_panel=heading)
    default = False if kind is bool else None
    return inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, default=default, annotation=Annotated[kind, option])
