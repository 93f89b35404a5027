"""`swarmsim schema`: print the JSON Schema of scenario files."""

import json


def schema() -> int:
    """Print the JSON Schema of scenario files, for editors."""
    print(schema_text(), end="")
    return 0


def schema_text() -> str:
    from swarmsim.scenario.language.editor_schema import json_schema

    return json.dumps(json_schema(), indent=2, sort_keys=True) + "\n"
