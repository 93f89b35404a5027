"""Reads stack files as they were in a git revision, together with the env, secret and config files that they name.

A tracked `--env-file` is read from the revision too. Links and submodules are followed as they were in the revision. A
stack file that was added since then is planned as new, unless another one was deleted. That may be a rename, so `plan`
asks for `--from`. A file that git cannot read is an error, and never counts as missing.
"""

import os
import re
import shutil
import subprocess
from collections.abc import Collection, Mapping
from pathlib import Path

from swarmsim.errors import InputError, SwarmsimError, display_path
from swarmsim.files import FileTooLarge
from swarmsim.scenario.compose.env_file import read_side_file
from swarmsim.scenario.compose.reader import STANDARD_INPUT

#: The modes of git's tree entries.
_LINK, _SUBMODULE = "120000", "160000"
_MAX_LINKS = 40
#: Variables that git passes to its hooks. With them, it would take the stack file's folder for the top of the
#: repository, or read our pathspecs differently.
_INHERITED = re.compile(r"GIT_(DIR|WORK_TREE|\w+_PATHSPECS)")
#: Matches a stack file or an override, but not other YAML files such as a workflow.
_STACK_SECTION = re.compile(rb"""(?m)(^(\xef\xbb\xbf)?|")(services|volumes|networks|secrets|configs)["']?\s*:|\x00""")


