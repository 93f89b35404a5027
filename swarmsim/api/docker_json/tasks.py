"""Converts tasks to the Engine API's JSON (moby daemon/cluster/convert/task.go)."""

from ..ids import docker_id
from ..objects import Task
from ..specs import PortConfig, PublishMode
from ..states import TaskState
from .directory import Directory
from .formats import Clock, container_id, enum_to_json, format_time, meta, omit_empty
from .networks import attached_network_to_json
from .services import port_to_json
from .shapes import Json
from .templates import generic_to_json, template_to_json


def task_to_json(task: Task, clock: Clock, directory: Directory) -> Json:
    spec = directory.with_ids(template_to_json(task.spec))
    if spec["Runtime"] == "container":
        del spec["Runtime"]
    attachments = [
        {
            "Network": attached_network_to_json(directory.networks[attachment.network_id], clock),
            **omit_empty(Addresses=list(attachment.addresses)),
        }
        for attachment in task.networks
        if attachment.network_id in directory.networks
    ]
    volumes = [{"ID": volume.id, "Source": volume.source, "Target": volume.target} for volume in task.volumes]
    data = {
        **meta(task, clock),
        "Labels": {},
        "Spec": spec,
        **omit_empty(ServiceID=task.service_id, Slot=task.slot, NodeID=task.node_id and docker_id(task.node_id)),
        "Status": _status_to_json(task, clock),
        "DesiredState": enum_to_json(task.desired_state),
        **omit_empty(NetworksAttachments=attachments, GenericResources=generic_to_json(task.assigned_generic)),
        "Volumes": volumes or None,
    }
    if task.job_iteration is not None:
        data["JobIteration"] = omit_empty(Index=task.job_iteration)
    return data


def process_id(task_id: str) -> int:
    return 1000 + int(container_id(task_id)[:4], 16)


def host_port(task: Task, port: PortConfig) -> int:
    """Return the published port in host mode. If the spec has none, use one from Linux's ephemeral range."""
    return port.published_port or 32768 + (process_id(task.id) + port.target_port) % 28232


def _status_to_json(task: Task, clock: Clock) -> Json:
    status = task.status
    data = omit_empty(
        Timestamp=format_time(clock(status.timestamp)),
        State=enum_to_json(status.state),
        Message=status.message,
        Err=status.err,
    )
    running = status.state is TaskState.RUNNING
    if TaskState.READY <= status.state <= TaskState.RUNNING or status.exit_code is not None:
        pid = process_id(task.id) if running else 0
        data["ContainerStatus"] = {"ContainerID": container_id(task.id), "PID": pid, "ExitCode": status.exit_code or 0}
    elif status.state is TaskState.FAILED:  # the container did not start; 127 means "command not found"
        code = 127 if task.spec.container.behaviour.fail == "start" else 128
        data["ContainerStatus"] = {"ContainerID": container_id(task.id), "PID": 0, "ExitCode": code}
    elif status.state is TaskState.REJECTED and task.node_id:
        data["ContainerStatus"] = {"ContainerID": "", "PID": 0, "ExitCode": 0}
    ports = task.endpoint.ports if running and task.endpoint is not None else ()
    host_ports = [port for port in ports if port.publish_mode is PublishMode.HOST]
    data["PortStatus"] = omit_empty(
        Ports=[port_to_json(port) | {"PublishedPort": host_port(task, port)} for port in host_ports]
    )
    return data
