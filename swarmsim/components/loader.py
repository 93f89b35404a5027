"""Loads and validates components from names like `mypackage:BinPack`, and attributes exceptions to them.

A mistake in a name raises `ValueError`. A mistake in the user's file raises `ComponentError`, with a line number.

A component's own exception is the `__cause__` of that error. Worker processes load components by name themselves.
"""

import inspect
import re
import sys
import traceback
from annotationlib import Format
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from difflib import get_close_matches
from types import CodeType
from typing import Any

from swarmsim.api.spec_values import PARTS
from swarmsim.bugs import SOURCE_PREFIX, describe_bug
from swarmsim.errors import ApiError, ComponentError, Problem, SwarmsimError, display_path
from swarmsim.swarm.ablation import REPLACEABLE, replaced_class
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from swarmsim.swarm.manager.scheduler.placement import Placement
from swarmsim.text import closest_match, describe_value, suggest
from .answers import error_at_hook
from .invariant import Invariant
from .modules import error_text, find_homes, load_module

#: `package.module:Class`, optionally after a folder that is relative to the scenario or the working directory.
_NAME = re.compile(r"(.*/)?([A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*):([A-Za-z_]\w*)")

#: The method that a subclass of each of these classes must override.
REQUIRED_METHODS: dict[type, str] = {Placement: "choose"}


def load_component(name: Any, file: str) -> type:
    """Return the validated class for a name or a class. `file` is the scenario that lists it."""
    cls: object = getattr(name, "value", name) if isinstance(name, str) else name  # a `ClassText` has its class
    if not isinstance(cls, type):
        cls = _find_class(name, file)
    validate_component(cls)
    return cls


def ambiguous_names(names: Iterable[Any], file: str) -> Iterator[str]:
    """Yield a warning for each name whose module is both beside the scenario `file` and in the working directory."""
    for match in (_NAME.fullmatch(name) for name in names if type(name) is str):  # a `ClassText` has its class
        homes = find_homes(match[2], file, match[1] or "") if match else {}
        files = [display_path(spec.origin or home) for home, spec in homes.items()]
        if match and len(files) > 1:
            yield f"the component `{match[0]}` was loaded from {files[0]}, beside the scenario, and not from {files[1]}"


def name_of(cls: type) -> str:
    """Return a name like `mypackage:BinPack`, using the outermost package that exports the class."""
    parts = cls.__module__.split(".")
    modules = (".".join(parts[:n]) for n in range(1, len(parts)))
    package = next((m for m in modules if getattr(sys.modules.get(m), cls.__name__, None) is cls), cls.__module__)
    return f"{package}:{cls.__qualname__}"


def describe_component(cls: type) -> str:
    """Return the component's name and the first line of its docstring."""
    text = (cls.__doc__ or "").strip().split("\n")[0]
    return name_of(cls) + (f": {text}" if text else "")


def is_importable(cls: type) -> bool:
    """Return whether another process can import the class by name."""
    return cls.__module__ != "__main__" and is_current(cls)


def is_current(cls: type) -> bool:
    """Return whether the class's name leads to it. That is not so for a local class, or one that was defined again."""
    return getattr(sys.modules.get(cls.__module__), cls.__qualname__, None) is cls


# ---- finding the class -----------------------------------------------------------------------------------


def _find_class(reference: Any, file: str) -> type:
    match = _NAME.fullmatch(reference) if isinstance(reference, str) else None
    if match is None:
        raise ValueError(
            f"{describe_value(reference)} is not a valid component name; write module:Class, such as mypackage:BinPack"
        )
    folder, module, name = match.groups()
    loaded = load_module(module, file, folder or "")
    cls = getattr(loaded, name, None)
    if isinstance(cls, type):
        return cls
    types = {key: value for key, value in vars(loaded).items() if isinstance(value, type)}
    classes = [key for key, value in types.items() if f"{value.__module__}.".startswith(f"{module}.")]
    hint = suggest(name, classes, f"it has {', '.join(classes) or 'no class at all'}")
    raise ValueError(f"`{module}` has no class `{name}`; {hint}")


# ---- validating the class --------------------------------------------------------------------------------


def base_of(cls: type) -> type:
    """Return the swarmsim class that the component derives from, or `object` if there is none."""
    return next((base for base in (Orchestrator, Invariant) if issubclass(cls, base)), replaced_class(cls) or object)


def hooks_of(base: type) -> list[str]:
    """Return the names of the *hooks*: the public methods, which a component may override."""
    return [name for name, _ in inspect.getmembers(base, inspect.isfunction) if not name.startswith("_")]


