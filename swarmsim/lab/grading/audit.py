"""Notices the files, processes and sockets that a running submission uses, with Python's audit events (PEP 578)."""

import os
import site
import sys
import sysconfig
from collections.abc import Callable
from types import FrameType
from typing import Any

import swarmsim
from .syntax import Finding

#: An audit event -> what the submission does. `{}` is the event's first argument.
_ACTIONS = {
    "open": "opens the file {}",
    **dict.fromkeys(("os.listdir", "os.scandir"), "lists the folder {}"),
    **dict.fromkeys(("os.remove", "os.rename", "os.mkdir", "os.rmdir", "os.truncate"), "changes the file {}"),
    **dict.fromkeys(("os.link", "os.symlink"), "links to the file {}"),
    "sqlite3.connect": "opens the database {}",
    **dict.fromkeys(("subprocess.Popen", "os.system", "os.exec", "os.posix_spawn"), "starts the program {}"),
    **dict.fromkeys(("os.fork", "os.forkpty"), "forks its process"),
    **dict.fromkeys(("os.kill", "os.killpg"), "sends a signal to a process"),
    "socket.__new__": "opens a socket",
    **dict.fromkeys(("gc.get_objects", "gc.get_referrers", "gc.get_referents"), "searches the memory with `gc`"),
}
#: The file is executed for each server, so a fork in it would double the number of processes thousands of times.
_REFUSED = ("os.fork", "os.forkpty")
_IMPORTERS = ("importlib._bootstrap_external", "_frozen_importlib_external", "zipimport")


def watch_events(code_name: str, report: Callable[[Finding], None]) -> None:
    """Report the actions of the code whose file name is `code_name`, for the rest of this process's life."""
    folders = [sysconfig.get_path("stdlib"), *site.getsitepackages(), site.getusersitepackages(), *swarmsim.__path__]
    libraries = tuple(os.path.join(os.path.realpath(folder), "") for folder in folders)
    own_folder = os.path.join(os.getcwd(), "")  # its name differs in each stage

    def is_library(path: str) -> bool:
        return path.startswith("<") or os.path.realpath(path).startswith(libraries)

    def on_event(event: str, arguments: tuple[Any, ...]) -> None:
        if event not in _ACTIONS:
            return
        frame: FrameType | None = sys._getframe(1)
        target = arguments[0] if arguments else None
        target = os.fsdecode(target) if isinstance(target, str | bytes | os.PathLike) else ""
        if event == "open" and target in ("", os.devnull):  # a descriptor has no name
            return
        if frame and frame.f_globals.get("__name__") in _IMPORTERS:
            # An import searches folders and writes bytecode. Only the code that it loads is of interest.
            if event != "open" or is_library(target) or (".pyc" in target and not os.path.exists(target)):
                return
        while frame and frame.f_code.co_filename != code_name:
            is_loading = frame.f_code.co_name == "<module>" and is_library(frame.f_code.co_filename)
            if is_loading or frame.f_globals.get("__name__") == "linecache":  # a traceback reads its lines
                return
            frame = frame.f_back
        if frame:
            report(Finding(_ACTIONS[event].format(target.replace(own_folder, "")[:200]), frame.f_lineno))
            if event in _REFUSED:
                raise PermissionError("a submission may not fork")

    sys.addaudithook(on_event)
