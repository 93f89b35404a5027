"""Per-connection state, mostly for workarounds that two commands of the docker CLI need.

`docker stack rm --detach=false` counts the polls that show a finished task, and exits when the count equals the number
of tasks. If the tasks are deleted before then, it never exits, and at a high `--speed` they always are. We therefore
repeat the same response until it has counted them all, as if it polled infinitely fast.

`docker stats` hides errors from its statistics requests and prints empty rows. If no container has statistics, we
reject its request for the container list instead. We recognize that request because it follows a subscription to
container events, on a second connection that does not start with the usual ping. With `--no-stream`, we also end the
unused event stream. If it stayed open, `docker stats` would seem to be waiting for an event during its pause before
printing.
"""

import asyncio
from dataclasses import dataclass, field
from typing import Any

from starlette.responses import Response


@dataclass
class Connection:
    removed_a_service: bool = False
    #: Responses to repeat for the next task list requests, by the text of the request's filters.
    task_lists: dict[str, list[Response]] = field(default_factory=dict)
    is_of_test: bool | None = None  # a test has opened it, and not its controller; None while there is none
    pinged: bool = False
    transport: Any = None
    hijacked: bool = False  # the connection now carries a raw stream instead of HTTP
    input_ended: asyncio.Event = field(default_factory=asyncio.Event)
