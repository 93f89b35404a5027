"""Converts the swarm object and the init and join requests to and from JSON (moby daemon/cluster/swarm.go)."""

import ipaddress
import json
import re
from dataclasses import replace
from typing import Any, NamedTuple

from swarmsim.errors import EngineError
from ..objects import Cluster
from ..specs import ClusterSpec, ExternalCa, RootCertificate
from ..states import Availability
from .formats import Clock, certificate, certificate_names, enum_from_json, meta, micros, nanos, omit_empty, tls_info
from .shapes import STRINGS, UINT, UINT32, Always, InvalidJson, Json, Pointer, read
from .unsimulated import apply_patch, make_patch

SWARM_SPEC = {
    "Name": Always(str, "default"),
    "Labels": Always(STRINGS),
    "Orchestration": Always({"TaskHistoryRetentionLimit": Pointer(int)}),
    "Raft": Always(
        {
            "SnapshotInterval": UINT,
            "KeepOldSnapshots": Pointer(UINT),
            "LogEntriesForSlowFollowers": UINT,
            "ElectionTick": UINT32,
            "HeartbeatTick": UINT32,
        }
    ),
    "Dispatcher": Always({"HeartbeatPeriod": int}),
    "CAConfig": Always(
        {
            "NodeCertExpiry": int,
            "ExternalCAs": [{"Protocol": Always(str), "URL": Always(str), "Options": STRINGS, "CACert": Always(str)}],
            "SigningCACert": str,
            "SigningCAKey": str,
            "ForceRotate": UINT,
        }
    ),
    "EncryptionConfig": Always({"AutoLockManagers": Always(bool)}),
}
_ADDRESSES = dict.fromkeys(("ListenAddr", "AdvertiseAddr", "DataPathAddr", "Availability"), Always(str))
_INIT = {
    **_ADDRESSES,
    "DataPathPort": UINT32,
    "ForceNewCluster": Always(bool),
    "Spec": Always(SWARM_SPEC),
    "AutoLockManagers": Always(bool),
    "DefaultAddrPool": [str],
    "SubnetSize": UINT32,
}
_JOIN = {**_ADDRESSES, "RemoteAddrs": [str], "JoinToken": Always(str)}
#: JSON fields of `Raft`, and the fields of `ClusterSpec` that hold them.
_RAFT_FIELDS = {
    "SnapshotInterval": "snapshot_interval",
    "KeepOldSnapshots": "keep_old_snapshots",
    "LogEntriesForSlowFollowers": "log_entries_for_slow_followers",
    "ElectionTick": "election_tick",
    "HeartbeatTick": "heartbeat_tick",
}
_DATA_PATH_PORT = 4789
_DEFAULTS = ClusterSpec()
#: Typical names of network interfaces, such as `lo`, `eth0` or `enp3s0`.
_INTERFACE = re.compile(r"lo|(eth|en[opsx]?|wl(an|[opx])|br|bond|docker|tailscale|tun|vlan|wg)[0-9][\w.-]*")


class InitRequest(NamedTuple):
    spec: ClusterSpec
    listen_addr: str
    advertise_addr: str
    force_new_cluster: bool
    availability: Availability


class JoinRequest(NamedTuple):
    remote_addrs: tuple[str, ...]
    token: str
    listen_addr: str
    advertise_addr: str
    availability: Availability


def swarm_spec_from_json(data: Any, current: ClusterSpec) -> ClusterSpec:
    """Return the spec after an update, which replaces all settings except those that only `swarm init` can set."""
    base = replace(
        _DEFAULTS,
        task_history_limit=0,
        default_addr_pool=current.default_addr_pool,
        subnet_size=current.subnet_size,
        log_driver=current.log_driver,
        raft=current.raft,
    )
    return _merge_spec(read(data, SWARM_SPEC, "Spec"), base, _settings_to_json(current)["DataPathPort"])


