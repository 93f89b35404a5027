"""The objects of a small swarm, in the form in which Docker prints them."""

from typing import Any

Json = dict[str, Any]


def id_of(name: str) -> str:
    return "".join(filter(str.isalnum, name)).ljust(25, "0")


def node(name: str, role: str = "worker", state: str = "ready", id: str = "", **spec: Any) -> Json:
    reachability = "reachable" if state == "ready" else "unreachable"
    return {
        "ID": id or id_of(name),
        "Spec": {"Labels": {}, "Role": role, "Availability": "active", **spec},
        "Description": {
            "Hostname": name,
            "Platform": {"Architecture": "aarch64" if name == "pi" else "x86_64", "OS": "linux"},
            "Resources": {"NanoCPUs": 2 * 10**9, "MemoryBytes": 4 << 30},
        },
        "Status": {"State": state, "Addr": f"10.9.0.{len(name)}"},
        **({"ManagerStatus": {"Leader": name == "gamma", "Reachability": reachability}} if role == "manager" else {}),
    }


def service(name: str, replicas: int = 1, container: Any = None, template: Any = None, **spec: Any) -> Json:
    task = {"ContainerSpec": {"Image": f"shop/app:1@sha256:{'a' * 64}", **(container or {})}, **(template or {})}
    mode = {"Replicated": {"Replicas": replicas}}
    return {"ID": id_of(name), "Spec": {"Name": name, "TaskTemplate": task, "Mode": mode, **spec}, "Endpoint": {}}


def task(service: str, slot: int, node: str, state: str = "running", desired: str = "running") -> Json:
    return {
        "ID": id_of(f"{slot}{state}{service}"),
        "ServiceID": id_of(service),
        "Slot": slot,
        "NodeID": id_of(node),
        "DesiredState": desired,
        "Status": {"State": state, **({"Err": "task: non-zero exit (1)"} if state == "failed" else {})},
    }


def network(name: str, subnet: str, **fields: Any) -> Json:
    ipam = {"Driver": "default", "Config": [{"Subnet": subnet}]}
    return {"Name": name, "Id": id_of(name), "Scope": "swarm", "Driver": "overlay", "IPAM": ipam, **fields}


def swarm() -> dict[str, list[Json]]:
    """All replicas of `web` run on two nodes, where the scheduler would not put them."""
    attached = {"Networks": [{"Target": id_of("back")}]}
    return {
        "nodes": [
            *(node(name, "manager") for name in ("alpha", "beta", "gamma")),
            node("w1", Labels={"disk": "ssd"}),
            node("spare", Availability="drain"),
        ],
        "services": [service("web", 4, {"Env": ["DB_PASSWORD=hunter22", "MODE=turbo"]}, attached), service("db")],
        "tasks": [
            *(task("web", slot, name) for slot, name in ((1, "w1"), (2, "w1"), (5, "beta"), (7, "w1"))),
            task("web", 1, "alpha", "failed", "shutdown"),
            task("db", 1, "w1"),
        ],
        "networks": [network("back", "10.0.7.0/24"), network("ingress", "10.0.0.0/24", Ingress=True)],
    }
