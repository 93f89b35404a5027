"""From what the user names, `mypackage:BinPack`, to the class; is it one that can be used? And whose is an error?

A mistake in a name raises `ValueError`, one in the user's own file `ComponentError`, which has its line.
"""

from __future__ import annotations

import inspect
import re
import sys
import traceback
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from difflib import get_close_matches
from types import CodeType
from typing import Any

from ..ablation import REPLACEABLE, place_of
from ..bugs import OURS, bug_said
from ..errors import ComponentError, Problem, SwarmsimError, from_here, said
from ..manager.orchestrator.beside import Orchestrator
from ..manager.scheduler.placement import Placement
from .invariant import Invariant
from .modules import error_text, load_module

_NAME = re.compile(r"([A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*):([A-Za-z_]\w*)")

#: What a component must have.
NEEDED: dict[type, str] = {Placement: "choose", Orchestrator: "handle"}


def components(named: Sequence[Any], file: str) -> tuple[type, ...]:
    """The classes of these names (or classes), for a scenario that is in `file`; see that they go together."""
    found = tuple([component(one, file) for one in named])
    check_together(found)
    return found


def component(named: Any, file: str) -> type:
    """The class of this name, or the class itself; see that it can be used."""
    kind = named if isinstance(named, type) else _find(named, file)
    check(kind)
    return kind


def name_of(kind: type) -> str:
    """`mypackage:BinPack`, also where it is written in a module of that package."""
    steps = kind.__module__.split(".")
    modules = (".".join(steps[:n]) for n in range(1, len(steps)))
    home = next((m for m in modules if getattr(sys.modules.get(m), kind.__name__, None) is kind), kind.__module__)
    return f"{home}:{kind.__qualname__}"


def described(kind: type) -> str:
    """Its name, and the first line of what its author says of it."""
    text = (kind.__doc__ or "").strip().split("\n")[0]
    return name_of(kind) + (f": {text}" if text else "")


def has_name(kind: type) -> bool:
    """Can another process find it by its name?"""
    return kind.__module__ != "__main__" and "<locals>" not in kind.__qualname__


# ---- finding the class -----------------------------------------------------------------------------------


def _find(named: Any, file: str) -> type:
    match = _NAME.fullmatch(named) if isinstance(named, str) else None
    if match is None:
        raise ValueError(f"{said(named)} is not a valid component name; write module:Class, such as mypackage:BinPack")
    module, name = match.groups()
    loaded = load_module(module, file)
    kind = getattr(loaded, name, None)
    if isinstance(kind, type):
        return kind
    classes = [key for key, value in vars(loaded).items() if isinstance(value, type) and value.__module__ == module]
    close = get_close_matches(name, classes, n=1)
    instead = f"did you mean `{close[0]}`?" if close else f"it has {', '.join(classes) or 'no class at all'}"
    raise ValueError(f"`{module}` has no class `{name}`; {instead}")


# ---- is it one? ------------------------------------------------------------------------------------------


def base_of(kind: type) -> type:
    """The class of swarmsim that it derives from; `object` if there is none."""
    return next((base for base in (Orchestrator, Invariant) if issubclass(kind, base)), place_of(kind) or object)


def hooks_of(place: type) -> list[str]:
    return [name for name, _ in inspect.getmembers(place, inspect.isfunction) if not name.startswith("_")]


def check(kind: type) -> None:
    """Raises `ComponentError` where the class could do nothing, or would fail when it is first asked."""
    place = base_of(kind)
    if place is object or kind is place:
        bases = "Placement, RestartSupervisor, Orchestrator, Updater, Dispatcher, Invariant or RawNode"
        raise ComponentError.at(
            kind, f"`{kind.__name__}` is not a component; derive it from {bases} of swarmsim.components"
        )
    written = written_in(kind, place)
    known = {name: method for name, method in written.items() if hasattr(place, name)}
    needed = NEEDED.get(place)
    if needed and needed not in known:
        raise ComponentError.at(kind, f"`{kind.__name__}` has no method `{needed}`; write {_header(place, needed)}")
    if not known.keys() - {"__init__"} if place is Invariant else not known:
        methods = hooks_of(place)
        close = [found for name in written for found in get_close_matches(name, methods, n=1)]
        instead = f"did you mean `{close[0]}`?" if close else f"override one of its methods: {', '.join(methods[:8])} …"
        raise ComponentError.at(kind, f"`{kind.__name__}` overrides nothing in {place.__name__}; {instead}")
    if place is Invariant and (typo := _misspelt(written, place)):
        raise ComponentError.at(kind, f"`{typo[0]}` of `{kind.__name__}` is never called; did you mean `{typo[1]}`?")
    if isinstance(getattr(kind, "waives", ()), str):
        raise ComponentError.at(kind, f"`waives` of `{kind.__name__}` must be a list of names; write it in brackets")
    for name, method in known.items():
        if name == "__init__" and place is Invariant:
            continue
        if inspect.iscoroutinefunction(method) or inspect.isasyncgenfunction(method):
            raise ComponentError.at(method, f"`{name}` may not be `async`; write {_header(place, name)}")
        if not _takes_the_same(method, getattr(place, name)):
            raise ComponentError.at(method, f"`{name}` has the wrong signature; write {_header(place, name)}")


