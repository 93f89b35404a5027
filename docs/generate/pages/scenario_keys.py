"""The keys of a scenario file, except for those of each fault and step."""

from collections.abc import Container, Iterator, Mapping
from typing import Any

from swarmsim.api.behaviour import SERVE_SETTINGS
from swarmsim.api.specs import DEFAULT_BEHAVIOUR
from swarmsim.api.values import format_size, format_times
from swarmsim.scenario.compose.editor_schema import x_sim_keys
from swarmsim.scenario.compose.reader import MAX_BYTES
from swarmsim.scenario.language.cluster_schema import ClusterConfig, HostConfig, NodeConfig, SwarmConfig
from swarmsim.scenario.language.editor_schema import ENTRY_KEYS, FOR_EACH_KEYS, STACK_KEYS, json_schema
from swarmsim.scenario.language.network_and_raft import NETWORKS, LinkConfig, NetworkConfig, RaftSettings
from swarmsim.scenario.language.now_schema import FailureKeys, ServiceKeys, TaskKeys
from swarmsim.scenario.language.schema import SUBJECTS, AllServices, BudgetConfig, CommandConfig, TimingKeys, WriteFault
from swarmsim.scenario.language.selectors import NODE_FORMS, TASK_FORMS
from swarmsim.scenario.language.vocabulary import FUTURE_KEYS, RESERVED_NAMES, VALUE_FORMS
from swarmsim.world.cluster import FSYNC_TIME
from ..keys import as_yaml, key_table, keys_of, rows_table, schema_values
from ..markdown import linked, table

RUNBOOK_RULES = """\
### Rules for runbooks

- If a `when` in a [runbook](../scenarios.md#runbooks) never comes true, the steps that wait for it do not fire. A
  `when` has no timeout, and a step cannot be optional.
- If the swarm refuses a step, and you did not expect that with `refused`, no further step of that round begins, and the
  run fails. The report says in which state each node was left.
- `repeat` starts a new round even if the previous one was stopped or is unfinished. The run goes on until its last
  round is over.
- `each` can also be the value of a constraint, as in `node.hostname != each`. As part of a name, such as `new-each`,
  it is taken literally, with a warning.

### Rules for retries

`retry` applies if a command finds no manager or no leader, or gets the error `update out of sequence`, which a
returning node can cause. Other errors are final. The step begins with its first attempt, and ends with its last. As on
real Docker, an attempt that timed out may have taken effect."""

CONDITION_RULES = """\
### Rules for conditions

These apply in both `expect` and `when`.

- A manager's `reachability` is also `unreachable` while delay or loss makes the leader's round trip to it longer than
  2 s. A scenario that reads `reachability` is slower to simulate, because the run must watch for every change.
- A node's views, such as `gossip`, can change after the swarm is [at rest](../checks.md#when-a-run-ends). A run
  without `duration` therefore gives a `when` or an open-ended expectation on them five more minutes.
- No condition on `image`, `labels` or `availability` holds for a service or node that does not exist.
- With `within`, such a value must last until a [related entry](../scenarios.md#related-entries) changes it. An
  automatic rollback is not an entry, so it fails the expectation. A controller's own write does count as an entry.
- The `image` `nginx` equals `docker.io/library/nginx:latest`, and a pinned digest counts only if you give one.
- If a run has [hidden values](../stacks.md#hidden-values), an unexpected value of a service's label is shown as
  `(hidden)`. To repeat a run that expects a hidden variable's value, give that variable again."""

EVENT_RULES = """\
## Rules for events

A [count](../scenarios.md#count-events) or a `when` selects [events](events.md) by their fields:

| A field that holds | Takes | Matches |
|---|---|---|
| a node | a name, range, group or `crash.target` | any of these nodes |
| a service, task, network, secret or target | its name in the file | the whole name; `service` also selects the \
events of its tasks |
| an image | `nginx:1.27`, or `nginx` | as the condition [`image`](../scenarios.md#images-labels-and-availability) \
does; `nginx` is any tag, unless the file uses `nginx:latest` |
| a time | `5s`; a bare integer from 1000 up is in microseconds | exactly |
| a message or an error | a text | by any part |
| a list | a list, or one value | the whole list, or any member |

Other values match whole. For a field that is no list, a list gives alternatives. An unknown name, a word that the
field never has, and a field of IDs are errors."""

