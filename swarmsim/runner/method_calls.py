"""Decorators for the methods of `Cluster`, which turn mistakes in a call into clear errors."""

from annotationlib import Format, get_annotations
from collections.abc import Callable
from contextlib import suppress
from functools import cache, partial, update_wrapper, wraps
from typing import Any, cast

from swarmsim.api.values import format_duration, parse_duration, read_duration
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.language.vocabulary import VERBS


def calls_do[Method: Callable[..., Any]](declared: Method) -> Method:
    """Implement a verb's method with `Cluster.do`. Python does not check its keywords, because the model does."""
    verb, code = declared.__name__, declared.__code__
    positional = code.co_varnames[1 : code.co_argcount]

    @wraps(declared)
    def method(self: Any, *args: Any, **keywords: Any) -> Any:
        model = VERBS[verb]
        if len(args) > len(positional):
            others = ", ".join(f"{name}=" for name in code.co_varnames[code.co_argcount :])
            raise SwarmsimError(f"`{verb}` takes only {', '.join(positional)} by position; its keywords are {others}")
        arguments = dict(**dict(zip(positional, args, strict=False)), **keywords)  # fails for one that is given twice
        target = arguments.pop(positional[0], None)
        for name in arguments.keys() & _duration_parameters(declared):
            arguments[name] = _rounded(arguments[name])
        aliases = {name: field.alias for name, field in model.model_fields.items()}
        settings = {aliases.get(name) or name: value for name, value in arguments.items() if value is not None}
        return self.do(verb, target, **settings)

    return cast(Method, method)


@cache
def _duration_parameters(declared: Callable[..., Any]) -> set[str]:
    return {name for name, hint in get_annotations(declared, format=Format.STRING).items() if "timedelta" in hint}


def _rounded(duration: object) -> object:
    """Round a computed duration to microseconds. Leave exact ones, ranges and mistakes as they were written."""
    try:
        parse_duration(duration)
    except ValueError:
        with suppress(SwarmsimError):
            return format_duration(read_duration(duration, ""))
    return duration


def must_be_called[Method: Callable[..., Any]](method: Method) -> Method:
    """Make a method refuse comparisons like `swarm.leader != "m1"`, which would always hold."""
    return cast(Method, update_wrapper(_UncomparableMethod(method), method))


class _UncomparableMethod(partial[Any]):
    def __get__(self, instance: object, owner: type | None = None) -> Any:
        if instance is None:
            return self.func
        return must_be_called(self.func.__get__(instance))

    def __eq__(self, other: object) -> bool:
        if isinstance(other, str | None):
            raise SwarmsimError(f"`{self.func.__name__}` is a method; write swarm.{self.func.__name__}()")
        return self.func == getattr(other, "func", other)

    def __hash__(self) -> int:
        return hash(self.func)

    def __repr__(self) -> str:
        return f"<method {self.func.__name__}; call it with ()>"
