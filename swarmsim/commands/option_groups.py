"""Options that several commands share are declared once, as the fields of a dataclass."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable
from dataclasses import fields, is_dataclass
from typing import Annotated, Any, get_args, get_type_hints


def with_option_groups(command: Callable[..., Any]) -> Callable[..., Any]:
    """Show Typer the fields of each dataclass parameter as options, and pass the command the filled dataclass.

        @with_option_groups
        def run(file: File, given: StackOptions) -> int: ...

    A field is annotated like a Typer parameter. One whose default is `()` is an option that can be repeated.
    """
    own = inspect.signature(command, eval_str=True).parameters.values()
    groups: dict[str, Any] = {one.name: one.annotation for one in own if is_dataclass(one.annotation)}
    parameters = [one for one in own if one.name not in groups]
    parameters += [option for group in groups.values() for option in _options(group)]

    @functools.wraps(command)
    def with_groups(**values: Any) -> Any:
        for name, group in groups.items():
            given: dict[str, Any] = {field.name: values.pop(field.name) for field in fields(group)}
            given = {key: tuple(value) if isinstance(value, list) else value for key, value in given.items()}
            values[name] = group(**{key: value for key, value in given.items() if value is not None})
        return command(**values)

    with_groups.__signature__ = inspect.Signature(parameters)  # type: ignore[attr-defined]
    with_groups.__annotations__ = {one.name: one.annotation for one in parameters}
    return with_groups


@functools.cache
def _options(group: Any) -> list[inspect.Parameter]:
    hints = get_type_hints(group, include_extras=True)
    options = []
    for field in fields(group):
        annotation, default = hints[field.name], field.default
        if default == ():
            annotation, default = Annotated[list[str] | None, get_args(annotation)[1]], None
        options.append(
            inspect.Parameter(field.name, inspect.Parameter.KEYWORD_ONLY, default=default, annotation=annotation)
        )
    return options


__all__ = ["with_option_groups"]