class Revision:
    """A copy of some files of a revision. It mirrors their absolute paths in `folder`, so relative paths still work."""

    def __init__(self, name: str, stack_file: str, folder: Path) -> None:
        if stack_file == STANDARD_INPUT:
            raise SwarmsimError("--from-git needs the path of the stack file, and cannot read the standard input")
        self.name = name
        self._folder = folder.resolve()
        self._root = Path(os.path.abspath(stack_file)).parent.resolve()
        root = self._git("rev-parse", "--show-toplevel")
        if root.returncode:  # the file may be a link into a repository
            self._root = Path(stack_file).resolve().parent
            root = self._git("rev-parse", "--show-toplevel")
        if root.returncode:
            raise InputError(f"--from-git: {' '.join(os.fsdecode(root.stderr).split())}")
        self._root = Path(os.fsdecode(root.stdout).rstrip("\r\n")).resolve()
        commit = self._git("rev-parse", "--verify", "--quiet", "--end-of-options", f"{name}^{{commit}}")
        # Before the first commit, HEAD names nothing, and so has no files.
        if commit.returncode and (name != "HEAD" or self._git("rev-list", "-1", "--all").stdout):
            hint = "check the name, and fetch it if this is a shallow clone"
            raise InputError(f"--from-git: the repository has no revision `{name}`; {hint}")
        self._commit = commit.stdout.decode().strip()
        #: The files that the revision lacks, and for which today's content is used.
        self.untracked: list[str] = []

    def copy(self, file: str | Path) -> str | None:
        """Copy a file out of the revision, and return the path of the copy. Return None if the revision lacks it."""
        if not self._commit:
            return None
        for path in dict.fromkeys((Path(os.path.abspath(file)), Path(file).resolve())):
            content = self._read(path, links=0)
            if content is not None:
                return self._write(file, content)
        return None

    def _read(self, path: Path, links: int) -> bytes | None:
        """Return the content that an absolute path had, or None if it had none within the repository."""
        top = next((folder for folder in reversed(path.parents) if folder.resolve().is_relative_to(self._root)), None)
        if top is None:
            return None
        path = top.resolve() / path.relative_to(top)
        repository, commit = self._root, self._commit
        for part in (*reversed(path.parents), path)[len(self._root.parts) :]:
            name = part.relative_to(repository).as_posix()
            entry = self._output(path, repository, "ls-tree", "-z", commit, "--", f":(literal){name}").split()
            if not entry:
                return None
            mode, id = entry[0].decode(), entry[2].decode()
            if mode == _LINK:
                if links == _MAX_LINKS:
                    raise InputError(f"--from-git: in {self.name}, {display_path(str(part))} is a loop of links")
                target = os.fsdecode(self._output(path, repository, "cat-file", "blob", id))
                return self._read(Path(os.path.abspath(part.parent / target / path.relative_to(part))), links + 1)
            if mode == _SUBMODULE:
                repository, commit = part, id
        # With `--filters`, line endings are converted as in a checkout, so that an unchanged file compares as equal.
        return self._output(path, repository, "cat-file", "--filters", f"{commit}:{name}")

    def _output(self, file: Path, repository: Path, *arguments: str) -> bytes:
        process = self._git("-C", str(repository), *arguments)
        if process.returncode:
            reason = " ".join(os.fsdecode(process.stderr).split())
            if repository != self._root:
                reason += "; fetch the submodule's older commit"
            raise InputError(f"--from-git: git cannot read {display_path(str(file))} in {self.name}: {reason}")
        return process.stdout

    def check_is_new(self, file: str) -> None:
        """Raise unless a stack file that the revision lacks has been added since, rather than renamed or generated."""
        path = Path(os.path.abspath(file))
        if self._git("ls-files", "--error-unmatch", "--", f":(literal){path.resolve()}").returncode:
            raise InputError(f"--from-git: git does not track {file}; add it, or give the older file with --from")
        self.check_not_renamed(file)

    def check_not_renamed(self, file: str) -> None:
        """Raise if the revision has a stack file that has gone since, or a link with this name that leads nowhere."""
        if not self._commit:
            return
        path = Path(os.path.abspath(file))
        if self._git("-C", str(path.parent), "cat-file", "-e", f"{self._commit}:./{path.name}").returncode == 0:
            problem = f"in {self.name}, {file} is a link to a file that git does not track"
            raise InputError(f"--from-git: {problem}; give the older file with --from")
        if names := self.deleted_stack_files():
            hint = f"if it was renamed from {names[0]}, save that file and give it with --from"
            if (self._root / names[0]).parent != path.resolve().parent:
                hint += ". Its relative host paths have moved with its folder, which --from cannot see"
            raise InputError(f"--from-git: {self.name} has no file {file}; {hint}")

    def deleted_stack_files(self) -> list[str]:
        contents = {name: self._git("cat-file", "blob", f"{self._commit}:{name}") for name in self._deleted("*.y*ml")}
        return [name for name, content in contents.items() if _STACK_SECTION.search(content.stdout)]

    def check_env_not_renamed(self, file: str) -> None:
        """Raise if another env file has gone since the revision, which lacks this one."""
        if names := self._deleted("*.env", "*.env.*"):
            hint = f"if it was renamed from {names[0]}, save that file and give it with --from-env-file"
            raise InputError(f"--from-git: {self.name} has no file {file}; {hint}")

    def edited(self, paths: Mapping[str, Path], ignored: Collection[str]) -> frozenset[str]:
        """Return the keys of the paths at or below which a tracked file has changed, other than the `ignored` ones."""
        inside = {key: path for key, path in paths.items() if path.is_relative_to(self._root)}
        if not inside:
            return frozenset()
        arguments = ("diff", "-z", "--name-only", "--no-renames", self._commit, "--")
        names = self._output(self._root, self._root, *arguments, *(f":(literal){path}" for path in inside.values()))
        files = {self._root / name for name in os.fsdecode(names).split("\0") if name} - {
            Path(file).resolve() for file in ignored
        }
        return frozenset(key for key, path in inside.items() if any(file.is_relative_to(path) for file in files))

    def _deleted(self, *patterns: str) -> list[str]:
        arguments = ("diff", "-z", "--name-only", "--no-renames", "--diff-filter=D", self._commit, "--", *patterns)
        return list(filter(None, os.fsdecode(self._output(self._root, self._root, *arguments)).split("\0")))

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
                    raise InputError(f"--from-git: {error}") from None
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
            raise InputError("--from-git: `git` is not on the PATH; install it, or give the older file with --from")
        command = [program, "-C", str(self._root), *arguments]
        env = {name: value for name, value in os.environ.items() if not _INHERITED.fullmatch(name)}
        return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False, env=env)
