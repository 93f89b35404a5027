"""Defines the errors for users' mistakes and refused requests.

The exit code depends on the kind of problem (docs/running.md#exit-codes): 1 for a failed or undecided check, which is
a result and not an exception; 2 for a user's mistake (`SwarmsimError`); and 3 for any other uncaught exception, such
as a failed assertion, which is a bug in swarmsim.
"""

import inspect
import os
import sys
from dataclasses import dataclass, field, replace
from importlib.util import find_spec
from types import FrameType
from typing import Any, NamedTuple

from swarmsim.text import shell_join, shell_path, without_secrets

#: The Docker client's message when it cannot reach the engine.
NO_DAEMON = "Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?"

#: The error when a node without a manager's certificate calls a manager-only service (SwarmKit ca/auth.go).
NOT_A_MANAGER = "Permission denied: remote certificate not part of OUs: [swarm-manager]"


#: The engine's error while its manager is waiting for the unlock key (moby daemon/cluster/errors.go).
LOCKED = (
    'Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.'
)
#: The engine's error when its node's certificate has expired.
EXPIRED = "Swarm certificates have expired. To replace them, leave the swarm and join again."


class SwarmsimError(Exception):
    """A mistake that the user can fix. It is printed as one line without a traceback, and the exit code is 2."""


class InputError(SwarmsimError):
    """A problem with what the arguments name, such as a file, a repository or a swarm, and not with the arguments.

    The command then removes its earlier reports, because their verdict may no longer hold.
    """


#: The packages that each extra in pyproject.toml cannot do without.
EXTRAS = {
    "play": ("starlette", "uvicorn"),
    "serve": ("starlette", "uvicorn"),
    "dask": ("dask[distributed]",),
    "pandas": ("pandas",),
    "notebooks": ("jupyterlab",),
}


def install_command(extra: str) -> str:
    """Return a command that installs an extra's packages for this Python, whichever `pip` is on the PATH."""
    python, packages = shell_path(sys.executable), shell_join(EXTRAS[extra])
    if find_spec("pip") is None:  # uv creates environments without it
        return f"uv pip install --python {python} {packages}"
    return f"{python} -m pip install {packages}"


def missing_extra_message(feature: str, error: ModuleNotFoundError, extra: str) -> str:
    return f"{feature} needs {error.name}, from the extra [{extra}]; run: {install_command(extra)}"


def import_pandas() -> Any:
    try:
        import pandas
    except ModuleNotFoundError as error:
        raise ModuleNotFoundError(missing_extra_message("a DataFrame", error, "pandas"), name=error.name) from None
    return pandas


class LineFix(NamedTuple):
    """A correction for an editor: `text` replaces the lines from `line` to `end_line`, both from 1 and inclusive."""

    line: int
    end_line: int
    text: str


@dataclass(frozen=True, order=True)
class Problem:
    """One mistake in a file, printed as `FILE:LINE: the mistake; how to fix it`.

    `line` is 1-based. It is 0 if the problem concerns the whole file.
    """

    file: str
    line: int
    text: str
    #: The keys and list indexes that lead to the wrong value, or None if the mistake is not in a value.
    path: tuple[Any, ...] | None = field(default=None, compare=False, repr=False)
    #: The corrected entry or an example, on several lines.
    offer: str = field(default="", compare=False, repr=False)
    #: The sure corrections of the whole file. They belong together, because one can rename what another refers to.
    fixes: tuple[LineFix, ...] = field(default=(), compare=False, repr=False)

    @property
    def message(self) -> str:
        """The text, followed by the offer."""
        if not self.offer:
            return self.text
        full_stop = "" if self.text.endswith(("?", ".")) else "."
        return f"{self.text}{full_stop} {self.offer}"

    def without_secrets(self, data: Any) -> Problem:
        """Return the problem without the secrets in its file's `data`. A missing file can be named by one, too."""
        text, offer = (without_secrets(text, data, self.path or ()) for text in (self.text, self.offer))
        return replace(self, file=self.file if self.line else without_secrets(self.file, data), text=text, offer=offer)

    def __str__(self) -> str:
        location = f"{self.file}:{self.line}" if self.line else self.file
        return f"{location}: {self.message}"


class ScenarioError(InputError):
    """An invalid scenario or stack file. It lists every `Problem` in the file, ordered by line."""

    def __init__(self, problems: list[Problem]) -> None:
        assert problems, "a ScenarioError needs at least one problem"
        self.problems = sorted(problems)
        super().__init__("\n".join(map(str, self.problems)))


