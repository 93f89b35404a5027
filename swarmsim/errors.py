"""The mistakes a user can make, apart from bugs of ours (assertions) and failed checks (results).

Three ways to stop are three exits (docs/running.md#exit-codes): a failed or undecided check is 1, a mistake of
the user (everything in this file) is 2, and anything else that escapes is a bug in swarmsim, 3.
"""

from __future__ import annotations

import inspect
import os
import re
import shlex
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

#: What Docker's client says of an engine that is not there.
NO_DAEMON = "Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?"

#: What a service for managers says to who has another certificate (SwarmKit ca/auth.go).
NOT_A_MANAGER = "Permission denied: remote certificate not part of OUs: [swarm-manager]"


#: Characters that a terminal obeys and that XML forbids; line ends and tabs may stay.
_CONTROL = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028\u2029\u202a-\u202e\u2066-\u2069\ud800-\udfff\ufffe\uffff]")


def printable(text: str) -> str:
    """A user's text for a terminal, a figure or an XML file: control characters are spelt, `\\x1b`."""
    return _CONTROL.sub(lambda found: found[0].encode("unicode_escape", "surrogatepass").decode("ascii"), text)


def spreadsheet_text(cell: str) -> str:
    """A user's text for a CSV cell: an apostrophe goes before what a spreadsheet would evaluate as a formula.

    Some spreadsheets split cells at semicolons, so a formula could also begin after one.
    """
    return re.sub(r"(^|[;\t\r\n])(?=[\s\"]*[=+\-@])", r"\1'", cell)


def shell_word(text: str) -> str:
    """One argument of a printed command. Control characters need `$'…'`, which bash and zsh read."""
    if not _CONTROL.search(text) and "\n" not in text and "\t" not in text:
        return shlex.quote(text)
    escapes = {"\n": "\\n", "\t": "\\t", "\\": "\\\\", "'": "\\'"}
    escapes |= {one: "".join(f"\\x{byte:02x}" for byte in _utf8(one)) for one in _CONTROL.findall(text)}
    return "$'" + "".join(escapes.get(one, one) for one in text) + "'"


def _utf8(character: str) -> bytes:
    """Python keeps the bytes of a file name that are not UTF-8 as surrogates."""
    return character.encode("utf-8", "surrogateescape" if "\udc80" <= character <= "\udcff" else "surrogatepass")


def shell_path(path: str) -> str:
    """A file as an argument of a printed command, where a leading dash would make it an option."""
    return shell_word(f"./{path}" if path.startswith("-") and path != "-" else path)


#: What an engine says whose manager waits for the unlock key (moby daemon/cluster/errors.go).
LOCKED = (
    'Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.'
)
#: And one whose node's certificate is over.
EXPIRED = "Swarm certificates have expired. To replace them, leave the swarm and join again."


class SwarmsimError(Exception):
    """A mistake that the user can mend: shown as one line, without a traceback, exit code 2."""


def needs_extra(what: str, error: ModuleNotFoundError, extra: str) -> str:
    """The message for a library that only an extra installs."""
    package = f"'/path/to/swarmsim[{extra}]'"
    return f"{what} needs {error.name}; run pip install {package}, or with uv: uv tool install --force {package}"


def import_pandas() -> Any:
    try:
        import pandas
    except ModuleNotFoundError as error:
        raise ModuleNotFoundError(needs_extra("a DataFrame", error, "pandas"), name=error.name) from None
    return pandas


@dataclass(frozen=True, order=True)
class Problem:
    """One thing that is wrong in a file: `FILE:LINE: what is wrong; what to write`.

    `line` is 1-based; 0 means that the problem belongs to the file as a whole.
    """

    file: str
    line: int
    text: str

    def __str__(self) -> str:
        where = f"{self.file}:{self.line}" if self.line else self.file
        return f"{where}: {self.text}"


def said(value: Any) -> str:
    """A value as the user wrote it, in a few words."""
    if value is None:
        return "nothing"
    if isinstance(value, bool):
        return f"`{str(value).lower()}`"
    if isinstance(value, Mapping):
        return "a mapping"
    if isinstance(value, list | tuple):
        return "a list"
    text = str(value)
    return f"`{text if len(text) <= 60 else text[:57] + '...'}`"


