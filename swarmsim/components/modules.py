"""Imports the user's modules, and imports them again after their files are edited.

A module is searched for in the scenario's folder, in the working directory, and among installed packages. If its name
begins with a folder, that folder is tried relative to the first two, and nothing else is.

All but installed modules are compiled from source. Python's bytecode cache is not used for them, because it misses an
edit that keeps the file's size and is made within the same second.
"""

import sys
import sysconfig
import traceback
from collections.abc import Sequence
from importlib import import_module, invalidate_caches
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import CodeType, ModuleType

from swarmsim.bugs import SOURCE_PREFIX
from swarmsim.errors import ComponentError, Problem, display_path
from swarmsim.files import FileTooLarge, read_bytes

#: The directories of the standard library and of installed packages.
INSTALL_DIRECTORIES = tuple({sysconfig.get_path(name) for name in ("stdlib", "platstdlib", "purelib", "platlib")})


def _folders(scenario_file: str, folder: str) -> list[str]:
    bases = Path(scenario_file).resolve().parent, Path.cwd()
    return list(dict.fromkeys(str((base / folder).resolve()) for base in bases))


def find_homes(module: str, scenario_file: str, folder: str = "") -> dict[str, ModuleSpec]:
    """Return the user's folders that have the module or its package, in the order of the search."""
    top_package = module.partition(".")[0]
    invalidate_caches()  # the file may have just been written
    specs = {home: PathFinder.find_spec(top_package, [home]) for home in _folders(scenario_file, folder)}
    # A directory without `__init__.py` has no origin. It can hold the module, but cannot be it.
    return {home: s for home, s in specs.items() if s and (s.origin or "." in module) and top_package != "swarmsim"}


def load_module(module: str, scenario_file: str, folder: str = "") -> ModuleType:
    """Import a module from the first folder that has it. Raise `ValueError` if there is no such module."""
    folders, homes = _folders(scenario_file, folder), find_homes(module, scenario_file, folder)
    top_package = module.partition(".")[0]
    if not homes and folder and top_package != "swarmsim":
        raise ValueError(f"there is no module `{module}` in {' or '.join(map(display_path, folders))}")
    if not homes:
        return _import(module, folders)  # it may be an installed package
    home, spec = next(iter(homes.items()))
    _FINDER.use(home)
    imported = sys.modules.get(top_package)
    if imported is not None and getattr(imported.__spec__, "origin", spec.origin) != spec.origin:
        path = display_path(spec.origin or home)
        raise ValueError(f"another module named `{top_package}` is already imported; rename {path}")
    sys.path.insert(0, home)
    _FINDER.importing = True
    try:
        return _import(module, folders)
    finally:
        _FINDER.importing = False
        sys.path.remove(home)
        if home not in sys.path:
            sys.path.append(home)  # for imports that the component makes later; last, so that Python's own modules win


def unload_user_modules() -> None:
    """Remove the user's modules from `sys.modules`, so that they are read again when they are needed."""
    for name in _FINDER.specs:
        sys.modules.pop(name, None)
    _FINDER.specs.clear()


class _UncachedLoader(SourceFileLoader):
    """Compiles a module without the bytecode cache, and remembers the source that it read."""

    source: bytes | None = None

    def get_code(self, fullname: str) -> CodeType:
        self.source = read_bytes(self.path)
        return compile(self.source, self.path, "exec", dont_inherit=True)

    def is_edited(self) -> bool:
        try:
            return self.source not in (None, read_bytes(self.path))
        except OSError:
            return True


class _Finder:
    """An import finder for the modules that a component imports from its own folder. It ignores other imports."""

    def __init__(self) -> None:
        self.home = ""  # the component's folder
        self.importing = False  # true while `load_module` runs
        self.specs: dict[str, ModuleSpec] = {}  # the user's modules that were found, by name

    def use(self, home: str) -> None:
        """Switch to the folder `home`, and unload all user modules if the folder changed or a module was edited."""
        loaders = (spec.loader for spec in self.specs.values())
        if home != self.home or any(isinstance(loader, _UncachedLoader) and loader.is_edited() for loader in loaders):
            unload_user_modules()
        self.home = home
        if self not in sys.meta_path:
            sys.meta_path.insert(sys.meta_path.index(PathFinder), self)

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        if not self.importing and name.partition(".")[0] not in self.specs:
            return None
        spec = PathFinder.find_spec(name, path, target)
        if spec is None:
            return None
        location = spec.origin or next(iter(spec.submodule_search_locations or ()), "")
        if Path(location).is_relative_to(self.home) and not location.startswith((SOURCE_PREFIX, *INSTALL_DIRECTORIES)):
            if isinstance(spec.loader, SourceFileLoader):
                spec.loader = _UncachedLoader(name, location)
            self.specs[name] = spec
        return spec


_FINDER = _Finder()


def _import(module: str, folders: list[str]) -> ModuleType:
    """Import a module. Raise `ValueError` if it does not exist, and `ComponentError` if its code fails."""
    try:
        return import_module(module)
    except ModuleNotFoundError as error:
        if error.name is not None and f"{module}.".startswith(f"{error.name}."):  # the module itself or a parent
            places = ", ".join(display_path(folder) for folder in folders)
            text = f"there is no module `{error.name}` in {places} or among installed packages"
            raise ValueError(f"{text}; write module:Class, and make sure that module.py exists") from None
        raise _import_error(module, error) from error
    except (Exception, SystemExit) as error:
        raise _import_error(module, error) from error


def _import_error(module: str, error: BaseException) -> ComponentError:
    """Return an error at the line of a syntax error, or else at the innermost line of the user's code."""
    if isinstance(error, FileTooLarge):
        return ComponentError(Problem(display_path(error.filename), 0, str(error.strerror)))
    if isinstance(error, SyntaxError):
        return ComponentError(Problem(display_path(error.filename or module), error.lineno or 0, error_text(error)))
    other_code = ("<", SOURCE_PREFIX, *INSTALL_DIRECTORIES)  # "<" starts names like `<frozen importlib._bootstrap>`
    frames = [f for f in traceback.extract_tb(error.__traceback__) if not f.filename.startswith(other_code)]
    if not frames:
        return ComponentError(Problem(module, 0, error_text(error)))
    return ComponentError(Problem(display_path(frames[-1].filename), frames[-1].lineno or 0, error_text(error)))


def error_text(error: BaseException) -> str:
    text = error.msg if isinstance(error, SyntaxError) else str(error).split("\n")[0]
    return type(error).__name__ + (f": {text}" if text else "")