class ApiError(Exception):
    """A gRPC error status that one machine returns to another.

    This is not necessarily a user's mistake: a refused step is part of the run, and the `timeline` check judges it.
    Follows google.golang.org/grpc/status as used by SwarmKit's manager/controlapi.

    Docker's output depends on which layer refuses the request:

    - SwarmKit (`ApiError`): `Error response from daemon: rpc error: code = <code> desc = <text>`
    - the engine (`EngineError`): `Error response from daemon: <text>`
    - the client (`ClientError`): `<text>`
    """

    def __init__(self, code: str, text: str) -> None:
        self.code = code
        self.text = text
        super().__init__(f"rpc error: code = {code} desc = {text}")

    @property
    def printed(self) -> str:
        """The message that Docker's client prints when a command fails with this error."""
        return f"Error response from daemon: {self}"


class EngineError(ApiError):
    """An error from the engine itself, which has no gRPC status (moby daemon/cluster/errors.go, helpers.go)."""

    def __init__(self, text: str, code: str = "Unavailable") -> None:
        super().__init__(code, text)
        self.args = (text,)


class ClientError(ApiError):
    """An error from Docker's client, which either refused a command or found a problem in the response."""

    def __init__(self, text: str, code: str = "Unknown") -> None:
        super().__init__(code, text)
        self.args = (text,)

    @property
    def printed(self) -> str:
        return self.text


#: gRPC's error for a call whose connection broke after it was sent. The server may have executed it.
CONNECTION_BROKEN = "error reading from server: EOF"


def dial_error(error: ApiError, host: str) -> ApiError:
    """Convert a failure to connect to `host` into gRPC's dial error. Other errors are returned unchanged."""
    if error.code != "Unavailable" or not error.text.endswith(("is not running", "refused the connection")):
        return error
    reason = f"dial tcp {host}:2377: connect: connection refused"
    return ApiError(error.code, f'connection error: desc = "transport: Error while dialing: {reason}"')


class LeadershipLost(ApiError):
    """The error for a proposal that was cancelled because its manager lost leadership. It may still be committed.

    SwarmKit manager/state/raft/raft.go, `ErrLostLeadership`.
    """

    def __init__(self) -> None:
        super().__init__("FailedPrecondition", "raft: failed to process the request: node lost leader status")


class Panic(AssertionError):
    """The equivalent of Go's `panic`: simulated software detected an impossible state, and its process ends.

    The Raft core raises it where etcd/raft panics over an inconsistent log. After a disk was damaged, or with a
    disabled rule, a panic is an event of the run (`sim.host.Host.panic`). Otherwise it is a bug in swarmsim.
    """


class ComponentError(InputError):
    """An error in a user's component, which is invalid or raised an exception. It points to the user's source file."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem)  # SimPy copies an exception from its arguments
        self.problem = problem

    @classmethod
    def at(cls, definition: Any, text: str) -> ComponentError:
        """Create an error that points to the source line of `definition`, which is a class or a method."""
        definition = inspect.unwrap(definition)
        try:
            file = display_path(inspect.getsourcefile(definition) or "")
            _, line = inspect.getsourcelines(definition)
            return cls(Problem(file, line, text))
        except OSError, TypeError:  # defined at an interactive prompt
            return cls(Problem(getattr(definition, "__qualname__", repr(definition)), 0, text))


class ComponentMisuse(ComponentError):
    """A component uses its interface wrongly. That is not a result of one scenario, so it also ends a search."""

    @classmethod
    def in_frame(cls, frame: FrameType, text: str) -> ComponentMisuse:
        """Create an error that points to the line that `frame` is executing."""
        return cls(Problem(display_path(frame.f_code.co_filename), frame.f_lineno, text))


def display_path(file: str) -> str:
    """Return the path relative to the working directory, or unchanged if the file is outside that directory."""
    path = relative_path(file, os.curdir)
    return file if path.startswith(os.pardir) else path


def relative_path(file: str, folder: str | os.PathLike[str]) -> str:
    """Return the path from `folder` to `file` with forward slashes, or the absolute path if no relative one exists."""
    try:
        path = os.path.relpath(file, folder)
    except ValueError:  # on Windows, they are on different drives
        path = os.path.abspath(file)
    return path.replace(os.sep, "/")
