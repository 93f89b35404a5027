"""Hosts with real Docker engines, each in its own namespaces and cgroup, connected by a switch.

The switch is a bridge in a network namespace of its own. Every link is created inside that namespace, so the lab has
no link or route to the machine's network. All mounts are private to a host and disappear with its processes.

The first process of each host waits for the end of a pipe from this process. The hosts therefore end even if this
process is killed with SIGKILL; only the lab's folder and its empty cgroups remain in that case.
"""

import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from . import packages
from .engine import Engine, LabError, RequestFailed
from .hangs import Freezer, freezer_root, set_stopped
from .translation import BROKEN_RUNC, REGISTRY, REGISTRY_HOST, RUNC_WRAPPER

#: The signals that end a run.
SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)

#: The first process of a host; the arguments are its folder, name and address. The engine writes to /etc, /var/lib
#: and /opt whatever its flags say, and would use a containerd that it finds in /run. The name server is the host's own
#: address, because the engine replaces a loopback address with public servers.
_BOOT = """
set -e
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t tmpfs tmpfs /run
for path in /etc /var/lib /opt; do
    mkdir -p "$1/changes$path" "$1/work$path"
    mount -t overlay overlay -o "lowerdir=$path,upperdir=$1/changes$path,workdir=$1/work$path" "$path"
done
mount --make-rshared /
rm -f /etc/resolv.conf
echo "nameserver $3" >/etc/resolv.conf
printf %s "$2" >/proc/sys/kernel/hostname
ip link set lo up
echo ready
exec tini-static -- cat
"""

#: The scripts that begin and end each kind of `fail_tasks`. The argument is the folder in which the engine registers
#: each new container's layer. Only that folder is full, so the agent can still save its tasks.
_TASK_FAILURES = {
    "failed": (f"touch {BROKEN_RUNC}", f"rm {BROKEN_RUNC}"),
    "rejected": ('mkdir -p "$0" && mount -t tmpfs -o nr_inodes=1 full "$0"', 'umount --lazy "$0"'),
}


def cgroup_root(mounts: str, user: int) -> Path:
    """Find the cgroup v2 mount point in the text of /proc/mounts. Raise `LabError` if the lab cannot run."""
    if user != 0:
        raise LabError("the lab needs root, because it creates namespaces and cgroups")
    for line in mounts.splitlines():
        _, path, kind, options, *_ = line.split()
        if kind == "cgroup2" and "rw" in options.split(","):
            return Path(path)
    raise LabError("the lab needs cgroup v2, but no writable cgroup2 file system is mounted")


def check_machine() -> Path:
    """Return the root of cgroup v2. Raise `LabError` if a requirement of the lab is missing."""
    mounts = Path("/proc/mounts")
    root = cgroup_root(mounts.read_text() if mounts.exists() else "", os.geteuid())
    for program, package in (("ip", "iproute2"), ("unshare", "util-linux"), ("nsenter", "util-linux")):
        if not shutil.which(program, path="/usr/sbin:/usr/bin:/sbin:/bin"):
            raise LabError(f"the lab needs the program `{program}`; install {package}")
    return root


def check_runc(engine_version: str, runc_features: str, folder: Path) -> None:
    """Raise `LabError` if runc is too old, given the outputs of `dockerd --version` and `runc features`."""
    version = re.search(r"version (\d+)\.(\d+)", engine_version)
    if version and (int(version[1]), int(version[2])) >= (29, 5) and '"time"' not in runc_features:
        raise LabError(f"engines since 29.5 need a runc with time namespaces; put runc 1.2 or newer into {folder}")


def wait_until(condition: Callable[[], object], what: str, seconds: float = 120) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise LabError(f"gave up after {seconds:g} s of waiting for {what}")
        time.sleep(0.1)


@contextmanager
def _uninterrupted() -> Iterator[None]:
    """Ignore signals, so that a second Ctrl-C does not stop the clean-up."""
    handlers = [(number, signal.signal(number, signal.SIG_IGN)) for number in SIGNALS]
    try:
        yield
    finally:
        for number, handler in handlers:
            signal.signal(number, handler)


