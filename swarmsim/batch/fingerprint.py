"""Hashes of everything that decides the result of a run, besides the seed.

A log and a Dask job carry them, so that a result of other code or other files is never taken for a current one. They
cover swarmsim itself, the files that a scenario reads, and the source of the user's classes: their modules, those of
their base classes, and the modules that these import. Data files that a component opens itself are not covered.
"""

from __future__ import annotations

import ast
import hashlib
import sys
import sysconfig
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import cache
from importlib.machinery import ModuleSpec
from importlib.util import resolve_name
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any, NamedTuple
from weakref import WeakKeyDictionary

from ..compose.reader import STANDARD_INPUT, standard_input
from ..errors import SwarmsimError, from_here
from ..files import tracking_inputs

if TYPE_CHECKING:
    from ..scenario.loader import Scenario

#: Reads a scenario, in this process or in another.
Load = Callable[[], "Scenario"]

#: Stands for the hash of a module that has no file, such as a notebook.
NO_SOURCE = "no source"
_INSTALLED = tuple({sysconfig.get_path(name) for name in ("purelib", "platlib")})


class Fingerprint(NamedTuple):
    """Hashes of the user's part of a run."""

    files: dict[str, str]  # by file name, without the folder: a project may be moved
    modules: dict[str, str]  # by module name
    libraries: dict[str, str]  # installed packages that the modules import: their version, or a hash

    def differences(self, other: Fingerprint) -> list[str]:
        """The files and modules that are not the same in both, named for a message."""
        parts = zip(("{}", "the module `{}`", "the package `{}`"), self, other, strict=True)
        return [form.format(name) for form, a, b in parts for name in {**a, **b} if a.get(name) != b.get(name)]


@cache
def program() -> str:
    """The version of swarmsim and a hash of its source: many commits share a version number."""
    version = sys.modules["swarmsim"].__version__
    package = Path(__file__).parents[1]
    files = sorted((file.relative_to(package).as_posix(), file) for file in package.rglob("*.py"))
    return f"{version}+{_hash(b''.join(name.encode() + _source(file) for name, file in files))}"


def fingerprint(loads: Iterable[Load], code: Iterable[Any] = ()) -> Fingerprint:
    """Of the scenarios that `loads` read. `code`: other classes or functions of the user's that the runs call."""
    found = Fingerprint({}, {}, {})
    with tracking_inputs() as paths:
        for load in loads:
            _add_code(found, load().components)
    _add_code(found, code)
    for path in paths:
        with suppress(OSError):  # a missing file that `stand_in` replaces
            content = standard_input() if path == STANDARD_INPUT else Path(path).read_bytes()
            name = Path(path).name
            found.files[name] = _hash(found.files.get(name, "").encode() + content)
    return found


def _hash(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()[:16]


def _source(file: Path) -> bytes:
    """The same for a checkout with Windows line endings."""
    return file.read_bytes().replace(b"\r\n", b"\n")


# ---- the user's modules ----------------------------------------------------------------------------------

_first_seen: WeakKeyDictionary[ModuleType, str] = WeakKeyDictionary()


def _add_code(found: Fingerprint, code: Iterable[Any]) -> None:
    """Follow the imports from the modules of these classes and functions, but not into other installed packages."""
    waiting = [part.__module__ for one in code for part in getattr(one, "__mro__", [one])]
    own, seen = {name.partition(".")[0] for name in waiting}, set()
    while waiting:
        name = waiting.pop()
        top = name.partition(".")[0]
        if name in seen or top == "swarmsim" or top in sys.stdlib_module_names:
            continue
        seen.add(name)
        module, spec = sys.modules.get(name), _spec(name)
        file = getattr(module, "__file__", None) or (spec.origin if spec and spec.has_location else None)
        if file is None or not Path(file).is_file():
            if module is not None and not hasattr(module, "__path__"):
                found.modules[name] = NO_SOURCE
            continue
        waiting.append(name.rpartition(".")[0] or name)
        source = _source(Path(file))
        if top not in own and file.startswith(_INSTALLED):
            found.libraries[name] = _hash(source + _version(top).encode())
            continue
        found.modules[name] = _hash(source)
        if module is not None and _first_seen.setdefault(module, _hash(source)) != _hash(source):
            raise SwarmsimError(f"{from_here(file)} has changed since Python imported it; restart Python")
        package = name if Path(file).stem == "__init__" else name.rpartition(".")[0]
        waiting += [*_imported_by(source, package), *_used_by(module)]


def _spec(name: str) -> ModuleSpec | None:
    """Where a module would be found, without importing it or its packages."""
    if name in sys.modules:
        return getattr(sys.modules[name], "__spec__", None)
    path = None
    if "." in name:
        parent = _spec(name.rpartition(".")[0])
        path = parent.submodule_search_locations if parent else None
        if path is None:
            return None
    with suppress(KeyError):  # a namespace package inside a package that is not imported
        return next(filter(None, (finder.find_spec(name, path) for finder in sys.meta_path)), None)
    return None


@cache
def _version(package: str) -> str:
    from importlib import metadata

    return " ".join(sorted({metadata.version(name) for name in metadata.packages_distributions().get(package, ())}))


def _imported_by(source: bytes, package: str) -> Iterator[str]:
    """What the import statements may name, including those inside functions."""
    try:
        nodes = ast.walk(ast.parse(source))
    except (SyntaxError, ValueError):  # a compiled extension, or a module that fails when it is imported
        return
    for node in nodes:
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.level <= len(package.split(".") if package else ()):
            base = resolve_name("." * node.level + (node.module or ""), package)
            yield from (base, *(f"{base}.{alias.name}" for alias in node.names))


def _used_by(module: ModuleType | None) -> Iterator[str]:
    """The modules behind its global names: this finds what `importlib.import_module` has loaded."""
    for value in vars(module).values() if module is not None else ():
        if isinstance(value, ModuleType):
            if not value.__name__.startswith(f"{module and module.__name__}."):  # appears only once it is imported
                yield value.__name__
        elif callable(value) and isinstance(name := getattr(value, "__module__", None), str):
            yield name


__all__ = ["NO_SOURCE", "Fingerprint", "Load", "fingerprint", "program"]