def swarm_to_json(cluster: Cluster, clock: Clock, tokens: bool = True) -> Json:
    data = {
        **meta(cluster, clock),
        **_settings_to_json(cluster.spec),
        "TLSInfo": tls_info(cluster.root.ca_cert.name),
        "RootRotationInProgress": cluster.root.rotation is not None,
        "DefaultAddrPool": list(cluster.spec.default_addr_pool),
        "SubnetSize": cluster.spec.subnet_size,
    }
    if tokens:
        data["JoinTokens"] = {"Worker": cluster.join_token_worker, "Manager": cluster.join_token_manager}
    return data


def init_request_from_json(data: Any, base: ClusterSpec = _DEFAULTS) -> InitRequest:
    """Parse an init request. Settings that are absent or zero keep their values from `base`."""
    data = read(data, _INIT, "InitRequest")
    _check_addresses(data)
    port = data.get("DataPathPort", _DATA_PATH_PORT)
    size = data.get("SubnetSize", base.subnet_size)
    pools = tuple(data.get("DefaultAddrPool", base.default_addr_pool))
    if not 1024 <= port <= 49151:
        raise EngineError(f"Datapath port number is not in valid range (1024-49151) : {port}", "Unknown")
    _check_pools(pools, size)
    data["Spec"]["EncryptionConfig"]["AutoLockManagers"] |= data["AutoLockManagers"]
    spec = _merge_spec(data["Spec"], replace(base, default_addr_pool=pools, subnet_size=size), port)
    return InitRequest(spec, data["ListenAddr"], data["AdvertiseAddr"], data["ForceNewCluster"], _availability(data))


def join_request_from_json(data: Any) -> JoinRequest:
    data = read(data, _JOIN, "JoinRequest")
    _check_addresses(data)
    remotes = tuple(data.get("RemoteAddrs", ()))
    if not remotes:
        raise InvalidJson("at least 1 RemoteAddr is required to join")
    if not all(remotes):
        raise InvalidJson('invalid remoteAddr "": invalid empty address')
    return JoinRequest(remotes, data["JoinToken"], data["ListenAddr"], data["AdvertiseAddr"], _availability(data))


def _merge_spec(data: Json, base: ClusterSpec, data_path_port: int) -> ClusterSpec:
    """Return `base` with the settings in `data` applied (moby `MergeSwarmSpecToGRPC`)."""
    if data["Name"] != "default":
        raise InvalidJson('swarm spec must be named "default"')
    ca = data["CAConfig"]
    root = _root_certificate(ca.get("SigningCACert", ""))
    key_name = root.key if root else "key"  # keys are not simulated, so any key matches the certificate sent with it
    spec = replace(
        base,
        **{field: data["Raft"][key] for key, field in _RAFT_FIELDS.items() if key in data["Raft"]},
        task_history_limit=data["Orchestration"].get("TaskHistoryRetentionLimit", base.task_history_limit),
        heartbeat_period=micros(data["Dispatcher"].get("HeartbeatPeriod")) or base.heartbeat_period,
        node_cert_expiry=micros(ca.get("NodeCertExpiry")) or base.node_cert_expiry,
        external_cas=tuple(map(_external_ca, ca.get("ExternalCAs", ()))),
        signing_ca_cert=root,
        signing_ca_key=key_name if "SigningCAKey" in ca else "",
        force_rotate=ca.get("ForceRotate", 0),
        autolock=data["EncryptionConfig"]["AutoLockManagers"],
        unsimulated="",
    )
    if spec.election_tick <= spec.heartbeat_tick:
        raise InvalidJson("election tick must be greater than heartbeat tick")
    # Our spec cannot hold labels, fractions of a microsecond or real certificates, so a patch preserves them.
    generated = _settings_to_json(spec)
    ca_as_sent = omit_empty(NodeCertExpiry=ca.get("NodeCertExpiry"), ExternalCAs=ca.get("ExternalCAs"))
    preserved = {
        "Labels": data["Labels"],
        "Dispatcher": generated["Spec"]["Dispatcher"] | data["Dispatcher"],
        "CAConfig": generated["Spec"]["CAConfig"] | ca_as_sent,
    }
    stored = {"Spec": {**generated["Spec"], **preserved}, "DataPathPort": data_path_port}
    return replace(spec, unsimulated=make_patch(generated, stored))


