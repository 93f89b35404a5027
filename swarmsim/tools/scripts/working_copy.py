"""Gives one run of a user's command its own copy of the working folder (docs/scripts.md#the-working-folder).

The copy of `/home/ann/shop` is `PREFIX/home/ann/shop`. Each folder above it holds links to the real folder's entries.
Therefore every relative path keeps its meaning, and removing the prefix turns any path back into the real one.

The copy keeps modes and modification times. Absolute paths in the command, in variables and in symbolic links are
redirected to it, unless they are encoded, as in `my%20app`, `file://localhost/…` or `-vs/path`. Reports and the swarm
get the real paths, so the digest is the same, and a path that is read back from the swarm differs from `$PWD`.

Git's history and linked entries, such as the subfolders of a cache with a `CACHEDIR.TAG`, do not count toward the size
limit. The copy is removed when the run ends, and with it any new file such as `../log`.

All runs share sockets, unreadable files, Git LFS objects, and any path that starts with an unexpanded `~`.
"""

import base64
import json
import os
import re
import shutil
import stat
import tempfile
from collections import Counter, deque
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO, Literal, NamedTuple

from swarmsim.errors import SwarmsimError
from swarmsim.files import read_bytes

#: The most that is copied for one run. Folders and links count as files.
MAX_BYTES, MAX_FILES = 200_000_000, 20_000
#: Several times as much as a report keeps of the output.
_RESTORED_OUTPUT_BYTES = 8 << 20
#: A folder with one of these files is a virtual environment or a cache (https://bford.info/cachedir/).
_SHARED_MARKERS = ("pyvenv.cfg", "conda-meta", "CACHEDIR.TAG")
#: The temporary folders of this and other runs, which are in the working folder if that is /tmp.
_OWN_FOLDER = re.compile(r"swarmsim-(copy-)?[a-z0-9_]{8}")
#: Where a path can begin within a text: after a separator, in a URL other than a socket's, or after a short option.
_PATH_START = r"""(?:(?<![^\s"'=:,;(<>])|(?<=//)(?<!unix://)|(?<=-[A-Za-z])(?<!\S-[A-Za-z]))"""
#: Without this, `git diff-index` would call every file changed, because a copied file has a new inode.
_GIT_CONFIG = "\n[core]\n\tcheckStat = minimal\n\ttrustctime = false\n"


class _Entry(NamedTuple):
    path: str
    #: How the entry appears in the copy. `objects` is an empty object store of git that reads from the real one.
    kind: Literal["folder", "file", "link", "fifo", "objects"]


