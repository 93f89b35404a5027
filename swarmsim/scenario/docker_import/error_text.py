"""Makes the text of a real Docker error safe to print. Every output takes such a text from `safe_error`.

An error can contain any part of a command, a variable or a label: quoted, escaped, split or cut short. It is read from
left to right, and each part falls under the first rule that applies:

1. Where a known form of error has a value, that value is masked, whatever it looks like.
2. Docker's own phrases stay, and so do the names of images and mounts, which reports show anyway.
3. Any other word is masked if it is quoted or escaped, looks like a setting, a URL or a key, or resembles a value of
   one of the service's specs.

The forms are those of SwarmKit's agent and template/expand.go, moby's daemon, moby/sys/mount, runc and Go's os/exec.
"""

import re
from collections.abc import Iterator, Mapping

from swarmsim.api.specs import ServiceSpec, TaskSpec
from swarmsim.errors import LOCKED
from .redaction import REDACTED, Redactor

MASK = "…"
_MAX_LENGTH = 400
#: A word resembles a value if they have this many letters and digits in common, in a row.
_RUN_LENGTH = 6

#: The reasons with which an error ends.
_REASON = (
    r'executable file not found in \$PATH"?|no such (?:file or directory|device|host)|permission denied|unknown|'
    r"(?:is|not) a directory|exec format error|invalid argument|operation not permitted|file name too long|"
    r"connection (?:refused|timed out)|no route to host|no space left on device|address already in use"
)
#: The forms that have a value: a command, the options of a mount, a template, and a variable.
_VALUE = (
    rf"(?:(?<=\bexec: )|(?<=\bexec )(?!format|failed)|(?<=\bdata: )).+?(?=(?:: (?:{_REASON})){{0,4}}\Z)|"
    r"(?:(?<=\btemplate: )|(?<=\benvironment variable: )|(?<=\bexpanding map entry )).+"
)
#: The parts of a variable or a command in the errors of `templates.py`, `container_checks.py` and the simulated engine.
_SIMULATED_VALUE = (
    r'(?<=: function ").*(?=" not defined)|(?<="expansion" at <).*(?=>)|(?<=evaluate field )\w+|'
    r'(?<=invalid environment variable: ).+|(?<=exec: ").*(?=": executable)'
)
_PHRASES = (
    _REASON,
    r"task: non-zero exit \(\d{1,10}\)|dockerexec: unhealthy container|assigned node no longer meets constraints",
    r"no suitable node \((?:\d+ node|CSI|[a-z ;-])+\)|host-mode port already in use on \d+ nodes?",
    r"starting container failed|failed to create (?:task for container|shim task)|(?:OCI runtime|runc) create failed",
    r'unable to start container process|error during container init|starting container process caused(?: "exec)?|exec',
    r"expanding (?:env|mounts|hostname) failed|template|invalid environment variable|failed to mount local volume|data",
    r'invalid mount config for type "(?:bind|volume|tmpfs)"|bind source path does not exist',
    r"failed to set up container networking|driver failed programming external connectivity on endpoint",
    r"(?:Bind for|failed to bind host port(?: for)?|listen (?:tcp|udp)[46]?) [\d.:\[\]]+\d(?:/(?:tcp|udp|sctp))?",
    r"port is already allocated|failed to initialize logging driver|No such image|pull access denied",
    r"unauthorized|authentication required|manifest unknown|not found|Error response from daemon",
    r"""rpc error: code = [A-Za-z]+ desc =|["']docker (?:login|swarm init|swarm join)["']|unix:///[\w/.-]+\.sock""",
    r"(?<=daemon at )(?:tcp|ssh)://[\w.:-]+",
    re.escape(LOCKED),
)
#: Text in quotes. If the error was cut short, the closing quote is missing.
_QUOTED = r""""(?:\\.|[^"\\])*"?|(?<!\w)'(?:\\.|[^'\\])*'?|`[^`]*`?|“[^”]*”?"""
_PART = re.compile(
    rf"(?P<value>{_VALUE})|(?P<variable>expanding env (?:\"\w+=)?)(?!failed).+|"
    rf"(?P<phrase>(?:{'|'.join(_PHRASES)})(?=[:;,.]?(?:\s|\Z)))|(?:{_QUOTED}|\S)+",
    re.DOTALL,
)
#: A quote, an escape or another sign that prose lacks; a URL; or a long mix of letters and digits, as in a key.
_SUSPICIOUS = re.compile(r"[^\w.,:;?/()\[\]'-]|(?<!\w)'|://|\b(?=[a-z_]*\d)(?=[\d_]*[a-z])\w{8}", re.IGNORECASE)