def quoted_number(value: Any) -> str:
    """The error for a number that was put in quotes; "" for any other value."""
    is_quoted = isinstance(value, str) and re.fullmatch(r"\d+(\.\d+)?", value)
    return f'"{value}" is a string; write {value} without quotes' if is_quoted else ""


class ScenarioError(SwarmsimError):
    """A scenario or stack file cannot be used. Holds every `Problem` found, in order of lines."""

    def __init__(self, problems: list[Problem]) -> None:
        assert problems, "a ScenarioError needs at least one problem"
        self.problems = sorted(problems)
        super().__init__("\n".join(map(str, self.problems)))


class ApiError(Exception):
    """A gRPC status that one machine answers another with: `rpc error: code = <code> desc = <text>`.

    Not a user's mistake by itself: an operator's step that is refused is a fact of the run (the check
    *timeline* judges it). SwarmKit: google.golang.org/grpc/status as used by manager/controlapi.

    What Docker prints depends on who refuses:

    - SwarmKit (`ApiError`): `Error response from daemon: rpc error: code = <code> desc = <text>`
    - the engine itself (`EngineError`): `Error response from daemon: <text>`
    - the client itself (`ClientError`): `<text>`
    """

    def __init__(self, code: str, text: str) -> None:
        self.code = code
        self.text = text
        super().__init__(f"rpc error: code = {code} desc = {text}")

    @property
    def printed(self) -> str:
        """What Docker's client prints when its command fails with this error."""
        return f"Error response from daemon: {self}"


class EngineError(ApiError):
    """An engine refuses a command by itself, without a status of gRPC (moby daemon/cluster/errors.go, helpers.go)."""

    def __init__(self, text: str, code: str = "Unavailable") -> None:
        super().__init__(code, text)
        self.args = (text,)


class ClientError(ApiError):
    """Docker's client refuses a command by itself, or says what it thinks of an answer."""

    def __init__(self, text: str, code: str = "Unknown") -> None:
        super().__init__(code, text)
        self.args = (text,)

    @property
    def printed(self) -> str:
        return self.text


def dial_error(error: ApiError, host: str) -> ApiError:
    """A call that found nobody at `host`, in the words of gRPC; any other error as it is."""
    if error.code != "Unavailable" or not error.text.endswith(("is not running", "refused the connection")):
        return error
    reason = f"dial tcp {host}:2377: connect: connection refused"
    return ApiError(error.code, f'connection error: desc = "transport: Error while dialing: {reason}"')


class LeadershipLost(ApiError):
    """A proposal was cancelled because its manager lost leadership. It may commit all the same.

    SwarmKit manager/state/raft/raft.go, `ErrLostLeadership`.
    """

    def __init__(self) -> None:
        super().__init__("FailedPrecondition", "raft: failed to process the request: node lost leader status")


class Panic(AssertionError):
    """Software found its own state impossible and ended its whole process, as Go's `panic` does.

    The Raft core raises it where etcd/raft panics over a log that is not what was promised. On a host whose disk keeps
    its promises and whose rules are all in force that is a bug of ours; else it is a fact of the run
    (`sim.host.Host.panic`).
    """


class ComponentError(SwarmsimError):
    """A component of the user's is wrong, or an error came out of it: the problem is in the user's own file."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem)  # SimPy copies an exception from its arguments
        self.problem = problem

    @classmethod
    def at(cls, thing: Any, text: str) -> ComponentError:
        """`thing` is the class or the method that is to be mended."""
        thing = inspect.unwrap(thing)
        try:
            return cls(Problem(from_here(inspect.getsourcefile(thing) or ""), inspect.getsourcelines(thing)[1], text))
        except (OSError, TypeError):  # it was written at a prompt
            return cls(Problem(getattr(thing, "__qualname__", repr(thing)), 0, text))


def from_here(file: str) -> str:
    """A path as one would write it in the folder where the command runs."""
    shown = relative(file, os.curdir)
    return file if shown.startswith(os.pardir) else shown


def relative(file: str, folder: str | os.PathLike[str]) -> str:
    """The path from `folder` to `file`, with `/` on every platform; the absolute path if there is no relative one."""
    try:
        path = os.path.relpath(file, folder)
    except ValueError:  # on Windows, they are on different drives
        path = os.path.abspath(file)
    return path.replace(os.sep, "/")