def validate_component(cls: type) -> None:
    """Raise `ComponentError` if the class would have no effect, or would fail when it is first called."""
    base = base_of(cls)
    if base is object or cls is base:
        bases = "Placement, RestartSupervisor, Orchestrator, Updater, Dispatcher, Invariant or RawNode"
        hint = f"derive it from {bases} of swarmsim.components"
        raise ComponentError.at(cls, f"`{cls.__name__}` is not a component; {hint}")
    defined = user_attributes(cls, base)
    overrides = {name: method for name, method in defined.items() if hasattr(base, name)}
    required = REQUIRED_METHODS.get(base)
    if required and required not in overrides:
        raise ComponentError.at(cls, f"`{cls.__name__}` has no method `{required}`; write {_def_line(base, required)}")
    if base is Orchestrator and "handle" not in overrides:
        _check_needs_no_handle(cls, defined)
    if not overrides or (base is Invariant and overrides.keys() == {"__init__"}):
        methods = hooks_of(base)
        close = [match for name in defined if (match := closest_match(name, methods))]
        hint = f"did you mean `{close[0]}`?" if close else f"override one of its methods: {', '.join(methods[:8])} …"
        raise ComponentError.at(cls, f"`{cls.__name__}` overrides nothing in {base.__name__}; {hint}")
    if base is Invariant and (typo := _find_misspelled_hook(defined, base)):
        misspelled, suggestions = typo
        raise ComponentError.at(cls, f"`{misspelled}` of `{cls.__name__}` is never called; did you mean {suggestions}?")
    if isinstance(getattr(cls, "waives", ()), str):
        raise ComponentError.at(cls, f"`waives` of `{cls.__name__}` must be a list of names; write it in brackets")
    owned_fields(cls)
    for name, method in overrides.items():
        # An invariant's `__init__` overrides only `object.__init__`, so there is no signature to match.
        if name == "__init__" and base is Invariant:
            continue
        if inspect.iscoroutinefunction(method) or inspect.isasyncgenfunction(method):
            raise ComponentError.at(method, f"`{name}` may not be `async`; write {_def_line(base, name)}")
        if not _has_compatible_signature(method, getattr(base, name)):
            raise ComponentError.at(method, f"`{name}` has the wrong signature; write {_def_line(base, name)}")


def _check_needs_no_handle(cls: type, defined: dict[str, Any]) -> None:
    """Raise `ComponentError` if nothing starts the orchestrator's work, or an unused method was meant as `handle`."""
    advice = f"write {_def_line(Orchestrator, 'handle')}"
    for name in unreferenced_methods(defined):
        takes_changes = inspect.isfunction(defined[name]) and _def_line(cls, name).endswith("(self, changes, out):")
        if takes_changes or closest_match(name, ["handle"], cutoff=0.75):
            raise ComponentError.at(cls, f"`{name}` of `{cls.__name__}` is never called; {advice}")
    if defined.keys().isdisjoint(hooks_of(Orchestrator)):
        raise ComponentError.at(cls, f"`{cls.__name__}` has no method `begin` or `handle`; {advice}")


def owned_fields(cls: type) -> frozenset[str]:
    """Return the fields in which an orchestrator may override the operator. Raise `ComponentError` for a wrong one."""
    owns = getattr(cls, "owns", ())
    if not issubclass(cls, Orchestrator) or hasattr(owns, "__get__"):  # a method or property may have that name
        return frozenset()
    if not isinstance(owns, list | tuple | set | frozenset):
        raise ComponentError.at(cls, f'`owns` of `{cls.__name__}` must be a list of fields, such as ["replicas"]')
    for name in sorted(map(str, owns)):
        if name not in PARTS:
            hint = suggest(name, PARTS, f"the fields are {', '.join(PARTS)}")
            raise ComponentError.at(cls, f"`owns` of `{cls.__name__}` has the unknown field `{name}`; {hint}")
    return frozenset(owns)


def _find_misspelled_hook(defined: dict[str, Any], base: type) -> tuple[str, str] | None:
    """Return an unused method whose name resembles a hook's, and the suggested hooks as text, or else None."""
    hooks = [name for name in vars(base) if not name.startswith("_") and name not in defined]
    unused = [name for name in unreferenced_methods(defined) if not name.startswith("_") and not hasattr(base, name)]
    for name in unused:
        if matches := get_close_matches(name, hooks, n=2, cutoff=0.5):
            return name, " or ".join(f"`{match}`" for match in matches)
    return None


def unreferenced_methods(defined: dict[str, Any]) -> list[str]:
    """Return the names of the methods that no method of the class refers to."""
    methods = {name: value for name, value in defined.items() if callable(value) or isinstance(value, classmethod)}
    functions = [method for method in map(inspect.unwrap, methods.values()) if inspect.isfunction(method)]
    used = {name for function in functions for name in _names_in(function.__code__)}
    return [name for name in methods if name not in used]


