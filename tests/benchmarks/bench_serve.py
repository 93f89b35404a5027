"""Measures `swarmsim serve` for `other_figures.toml`. It needs Linux and the docker CLI."""

import asyncio
import os
import random
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from swarmsim.tools.serve.discovery import call_server

SERVICES, CLIENTS, POLLS_PER_SECOND, SECONDS = 20, 50, 5, 10


class Served:
    def __init__(self, process: subprocess.Popen[str], folder: Path) -> None:
        self.pid, self.folder = process.pid, folder

    def docker(self, *arguments: str) -> None:
        command = ["docker", "--host", f"unix://{self.folder}/m1.sock", *arguments]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)

    def cpu_seconds(self) -> float:
        return int(Path(f"/proc/{self.pid}/schedstat").read_text().split()[0]) / 1e9

    def mebibytes(self) -> float:
        return int(Path(f"/proc/{self.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 2**20


@contextmanager
def serving(workers: int) -> Iterator[Served]:
    with tempfile.TemporaryDirectory() as folder:
        command = [sys.executable, "-m", "swarmsim", "serve", "--workers", str(workers), "--socket-dir", folder]
        began = time.perf_counter()
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
            try:
                assert any(line.startswith("Ready") for line in process.stdout or ())
                served = Served(process, Path(folder))
                took = time.perf_counter() - began
                print(f"{workers + 3} nodes: ready in {took:.2f} s, with {served.cpu_seconds():.2f} s of CPU")
                yield served
            finally:
                process.terminate()


async def poll(path: Path, delay: float, latencies: list[float]) -> None:
    reader, writer = await asyncio.open_unix_connection(path)
    start = time.perf_counter() + delay
    for number in range(SECONDS * POLLS_PER_SECOND):
        due = start + number / POLLS_PER_SECOND
        await asyncio.sleep(due - time.perf_counter())
        writer.write(b"GET /v1.50/services HTTP/1.1\r\nHost: docker\r\n\r\n")
        head = await reader.readuntil(b"\r\n\r\n")
        assert head.startswith(b"HTTP/1.1 200"), head
        await reader.readexactly(int(head.lower().partition(b"content-length: ")[2].split()[0]))
        latencies.append(time.perf_counter() - due)  # measured from the due time, so that a backlog counts
    writer.close()


async def poll_together(path: Path) -> list[float]:
    latencies: list[float] = []
    rng = random.Random(1)
    await asyncio.gather(*(poll(path, rng.random() / POLLS_PER_SECOND, latencies) for _ in range(CLIENTS)))
    return latencies


def idle(served: Served) -> None:
    before = served.cpu_seconds()
    time.sleep(SECONDS)
    print(f"  idle: {(served.cpu_seconds() - before) / SECONDS:.2%} of a core")
    before, began = served.mebibytes(), time.perf_counter()
    call_server(served.folder, "step", duration="24h")
    print(f"  an idle day adds {served.mebibytes() - before:.1f} MiB, and takes {time.perf_counter() - began:.1f} s")


def main() -> None:
    with serving(5) as served:
        for number in range(SERVICES):
            served.docker("service", "create", "--detach", "--name", f"web{number}", "--replicas", "3", "nginx")
        call_server(served.folder, "step", duration="2m")
        before = served.cpu_seconds()
        cuts = statistics.quantiles(asyncio.run(poll_together(served.folder / "m1.sock")), n=100)
        load = (served.cpu_seconds() - before) / SECONDS
        print(f"  GET /services: median {cuts[49] * 1e3:.1f} ms, p99 {cuts[98] * 1e3:.1f} ms, {load:.0%} of a core")
        idle(served)
    with serving(997) as served:
        before, began = served.cpu_seconds(), time.perf_counter()
        served.docker("node", "ls")
        print(
            f"  docker node ls: {time.perf_counter() - began:.2f} s, with {served.cpu_seconds() - before:.2f} s of CPU"
        )
        idle(served)


if __name__ == "__main__":
    main()
