"""Defines the pydantic models of the `now` section: the state in which a run begins (docs/why.md)."""

from typing import Annotated, Any, Literal

from pydantic import Field, StrictBool, StrictInt, StrictStr

from .schema import DurationField, ScenarioModel

#: No slot keeps a longer history than this, because each attempt becomes a task in the store.
MAX_ATTEMPTS = 1000

_NodeName = Annotated[str, Field(coerce_numbers_to_str=True)]


class FailureKeys(ScenarioModel):
    """How every new task of a spec fails, until its image, its container's settings or its limits change."""

    how: Literal["image", "mount", "rejected", "start", "exit", "unhealthy"] = Field(
        description="The node cannot get the image, rejects a mount, or rejects the task for another reason; the "
        "container cannot start; its program exits; or its health check fails. Only another image cures `image`, and "
        "only other mounts cure `mount`."
    )
    exit: StrictInt = Field(1, ge=0, le=255, description="The container's exit code.")
    after: DurationField = Field(1_000_000, description="How long the container runs. The default is `1s`.")
    gets_ready: StrictBool = Field(False, description="The container passes its health check before it fails.")
    nodes: list[_NodeName] = Field([], description="The nodes on which it fails. The default is all of them.")


class TaskKeys(ScenarioModel):
    """The task of one slot. During a start-first update, a slot has two."""

    slot: StrictInt | None = Field(None, ge=1, description="The replica's number. A global service has none.")
    node: _NodeName = Field("", description="Its node. Without one, the scheduler chooses.")
    state: Literal["running", "waiting", "restarting", "failing", "given-up", "finished"] = Field(
        "running",
        description="`waiting` for an address, a node or its start; `restarting` or `failing`, and so in its restart "
        "delay; `given-up` after a failure, or `finished` with exit code 0, and not restarted by its policy.",
    )
    spec: StrictStr = Field("current", description="`current`, or a name from `specs`.")
    attempts: StrictInt = Field(0, ge=0, le=MAX_ATTEMPTS, description="The restarts that count for `max_attempts`.")
    data_on: _NodeName = Field("", description="The node that has the slot's local volumes, if it does not run there.")
    dropped: StrictBool = Field(
        False, description="It waits for a node, but the scheduler no longer tries, because the service has changed."
    )


class ServiceKeys(ScenarioModel):
    """The state of one service. The replicas that `tasks` does not list are running, with the current spec.

    A job has only the listed tasks, and goes on from there. A job that is not listed runs from its start.
    """

    update: (
        Literal["updating", "paused", "completed", "rollback_started", "rollback_paused", "rollback_completed"] | None
    ) = Field(None, description="The state of its last update.")
    specs: dict[StrictStr, dict[StrictStr, Any]] = Field(
        {},
        description="Its earlier specs by name, each as the Compose keys that replace those of the service, with "
        "`null` for one that it lacks. A rollback returns to the one called `previous`.",
    )
    fails: dict[StrictStr, FailureKeys] = Field({}, description="The specs that fail: `current`, or one of `specs`.")
    tasks: list[TaskKeys] = Field([], description="Its tasks. A global service that has this key lists all of them.")
    max_concurrent: StrictInt = Field(0, ge=0, description="The tasks that a job runs at once. 0 means `replicas`.")
