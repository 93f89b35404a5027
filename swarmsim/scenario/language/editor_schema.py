"""Builds the JSON Schema of a scenario file, which `swarmsim schema` prints for editors.

`swarmsim validate` checks more than this schema can express. The keys that no model declares are described here, and
docs/reference/scenario-keys.md is generated from the same descriptions.
"""

import json
from collections.abc import Mapping
from typing import Any

from pydantic import BaseModel

from swarmsim.api.behaviour import DURATIONS_SCHEMA
from swarmsim.swarm.ablation import RULES
from swarmsim.trace.recorder import describe_events
from ..compose.editor_schema import SERVICE_REFERENCE, JsonSchema, section_schema, service_schema
from ..moment import MOMENT_KEYS
from .cluster_schema import ClusterConfig
from .event_fields import KINDS, selectable_keys
from .network_and_raft import NETWORKS
from .now_schema import ServiceKeys
from .properties import SUBJECTLESS_KEYS
from .rates import MAX_FAILURES, RATE_KEYS
from .repetition import MAX_ENTRIES, MAX_REPETITIONS, REPEAT_KEYS
from .runbooks import RUNBOOK_KEYS
from .schema import (
    CHECK_SETS,
    COMPOSE_KEYS,
    DURATION_SCHEMA,
    MAX_SEED,
    SUBJECTS,
    AllServices,
    BudgetConfig,
    CommandConfig,
)
from .vocabulary import VERBS

_STRING = {"type": "string"}
_MAPPING = {"type": "object"}
_BOOLEAN = {"type": "boolean"}
_DURATION = {**DURATION_SCHEMA, "title": "duration"}


def _key(value: Mapping[str, Any], description: str, **keywords: Any) -> JsonSchema:
    return {**value, "description": description, **keywords}


def _optional_list(item: JsonSchema) -> JsonSchema:
    return {"type": ["array", "null"], "items": item}


#: The keys of an item of `stacks`. `stack` has the same, except for `services`.
STACK_KEYS = {
    "file": _key(
        {"type": ["string", "array"], "items": _STRING},
        "The stack file, or several that are merged in order. Paths are relative to the scenario.",
    ),
    "name": _key(_STRING, "The name of the stack. The default is the file's name without its extension."),
    "stand_in": _key(
        _BOOLEAN, "Treat missing env, secret and config files as empty, instead of as errors.", default=False
    ),
    "with_registry_auth": _key(_BOOLEAN, "Send registry credentials with the services.", default=False),
    "set": _key(_MAPPING, "Values that replace those in the file: `{services.web.deploy.replicas: 5}`."),
    "content": _key(
        {"type": ["object", "array"]},
        "The keys of the stack file, or a list of them for several files. No file is read then, so env, secret and "
        "config files count as empty.",
    ),
    "services": _key(section_schema("services"), "Only in `stacks`: services that are merged over those in the file."),
}

#: The keys that timeline entries have whatever their verb.
ENTRY_KEYS = {
    "at": _key(
        {**_STRING, "title": "time"},
        "When the entry begins, such as `10s` or `crash.end + 1s..3s`. With `when`, it is the start of the wait, "
        "and `0s` by default.",
    ),
    "when": _key(
        _MAPPING,
        "What to wait for: an expectation without a time, such as `{service: web, running: 6}`, or an event, such "
        "as `{event: TaskChanged, now: ASSIGNED, count: 3}` for the third with these fields. See "
        "docs/reference/events.md.",
    ),
    "wait": _key(DURATIONS_SCHEMA, "A further delay after `when` has become true, or before a step of `do`."),
    "name": _key(
        {**_STRING, "pattern": "^([A-Za-z][A-Za-z0-9_-]*|--[a-z_]+[ 0-9]*)$"},
        "The name by which other entries and expectations refer to the entry. With `when` and without a verb, "
        "the entry only names a moment.",
    ),
    "times": _key(
        {"type": "integer", "minimum": 2, "maximum": MAX_REPETITIONS},
        "How often the entry begins in total. It requires `every`.",
    ),
    "every": _key(DURATIONS_SCHEMA, "The time from the start of one repetition or batch to the start of the next."),
    "mtbf": _key(
        _DURATION,
        "Repeat a fault at random from `at` on, or from `steady`. This is the mean time from a repair of each node or "
        f"container to its next failure. A run can have about {MAX_FAILURES} such failures. See docs/uptime.md.",
    ),
    "mttr": _key(_DURATION, "With `mtbf`, the mean of an exponential time to repair. It replaces `for`."),
    "together": _key({"type": "boolean"}, "With `mtbf`, the targets fail all at once instead of independently."),
    "parallel": _key(
        {"type": "integer", "minimum": 1},
        "Act on the nodes in batches of this size. Without `every`, a batch begins when the previous one has "
        "ended. The nodes must be names, ranges, or groups other than `followers`.",
    ),
    "live": _key(
        {"const": True},
        "Marks an action that was recorded in `play`, `serve` or a live cluster. It cannot have `when` or be repeated.",
    ),
}