LIMITS = """\
## Limits of a run

- A run ends early if a task is replaced 200 times within 10 s without ever running.
- A run, and each time in a scenario's own keys or in `x-sim`, is at most ten years. Only `mtbf` can be `100y`.
  Docker's settings take any duration that Docker takes.
- `times`, `parallel` and `for_each` can expand a timeline to 5000 entries."""


def page() -> Iterator[str]:
    yield "# Scenario keys"
    yield (
        "These are the keys of version 1 of the language that [Write a scenario](../scenarios.md) introduces.\n"
        "[Faults](faults.md) and [steps](steps.md) have their own pages."
    )
    yield "## Top-level keys"
    yield (
        f"A file is one YAML 1.2 document of at most {format_size(MAX_BYTES)}, without duplicate keys. "
        "Keys that begin with `x-`\nare ignored, so they can hold YAML anchors for `<<`."
    )
    schema = json_schema()
    yield _schema_table(schema["properties"], schema["required"])
    yield "## Values"
    yield table(("value", "how to write it"), ((name, linked(text)) for name, text in VALUE_FORMS.items()))
    yield from _cluster()
    yield "## `stack`"
    yield "`stack`, and each item of `stacks`, is the name of a file or a mapping with these keys."
    yield _schema_table(STACK_KEYS, schema["properties"]["stack"]["required"])
    yield "## `x-sim`"
    yield (
        "A service's `x-sim` says how its containers behave. The settings also work as service or container labels,\n"
        "which take precedence: `x-sim.start=5s`, or `x-sim={run: 2s, exit: 1}`."
    )
    yield _schema_table({key: {**value, "default": _x_sim_default(key)} for key, value in x_sim_keys().items()})
    yield (
        "These settings answer `docker run`, `exec` and `stats`. Give them as labels, such as `x-sim.load=2`, or with\n"
        "[`--x-sim`](../serve.md#how-containers-behave). As service labels, they change without a restart."
    )
    yield _schema_table({key: {**item.schema, "description": item.description} for key, item in SERVE_SETTINGS.items()})
    yield "## `timeline`"
    yield "Each entry has one [fault](faults.md) or [step](steps.md) with its settings, and `at` or `when`."
    yield _schema_table(ENTRY_KEYS)
    yield "A runbook has these keys instead of a fault or step, and cannot have `times` or `live`."
    yield _schema_table(FOR_EACH_KEYS)
    yield from _timeline_rules()
    yield "## Selectors"
    yield "`expect` allows only names, ranges, `.target`, and groups other than `followers`."
    for noun, forms in (("nodes", NODE_FORMS), ("tasks", TASK_FORMS)):
        yield table((noun, "meaning"), ((f"`{form}`", meaning) for form, meaning in forms.items()))
    yield from _expectations()
    yield "## `now`"
    yield "These keys give the [state in which a service begins](../why.md#start-a-simulation-there)."
    yield key_table(ServiceKeys)
    yield "An item of `tasks` has these keys:"
    yield key_table(TaskKeys)
    yield "An item of `fails` has these keys:"
    yield key_table(FailureKeys)
    yield "## `budget`"
    yield "These keys limit the faults that [`swarmsim explore`](../fuzzing.md) generates."
    yield key_table(BudgetConfig)
    yield "## `command`"
    yield "These keys apply when you [test a deploy script](../scripts.md)."
    yield key_table(CommandConfig)
    yield "`fault` has these keys:"
    yield key_table(WriteFault)
    yield "## Reserved words"
    yield f"Keys that are reserved for later versions are rejected: {', '.join(f'`{key}`' for key in FUTURE_KEYS)}."
    yield "No node or entry may have one of the following names. New faults and steps are never added to this list."
    yield ", ".join(f"`{name}`" for name in sorted(RESERVED_NAMES))
    yield EVENT_RULES
    yield LIMITS


