"""Fetches CodeMirror. Its packages are ES modules, which a browser can load once their imports name files.

`learn` fetches it once with npm into ~/.cache/swarmsim/npm (XDG_CACHE_HOME). Without npm or a network, the page has a
plain editor.
"""

import re
from collections.abc import Sequence
from pathlib import Path

from swarmsim.tools.play.downloads import NpmPackage, fetch_packages

_PINS = (Path(__file__).parent / "static" / "codemirror.txt").read_text(encoding="utf-8").splitlines()
#: Each package, with the path of its module.
PACKAGES = {
    NpmPackage(name, version, sha512): module
    for name, version, module, sha512 in (line.split() for line in _PINS if not line.startswith("#"))
}
#: Each package by its address relative to the page.
ADDRESSES = {f"editor/{package.flat_name}.js": package for package in PACKAGES}


def fetch_modules(folder: Path, npm_options: Sequence[str] = ()) -> dict[str, bytes]:
    """Return the modules by their addresses. Archives that are already in `folder` are not downloaded again."""
    fetch_packages(list(PACKAGES), folder, npm_options)
    files = {package.name: f"./{package.flat_name}.js" for package in PACKAGES}
    imports = re.compile(r"""^((?:import|export) .* from ['"])([^'"]+)""", re.MULTILINE)
    modules = {}
    for address, package in ADDRESSES.items():
        source = package.read(folder, PACKAGES[package]).decode()
        modules[address] = imports.sub(lambda match: match[1] + files[match[2]], source).encode()
    return modules


def licenses(folder: Path) -> bytes:
    return b"".join(
        f"\n==== {package.name} {package.version} ====\n\n".encode() + package.read(folder, "LICENSE")
        for package in PACKAGES
    )
