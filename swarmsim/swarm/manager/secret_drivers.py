"""Secret drivers: plugins on the leader's host that supply a secret's value when a task is about to use it.

Follows SwarmKit's manager/drivers/secrets.go. The dispatcher calls the driver when it first sends the secret to a node.
The value is validated like any other secret. With `do_not_reuse`, the value applies to that one task only.
"""

from collections.abc import Mapping
from typing import NamedTuple, Protocol

from swarmsim.api.objects import Secret, Task
from swarmsim.api.specs import EndpointSpec
from .validation import MAX_SECRET_SIZE


class SecretRequest(NamedTuple):
    """A driver's input: the secret and the task that needs it (`SecretsProviderRequest`)."""

    secret_name: str
    secret_labels: Mapping[str, str]
    service_id: str
    service_name: str
    service_labels: Mapping[str, str]
    service_hostname: str
    service_endpoint: EndpointSpec | None
    task_id: str
    task_name: str
    task_image: str
    node_id: str


class SecretValue(NamedTuple):
    data: bytes
    do_not_reuse: bool = False


class DriverError(Exception):
    """The plugin does not exist, or it failed."""


class SecretDrivers(Protocol):
    """The secret plugins of a host. `get` raises `DriverError` if it cannot supply a value."""

    def get(self, driver: str, request: SecretRequest) -> SecretValue: ...


class NoDrivers:
    """A host without plugins."""

    def get(self, driver: str, request: SecretRequest) -> SecretValue:
        raise DriverError(f"plugin {driver} not found")


class AllDrivers:
    """The plugins of a simulated manager: every driver exists, and returns a different value for each task."""

    def get(self, driver: str, request: SecretRequest) -> SecretValue:
        return SecretValue(f"{request.secret_name} for {request.task_id}".encode(), do_not_reuse=True)


NO_DRIVERS = NoDrivers()


def fetch_secret_value(secret: Secret, task: Task, drivers: SecretDrivers) -> SecretValue:
    """Get a value from the driver. Raise `DriverError` if that fails or the size is invalid.

    The size limits are those of SwarmKit's `validation.ValidateSecretPayload`.
    """
    assert secret.spec.driver is not None, f"secret {secret.id} has its value in the store"
    value = drivers.get(secret.spec.driver.name, _request(secret, task))
    if not 0 < len(value.data) < MAX_SECRET_SIZE:
        raise DriverError(f"secret data must be larger than 0 and less than {MAX_SECRET_SIZE} bytes")
    return value


def _request(secret: Secret, task: Task) -> SecretRequest:
    container = task.spec.container
    return SecretRequest(
        secret_name=secret.name,
        secret_labels=secret.spec.labels,
        service_id=task.service_id,
        service_name=task.service_name,
        service_labels=task.service_labels,
        service_hostname=container.hostname,
        service_endpoint=task.endpoint.spec if task.endpoint is not None else None,
        task_id=task.id,
        task_name=task.name,
        task_image=container.image,
        node_id=task.node_id,
    )