class WorkingCopy:
    """A copy of the current folder, or of the git repository that contains it, in the empty folder `temporary`."""

    def __init__(self, temporary: str) -> None:
        self._prefix, self._tmpdir = os.path.join(temporary, "root"), os.path.join(temporary, "tmp")
        real = os.getcwd()
        self._roots = _folders_to_copy(Path(real))
        self.folder = self._prefix + real
        # A shell's PWD may lead through symbolic links, and then has another base name than the real path.
        shell_path = os.path.normpath(os.environ.get("PWD", real))
        self._pwd = shell_path if os.path.isabs(shell_path) and os.path.realpath(shell_path) == real else real
        names = "|".join(map(re.escape, [*self._roots, self._pwd]))
        self._inner_path = re.compile(rf"""{_PATH_START}(?=(?:{names})(?![^\s"'/:,;)]))""")
        #: The real folders that are above the copied ones, or on the way to PWD.
        self._parents = {
            str(parent)
            for path in (*self._roots, *(os.path.realpath(step) + "/x" for step in Path(self._pwd).parents))
            for parent in Path(path).parents
            if not self._is_copied(str(parent))
        }

    def create(self) -> None:
        entries = _list_entries(self._roots)
        os.mkdir(self._tmpdir)
        for parent in sorted(self._parents):
            os.makedirs(self._prefix + parent, exist_ok=True)
        for entry in entries:
            with suppress(FileNotFoundError):  # another program has removed it since it was listed
                self._create_entry(entry)
        for entry in reversed(entries):  # last, because a folder may be read-only
            if entry.kind == "folder":
                with suppress(OSError):
                    shutil.copystat(entry.path, self._prefix + entry.path)
        for parent in self._parents:
            for path in _children(parent):
                with suppress(FileExistsError, FileNotFoundError):
                    self._create_entry(_Entry(path, "link"))

    def _create_entry(self, entry: _Entry) -> None:
        path, target = entry.path, self._prefix + entry.path
        match entry.kind:
            case "folder":
                os.mkdir(target)
            case "link":
                os.symlink(self._link_target(path), target)
            case "fifo":
                os.mkfifo(target)
            case "objects":
                os.makedirs(os.path.join(target, "info"))
                Path(target, "info", "alternates").write_bytes(os.fsencode(path) + b"\n")
            case "file" if git_folder := _linked_git_folder(path):
                Path(target).write_bytes(os.fsencode(f"gitdir: {self.translate(git_folder)}\n"))
            case "file" if path.endswith("/config") and _is_git_folder(os.path.dirname(path)):
                config = self.translate(os.fsdecode(read_bytes(path)))
                Path(target).write_bytes(os.fsencode(config + _GIT_CONFIG))
            case "file":
                shutil.copy2(path, target)

    def _link_target(self, path: str) -> str:
        if not os.path.islink(path):
            return path
        target, resolved = os.readlink(path), os.path.realpath(path)
        if not os.path.isabs(target):
            return target
        return self._prefix + resolved if resolved in self._parents else self._translate_path(target)

    def _is_copied(self, path: str) -> bool:
        return any(path == root or path.startswith(root + "/") for root in self._roots)

    # -- from real paths to the copy --
    def translate(self, text: str) -> str:
        """Return an argument or a variable's value in which absolute paths into the folder refer to the copy."""
        translated = self._inner_path.sub(lambda _: self._prefix, text)
        return self._translate_path(text) if translated == text else translated

    def _translate_path(self, path: str) -> str:
        """Translate a path that leads into the folder, even through symbolic links."""
        if os.path.isabs(path) and not path.startswith("//"):  # that would be the rest of a URL
            folder, name = os.path.split(path)
            for resolved in (os.path.normpath(os.path.join(os.path.realpath(folder), name)), os.path.realpath(path)):
                if self._is_copied(resolved):
                    return self._prefix + resolved
        return path

    def environ(self, environ: Mapping[str, str]) -> dict[str, str]:
        """Translate the paths that the user has set. Those that swarmsim has added stay, and so do sockets."""
        translated = {"TMPDIR": self._tmpdir}
        for name, value in environ.items():
            inherited = os.environ.get(name, "").split(os.pathsep)
            parts = [
                self.translate(part) if part in inherited and not _is_socket(part) else part
                for part in value.split(os.pathsep)
            ]
            if name != "TMPDIR" or parts != [value]:
                translated[name] = os.pathsep.join(parts)
        return {**translated, "PWD": self._prefix + self._pwd}

    # -- from the copy to real paths --
    def restore(self, data: bytes) -> bytes:
        for temporary, real in ((self._prefix, ""), (self._tmpdir, tempfile.gettempdir())):
            data = data.replace(os.fsencode(temporary), os.fsencode(real))
            data = data.replace(json.dumps(temporary)[1:-1].encode(), json.dumps(real)[1:-1].encode())
        return data

    def restore_request(self, body: bytes) -> bytes:
        """Return a request's JSON body as the command would have sent it from the real folder."""

        def restore_contents(match: re.Match[bytes]) -> bytes:
            with suppress(ValueError):
                contents = base64.b64decode(match[2], validate=True)
                return match[1] + base64.b64encode(self.restore(contents))
            return match[0]

        # The contents of a config or a secret are in base64.
        return re.sub(rb'("Data":\s*")([^"\\]+)(?=")', restore_contents, self.restore(body))

    def restore_output(self, output: IO[bytes]) -> None:
        """Put the real paths into the end of a file that has captured the command's output."""
        start = output.seek(max(output.seek(0, os.SEEK_END) - _RESTORED_OUTPUT_BYTES, 0))
        restored = self.restore(output.read())
        output.seek(start)
        output.write(restored)
        output.truncate()


@contextmanager
def working_copy() -> Iterator[WorkingCopy]:
    """Copy the working folder, and remove the copy when the block ends."""
    temporary = os.path.realpath(tempfile.mkdtemp(prefix="swarmsim-copy-"))
    try:
        try:
            copy = WorkingCopy(temporary)
            copy.create()
        except OSError as error:
            raise SwarmsimError(
                f"the working folder cannot be copied to {tempfile.gettempdir()}: {error.strerror}. "
                "Set TMPDIR to another place, or add --no-copy to let all runs share the real folder"
            ) from None
        yield copy
    finally:
        _remove(temporary)


def _remove(folder: str) -> None:
    """Remove a folder, even with read-only folders in it. `TemporaryDirectory` may change modes through links."""
    shutil.rmtree(folder, ignore_errors=True)
    for parent, names, _ in os.walk(folder):
        for path in (os.path.join(parent, name) for name in names):
            if not os.path.islink(path):
                with suppress(OSError):
                    os.chmod(path, stat.S_IRWXU)
    shutil.rmtree(folder, ignore_errors=True)


