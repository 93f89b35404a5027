"""Defines the pydantic models of the sections `expect`, `budget` and `command`, and what all sections' models share.

The models of `cluster` are in `cluster_schema.py`, and those of timeline entries are in `faults` and `steps`.
`problems.py` turns validation errors into messages (docs/running.md#errors).
"""

import re
from collections.abc import Iterable
from typing import Annotated, Any, Literal

from pydantic import (
    AfterValidator,
    BaseModel,
    BeforeValidator,
    ConfigDict,
    Field,
    StrictBool,
    StrictInt,
    StrictStr,
    WithJsonSchema,
    create_model,
    field_validator,
)

from swarmsim.api import behaviour
from swarmsim.api.findings import PROTECTIVE_KEYS
from swarmsim.api.image_names import normalize_reference
from swarmsim.api.states import TaskState, UpdateState
from swarmsim.api.values import is_integer, parse_duration
from swarmsim.text import describe_value, format_names, number_word, quoted_number_error, suggest
from ..compose.units import format_scalar
from ..faults.base import AfterWrite, AwayUntil, Fault, Times
from ..faults.loss import parse_percentage
from ..steps.base import ErrorText, Step, Text
from ..steps.label import Labels
from . import time_refs
from .properties import PROPERTIES, RAFT_PROPERTIES
from .selectors import RelativeCount
from .time_refs import TimeRef
from .vocabulary import VERBS

#: An inclusive range of counts. An upper bound of None means no limit.
Counts = tuple[int, int | None]

COMPOSE_KEYS = ("services", "networks", "volumes", "secrets", "configs")
MAX_SEED = 2**63 - 1
#: The values of `checks:` (docs/checks.md#invariants).
CHECK_SETS = ("standard", "invariants", "compare", "all")


# ---- values ----------------------------------------------------------------------------------------------


def parse_counts(value: Any) -> Counts:
    """Parse `12`, `10..12`, `6..` (at least) or `..6` (at most) into inclusive bounds."""
    if is_integer(value) and value >= 0:
        return value, value
    match = re.fullmatch(r"(\d*)\.\.(\d*)", value) if isinstance(value, str) else None
    if match is None or not (match[1] or match[2]):
        raise ValueError(_invalid_counts_message(value))
    low = int(match[1] or 0)
    high = int(match[2]) if match[2] else None
    if high is not None and high < low:
        raise ValueError(f"`{value}` is in descending order; write {high}..{low}")
    return low, high


def _invalid_counts_message(value: Any) -> str:
    match = re.fullmatch(r"([<>]=?)\s*(\d+)", value) if isinstance(value, str) else None
    if match is None:
        return quoted_number_error(value) or f"`{value}` is not a valid count; write 12, 10..12, 6.. or ..6"
    return f"`{value}` is not a valid count; {comparison_hint(match[1], int(match[2]))}"


def comparison_hint(sign: str, n: int) -> str:
    """Explain how to write a comparison such as `>=6`, which is a common mistake, as a range."""
    if sign.startswith(">"):
        low = n + 1 if sign == ">" else n
        return f"at least {number_word(low)} is written {low}.."
    high = max(n - 1, 0) if sign == "<" else n
    return f"at most {number_word(high)} is written ..{high}"


def format_counts(counts: Counts) -> str:
    low, high = counts
    if high is None:
        return f"{low}.."
    return str(low) if low == high else f"{low or ''}..{high}"


def as_list(value: Any) -> list[Any]:
    """Return the items of a key that takes either a list or a single value."""
    return list(value) if isinstance(value, list | tuple) else [value]


def check_uptime(value: Any) -> str:
    """Return the percentage as text, such as `99.9%`, because a float would lose its last nines."""
    if re.fullmatch(r"0\.\d+|1(\.0+)?", str(value)):
        raise ValueError(f"`{value}` could be a fraction or a percentage; write {float(value) * 100:.12g}%")
    if not re.fullmatch(r"\d+([.,]\d+)?\s?%", str(value)):
        raise ValueError(f"`{value}` is not a percentage; write the lower limit, such as 99.9%")
    parse_percentage(value)
    return "".join(value.split()).replace(",", ".")


def _format_floats(labels: Any) -> Any:
    """Convert floats as in a service's labels, where `1.0` becomes `1`. A node's labels keep the `.0`."""
    if not isinstance(labels, dict):
        return labels
    return {key: format_scalar(value) if isinstance(value, float) else value for key, value in labels.items()}


