"""Two optional ways in which a server follows the Raft paper instead of etcd. Both combine with any dialect."""

from collections.abc import Sequence

from swarmsim.errors import Panic
from .membership import ConfChange, ConfChangeError, ConfChangeV2, as_v2
from .messages import NONE, AppendEntries, ConfState, Entry, EntryType, Message, RequestVote, Snapshot
from .raft import RawNode
from .state import LEADER


class StartsEmpty(RawNode):
    """A server of a cluster that starts in term 0 with empty logs (Figure 2), so that the first command gets index 1.

    The empty entry of section 8 settles what earlier leaders have left. The leader of term 1 has no predecessor, so it
    needs none.
    """

    __slots__ = ()

    def open_term(self) -> None:
        if self.current_term > 1:
            super().open_term()

    def committed_in_own_term(self) -> bool:
        return self.current_term == 1 or super().committed_in_own_term()

    def newest_snapshot(self) -> Snapshot | None:
        """Never send the initial state. Only a follower that has committed more than its leader would ask for it."""
        snapshot = super().newest_snapshot()
        return snapshot if snapshot and snapshot.index else None


class UsesLatestConfiguration(RawNode):
    """A server that uses the latest configuration in its log, whether or not it is committed (section 6).

    Until its removal is committed, a removed server may be the only one that can win an election. It therefore still
    campaigns, but does not count its own vote (thesis 4.2.2). It stops once it knows of that commit.
    """

    #: The configuration of the snapshot and of each later membership entry, by ascending index.
    configurations: tuple[tuple[int, ConfState], ...] = ((0, ConfState()),)

    def configuration_at(self, index: int) -> ConfState:
        return next((conf for at, conf in reversed(self.configurations) if at <= index), self.configurations[0][1])

    def promotable(self) -> bool:
        """Also campaign as a voter of any configuration from the last committed one on."""
        committed = self.configuration_at(self.commit_index)
        possible = (committed, *(conf for at, conf in self.configurations if at > self.commit_index))
        is_voter = any(self.id in (*conf.voters, *conf.voters_outgoing) for conf in possible)
        return is_voter and self.log.unstable_snapshot is None

    def accepts_members(self, members: ConfState) -> bool:
        """Accept any snapshot, because the entry that adds this server may come after it."""
        return True

    def restore_members(self, conf: ConfState) -> None:
        super().restore_members(conf)
        first, last = self.log.first_index, self.log.last_index
        self.configurations = ((first - 1, conf),)
        self._adopt(self.log.slice(first, last + 1))

    def _adopt(self, entries: Sequence[Entry]) -> None:
        """Undo the changes that these new entries have overwritten, and make those that they contain."""
        if entries and entries[0].index <= self.configurations[-1][0]:
            self.configurations = tuple((at, conf) for at, conf in self.configurations if at < entries[0].index)
            super().restore_members(self.configurations[-1][1])
        for entry in entries:
            if entry.type is not EntryType.NORMAL:
                try:
                    self.install_configuration(*self.next_configuration(as_v2(entry.data)))
                except ConfChangeError as error:  # only a disabled rule lets such an entry into a log
                    raise Panic(str(error)) from None
                self.configurations += ((entry.index, self.conf),)

    def append_as_leader(self, proposed: Sequence[Entry]) -> bool:
        first = self.log.last_index + 1
        is_appended = super().append_as_leader(proposed)
        self._adopt(self.log.slice(first, self.log.last_index + 1))
        return is_appended

    def append_as_follower(self, m: AppendEntries) -> int:
        new = self.entries_to_append(m)
        last_new = super().append_as_follower(m)
        self._adopt(new)
        return last_new

    def apply_conf_change(self, change: ConfChange | ConfChangeV2 | None) -> ConfState:
        """Change nothing, except that a leader steps down once its own removal is committed."""
        if self.role is LEADER and self.id not in self.progress and self.configurations[-1][0] <= self.commit_index:
            self.become_follower(self.current_term, NONE)
        return self.conf

    def first_pending_conf_index(self) -> int:
        """Wait for an entry of this term, because another log may hold an earlier leader's uncommitted change."""
        return self.log.last_index + (self.current_term > 1)

    def admit_later_term(self, m: Message) -> bool:
        """Ignore a removed server's request for votes while there is a leader. It may never learn of its removal."""
        if type(m) is RequestVote and m.src not in self.progress and self.leader_id != NONE:
            return self.election_elapsed >= self.config.election_tick and super().admit_later_term(m)
        return super().admit_later_term(m)
