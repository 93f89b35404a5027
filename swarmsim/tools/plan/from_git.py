"""Reads stack files as they were in a git revision, together with the env, secret and config files that they name.

A tracked `--env-file` is read from the revision too. A stack file that was added since then is planned as a new stack,
unless a YAML file was also deleted. That may be a rename, so `plan` asks for `--from`.
"""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

from swarmsim.errors import SwarmsimError, display_path
from swarmsim.files import FileTooLarge
from swarmsim.scenario.compose.env_file import read_side_file
from swarmsim.scenario.compose.reader import STANDARD_INPUT


class Revision:
    """A copy of some files of a revision. It mirrors their absolute paths in `folder`, so relative paths still work."""

    def __init__(self, name: str, stack_file: str, folder: Path) -> None:
        if stack_file == STANDARD_INPUT:
            raise SwarmsimError("--from-git needs the path of the stack file, and cannot read the standard input")
        self.name = name
        self._folder = folder.resolve()
        self._root = Path(stack_file).resolve().parent
        root = self._git("rev-parse", "--show-toplevel")
        if root.returncode:
            raise SwarmsimError(f"--from-git: {' '.join(os.fsdecode(root.stderr).split())}")
        self._root = Path(os.fsdecode(root.stdout).rstrip("\r\n")).resolve()
        commit = self._git("rev-parse", "--verify", "--quiet", "--end-of-options", f"{name}^{{commit}}")
        # Before the first commit, HEAD names nothing, and so has no files.
        if commit.returncode and (name != "HEAD" or self._git("rev-list", "-1", "--all").stdout):
            hint = "check the name, and fetch it if this is a shallow clone"
            raise SwarmsimError(f"--from-git: the repository has no revision `{name}`; {hint}")
        self._commit = commit.stdout.decode().strip()
        #: The files that the revision lacks, and for which today's content is used.
        self.untracked: list[str] = []

    def copy(self, file: str | Path) -> str | None:
        """Copy a file out of the revision, and return the path of the copy. Return None if the revision lacks it."""
        path = Path(file).resolve()
        if not (self._commit and path.is_relative_to(self._root)):
            return None
        # With `--filters`, line endings are converted as in a checkout, so that an unchanged file compares as equal.
        content = self._git("cat-file", "--filters", f"{self._commit}:{path.relative_to(self._root).as_posix()}")
        return None if content.returncode else self._write(file, content.stdout)

    def check_is_new(self, file: str) -> None:
        """Raise unless a file that the revision lacks has been added since, rather than renamed or generated."""
        if self._git("ls-files", "--error-unmatch", "--", f":(literal){Path(file).resolve()}").returncode:
            raise SwarmsimError(f"--from-git: git does not track {file}; add it, or give the older file with --from")
        deleted = ("--name-only", "--no-renames", "--diff-filter=D", self._commit, "--", "*.yml", "*.yaml")
        if self._commit and (names := os.fsdecode(self._git("diff", *deleted).stdout).splitlines()):
            hint = f"if it was renamed from {names[0]}, save that file and give it with --from"
            if (self._root / names[0]).parent != Path(file).resolve().parent:
                hint += ". Its relative host paths have moved with its folder, which --from cannot see"
            raise SwarmsimError(f"--from-git: {self.name} has no file {file}; {hint}")

    def copy_side_file(self, copy: str) -> None:
        """Provide a file that a copied stack file names. One that git does not track is taken as it is today."""
        path = Path(os.path.abspath(copy))
        if not path.is_relative_to(self._folder):
            self.untracked.append(copy)  # the stack file gives its absolute path
        elif not path.exists():
            original = Path(self.original(copy))
            if self.copy(original) is None and original.is_file():
                try:
                    self._write(original, read_side_file(original))
                except (FileTooLarge, ValueError) as error:
                    raise SwarmsimError(f"--from-git: {error}") from None
                self.untracked.append(display_path(str(original)))

    def describe(self, text: str) -> str:
        """Replace the paths of copies in a message by paths such as `main:shop.yml`."""
        return text.replace(f"{self._mirrored(self._root)}{os.sep}", f"{self.name}:").replace(str(self._folder), "")

    def _mirrored(self, file: str | Path) -> Path:
        return self._folder.joinpath(*Path(os.path.abspath(file)).parts[1:])

    def original(self, copy: str) -> str:
        """Return the path of the file that this is a copy of."""
        path = Path(os.path.abspath(copy))
        return (
            str(Path(self._root.anchor) / path.relative_to(self._folder)) if path.is_relative_to(self._folder) else copy
        )

    def _write(self, file: str | Path, content: bytes) -> str:
        copy = self._mirrored(file)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_bytes(content)
        return str(copy)

    def _git(self, *arguments: str) -> subprocess.CompletedProcess[bytes]:
        program = shutil.which("git")
        if program is None:
            raise SwarmsimError("--from-git: `git` is not on the PATH; install it, or give the older file with --from")
        command = [program, "-C", str(self._root), *arguments]
        # A hook gets these variables, with which git would take the stack file's folder for the top of the repository.
        env = {name: value for name, value in os.environ.items() if name not in ("GIT_DIR", "GIT_WORK_TREE")}
        return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False, env=env)
