"""Fetches pinned packages with the user's own `npm`, and verifies their checksums."""

import base64
import hashlib
import shutil
import subprocess
import tarfile
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from swarmsim.errors import SwarmsimError


class NpmPackage(NamedTuple):
    name: str
    version: str
    sha512: str  # of the archive, in Base64

    @property
    def flat_name(self) -> str:
        return self.name.removeprefix("@").replace("/", "-")

    def archive(self, folder: Path) -> Path:
        return folder / f"{self.flat_name}-{self.version}.tgz"

    def is_in(self, folder: Path) -> bool:
        archive = self.archive(folder)
        return archive.is_file() and hashlib.sha512(archive.read_bytes()).digest() == base64.b64decode(self.sha512)

    def read(self, folder: Path, file: str) -> bytes:
        with tarfile.open(self.archive(folder)) as packed:
            member = packed.extractfile(f"package/{file}")
            assert member is not None, f"{self.name} has no {file}"
            return member.read()


def fetch_packages(packages: Sequence[NpmPackage], folder: Path, options: Sequence[str] = ()) -> None:
    """Download the archives that are missing from `folder` or damaged."""
    missing = {f"{package.name}@{package.version}": package for package in packages if not package.is_in(folder)}
    if not missing:
        return
    npm = shutil.which("npm")
    if npm is None:
        raise SwarmsimError("npm is not installed")
    folder.mkdir(parents=True, exist_ok=True)
    run_tool("npm", [npm, "pack", *missing, "--ignore-scripts", "--loglevel=error", *options], folder)
    for name, package in missing.items():
        if not package.is_in(folder):
            raise SwarmsimError(f"npm delivered {name} with an unexpected checksum; check your npm registry")


def run_tool(name: str, command: list[str], work: Path) -> None:
    process = subprocess.run(command, cwd=work, capture_output=True, text=True, errors="replace", check=False)
    if process.returncode:
        output = "\n".join(f"  {line}" for line in (process.stderr or process.stdout).strip().splitlines()[-12:])
        raise SwarmsimError(f"{name} failed:\n{output}")