#: The keys that a runbook has instead of a verb.
FOR_EACH_KEYS = {
    "for_each": _key(
        {"type": ["string", "array"], "title": "nodes"},
        "Carry out `do` for each of these nodes in turn. They must be names, ranges, or groups other than `followers`. "
        f"The expanded timeline can have {MAX_ENTRIES} entries. See docs/scenarios.md#runbooks.",
    ),
    "do": _key(
        {"type": "array", "title": "list of entries", "minItems": 1, "items": {"$ref": "#/$defs/RunbookStep"}},
        "Entries without `at`, `times`, `every` or `parallel`. Each begins when the one before it has ended, after its "
        "own `when` and `wait`. `each` stands for the node, and `agent.each` for a global service's task on it.",
    ),
    "repeat": _key(
        _DURATION, "Start a new round at this interval, until `duration`. A round that has begun is finished."
    ),
}
_HAS_START = {"anyOf": [{"required": ["at"]}, {"required": ["when"]}, {"required": ["mtbf"]}]}


def json_schema() -> dict[str, Any]:
    defs: JsonSchema = {"Service": service_schema(), "Entry": {"properties": ENTRY_KEYS}}

    def schema_of(model: type[BaseModel]) -> dict[str, Any]:
        """Return the model's schema, and move the definitions of its nested models to `defs`."""
        text = json.dumps(model.model_json_schema(by_alias=True, ref_template="#/$defs/{model}"))
        schema: dict[str, Any] = json.loads(text, object_hook=_without_parsed_defaults)
        defs.update(schema.pop("$defs", {}))
        return schema

    cluster = schema_of(ClusterConfig)
    for key, short_forms in (("network", list(NETWORKS)), ("swarm", ["none"]), ("raft", ["textbook"])):
        value = cluster["properties"][key]
        value["anyOf"] = [{"$ref": value.pop("$ref")}, {"enum": short_forms}]
    entries = [_entry_schema(schema_of(VERBS[verb]), verb) for verb in VERBS]
    defs["RunbookStep"] = {
        "oneOf": [{"$ref": f"#/properties/timeline/items/oneOf/{n}"} for n in range(len(entries))],
        "propertyNames": {"not": {"enum": ["at", "live", *REPEAT_KEYS, *RATE_KEYS]}},
    }
    keys = {key: (ENTRY_KEYS | FOR_EACH_KEYS)[key] for key in RUNBOOK_KEYS}
    entries.append({**_MAPPING, "properties": keys, "required": ["for_each", "do"], "additionalProperties": False})
    keys = {key: ENTRY_KEYS[key] for key in MOMENT_KEYS}
    entries.append({**_MAPPING, "properties": keys, "required": ["name", "when"], "additionalProperties": False})
    all_services = schema_of(AllServices) | {"anyOf": [{"required": [key]} for key in SUBJECTLESS_KEYS]}
    subjects = {subject: schema_of(model) for subject, model in SUBJECTS.items()}
    expectations = [*(subjects | {"event": _with_event_fields(subjects["event"])}).values(), all_services]
    sections = {
        "cluster": _key(cluster, "The nodes, the network and the swarm's settings."),
        "now": _key(
            {"type": ["object", "null"], "additionalProperties": schema_of(ServiceKeys)},
            "The state in which the run begins, by service. `swarmsim import` writes it. See docs/why.md.",
        ),
        "timeline": _key(
            _optional_list({"oneOf": entries, **_HAS_START}), "The steps and faults, and when they happen."
        ),
        "expect": _key(_optional_list({"oneOf": expectations}), "What must hold, besides the checks that always run."),
        "budget": _key(schema_of(BudgetConfig), "Limits on the faults that `explore` generates."),
        "command": _key(schema_of(CommandConfig), "Settings for testing a deploy script, and the record of its run."),
    }
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "swarmsim scenario, version 1",
        "type": "object",
        "required": ["cluster"],
        "additionalProperties": False,
        "patternProperties": {"^x-": {}},
        "properties": sections | _other_top_keys(),
        "$defs": defs,
    }