# ---- what is copied --------------------------------------------------------------------------------------


def _folders_to_copy(current: Path) -> list[str]:
    """Return the top folder of the git repository, or else `current`. A linked work tree adds git's own folder."""
    for top in (current, *current.parents):
        if os.path.exists(top / ".git" / "HEAD"):
            git_folder = os.path.realpath(top / ".git")
        elif linked := _linked_git_folder(str(top / ".git")):
            git_folder = linked
        else:
            continue
        with suppress(OSError):
            git_folder = os.path.realpath(
                Path(git_folder, os.fsdecode(read_bytes(Path(git_folder, "commondir"))).strip())
            )
        if top.is_relative_to(git_folder):
            return [git_folder]
        return [str(top)] if Path(git_folder).is_relative_to(top) else [str(top), git_folder]
    return [str(current)]


def _is_git_folder(folder: str) -> bool:
    return os.path.isfile(f"{folder}/HEAD") and os.path.isdir(f"{folder}/refs")


def _linked_git_folder(file: str) -> str | None:
    """Return the folder that the `.git` file of a submodule or a linked work tree names."""
    if file.endswith("/.git") and os.path.isfile(file):
        with suppress(OSError):
            key, _, path = os.fsdecode(read_bytes(file)).strip().partition(": ")
            return os.path.realpath(Path(file).parent / path) if key == "gitdir" else None
    return None


def _list_entries(roots: list[str]) -> list[_Entry]:
    """List what the copy contains, each folder before its contents. Raise an error if that is too much."""
    entries = [_Entry(root, "folder") for root in roots]
    sizes, counts = Counter[str](), Counter[str]()  # by entry of a root
    pending = deque((root, "") for root in roots)
    while pending and len(entries) <= MAX_FILES:
        folder, top_name = pending.popleft()
        # A shared folder is not a link itself, because a pattern such as `venv/` in .gitignore would not match it.
        links_subfolders = bool(top_name) and _holds_packages(folder)
        for path in _children(folder):
            try:
                status = os.lstat(path)
            except OSError:
                continue
            entry, name = _classify(path, status.st_mode, links_subfolders), top_name or os.path.basename(path)
            entries.append(entry)
            counts[name] += 1
            sizes[name] += status.st_size if entry.kind == "file" else 0
            if entry.kind == "folder":
                pending.append((path, name))
            if len(entries) > MAX_FILES:
                break
    if sizes.total() > MAX_BYTES:
        limit = f"{MAX_BYTES // 10**6} MB"
        largest = [f"{name} ({size / 1e6:,.0f} MB)" for name, size in sizes.most_common(3) if size > MAX_BYTES / 100]
    elif len(entries) > MAX_FILES:
        limit = f"{MAX_FILES:,} files"
        largest = [f"{name} (at least {count:,})" for name, count in counts.most_common(3) if count > MAX_FILES / 100]
    else:
        return entries
    is_repository = roots[0] != os.getcwd()
    raise SwarmsimError(
        f"each run of the command gets its own copy of {'the git repository ' if is_repository else ''}{roots[0]}, "
        f"but that has more than {limit}{'; the largest entries are ' if largest else ''}{', '.join(largest)}. "
        "Move them elsewhere and link to them, or add --no-copy to let all runs share the real folder"
    )


def _classify(path: str, mode: int, links_subfolders: bool) -> _Entry:
    if stat.S_ISFIFO(mode):
        return _Entry(path, "fifo")
    if stat.S_ISREG(mode) and os.access(path, os.R_OK):
        return _Entry(path, "file")
    if not stat.S_ISDIR(mode) or links_subfolders or not os.access(path, os.R_OK | os.X_OK):
        return _Entry(path, "link")
    parent, name = os.path.split(path)
    if name in ("objects", "lfs") and _is_git_folder(parent):
        return _Entry(path, "objects" if name == "objects" else "link")
    is_own = _OWN_FOLDER.fullmatch(name) and parent == os.path.realpath(tempfile.gettempdir())
    return _Entry(path, "link" if is_own else "folder")


def _holds_packages(folder: str) -> bool:
    return folder.endswith("/node_modules") or any(os.path.exists(f"{folder}/{name}") for name in _SHARED_MARKERS)


def _children(folder: str) -> list[str]:
    try:
        return [os.path.join(folder, name) for name in sorted(os.listdir(folder))]
    except OSError:
        return []


def _is_socket(path: str) -> bool:
    """A socket's path must stay short, because it is limited to about 100 bytes."""
    with suppress(OSError):
        return os.path.isabs(path) and stat.S_ISSOCK(os.stat(path).st_mode)
    return False