def _misspelt(written: dict[str, Any], place: type) -> tuple[str, str] | None:
    """A method that nothing calls and whose name resembles that of a hook. The invariant would pass without it."""
    hooks = [name for name in vars(place) if not name.startswith("_") and name not in written]
    unused = [name for name in unreferenced(written) if not name.startswith("_") and not hasattr(place, name)]
    close = ((name, get_close_matches(name, hooks, n=2, cutoff=0.5)) for name in unused)
    return next(((name, "` or `".join(found)) for name, found in close if found), None)


def unreferenced(written: dict[str, Any]) -> list[str]:
    """The methods that none of the class's methods mentions."""
    methods = {name: one for name, one in written.items() if callable(one) or isinstance(one, classmethod)}
    functions = [one for one in map(inspect.unwrap, methods.values()) if inspect.isfunction(one)]
    used = {name for one in functions for name in _names_in(one.__code__)}
    return [name for name in methods if name not in used]


def _names_in(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for inner in code.co_consts:
        if isinstance(inner, CodeType):
            yield from _names_in(inner)


def written_in(kind: type, place: type) -> dict[str, Any]:
    """What the user's classes have of their own, the nearest one's first."""
    own = kind.__mro__[: kind.__mro__.index(place)]
    return {
        name: value
        for one in reversed(own)
        for name, value in vars(one).items()
        if name == "__init__" or not name.startswith("__")
    }


def _takes_the_same(method: Any, original: Any) -> bool:
    """Can it be called as the original is?"""
    if not callable(method) or not callable(original) or isinstance(original, type):
        return True
    fixed = (inspect.Parameter.POSITIONAL_ONLY, inspect.Parameter.POSITIONAL_OR_KEYWORD)
    asked = [p for p in inspect.signature(original).parameters.values() if p.kind in fixed]
    try:
        inspect.signature(method).bind(*asked)
    except TypeError:
        return False
    return True


def _header(place: type, name: str) -> str:
    """`def choose(self, task, nodes):`."""
    return f"def {name}({', '.join(inspect.signature(getattr(place, name)).parameters)}):"


def check_together(kinds: Sequence[type]) -> None:
    """Two that say the same in different ways would leave one out in silence."""
    for i, kind in enumerate(kinds):
        for other in kinds[:i]:
            place = place_of(kind)
            if kind.__name__ == other.__name__:
                raise ValueError(f"two components are called `{kind.__name__}`; use only one, or rename one of them")
            if place is None or place is not place_of(other):
                continue
            both = [
                name for name in written_in(kind, place) if name in written_in(other, place) and hasattr(place, name)
            ]
            if both:
                raise ValueError(
                    f"both `{other.__name__}` and `{kind.__name__}` define `{both[0]}`; use only one of them"
                )


# ---- whose error is it? ----------------------------------------------------------------------------------


@contextmanager
def blaming(kinds: Sequence[type]) -> Iterator[None]:
    """What escapes from a run with components of the user's is told as theirs, with the line in their file."""
    own = [kind for kind in kinds if not kind.__module__.startswith("swarmsim.")]
    try:
        yield
    except SwarmsimError:
        raise
    except (Exception, SystemExit) as error:
        if not own:
            raise
        raise _blamed(error, own) from error


def _blamed(error: BaseException, kinds: Sequence[type]) -> SwarmsimError:
    files = {_file(base): kind for kind in reversed(kinds) for base in kind.__mro__ if base not in REPLACEABLE}
    one: BaseException | None = error
    while one is not None:
        frames = [f for f in traceback.extract_tb(one.__traceback__) if f.filename in files]
        if frames:
            where, name = frames[-1], files[frames[-1].filename].__name__
            return ComponentError(Problem(from_here(where.filename), where.lineno or 0, f"`{name}`: {error_text(one)}"))
        one = one.__cause__ or one.__context__
    names = ", ".join(name_of(kind) for kind in kinds)
    return SwarmsimError(
        f"{names} caused a state that swarmsim treats as impossible, or swarmsim has a bug: {bug_said(error)}"
    )


def _file(kind: type) -> str:
    """Where its code is; a prompt has no file."""
    try:
        file = inspect.getfile(kind)
    except (OSError, TypeError):
        return ""
    return "" if file.startswith(OURS) else file
