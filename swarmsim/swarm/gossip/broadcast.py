"""The broadcast queue, which limits how often a statement is sent (memberlist queue.go, `TransmitLimitedQueue`).

A *statement* is one gossiped fact, such as `Alive`. It is sent `retransmit_mult * ceil(log10(n + 1))` times and then
dropped. A newer statement replaces an older one with the same key, whatever its type. `spread` chooses the recipients.
"""

from bisect import insort
from collections.abc import Hashable
from typing import NamedTuple

from .messages import Statement, size


def retransmit_limit(mult: int, n: int) -> int:
    """Return mult * ceil(log10(n + 1)) without using floating point (memberlist util.go `retransmitLimit`)."""
    digits = 0
    while 10**digits < n + 1:
        digits += 1
    return mult * digits


#: A packet with fewer free bytes than this is full.
MIN_STATEMENT_SIZE = 16
#: Overheads in bytes: per row, and per packet with rows.
ROW_OVERHEAD, ROW_PACKET_OVERHEAD = 4, 5


class QueuedStatement(NamedTuple):
    """A queued statement. Items sort in memberlist's sending order: fewest transmits, then longest, then newest."""

    transmits: int
    minus_size: int
    minus_id: int
    key: Hashable
    statement: Statement


class Queue:
    """Statements that are still to be sent."""

    __slots__ = ("_by_key", "_next_id", "items")

    def __init__(self) -> None:
        self.items: list[QueuedStatement] = []  # in the order of sending
        self._by_key: dict[Hashable, QueuedStatement] = {}
        self._next_id = 0

    def __len__(self) -> int:
        return len(self.items)

    def __contains__(self, key: Hashable) -> bool:
        return key in self._by_key

    def statements(self) -> list[Statement]:
        """Return the statements in sending order."""
        return [item.statement for item in self.items]

    def insert(self, key: Hashable, statement: Statement, transmits: int = 0, length: int | None = None) -> None:
        """Queue a statement, replacing any statement with the same key."""
        old = self._by_key.get(key)
        if old is not None:
            self.items.remove(old)
        self._next_id += 1
        length = size(statement) if length is None else length
        item = QueuedStatement(transmits, -length, -self._next_id, key, statement)
        self._by_key[key] = item
        insort(self.items, item)

    def fetch(self, overhead: int, room: int, limit: int) -> tuple[list[Statement], int]:
        """Take the statements that fit into `room` bytes with `overhead` each. Return them and the remaining room.

        They stay in the queue until they have been taken `limit` times.
        """
        taken: list[QueuedStatement] = []
        kept: list[QueuedStatement] = []
        for position, item in enumerate(self.items):
            if room < MIN_STATEMENT_SIZE + overhead:
                kept.extend(self.items[position:])
                break
            needed = -item.minus_size + overhead
            if needed > room:
                kept.append(item)
                continue
            room -= needed
            taken.append(item)
        if taken:
            self.items = kept
            for item in taken:
                self._count_transmit(item, limit)
        return [item.statement for item in taken], room

    def _count_transmit(self, item: QueuedStatement, limit: int) -> None:
        if item.transmits + 1 >= limit:
            del self._by_key[item.key]
            return
        updated = item._replace(transmits=item.transmits + 1)
        self._by_key[item.key] = updated
        insort(self.items, updated)
