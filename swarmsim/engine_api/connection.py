"""What the server remembers between the requests of one connection, for two commands of the docker CLI.

`docker stack rm --detach=false` counts the polls that show a finished task, and ends when the count equals the number
of tasks. If the tasks are deleted before then, it never ends, and at a high `--speed` they always are. So it gets the
same answer until it has counted them all, as if it polled infinitely fast.

`docker stats` hides the errors of its requests for statistics, and prints empty rows. It first subscribes to the events
of containers, and then lists the containers on a second connection, which does not begin with a ping as those of other
commands do. If no container has statistics, that list is refused instead. With `--no-stream` it has no use for the
events, and their stream is ended: otherwise the command would seem to wait for one while it pauses before it prints.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field
from typing import Any

from starlette.responses import Response


@dataclass
class Connection:
    removed_a_service: bool = False
    #: The answers to the next requests for tasks, by the text of their filters.
    task_lists: dict[str, list[Response]] = field(default_factory=dict)
    pinged: bool = False
    transport: Any = None
    hijacked: bool = False  # it no longer speaks HTTP
    input_ended: asyncio.Event = field(default_factory=asyncio.Event)
