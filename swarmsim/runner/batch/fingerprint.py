"""Hashes everything that determines the result of a run, except the seed.

Logs and Dask jobs store these hashes, so that a result from other code or other files is never mistaken for a current
one. The hashes cover swarmsim itself, the files that a scenario reads, and the user's classes: their modules, the
modules of their base classes, and everything these import. Data files that a component opens itself are not covered.
"""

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

from swarmsim.errors import SwarmsimError, display_path
from swarmsim.files import tracking_inputs
from swarmsim.scenario.compose.reader import STANDARD_INPUT, standard_input
from swarmsim.scenario.files.shipped import example_files

if TYPE_CHECKING:
    from swarmsim.scenario.loader import Scenario

#: A function that loads a scenario. It may be called in another process.
ScenarioLoader = Callable[[], "Scenario"]

#: The placeholder hash of a module that has no source file, such as a notebook.
NO_SOURCE = "no source"
_SITE_PACKAGES = tuple({sysconfig.get_path(name) for name in ("purelib", "platlib")})


class Fingerprint(NamedTuple):
    """Hashes of the user's files and code."""

    files: dict[str, str]  # by file name without the directory, so that a project can be moved
    modules: dict[str, str]  # by module name
    libraries: dict[str, str]  # installed packages that the modules import; the hash includes their version

    def differences(self, other: Fingerprint) -> list[str]:
        """Return the files, modules and packages whose hashes differ, formatted for an error message."""
        parts = zip(("{}", "the module `{}`", "the package `{}`"), self, other, strict=True)
        return [template.format(name) for template, a, b in parts for name in {**a, **b} if a.get(name) != b.get(name)]

    def shipped_files(self) -> set[str]:
        """Return the names of the files that are examples which come with swarmsim."""
        namesakes = (path for path in example_files() if path.name in self.files)
        return {path.name for path in namesakes if _hash(path.read_bytes()) == self.files[path.name]}


@cache
def source_version() -> str:
    """Return swarmsim's version plus a hash of its source, because many commits have the same version number."""
    version = sys.modules["swarmsim"].__version__
    package = Path(__file__).parents[2]
    files = sorted((file.relative_to(package).as_posix(), file) for file in package.rglob("*.py"))
    return f"{version}+{_hash(b''.join(name.encode() + _read_source(file) for name, file in files))}"


def fingerprint(loaders: Iterable[ScenarioLoader], code: Iterable[Any] = ()) -> Fingerprint:
    """Hash the scenarios that `loaders` load, and `code`: other user classes or functions that the runs call."""
    hashes = Fingerprint({}, {}, {})
    with tracking_inputs() as paths:
        for load in loaders:
            _add_code(hashes, load().components)
    _add_code(hashes, code)
    for path in paths:
        with suppress(OSError):  # a missing file that `stand_in` replaces
            content = standard_input() if path == STANDARD_INPUT else Path(path).read_bytes()
            name = Path(path).name
            hashes.files[name] = _hash(hashes.files.get(name, "").encode() + content)
    return hashes


def _hash(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()[:16]


def _read_source(file: Path) -> bytes:
    """Read a source file with normalized line endings, so that a Windows checkout has the same hash."""
    return file.read_bytes().replace(b"\r\n", b"\n")


# ---- the user's modules ----------------------------------------------------------------------------------

#: Each module's hash when it was first seen, to detect a file that has changed since Python imported it.
_first_hashes: WeakKeyDictionary[ModuleType, str] = WeakKeyDictionary()


def _add_code(hashes: Fingerprint, code: Iterable[Any]) -> None:
    """Hash the modules of these classes and functions, following imports but not into other installed packages."""
    pending = [part.__module__ for item in code for part in getattr(item, "__mro__", [item])]
    user_packages = {name.partition(".")[0] for name in pending}
    seen = set()
    while pending:
        name = pending.pop()
        top = name.partition(".")[0]
        if name in seen or top == "swarmsim" or top in sys.stdlib_module_names:
            continue
        seen.add(name)
        module, spec = sys.modules.get(name), _find_spec(name)
        file = getattr(module, "__file__", None) or (spec.origin if spec and spec.has_location else None)
        if file is None or not Path(file).is_file():
            if module is not None and not hasattr(module, "__path__"):
                hashes.modules[name] = NO_SOURCE
            continue
        pending.append(name.rpartition(".")[0] or name)  # the parent package
        source = _read_source(Path(file))
        if top not in user_packages and file.startswith(_SITE_PACKAGES):
            hashes.libraries[name] = _hash(source + _version(top).encode())
            continue
        hashes.modules[name] = _hash(source)
        if module is not None and _first_hashes.setdefault(module, _hash(source)) != _hash(source):
            raise SwarmsimError(f"{display_path(file)} has changed since Python imported it; restart Python")
        package = name if Path(file).stem == "__init__" else name.rpartition(".")[0]
        pending += _imported_modules(source, package)
        if module is not None:
            pending += _referenced_modules(module)


def _find_spec(name: str) -> ModuleSpec | None:
    """Locate a module without importing it or its parent packages."""
    if name in sys.modules:
        return getattr(sys.modules[name], "__spec__", None)
    path = None
    if "." in name:
        parent = _find_spec(name.rpartition(".")[0])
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


def _imported_modules(source: bytes, package: str) -> Iterator[str]:
    """Yield the possible module names in all import statements, including those inside functions."""
    try:
        nodes = ast.walk(ast.parse(source))
    except SyntaxError, ValueError:  # a compiled extension, or a module that fails when it is imported
        return
    package_depth = len(package.split(".")) if package else 0
    for node in nodes:
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.level <= package_depth:
            base = resolve_name("." * node.level + (node.module or ""), package)
            yield from (base, *(f"{base}.{alias.name}" for alias in node.names))


def _referenced_modules(module: ModuleType) -> Iterator[str]:
    """Yield the modules that a module's globals come from. This catches `importlib.import_module` calls."""
    for value in vars(module).values():
        if isinstance(value, ModuleType):
            if not value.__name__.startswith(f"{module.__name__}."):  # skip submodules, which appear only once imported
                yield value.__name__
        elif callable(value) and isinstance(name := getattr(value, "__module__", None), str):
            yield name