def _remove_cgroup(cgroup: Path, freezer: Freezer | None = None) -> None:
    """Kill the processes in the cgroup and its descendants, and remove the cgroup."""

    def is_removed() -> bool:
        with suppress(OSError):
            (cgroup / "cgroup.kill").write_text("1")
        if freezer is not None:
            freezer.thaw_below(cgroup)
        with suppress(OSError):
            for folder, _, _ in os.walk(cgroup, topdown=False):
                os.rmdir(folder)
        return not cgroup.exists()

    wait_until(is_removed, f"the processes in {cgroup} to end", 60)


class Lab:
    """A context manager for the main thread. It owns every process of the lab, and one folder and one cgroup."""

    def __init__(self, programs: Path, dockerd: Path, logs: Path | None = None) -> None:
        self.programs, self.dockerd, self._logs = programs, dockerd, logs
        self.hosts: dict[str, Host] = {}
        self.freezer: Freezer | None = None
        self.closed = threading.Event()
        self._processes: list[subprocess.Popen[str]] = []
        self._lock = threading.Lock()
        self._environment = packages.environment(programs, dockerd)

    def __enter__(self) -> Lab:
        root = check_machine()
        runc = shutil.which("runc", path=self._environment["PATH"])
        if runc is None:
            raise LabError(f"{self.programs} has no runc; delete the folder to have the packages unpacked again")
        check_runc(self._output(self.dockerd, "--version"), self._output(runc, "features"), self.dockerd.parent)
        # Not in TMPDIR: a socket's path is limited to 108 bytes, and the hosts cannot see /run.
        self.folder = Path(tempfile.mkdtemp(prefix="swarmsim-lab-", dir="/tmp"))
        self.cgroup = root / self.folder.name
        try:
            self.cgroup.mkdir()
            if not (self.cgroup / "cgroup.kill").exists():
                self.cgroup.rmdir()
                raise LabError("the lab needs Linux 5.14 or newer, which can kill all processes of a cgroup")
            (self.folder / "daemon.json").write_text(json.dumps({"insecure-registries": [REGISTRY]}))
            wrapper = self.folder / "bin/runc"
            wrapper.parent.mkdir()
            wrapper.write_text(f'#!/bin/sh\n{RUNC_WRAPPER}\nexec {shlex.quote(runc)} "$@"\n')
            wrapper.chmod(0o755)
            self._environment["PATH"] = f"{wrapper.parent}:{self._environment['PATH']}"
            self.switch = Host(self, "switch", 0)
            self.switch.boot()
            self.switch.run("ip", "link", "add", "bridge0", "address", "02:00:00:00:00:fe", "up", "type", "bridge")
            self.switch.run("ip", "address", "add", f"{REGISTRY_HOST}/16", "dev", "bridge0")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        with _uninterrupted():
            with self._lock:
                self.closed.set()
            for process in self._processes:
                process.kill()
            if self.freezer is not None:
                self.freezer.close()
            _remove_cgroup(self.cgroup)
            if self.freezer is not None:
                _remove_cgroup(self.freezer.folder)
            for process in self._processes:
                process.wait()
            try:
                if self._logs is not None:
                    self._logs.mkdir(parents=True, exist_ok=True)
                    for host in self.hosts.values():
                        if host.log.exists():
                            shutil.copy(host.log, self._logs / f"{host.name}.log")
            finally:
                shutil.rmtree(self.folder)

    def _output(self, *command: str | Path) -> str:
        return subprocess.run(command, env=self._environment, capture_output=True, text=True, check=False).stdout

    def enable_pulls(self) -> None:
        """Let the engines that start from now on pull their tasks' images."""
        del self._environment["DOCKER_SERVICE_PREFER_OFFLINE_IMAGE"]

    def enable_freezer(self) -> None:
        self.freezer = Freezer(freezer_root(Path("/proc/mounts").read_text()) / self.folder.name)

    def start_registry(self, image_id: str) -> None:
        program = Path(__file__).with_name("registry.py")
        registry = self.switch.spawn(sys.executable, "-I", program, REGISTRY, image_id, stdout=subprocess.PIPE)
        if registry.stdout is None or registry.stdout.readline() != "ready\n":
            raise LabError(f"the registry did not start: {self.switch.last_lines()}")

    def add_host(self, name: str) -> Host:
        self.hosts[name] = Host(self, name, len(self.hosts) + 1)
        return self.hosts[name]

    def spawn(self, cgroup: Path, command: Sequence[object], log: Path | None, **pipes: Any) -> subprocess.Popen[str]:
        """Start a process in the cgroup, and in a session of its own so that Ctrl-C does not reach it."""
        enter = ["/bin/sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', cgroup, *command]
        with self._lock:
            if self.closed.is_set():
                raise LabError("the lab is closed")
            cgroup.mkdir(parents=True, exist_ok=True)
            with open(log or os.devnull, "a") as file:
                streams: dict[str, Any] = {"stdin": subprocess.DEVNULL, "stdout": file, "stderr": file, **pipes}
                process = subprocess.Popen(
                    list(map(str, enter)), env=self._environment, start_new_session=True, text=True, cwd="/", **streams
                )
            self._processes.append(process)
        return process

    def set_firewall(self, rules: Sequence[str]) -> None:
        """Replace the switch's nftables rules in one transaction."""
        chain = "\n".join(["type filter hook forward priority 0", *rules])
        script = f"table bridge lab\ndelete table bridge lab\ntable bridge lab {{\nchain faults {{\n{chain}\n}}\n}}\n"
        self.switch.run("nft", "-f", "-", text=script)


class Host:
    """One computer. Its folder is its disk, which survives a power loss."""

    def __init__(self, lab: Lab, name: str, number: int) -> None:
        self.name = name
        self._address_changes = 0
        self._task_failures: set[str] = set()
        self._lab, self._number = lab, number
        self._folder, self._cgroup = lab.folder / str(number), lab.cgroup / str(number)
        self.log = lab.folder / f"{number}.log"
        self.engine = Engine(self._folder / "docker.sock")
        self.up = False  # the engine responds, and has not been asked to stop
        self._init: subprocess.Popen[str] | None = None
        self._dockerd: subprocess.Popen[str] | None = None

    @property
    def address(self) -> str:
        """The last byte never changes, because the registry identifies the host by it."""
        return f"192.168.{99 + self._address_changes}.{self._number}"

    @property
    def has_crashed(self) -> bool:
        """True if the engine has exited without being asked to stop."""
        return self._dockerd is not None and self._dockerd.poll() is not None and self.up

    @property
    def _pid(self) -> int:
        """A process in the host's namespaces. It is reaped only after this is unset, so its ID cannot be reused."""
        if self._init is None:
            raise LabError(f"{self.name} is off")
        return self._init.pid

    def boot(self) -> None:
        namespaces = ["--net", "--mount", "--pid", "--uts", "--ipc", "--cgroup", "--propagation", "private"]
        arguments = [self._folder, self.name, self.address]
        command = ["unshare", *namespaces, "--kill-child", "sh", "-c", _BOOT, "boot", *arguments]
        init = self._lab.spawn(self._cgroup, command, self.log, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert init.stdout is not None
        if init.stdout.readline() != "ready\n":
            raise LabError(f"the namespaces of {self.name} could not be set up: {self.last_lines()}")
        self._init = init
        # A cgroup that has processes cannot pass controllers on to those of the containers.
        (self._cgroup / "system").mkdir()
        for pid in (self._cgroup / "cgroup.procs").read_text().split():
            (self._cgroup / "system/cgroup.procs").write_text(pid)

    def spawn(self, *command: object, **pipes: Any) -> subprocess.Popen[str]:
        namespaces = ["--net", "--mount", "--uts", "--ipc", "--cgroup", f"--pid=/proc/{self._pid}/ns/pid_for_children"]
        enter = ["nsenter", "--target", self._pid, *namespaces, "--", *command]
        return self._lab.spawn(self._cgroup / "system", enter, self.log, **pipes)

    def run(self, *command: object, text: str = "") -> None:
        process = self.spawn(*command, stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        _, error = process.communicate(text)
        if process.returncode:
            raise LabError(f"`{shlex.join(map(str, command))}` failed on {self.name}: {error.strip()}")

    def _power_on(self) -> None:
        self.boot()
        port, switch = f"port{self._number}", self._lab.switch
        # The switch has its own process IDs, so the host's namespace is passed to `ip` as an open file.
        with open(f"/proc/{self._pid}/ns/net") as namespace:
            peer = f"name eth0 address 02:00:00:00:00:{self._number:02x} netns /proc/self/fd/0"
            link = switch.spawn(*f"ip link add {port} type veth peer {peer}".split(), stdin=namespace)
            if link.wait():
                raise LabError(f"{self.name} could not be connected to the switch: {switch.last_lines()}")
        switch.run("ip", "link", "set", port, "master", "bridge0", "up")
        self.run("ip", "-batch", "-", text=f"address add {self.address}/16 dev eth0\nlink set eth0 up\n")
        for kind in sorted(self._task_failures):
            self._apply_task_failure(kind)

    def change_address(self) -> None:
        old = self.address
        self._address_changes += 1
        if self._init is not None:
            self.run(
                "ip", "-batch", "-", text=f"address del {old}/16 dev eth0\naddress add {self.address}/16 dev eth0\n"
            )

    def fail_tasks(self, kind: str, is_active: bool) -> None:
        """Begin or end a kind of `fail_tasks`. It outlasts a power loss."""
        if is_active != (kind in self._task_failures):
            self._task_failures ^= {kind}
            if self._init is not None:
                self._apply_task_failure(kind)

    def _apply_task_failure(self, kind: str) -> None:
        begin, end = _TASK_FAILURES[kind]
        script = begin if kind in self._task_failures else end
        self.run("sh", "-c", script, self._folder / "data/image/overlay2/layerdb/mounts")

    def hang(self, verb: str, container_id: str, is_active: bool) -> None:
        """Begin or end `unhealthy` or `unkillable` for a container."""
        container = self._cgroup / "docker" / container_id
        if verb == "unhealthy":
            set_stopped(container, is_active)
        else:
            assert self._lab.freezer is not None, "`enable_freezer` was not called"
            self._lab.freezer.set_frozen(container, is_active)

    def power_off(self) -> None:
        if self._init is None:
            return
        # The link goes first. Otherwise the kernel would reset the connections of the killed processes.
        self._lab.switch.run("ip", "link", "delete", f"port{self._number}")
        self.up, self._init, self._dockerd = False, None, None
        _remove_cgroup(self._cgroup, self._lab.freezer)

    def start_engine(self) -> None:
        """Power the host on if it is off, and wait until its engine answers."""
        if self.up:
            return
        if self._init is None:
            self._power_on()
        if self._dockerd is not None:
            self._dockerd.wait()
        dockerd = self._dockerd = self.spawn(
            self._lab.dockerd,
            f"--host=unix://{self.engine.path}",
            f"--config-file={self._lab.folder}/daemon.json",
            f"--data-root={self._folder}/data",
            "--pidfile=/run/docker.pid",
            "--group=root",
            "--exec-opt=native.cgroupdriver=cgroupfs",
            "--storage-driver=overlay2",
        )

        def answers() -> bool:
            if dockerd.poll() is not None:
                raise LabError(f"the engine of {self.name} did not start: {self.last_lines()}")
            with suppress(RequestFailed):
                return bool(self.engine.get("/_ping", timeout=2))
            return False

        wait_until(answers, f"the engine of {self.name}")
        self.up = True

    def stop_engine(self) -> None:
        """Send SIGTERM, as `systemctl stop docker` does, without waiting for the engine to end."""
        if self.up and not self.has_crashed:
            self.up = False
            self.run("sh", "-c", 'kill "$(cat /run/docker.pid)"')
        self.up = False

    def last_lines(self) -> str:
        return "\n".join(self.log.read_text(errors="replace").splitlines()[-3:]) or "it printed nothing"
