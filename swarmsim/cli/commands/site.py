"""`swarmsim site`: build the lessons and the playground as static files (docs/lessons.md#a-static-site)."""

from pathlib import Path
from typing import Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.text import shell_path
from .output import checked_folder, echo


def site(
    folder: Annotated[str, typer.Argument(metavar="DIR", help="A new or empty folder, or that of an earlier site.")],
    lessons: Annotated[
        list[str] | None,
        typer.Option(metavar="PATH", help="Use this lesson file or folder instead of the shipped lessons; repeatable."),
    ] = None,
) -> int:
    """Build a static website with the lessons, the labs, the playground and `survive`. Needs npm and pip."""
    from swarmsim.lab.page.files import SITE_PART
    from swarmsim.tools.play.lessons import lesson_files
    from swarmsim.tools.play.site import build

    if not folder:
        raise SwarmsimError("the name of the folder is empty; write for instance `swarmsim site public`")
    size = build(Path(checked_folder(folder)), lesson_files(lessons or []), echo, [SITE_PART])
    echo(f"wrote the site to {folder} ({size / 1e6:.0f} MB); copy it to any static host, or try it here:")
    echo(f"  python -m http.server --bind 127.0.0.1 --directory {shell_path(folder)}")
    return 0
