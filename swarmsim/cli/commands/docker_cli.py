"""Reads a real swarm through the user's `docker` CLI. Every command here only lists or inspects."""

import re
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from typing import Annotated

import typer

from swarmsim.errors import InputError, SwarmsimError
from swarmsim.files import note_input

DumpFiles = Annotated[
    list[str] | None,
    typer.Argument(
        metavar="FILES", help="Output of `docker ... inspect` or API responses, or a folder of them; - is stdin."
    ),
]
FromDocker = Annotated[
    bool, typer.Option("--from-docker", help="Read the swarm that your `docker` CLI is connected to (read-only).")
]

#: IDs per command, to stay below the length limit of a command line on Windows.
_BATCH_SIZE = 250
_TIMEOUT = 300  # seconds
_KINDS = "object|node|service|task|network|secret|config"
_NOT_FOUND = re.compile(rf"no such (?:{_KINDS}):? (\w+)|(?:{_KINDS}):? (\w+) not found", re.IGNORECASE)
#: Matches a warning of the client, or of its logger: `WARNING: ...`, `WARN[0000] ...` or `time="..." level=warning`.
_WARNING = re.compile(r'\s*(warn(ing)?\b|time="[^"]*" level=warn)', re.IGNORECASE)


def swarm_documents(files: Sequence[str] | None, from_docker: bool, page: str) -> Iterator[tuple[str, str]]:
    """Return an iterator that reads saved files or asks Docker. An error refers to the manual's page `page`."""
    from swarmsim.scenario.docker_import.inspect_output import read_files
    from swarmsim.scenario.files.shipped import resolve_file

    if bool(files) == from_docker:
        raise SwarmsimError(
            f"give either files of `docker ... inspect` output or --from-docker; see swarmsim docs {page}"
        )
    for file in files or ():
        note_input(file)
    return inspect_swarm() if from_docker else read_files([resolve_file(file) for file in files or ()])


def inspect_swarm() -> Iterator[tuple[str, str]]:
    """Yield each command together with its JSON output. Secrets and configs are not read."""
    nodes = _docker("node", "ls", "--quiet").split()
    yield from _for_each(("node", "inspect"), nodes)
    yield inspect_engine()
    services = _docker("service", "ls", "--quiet").split()
    # Of the formats in the user's config.json, only `serviceInspectFormat` applies here; `--quiet` overrides the rest.
    # Clients before 23.0 do not know `--format json`.
    yield from _for_each(("service", "inspect", "--format", "{{json .}}"), services)
    listed = _for_each(("service", "ps", "--quiet", "--no-trunc"), services)
    yield from _for_each(("inspect", "--type", "task"), [id for _, text in listed for id in text.split()])
    networks = _docker("network", "ls", "--quiet", "--no-trunc", "--filter", "scope=swarm").split()
    yield from _for_each(("network", "inspect"), networks)


def inspect_engine() -> tuple[str, str]:
    """Return the engine's clock and its view of the swarm, which it has even without a quorum."""
    return "docker info", _docker("info", "--format", '{"SystemTime": {{json .SystemTime}}, "Swarm": {{json .Swarm}}}')


def inspect_files() -> Iterator[tuple[str, str]]:
    """Yield the secrets and configs like `inspect_swarm`. Docker never reveals the content of a secret."""
    for kind in ("secret", "config"):
        yield from _for_each((kind, "inspect"), _docker(kind, "ls", "--quiet").split())


def _for_each(command: Sequence[str], ids: Sequence[str]) -> Iterator[tuple[str, str]]:
    if not all(id.isalnum() for id in ids):
        raise InputError(f"docker printed something other than IDs, so `docker {' '.join(command)}` was not run")
    for start in range(0, len(ids), _BATCH_SIZE):
        yield f"docker {' '.join(command)}", _docker(*command, ids=ids[start : start + _BATCH_SIZE])


def _docker(*command: str, ids: Sequence[str] = ()) -> str:
    """Run a `docker` command and return its output. Ignore objects that were removed after they were listed."""
    program = shutil.which("docker")
    name = f"`docker {' '.join(command[:2])}`"
    if program is None:
        raise InputError("--from-docker: `docker` is not on the PATH; install it, or import saved files")
    try:
        process = subprocess.run(
            [program, *command, *ids], stdin=subprocess.DEVNULL, capture_output=True, timeout=_TIMEOUT, check=False
        )
    except subprocess.TimeoutExpired:
        raise InputError(f"{name} did not finish within {_TIMEOUT} seconds") from None
    except OSError as error:
        raise InputError(f"{name} cannot be run: {error.strerror}") from None
    lines = [line for line in process.stderr.decode(errors="replace").splitlines() if line.strip()]
    errors = [line for line in lines if not _WARNING.match(line)]
    objects_were_removed = errors and all(_names_a_removed_object(line, ids) for line in errors)
    if process.returncode and not objects_were_removed:
        from swarmsim.scenario.docker_import.error_text import safe_error

        reason = safe_error(" ".join(errors or lines)) or f"exit code {process.returncode}"
        raise InputError(f"{name} failed: {reason}")
    return process.stdout.decode(errors="replace")


def _names_a_removed_object(error: str, ids: Sequence[str]) -> bool:
    match = _NOT_FOUND.search(error)
    return match is not None and (match[1] or match[2]) in ids
