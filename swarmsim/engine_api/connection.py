"""What the server remembers between the requests of one connection, for two commands of the docker CLI.

`docker stack rm --detach=false` counts the polls that show a finished task, and ends when the count equals the number
of tasks. If the tasks are deleted before then, it never ends, and at a high `--speed` they always are. So it gets the
same answer until it has counted them all, as if it polled infinitely fast.

`docker stats` hides the errors of its requests for statistics, and prints empty rows. It first subscribes to the events
of containers and then lists the containers, so those two requests are refused instead.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from starlette.responses import Response


@dataclass
class Connection:
    removed_a_service: bool = False
    #: The answers to the next requests for tasks, by the text of their filters.
    task_lists: dict[str, list[Response]] = field(default_factory=dict)
    wants_statistics: bool = False
