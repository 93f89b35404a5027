"""`swarmsim learn`: serve interactive lessons and the labs to a browser (docs/learn.md)."""

import os
from functools import partial
from typing import Annotated
from urllib.parse import quote

import typer

from swarmsim.errors import SwarmsimError, missing_extra_message
from swarmsim.text import count_of, describe_value
from .browser_options import Browser, Port, announce_page
from .output import echo, finish


def learn(
    lesson: Annotated[
        str | None,
        typer.Argument(metavar="[LESSON]", help="A number or a name from --list, or your own lesson file or folder."),
    ] = None,
    list_: Annotated[bool, typer.Option("--list", help="List the lessons.")] = False,
    check: Annotated[
        bool, typer.Option("--check", help="Without a browser, verify each lesson's facts, solution and mistakes.")
    ] = False,
    port: Port = 0,
    browser: Browser = True,
) -> int:
    """Learn Raft and Docker Swarm in a browser: predict, watch, and solve a challenge. Ctrl-C stops the server."""
    from swarmsim.tools.play.classroom import Classroom, extension
    from swarmsim.tools.play.lessons import lesson_files, load_lesson

    is_users_path = lesson is not None and os.path.lexists(lesson)
    files = lesson_files([lesson] if lesson and is_users_path else [])
    first = None if lesson is None or is_users_path else _resolve_lesson(lesson, list(files))
    if check:
        return _check({first: files[first]} if first else files)
    lessons = [load_lesson(file) for file in files.values()]
    if list_:
        width = max(map(len, files))
        for item in lessons:
            echo(f"{item.name:<{width}}  {item.keys.summary}")
        return 0
    try:
        from swarmsim.lab.page.files import LINK
        from swarmsim.lab.page.processes import WorkerProcesses
        from swarmsim.lab.page.routes import lab_routes
        from swarmsim.tools.play.server import serve
    except ModuleNotFoundError as error:
        raise SwarmsimError(missing_extra_message("`swarmsim learn`", error, "play")) from None

    def on_started(address: str) -> None:
        address += f"#lesson={quote(first)}" if first else ""
        announce_page(f"The lessons are at {address} (Ctrl-C stops the server)", address, browser)

    start = f'openClassroom(LESSONS, httpTransport("api"), [{LINK}], askServer);'
    workers, new_session = WorkerProcesses(), partial(Classroom, files, first)
    serve(new_session(), port, on_started, extension(lessons, start), new_session, lab_routes(workers), workers.close)
    return 0


def _resolve_lesson(requested: str, names: list[str]) -> str:
    """Return the full name of a shipped lesson: `3` and `partitions` both give `03-partitions`."""
    for name in names:
        number, _, title = name.partition("-")
        if requested in (name, title, number, number.lstrip("0")):
            return name
    lessons = ", ".join(names)
    raise SwarmsimError(f"{describe_value(requested)} is not a file, a folder or a lesson; the lessons are {lessons}")


def _check(files: dict[str, str]) -> int:
    from swarmsim.tools.play.classroom import verify

    passed = 0
    for name, file in files.items():
        problems = verify(name, file)
        passed += not problems
        echo(f"{'FAIL' if problems else 'PASS'}  {name}")
        for problem in problems:
            echo(f"  {problem}")
    return finish(f"{passed} of {count_of(len(files), 'lesson')} passed", passed == len(files))