def _cluster() -> Iterator[str]:
    yield "## `cluster`"
    yield key_table(ClusterConfig, defaults={"workers": 0, "network": "lan"})
    yield "### `nodes`"
    yield "`defaults`, and each item of `nodes`, has these keys."
    host = HostConfig("", "worker")
    platform = f"{host.platform.os}/{host.platform.architecture}"
    yield key_table(NodeConfig, defaults={**vars(host), "platform": platform})
    yield "### `swarm`"
    yield key_table(SwarmConfig)
    yield "### `network`"
    yield key_table(NetworkConfig)
    yield "Each item of `links` has these keys:"
    yield key_table(LinkConfig)
    yield "Instead of a mapping, `network` can be a preset:"
    presets = [(name, format_times(preset.latency), f"{preset.loss * 100:g}%") for name, preset in NETWORKS.items()]
    yield table(("preset", "latency", "loss"), ([f"`{cell}`" for cell in row] for row in presets))
    yield "### `raft`"
    yield "The examples in `scenarios/experiments` use these settings to repeat published experiments."
    yield key_table(RaftSettings, defaults={"fsync": FSYNC_TIME})


def _timeline_rules() -> Iterator[str]:
    yield "### Rules for waiting"
    yield "If an entry has no `at`, and its `when` is already true at `0s`, the condition is checked from `steady` on."
    yield (
        "An entry that follows another one gets the warning `did not wait` if its `when` has been true since before "
        "that other entry. There is no warning if it has a `wait`."
    )
    yield "For `steady`, a job only has to be running. With a `run` time, each slot must have run once."
    yield (
        "A run without `duration` does not wait forever for `steady` or a `when`. It gives up once the swarm is at "
        "rest and the [time limit for convergence](../checks.md#the-bound-of-convergence) has passed."
    )
    yield "### Rules for repetitions"
    yield (
        "Suppose that a repeated entry is called `flap`. In an expectation with `after: flap` or `after: flap.end`, "
        "`flap.target` means the nodes of the repetition that is being judged. Everywhere else, `flap` means only the "
        "first repetition, which makes the run UNKNOWN. Write `flap-1` if you mean that one."
    )
    yield "A repetition that falls after `duration` makes the run UNKNOWN."
    yield RUNBOOK_RULES
    yield "### Rules for rates"
    yield (
        "The failures of an entry with [`mtbf`](../uptime.md#faults-at-a-rate) are its repetitions. `after: "
        "crash.end` therefore judges each failure, even if another node is still off. `shrink` turns them into "
        "separate entries, and keeps those that matter."
    )
    yield (
        "Failures may overlap or hit no task. A failure that finds no target, such as a `kill` while no container "
        "runs, is left out."
    )
    yield (
        "No failure begins after `duration`, but a repair that is under way takes its full time. The run then "
        "continues until the swarm has had time to recover, so that the checks judge a repaired swarm. That extra "
        "time does not count for uptime."
    )


def _expectations() -> Iterator[str]:
    yield "## `expect`"
    yield (
        "An [expectation](../scenarios.md#expectations) has one of the subjects below, and the following keys say\n"
        "when it must hold. Without them, a condition must hold at the end, and events are counted over the whole run."
    )
    yield key_table(TimingKeys)
    for subject, model in SUBJECTS.items():
        yield f"### `{subject}`"
        yield key_table(model, without=keys_of(TimingKeys), defaults={"count": "1.."})
    yield "### Without a subject"
    yield key_table(AllServices, without=keys_of(TimingKeys))
    yield CONDITION_RULES


def _x_sim_default(key: str) -> Any:
    value = getattr(DEFAULT_BEHAVIOUR, key, None)
    if value == () or key == "memory":  # a `memory` of 0 stands for the reservation
        return None
    return format_times(value) if isinstance(value, tuple) else value


def _schema_table(keys: Mapping[str, Any], required: Container[str] = ()) -> str:
    rows = []
    for key, schema in keys.items():
        # A title names the kind of value, except that pydantic gives a mapping the name of its model.
        values = schema["title"] if "title" in schema and "properties" not in schema else schema_values(schema)
        default = "" if schema.get("default") is None else f"`{as_yaml(schema['default'])}`"
        rows.append((f"`{key}`", values, "required" if key in required else default, linked(schema["description"])))
    return rows_table(rows)