def _settings_to_json(spec: ClusterSpec) -> Json:
    """Return the swarm object's `Spec` and `DataPathPort`, which `ClusterSpec.unsimulated` applies to."""
    external = [
        {"Protocol": ca.protocol, "URL": ca.url, "CACert": certificate(ca.certificate.name) if ca.certificate else ""}
        for ca in spec.external_cas
    ]
    data = {
        "Name": spec.name,
        "Labels": {},
        "Orchestration": {"TaskHistoryRetentionLimit": spec.task_history_limit},
        "Raft": {key: getattr(spec, field) for key, field in _RAFT_FIELDS.items()},
        "Dispatcher": omit_empty(HeartbeatPeriod=nanos(spec.heartbeat_period)),
        "CAConfig": omit_empty(
            NodeCertExpiry=nanos(spec.node_cert_expiry), ExternalCAs=external, ForceRotate=spec.force_rotate
        ),
        "TaskDefaults": {},
        "EncryptionConfig": {"AutoLockManagers": spec.autolock},
    }
    return apply_patch({"Spec": data, "DataPathPort": _DATA_PATH_PORT}, spec.unsimulated)


def _root_certificate(text: str) -> RootCertificate | None:
    if not text:
        return None
    names = certificate_names(text)
    if not names:
        raise InvalidJson("invalid certificate: no PEM block found")
    return RootCertificate(names[0], names[0].replace("root", "key", 1), count=len(names))


def _external_ca(data: Json) -> ExternalCa:
    if data["Protocol"].lower() != "cfssl":
        raise InvalidJson(f"invalid protocol: {json.dumps(data['Protocol'])}")
    return ExternalCa(data["URL"], _root_certificate(data["CACert"]))


def _availability(data: Json) -> Availability:
    return enum_from_json(Availability, data["Availability"] or "active", "invalid Availability: {quoted}")


def _check_addresses(data: Json) -> None:
    if not data["ListenAddr"]:
        raise InvalidJson('invalid ListenAddr "": invalid empty address')
    if not _is_address(data["ListenAddr"], allow_zero=True):
        raise InvalidJson("listen address must be an IP address or network interface (with optional port number)")
    if data["AdvertiseAddr"] and not _is_address(data["AdvertiseAddr"], allow_zero=False):
        text = "advertise address must be a non-zero IP address or network interface (with optional port number)"
        raise InvalidJson(text)
    if data["DataPathAddr"] and not _is_address(data["DataPathAddr"], allow_zero=False, allow_port=False):
        text = "data path address must be a non-zero IP address or network interface (without a port number)"
        raise InvalidJson(text)


def _is_address(text: str, allow_zero: bool, allow_port: bool = True) -> bool:
    """Return whether the text is an IP address or a typical name of a network interface."""
    without_port = re.sub(r":\d{1,5}$", "", text) if allow_port else text
    for host in (text, without_port):
        try:
            address = ipaddress.ip_address(host.strip("[]") or "0.0.0.0")
            return allow_zero or not address.is_unspecified
        except ValueError:
            if _INTERFACE.fullmatch(host):
                return True
    return False


def _check_pools(pools: tuple[str, ...], size: int) -> None:
    if size > 29:
        raise InvalidJson(f"subnet size is out of range: {size}")
    for pool in pools:
        try:
            # Without a prefix length, parse "", which is invalid.
            length = ipaddress.IPv4Network(pool if "/" in pool else "", strict=False).prefixlen
        except ValueError:
            raise InvalidJson(f"invalid base pool {pool}: invalid CIDR address: {pool}") from None
        if size < length:
            raise InvalidJson(f'invalid CIDR: "{pool}". Subnet size is too small for pool: {size}')