def safe_error(error: str, *specs: ServiceSpec | TaskSpec) -> str:
    """Return Docker's error with `MASK` in place of each part that may come from a command, a variable or a label.

    Whoever prints a masked error should name the Docker command that shows it whole.
    """
    tasks = [spec.task if isinstance(spec, ServiceSpec) else spec for spec in specs]
    names = [task.container.image for task in tasks]
    names += [path for task in tasks for mount in task.container.mounts for path in (mount.source, mount.target)]
    values = _Values([text for spec in specs for text in _strings(_private_parts(spec))])
    shared = values.positions_in(error)

    def shown(part: re.Match[str]) -> str:
        if part["variable"]:
            return part["variable"] + MASK + '"' * part["variable"].count('"')
        word = part[0].rstrip(":;,.")
        is_name = any(all(piece in name for piece in word.split("@", 1)) for name in names)  # also without the tag
        if part["phrase"] or (is_name and not part["value"]):
            return part[0]
        if part["value"] or _SUSPICIOUS.search(word) or values.has(word) or shared.intersection(range(*part.span())):
            return MASK + part[0][len(word) :][:1]
        return part[0]

    text = Redactor().text(_PART.sub(shown, error)).replace(REDACTED, MASK)
    text, half = re.sub(rf"{MASK}(?:\s+{MASK})+", MASK, text), _MAX_LENGTH // 2
    return text if len(text) <= _MAX_LENGTH else f"{text[:half]} {MASK} {text[-half:]}"  # the reason comes last


def safe_simulated_error(error: str) -> str:
    """Like `safe_error`, for an error of the simulated Docker. All its forms are known, so only their values go."""
    return re.sub(_SIMULATED_VALUE, MASK, error, flags=re.DOTALL)


def _private_parts(spec: ServiceSpec | TaskSpec) -> list[object]:
    if isinstance(spec, ServiceSpec):
        return [spec.labels, _private_parts(spec.task)]
    container = spec.container
    variables = [variable.split("=", 1)[-1] for variable in container.env]
    options = [each.options for each in (*container.mounts, spec.log_driver) if each]
    check = container.healthcheck.test if container.healthcheck else ()
    return [container.command, container.args, variables, container.labels, check, options]


def _strings(data: object) -> Iterator[str]:
    """Yield the strings in nested lists and mappings, except for the labels that name the stack and the image."""
    if isinstance(data, Mapping):
        data = [value for key, value in data.items() if not str(key).startswith("com.docker.stack.")]
    if isinstance(data, str):
        yield data
    elif isinstance(data, list | tuple):
        for item in data:
            yield from _strings(item)


def _tokens(text: str) -> list[str]:
    return re.findall(r"[^\W_]+", text.lower())


class _Values:
    """The values of a spec. Only their letters and digits are compared, because escaping changes the rest."""

    def __init__(self, values: list[str]) -> None:
        self._whole = {word for value in values for word in value.split()}
        self._tokens = {word for value in values for word in _tokens(value)}
        self._letters = " ".join("".join(_tokens(value)) for value in values)

    def has(self, text: str) -> bool:
        """Return whether the text has a short value, or a short piece of one. Shorter pieces match by chance."""
        pieces = [*_tokens(text), "".join(_tokens(text))]
        is_piece = any(len(piece) > 3 and piece in self._letters for piece in pieces)
        return is_piece or text in self._whole or any(len(piece) == 3 and piece in self._tokens for piece in pieces)

    def positions_in(self, error: str) -> set[int]:
        """Return the positions of the error's letters and digits that spell a part of a value, even across words."""
        positions = [index for index, character in enumerate(error) if character.isalnum()]
        runs = (positions[start : start + _RUN_LENGTH] for start in range(len(positions) - _RUN_LENGTH + 1))
        return {index for run in runs if "".join(error[i] for i in run).lower() in self._letters for index in run}
