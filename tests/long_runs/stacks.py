"""Builds small swarms in which one failure takes down a known part of an application."""

from typing import Any

import swarmsim

Data = dict[str, Any]
PORT = {"ports": ["80:80"]}
CALLS_DB = {"environment": {"DATABASE_URL": "postgresql://db:5432/site"}}
POSTGRES = {"image": "postgres:16", "volumes": ["data:/var/lib/postgresql/data"]}
ETCD = {
    "image": "bitnami/etcd:3.5",
    "environment": {"ETCD_INITIAL_CLUSTER": "a=http://etcd1:2380,b=http://etcd2:2380,c=http://etcd3:2380"},
    "volumes": ["data:/bitnami/etcd"],
}
ON_WORKERS = {"placement": {"constraints": ["node.role == worker"]}}


def on(node: str, **deploy: Any) -> Data:
    return {"deploy": {"placement": {"constraints": [f"node.hostname == {node}"]}, **deploy}}


def crash(nodes: str = "w1", at: str = "1h", length: str = "2h", **keys: Any) -> Data:
    return {"at": at, "crash": nodes, "for": length, **keys}


SITE = {"web": on("w2") | PORT | CALLS_DB, "db": on("w1") | POSTGRES}
PROXIED = {
    "traefik": {"image": "traefik:3"} | on("w1") | PORT,
    "web": on("w2", labels={"traefik.http.routers.web.rule": "Host(`shop.example.com`)"}),
}
CLUSTERED = {
    "web": on("m1") | PORT | {"environment": {"ETCD_HOSTS": "etcd1:2379,etcd2:2379,etcd3:2379"}},
    **{f"etcd{n}": ETCD | on(f"w{n}") for n in (1, 2, 3)},
}


def keys_of(services: Data, *entries: Data, workers: int = 2, **keys: Any) -> Data:
    """Return a scenario of one day. A key that is None is left out."""
    defaults = {
        "cluster": {"managers": 1, "workers": workers},
        "services": {name: {"image": f"{name}:1", "networks": ["app"]} | own for name, own in services.items()},
        "networks": {"app": {}},
        "volumes": {"data": {}},
        "timeline": list(entries),
        "duration": "1d",
    }
    return {key: value for key, value in (defaults | keys).items() if value is not None}


def run(services: Data, *timeline: Data, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**keys_of(services, *timeline, **keys)), gossip=False)