def _names_in(code: CodeType) -> Iterator[str]:
    """Yield the global and attribute names that the code uses, including those in nested functions."""
    yield from code.co_names
    for inner in code.co_consts:
        if isinstance(inner, CodeType):
            yield from _names_in(inner)


def user_attributes(cls: type, base: type) -> dict[str, Any]:
    """Return the attributes defined in `cls` and its superclasses below `base`. The most derived class wins."""
    user_classes = cls.__mro__[: cls.__mro__.index(base)]
    return {
        name: value
        for user_class in reversed(user_classes)
        for name, value in vars(user_class).items()
        if name == "__init__" or not name.startswith("__")
    }


def _has_compatible_signature(method: Any, original: Any) -> bool:
    """Return whether `method` accepts the positional arguments of `original`."""
    if not callable(method) or not callable(original) or isinstance(original, type):
        return True
    positional = (inspect.Parameter.POSITIONAL_ONLY, inspect.Parameter.POSITIONAL_OR_KEYWORD)
    parameters = [p for p in _signature(original).parameters.values() if p.kind in positional]
    try:
        _signature(method).bind(*parameters)
    except TypeError:
        return False
    return True


def _signature(function: Any) -> inspect.Signature:
    """Return the signature even if an annotation names a type that is imported only for type checkers."""
    return inspect.signature(function, annotation_format=Format.FORWARDREF)


def _def_line(base: type, name: str) -> str:
    """Return the first line of a method's definition, such as `def choose(self, task, nodes):`."""
    return f"def {name}({', '.join(_signature(getattr(base, name)).parameters)}):"


def check_compatible(classes: Sequence[type]) -> None:
    """Raise `ValueError` if two components share a name or override one method, which would hide one of them."""
    for i, cls in enumerate(classes):
        for other in classes[:i]:
            base = replaced_class(cls)
            if cls.__name__ == other.__name__:
                raise ValueError(f"two components are called `{cls.__name__}`; use only one, or rename one of them")
            if base is None or base is not replaced_class(other):
                continue
            other_attributes = user_attributes(other, base)
            for name in user_attributes(cls, base):
                if name in other_attributes and hasattr(base, name):
                    both = f"both `{other.__name__}` and `{cls.__name__}`"
                    raise ValueError(f"{both} define `{name}`; use only one of them")


# ---- attributing errors ----------------------------------------------------------------------------------


@contextmanager
def attribute_errors_to(classes: Sequence[type]) -> Iterator[None]:
    """Report an unexpected exception as an error of the user's components, with the line in the user's file."""
    user_classes = [cls for cls in classes if not cls.__module__.startswith("swarmsim.")]
    try:
        yield
    except SwarmsimError:
        raise
    except (Exception, SystemExit) as error:
        if not user_classes:
            raise
        raise _component_error(error, user_classes) from error


def is_error_of_component(error: Exception, classes: Sequence[type]) -> bool:
    """Return whether an error from a run with these classes is their exception or their unusable answer."""
    is_attributed = type(error) is SwarmsimError and error.__cause__ is not None
    return bool(classes) and (isinstance(error, ComponentError) or is_attributed)


def _component_error(error: BaseException, classes: Sequence[type]) -> SwarmsimError:
    """Return an error at the innermost line of the user's code in the tracebacks of `error`, or else at a hook."""
    classes_by_file = {
        _user_file(base): cls for cls in reversed(classes) for base in cls.__mro__ if base not in REPLACEABLE
    }
    cause: BaseException | None = error
    while cause is not None:
        frames = [f for f in traceback.extract_tb(cause.__traceback__) if f.filename in classes_by_file]
        if frames:
            frame = frames[-1]
            text = f"`{classes_by_file[frame.filename].__name__}`: {error_text(cause)}"
            if isinstance(cause, ApiError):
                text += "; the managers may refuse any write, so catch `ApiError`"
            return ComponentError(Problem(display_path(frame.filename), frame.lineno or 0, text))
        cause = cause.__cause__ or cause.__context__
    names = ", ".join(name_of(cls) for cls in classes)
    text = f"{names} caused a state that swarmsim treats as impossible, or swarmsim has a bug: {describe_bug(error)}"
    return error_at_hook(text) or SwarmsimError(text)


def _user_file(cls: type) -> str:
    """Return the class's source file, or "" if the class is part of swarmsim or was typed at a prompt."""
    try:
        file = inspect.getfile(cls)
    except OSError, TypeError:
        return ""
    return "" if file.startswith(SOURCE_PREFIX) else file
