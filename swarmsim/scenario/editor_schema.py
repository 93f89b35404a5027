"""Builds the JSON Schema of a scenario file, which `swarmsim schema` prints for editors.

`swarmsim validate` checks more than this schema can express.
"""

from __future__ import annotations

import json
import re
from typing import Any

from pydantic import BaseModel

from swarmsim._compat import renamed_in
from swarmsim.swarm.ablation import RULES
from .cluster_schema import ClusterConfig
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


def json_schema() -> dict[str, Any]:
    defs: dict[str, Any] = {}

    def schema_of(model: type[BaseModel]) -> dict[str, Any]:
        """Return the model's schema, and move the definitions of its nested models to `defs`."""
        text = json.dumps(model.model_json_schema(by_alias=True, ref_template="#/$defs/{model}"))
        # Keep the names under which renamed models were published.
        for published, current in renamed_in("schema").items():
            text = re.sub(rf'(?<=["/]){current}(?=")', published, text)
        schema: dict[str, Any] = json.loads(text)
        defs.update(schema.pop("$defs", {}))
        return schema

    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "swarmsim scenario, version 1",
        "type": "object",
        "required": ["cluster"],
        "additionalProperties": False,
        "patternProperties": {"^x-": {}},
        "properties": {
            "cluster": schema_of(ClusterConfig),
            "stack": {"type": ["string", "object"], "description": "a stack file, deployed at 0s"},
            "stacks": {"type": "array", "items": {"type": ["string", "object"]}, "description": "more stack files"},
            "depends_on": {"enum": ["ignored", "needs"], "description": "needs: treat depends_on as x-sim needs"},
            "env": {"type": "object", "description": "variables for the stack file"},
            **{key: {"type": "object", "description": "Compose"} for key in COMPOSE_KEYS},
            "timeline": {"type": "array", "items": {"oneOf": [_entry_schema(schema_of, verb) for verb in VERBS]}},
            "expect": {
                "type": "array",
                "items": {"oneOf": [*map(schema_of, SUBJECTS.values()), schema_of(AllServices)]},
            },
            "without": {"type": "array", "items": {"enum": list(RULES)}, "description": "rules to disable"},
            "components": {
                "type": "array",
                "items": {"type": "string"},
                "description": "your own components, as module:Class",
            },
            "checks": {
                "enum": list(CHECK_SETS),
                "description": "invariants: also check the invariants that swarmsim explore checks",
            },
            "budget": schema_of(BudgetConfig),
            "command": schema_of(CommandConfig),
            "duration": DURATION_SCHEMA,
            "stop_at": DURATION_SCHEMA,
            "seed": {"type": "integer", "minimum": 0, "maximum": MAX_SEED},
            "name": {"type": "string"},
        },
        "$defs": defs,
    }


def _entry_schema(schema_of: Any, verb: str) -> dict[str, Any]:
    schema: dict[str, Any] = schema_of(VERBS[verb])
    schema["properties"] = {
        "at": {"type": "string", "description": "when: 10s, steady + 5s, crash.end + 1s..3s"},
        "when": {"type": "object", "description": "a condition, in the syntax of `expect`"},
        "wait": {"type": "string", "description": "delay after `when` becomes true: 1s, 1s..3s"},
        "name": {"type": "string", "pattern": "^[A-Za-z][A-Za-z0-9_-]*$"},
        "times": {"type": "integer", "minimum": 2, "description": "total number of repetitions; requires `every`"},
        "every": {"type": "string", "description": "interval between the starts of repetitions: 10s"},
        "parallel": {"type": "integer", "minimum": 1, "description": "number of nodes to act on at a time"},
        "live": {"const": True, "description": "recorded in a live simulation"},
        **schema["properties"],
    }
    if verb == "create":
        schema["properties"]["service"] = {"type": "object", "description": "with live: true, a Compose service"}
    schema["anyOf"] = [{"required": ["at"]}, {"required": ["when"]}]
    return schema