def _parse_time_ref(value: Any) -> TimeRef:
    return time_refs.parse(value)


DURATION_SCHEMA = {"type": "string", "description": "DURATION: 16.5s, 1m30s, 1y, 2 days", "examples": ["30s", "1m30s"]}
_COUNTS = {"type": ["integer", "string"], "description": "COUNTS: 12, 10..12, 6.. (at least), ..6 (at most)"}
_STRING = {"type": "string"}

DurationField = Annotated[int, BeforeValidator(parse_duration), WithJsonSchema(DURATION_SCHEMA)]
CountsField = Annotated[Any, BeforeValidator(parse_counts), WithJsonSchema(_COUNTS)]
UptimeField = Annotated[Any, BeforeValidator(check_uptime), WithJsonSchema({**_STRING, "title": "percentage"})]
TimeRefField = Annotated[
    TimeRef,
    BeforeValidator(_parse_time_ref),
    WithJsonSchema({"type": "string", "description": "a time: 10s, steady, crash, crash.end, crash + 5s"}),
]
ServiceField = Annotated[Any, WithJsonSchema({"type": "string", "description": "a service's name"})]
NodesField = Annotated[Any, WithJsonSchema({"anyOf": [{"type": "string"}, {"type": "array"}]})]


class ScenarioModel(BaseModel):
    """The base class of the scenario's models, which reject unknown keys."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)


# ---- expectations ----------------------------------------------------------------------------------------


def _one_of(values: tuple[str, ...], noun: str) -> Any:
    """Return a validator that accepts only `values`, for lists that are derived from an enum of states."""

    def check(value: Any) -> str:
        if value not in values:
            raise ValueError(f"`{value}` is not a valid {noun}; write {format_names(values, 20)}")
        return str(value)

    return BeforeValidator(check)


UPDATE_STATES = ("none", *(state.name.lower() for state in UpdateState if state))
TASK_STATES = tuple(state.name.lower() for state in TaskState if state is not TaskState.REMOVE)
UpdateStateField = Annotated[
    str, _one_of(UPDATE_STATES, "state of an update"), WithJsonSchema({"enum": list(UPDATE_STATES)})
]
TaskStateField = Annotated[str, _one_of(TASK_STATES, "state of a task"), WithJsonSchema({"enum": list(TASK_STATES)})]


class PeriodKeys(ScenarioModel):
    """The optional `from` and `until` keys of an expectation (docs/scenarios.md#expectations)."""

    from_: TimeRefField | None = Field(
        None,
        alias="from",
        description="The start of the period in which the condition must always hold, or in which events are counted. "
        "For `restored_within` and `reachable_within`, only outages that begin in the period count. The default is "
        "`0s`.",
    )
    until: TimeRefField | None = Field(
        default=None, description="The end of that period, which is not part of it. The default is the end of the run."
    )
    nothing_happens: StrictBool = Field(
        default=False,
        description="You expect nothing to change. The state from before `after` is then enough for `reached_within`, "
        "a `within` may stay true during an outage, and the expectation need not be tested. "
        "`test --mutate` leaves it out. If any expectation has it, no fault need hit. If all have it, no component "
        "need act.",
    )


class TimingKeys(PeriodKeys):
    """The timing keys of an expectation: `at`, `within` or `reached_within` with `after`, or `from` and `until`."""

    at: TimeRefField | None = Field(
        default=None,
        description="The condition holds at this moment, after everything that happens then. `end` is the end of the "
        "run. A run without `duration` lasts that long; beyond a `duration`, the verdict is UNKNOWN. It must hold for "
        "each repetition of the entry that it names, and does not go with other keys for time.",
    )
    within: Times | None = Field(
        default=None,
        description="The condition becomes true at most this long after `after`, and then lasts. With `8s..17s`, the "
        "lasting period also begins no earlier than 8 s after it.",
    )
    reached_within: Times | None = Field(default=None, description="Like `within`, but the condition need not last.")
    after: TimeRefField | None = Field(
        default=None,
        description="The time from which `within` or `reached_within` is measured. With `restored_within` or "
        "`reachable_within`, everything must be back at most that long after this time. It does not go with `from` and "
        "`until`.",
    )


class _ServiceKeys(TimingKeys):
    """The keys of an expectation about a service, except for its properties."""

    service: ServiceField = Field(description="The name of the service.")
    state: TaskStateField | None = Field(
        default=None, description="With `tasks`, the observed state of the tasks to count."
    )
    error: ErrorText | None = Field(
        default=None, description="With `pending`, count only the tasks whose status contains this text."
    )
    nodes: NodesField = Field(
        default=None,
        description="With `running` or `serving`, count only the containers on these nodes. A group such as `zone=a` "
        "has the nodes that start in it, whatever happens later.",
    )
    per: StrictStr | None = Field(
        default=None,
        description="With `running` or `serving`: a node label, or `node`. The condition must hold for all values that "
        "the swarm's nodes have at that time, including nodes that are off or drained. `nodes` limits these nodes, and "
        "those without the label are left out. While no node has it, the count is 0.",
    )


class AllServices(PeriodKeys):
    """An expectation without a subject, which covers all services or all entry points."""

    restored_within: DurationField | None = Field(
        default=None, description="Every outage of every service ends within this time of its beginning."
    )
    reachable_within: DurationField | None = Field(
        default=None, description="The same, until a client on another node gets an answer from every replica."
    )
    uptime: UptimeField = Field(
        default=None, description="The lowest uptime of every entry point, or of every service if there is none."
    )
    after: TimeRefField | None = Field(default=None, description="The time from which the limit is measured.")


class _NodeKeys(TimingKeys):
    node: NodesField = Field(description="One or several nodes. Each is judged separately and must pass.")
    seen_by: NodesField = Field(
        None,
        description="For `gossip`: only the beliefs of these nodes count, while they run. A node does not observe "
        "itself, so a single observer is left out of `node`. No value holds for a node without a running observer.",
    )


class _LeaderKeys(TimingKeys):
    leader: NodesField = Field(description="The nodes of which one must be the leader, or `any`, or `none`.")


def _require_list(value: Any) -> Any:
    if not isinstance(value, list | tuple):
        hint = "write the proposed values, such as [x=1, x=2]; to compare with the other servers, use `caught_up`"
        raise ValueError(f"{describe_value(value)} is not a list; {hint}")
    return value


#: The type of a property's field, by `PropertyRow.value_type`.
_VALUE_FIELDS = {
    "counts": CountsField,
    "duration": DurationField | None,
    "percentage": UptimeField,
    "update state": UpdateStateField | None,
    "node state": Literal["ready", "down", "unknown", "disconnected"] | None,
    "status": Literal["reachable", "unreachable"] | None,
    "role": Literal["manager", "worker", "leader", "follower", "candidate"] | None,
    "belief": Literal["alive", "suspect", "dead"] | None,
    "values": Annotated[list[Text], BeforeValidator(_require_list)] | None,
    "boolean": StrictBool | None,
    "nodes": NodesField,
    "image": Annotated[StrictStr, AfterValidator(normalize_reference)] | None,
    "availability": Literal["active", "pause", "drain"] | None,
    "labels": Labels | None,
    "service labels": Annotated[Labels, BeforeValidator(_format_floats)] | None,
}


def _property_fields(subject: str) -> dict[str, Any]:
    rows = PROPERTIES[subject].items()
    return {key: (_VALUE_FIELDS[row.value_type], Field(None, description=row.description)) for key, row in rows if key}


ServiceExpectation = create_model("ServiceExpectation", __base__=_ServiceKeys, **_property_fields("service"))
NodeExpectation = create_model("NodeExpectation", __base__=_NodeKeys, **_property_fields("node"))
LeaderExpectation = create_model("LeaderExpectation", __base__=_LeaderKeys, **_property_fields("leader"))


class LeaderChangesExpectation(PeriodKeys):
    leader_changes: CountsField = Field(description="Counts how often a manager became the leader.")


class EventExpectation(PeriodKeys):
    """The keys of a count of events, except for the event's own fields."""

    event: StrictStr = Field(
        description="Counts the events of this name that have the values of the other keys, such as `node: m3`. "
        "`service` also selects the events that name a task of that service. See docs/reference/events.md."
    )
    count: CountsField = Field(default=(1, None), description="How many there must be. The default is `1..`.")


def _parse_bound(value: Any) -> Any:
    if value == "waived":
        return value
    try:
        return parse_duration(value)
    except ValueError as error:
        raise ValueError(f"{error}; or waived") from None


class ConvergenceExpectation(ScenarioModel):
    convergence: Annotated[int | Literal["waived"], BeforeValidator(_parse_bound), WithJsonSchema(_STRING)] = Field(
        description="A duration replaces the time limit of the convergence check, and also limits how long each "
        "service may take after the last entry that affects it. `waived` turns the check off, which the "
        "report mentions."
    )
    services: list[ServiceField] = Field(
        default=[],
        description="With `waived`: the other services must still match their specs at the end. See docs/checks.md.",
    )


class ViolatesExpectation(ScenarioModel):
    violates: str = Field(
        description="A check that must fail, which then counts as PASS. Use it for a known bug or a disabled rule. "
        f"It can also be one property of `raft safety`: {', '.join(f'`{name}`' for name in RAFT_PROPERTIES)}."
    )


#: The model of an expectation, by the key that names its subject.
SUBJECTS: dict[str, type[ScenarioModel]] = {
    "service": ServiceExpectation,
    "node": NodeExpectation,
    "leader": LeaderExpectation,
    "leader_changes": LeaderChangesExpectation,
    "event": EventExpectation,
    "convergence": ConvergenceExpectation,
    "violates": ViolatesExpectation,
}


# ---- budget and command ----------------------------------------------------------------------------------


def _parse_node_limit(value: Any) -> int | RelativeCount:
    """Parse a limit on the number of nodes that may be affected at the same time."""
    if is_integer(value) and value >= 0:
        return value
    if value in ("minority", "majority"):
        return RelativeCount(value)
    try:
        parse_percentage(value)
    except ValueError:
        raise ValueError(f"{describe_value(value)} is not valid; write minority, majority, 30% or a number") from None
    return RelativeCount(value)


def _parse_verbs(value: Any) -> tuple[str, ...]:
    verbs = [value] if isinstance(value, str) else value
    if not isinstance(verbs, list | tuple) or not verbs:
        raise ValueError(f"{describe_value(value)} is not a list of faults and steps; write [crash, partition]")
    for verb in verbs:
        if str(verb) not in VERBS:
            hint = suggest(str(verb), VERBS, "`swarmsim list faults` and `list steps` show them all")
            raise ValueError(f"unknown verb {describe_value(verb)}; {hint}")
    return tuple(verbs)


_VERB_LIST = {"type": ["string", "array"], "items": {"enum": list(VERBS)}}
_NODE_LIMIT = {"type": ["integer", "string"], "examples": ["minority", "30%", 1]}
NodeLimitField = Annotated[int | RelativeCount, BeforeValidator(_parse_node_limit), WithJsonSchema(_NODE_LIMIT)]


class BudgetConfig(ScenarioModel):
    """Limits on the faults that `explore` generates (docs/fuzzing.md#explore)."""

    managers: NodeLimitField | None = Field(
        default=None,
        description="How many managers faults may affect at the same time: `minority`, `majority`, a percentage or a "
        "number. A node that leaves by force counts permanently.",
    )
    workers: NodeLimitField | None = Field(default=None, description="The same limit for workers.")
    for_: DurationField | None = Field(default=None, alias="for", description="How long a fault may last.")
    only: Annotated[tuple[str, ...], BeforeValidator(_parse_verbs), WithJsonSchema(_VERB_LIST)] = Field(
        default=(), description="The faults and steps to use, such as `[crash, drain]`."
    )

    def allowed[Verb: type[Fault] | type[Step]](self, verbs: Iterable[Verb]) -> tuple[Verb, ...]:
        """Return the fault and step classes that `only` allows."""
        return tuple(verb for verb in verbs if not self.only or verb.verb in self.only)


class WriteFault(ScenarioModel):
    """A fault that hits one write request of a user's command."""

    write: StrictStr = Field(description="The request, such as `update service shop_web`. `*` matches any text.")
    number: Annotated[StrictInt, Field(ge=1)] = Field(default=1, description="Which of the matching requests is hit.")
    effect: Literal["lose_request", "lose_answer", "fail_rollout", "kill", "conflict"] = Field(
        description="The connection breaks before or after the request takes effect, the tasks that it starts fail, "
        "the command is killed just after it, or the object's version changes just before it."
    )


class ProgramCrashPoint(ScenarioModel):
    """An interruption of a user's command. The run must end as it does without it (docs/crash-points.md)."""

    after_write: AfterWrite
    effect: Literal[
        "kill", "lose_answer", "conflict", "freeze", "fail_read", "end_events", "early_read", "kill_task"
    ] = Field(description="What happens there. The rules of crash points explain each value.")
    adds_label: StrictBool = Field(default=False, description="For `conflict`: the other client adds a label.")
    read: StrictStr = Field(default="", description="The kind of read that is disturbed, such as `GET /tasks`.")
    before: StrictBool = Field(
        default=False,
        description="The last such read before the write is disturbed, instead of the first one after it. For "
        "`early_read`: the read comes before the orchestrator's first write, instead of just after it.",
    )
    away_until: AwayUntil = ""
    at: DurationField | None = Field(default=None, description="Set by swarmsim: when the command stops.")
    timeline_waits: Times | None = Field(default=None, description="Set by swarmsim: when the timeline stands still.")
    extended_from: DurationField | None = Field(default=None, description="Set by swarmsim: when extra time begins.")
    number: StrictInt = Field(default=0, description="Set by swarmsim: which of the reads is disturbed.")
    task: StrictStr = Field(default="", description="Set by swarmsim: the task whose container dies.")
    label_on: Annotated[StrictStr, Field(pattern=r"^$|^(service|node) \S+$")] = Field(
        default="", description="Set by swarmsim: the object that has the other client's label at every read."
    )


#: See docs/reference/programs.md#safety-rules.
SAFETY_RULES = (
    "undone-deploy", "undone-drain", "broken-rollback", "left-running", "drain-without-room", "no-reaction",
    "early-drain", "late-crash",
)  # fmt: skip


class CommandConfig(ScenarioModel):
    """The settings for testing a user's command (docs/scripts.md). `run` is only a record, and is never executed."""

    controller: StrictBool = Field(
        default=False, description="The command runs until the scenario ends, like with the option `--controller`."
    )
    real_time: StrictBool = Field(
        default=False, description="Waits take real time, for a program whose clock cannot be simulated."
    )
    time_limit: DurationField | None = Field(default=None, description="How long a script may wait, in simulated time.")
    images: dict[str, dict[str, Any]] = Field(
        default_factory=dict, description="`x-sim` settings by image, like the option `--x-sim`."
    )
    deploys: dict[str, StrictStr] = Field(
        default_factory=dict, description="The image that each service must run after exit code 0."
    )
    allowed_daemons: tuple[StrictStr, ...] = Field(
        default=(),
        description="The real daemons that the command may use, written as in `DOCKER_HOST`. Never allow a swarm that "
        "you deploy to.",
    )
    copy_folder: StrictBool = Field(
        default=True, description="Each repeated or extra run gets its own copy of the working folder."
    )
    run: tuple[StrictStr, ...] = Field(
        default=(), description="The command of a saved run. It is only a record, and is never executed."
    )
    exit: StrictInt | None = Field(
        default=None,
        description="The recorded exit code of `run`. If it is set, the entries marked `live` are that command's "
        "actions.",
    )
    fault: WriteFault | None = Field(default=None, description="A fault that hits one of the command's requests.")
    generated: StrictBool = Field(
        default=False, description="Saved by `explore`. The faults count as generated, so a script may report failure."
    )
    situation: StrictStr = Field(
        default="", description="Saved by `explore`. In a situation, only the command itself is judged."
    )
    after: StrictStr = Field(default="", description="The name of the timeline entry after which the command starts.")
    accept: tuple[Literal[*SAFETY_RULES, *PROTECTIVE_KEYS], ...] = Field(  # type: ignore[valid-type]
        default=(), description="The safety rules that the command may break, and the settings that it may drop."
    )
    crash_point: ProgramCrashPoint | None = Field(default=None, description="Saved by `test --crash-points`.")
    changes: dict[str, StrictInt] | None = Field(
        default=None, description="Ignored. Files of earlier releases have it."
    )
    drains: tuple[StrictStr, ...] = Field(default=(), description="Ignored. Files of earlier releases have it.")

    @field_validator("deploys")
    @classmethod
    def _normalize_images(cls, deploys: dict[str, str]) -> dict[str, str]:
        return {name: normalize_reference(image) for name, image in deploys.items()}

    @field_validator("images")
    @classmethod
    def _check_settings(cls, images: dict[str, dict[str, Any]]) -> dict[str, dict[str, Any]]:
        for settings in images.values():
            behaviour.settings_for_image("any", {"*": settings})
        return images