def _other_top_keys() -> JsonSchema:
    stack = {"type": ["string", "object"], "required": ["file"], "additionalProperties": False}
    main_keys = {key: value for key, value in STACK_KEYS.items() if key != "services"}
    return {
        **{key: _key(section_schema(key), f"The `{key}` section, as in a stack file.") for key in COMPOSE_KEYS},
        "stack": _key({**stack, "properties": main_keys}, "A stack file that is deployed at `0s`."),
        "stacks": _key(_optional_list({**stack, "properties": STACK_KEYS}), "More stack files for the same cluster."),
        "env": _key(
            {"type": ["object", "null"]},
            "The values for `${VAR}`. An unset variable is empty, with a warning. If that makes a file invalid, one "
            "error lists all unset variables.",
        ),
        "depends_on": _key(
            {"enum": ["ignored", "needs"]},
            "`needs` treats each service's `depends_on`, which a swarm ignores, as `needs` in `x-sim`.",
            default="ignored",
        ),
        "without": _key(
            {"type": "array", "items": {"enum": list(RULES)}},
            "The rules of Raft or the swarm to disable. See docs/rules.md.",
        ),
        "components": _key(
            {"type": "array", "items": _STRING},
            "Your classes that replace SwarmKit's, such as `[mine:BinPack]`. See docs/components.md.",
        ),
        "checks": _key(
            {"enum": list(CHECK_SETS)},
            "`invariants` judges the run as `explore` does, and `compare` also looks for differences from SwarmKit. "
            "`all` adds the invariants to the standard checks. See docs/checks.md.",
            default="standard",
        ),
        "pins": _key(
            {"type": "array", "items": {"type": "string"}},
            "The hooks, such as `choose`, and the kinds of violation whose rules the expectations depend on. The file "
            "is skipped if a component overrides or waives one, unless it breaks an invariant. "
            "See docs/components.md#the-regression-suite.",
        ),
        "strict": _key(
            {"type": "boolean"},
            "Like the option `--strict`: a caveat or a SwarmKit limitation fails the run. "
            "See docs/checks.md#strict-runs.",
            default=False,
        ),
        "duration": _key(
            _DURATION, "When the run ends, after at most ten years. By default, it ends when everything is decided."
        ),
        "stop_at": _key(
            _DURATION,
            "Like `duration`, but entries and expectations may have later times. Such entries do not fire, so the run "
            "does not pass.",
        ),
        "seed": _key(
            {"title": "0 to 2^63-1", "type": "integer", "minimum": 0, "maximum": MAX_SEED},
            "Determines all random choices. `--seed` overrides it.",
            default=1,
        ),
        "name": _key(
            {"type": ["string", "number"]}, "The name in reports. The default is the file's name without its extension."
        ),
    }


def _with_event_fields(schema: JsonSchema) -> JsonSchema:
    """Add the names of the events, and the fields of each, to the schema of a count."""
    keys = schema["properties"]
    keys["event"]["enum"] = list(KINDS)
    del schema["additionalProperties"]
    schema["allOf"] = [
        {
            "if": {"properties": {"event": {"const": name, "description": meaning}}},
            "then": {"propertyNames": {"enum": list(dict.fromkeys([*keys, *selectable_keys(KINDS[name])]))}},
        }
        for name, meaning in describe_events()
    ]
    return schema


def _entry_schema(schema: JsonSchema, verb: str) -> JsonSchema:
    """Add the keys of an entry to the schema of its fault or step."""
    keys = {key: {"$ref": f"#/$defs/Entry/properties/{key}"} for key in ENTRY_KEYS} | schema["properties"]
    if verb == "create":
        keys["service"] = _key({"$ref": SERVICE_REFERENCE}, "With `live: true`, the definition of the service.")
    if verb == "update":
        keys |= {key: {"$ref": f"{SERVICE_REFERENCE}/properties/{key}"} for key in service_schema()["properties"]}
        schema = schema | {"additionalProperties": False, "patternProperties": {"^x-": {}}}
    return schema | {"properties": keys}


def _without_parsed_defaults(schema: JsonSchema) -> JsonSchema:
    """Remove a default that is not what users write, such as microseconds, because editors offer to insert it."""
    json_types: dict[type, str] = {bool: "boolean", int: "integer", str: "string"}
    json_type = json_types.get(type(schema.get("default")))
    is_as_written = json_type is not None and json_type == schema.get("type")
    return {key: value for key, value in schema.items() if key != "default" or is_as_written}
