"""The probing client: `python probe.py SERVICE...`, in the network namespace of a container on the overlay network.

Four times a second it looks up each service's tasks and sends a request to each of them.
It prints the time of each round of requests, the service, and the number of tasks that answered.
"""

import asyncio
import socket
import struct
import sys
import time
from contextlib import closing

PERIOD, TIMEOUT = 0.25, 1.0


def addresses_in(reply: bytes, question_end: int) -> set[str]:
    """Return the IPv4 addresses in a DNS reply (RFC 1035, 4.1)."""
    addresses, at = set(), question_end
    for _ in range(int.from_bytes(reply[6:8])):
        while 0 < reply[at] < 0xC0:  # the labels of a name, which ends with a zero or with a pointer
            at += reply[at] + 1
        at += 2 if reply[at] else 1
        kind, _, _, length = struct.unpack_from("!HHIH", reply, at)
        at += 10 + length
        if kind == 1:
            addresses.add(socket.inet_ntoa(reply[at - length : at]))
    return addresses


async def look_up(name: str) -> set[str]:
    """Ask Docker's name server. With `getaddrinfo`, unanswered lookups would queue up and delay the other rounds."""
    labels = b"".join(bytes([len(label)]) + label for label in name.encode().split(b"."))
    query = struct.pack("!6H", 1, 0, 1, 0, 0, 0) + labels + struct.pack("!BHH", 0, 1, 1)
    try:
        with socket.socket(type=socket.SOCK_DGRAM) as server:
            server.setblocking(False)
            server.connect(("127.0.0.11", 53))
            server.send(query)
            async with asyncio.timeout(TIMEOUT):
                return addresses_in(await asyncio.get_running_loop().sock_recv(server, 4096), len(query))
    except OSError:
        return set()


async def answers(address: str, service: str) -> bool:
    try:
        async with asyncio.timeout(TIMEOUT):
            reader, writer = await asyncio.open_connection(address, 80)
            with closing(writer):
                writer.write(f"GET /{service} HTTP/1.0\r\n\r\n".encode())
                return b" 200 " in await reader.readline()
    except OSError:
        return False


async def one_round(service: str) -> None:
    began = time.monotonic()
    results = await asyncio.gather(*(answers(address, service) for address in await look_up(f"tasks.{service}")))
    print(began, service, sum(results), flush=True)


async def main(services: list[str]) -> None:
    async with asyncio.TaskGroup() as rounds:
        while True:
            for service in services:
                rounds.create_task(one_round(service))
            await asyncio.sleep(PERIOD)


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1:]))
