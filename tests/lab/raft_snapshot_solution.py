"""A solution of the Raft lab with the optional stage."""

from swarmsim.lab.raft import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    InstallSnapshot,
    RaftServer,
    RequestVote,
    RequestVoteReply,
)


class Server(RaftServer):
    def on_start(self, saved):
        self.role = "follower"
        self.current_term = saved.get("term", 0)
        self.voted_for = saved.get("vote")
        self.log = saved.get("log", [])
        self.load(*saved.get("snapshot", (0, 0, ({}, {}))))
        self.commit_index = self.snapshot_index
        self.restart_timer()

    def load(self, index, term, snapshot):
        self.snapshot_index, self.snapshot_term, self.snapshot = index, term, snapshot
        self.values, self.sessions = dict(snapshot[0]), dict(snapshot[1])
        self.last_applied = index

    def persist(self):
        self.save(term=self.current_term, vote=self.voted_for, log=self.log)

    def persist_snapshot(self):
        self.save(log=self.log, snapshot=(self.snapshot_index, self.snapshot_term, self.snapshot))

    def restart_timer(self):
        self.set_timer("election", self.random.uniform(150, 300))

    def last_index(self):
        return self.snapshot_index + len(self.log)

    def term_at(self, index):
        return self.log[index - self.snapshot_index - 1].term if index > self.snapshot_index else self.snapshot_term

    def is_majority(self, count):
        return 2 * count > len(self.peers) + 1

    def on_timer(self, name):
        if name == "heartbeat" and self.role == "leader":
            self.heartbeat()
        elif name == "election" and self.role != "leader":
            self.role, self.voted_for, self.votes = "candidate", self.me, {self.me}
            self.current_term += 1
            self.persist()
            self.restart_timer()
            for peer in self.peers:
                self.send(peer, RequestVote(self.current_term, self.me, self.last_index(), self.last_term()))

    def last_term(self):
        return self.term_at(self.last_index())

    def heartbeat(self):
        for peer in self.peers:
            self.replicate(peer)
        self.set_timer("heartbeat", 50)

    def replicate(self, peer):
        term, prev = self.current_term, self.next_index[peer] - 1
        if prev < self.snapshot_index:
            self.send(peer, InstallSnapshot(term, self.me, self.snapshot_index, self.snapshot_term, self.snapshot))
        else:
            entries = self.log[prev - self.snapshot_index :]
            self.send(peer, AppendEntries(term, self.me, prev, self.term_at(prev), entries, self.commit_index))

    def on_request(self, command):
        if self.role == "leader":
            self.log.append(Entry(self.current_term, command))
            self.persist()
            for peer in self.peers:
                self.replicate(peer)

    def on_compact(self):
        self.snapshot_term = self.term_at(self.last_applied)
        del self.log[: self.last_applied - self.snapshot_index]
        self.snapshot_index = self.last_applied
        self.snapshot = dict(self.values), dict(self.sessions)
        self.persist_snapshot()  # its own

    def on_message(self, sender, m):
        if m.term > self.current_term:
            if self.role == "leader":
                self.restart_timer()
            self.role, self.current_term, self.voted_for = "follower", m.term, None
            self.persist()
        if isinstance(m, RequestVote):
            self.vote(sender, m)
        elif isinstance(m, RequestVoteReply):
            self.count_vote(sender, m)
        elif isinstance(m, AppendEntriesReply):
            if self.role == "leader" and m.term == self.current_term:
                self.count_copy(sender, m)
        elif m.term < self.current_term:
            self.send(sender, AppendEntriesReply(self.current_term, False))
        else:
            self.role = "follower"
            self.restart_timer()
            success, index = self.append(m) if isinstance(m, AppendEntries) else self.install(m)
            self.send(sender, AppendEntriesReply(self.current_term, success, index))
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            self.applied(self.last_applied)
            self.execute(self.log[self.last_applied - self.snapshot_index - 1].command)

    def vote(self, sender, m):
        up_to_date = (m.last_log_term, m.last_log_index) >= (self.last_term(), self.last_index())
        granted = m.term == self.current_term and self.voted_for in (None, sender) and up_to_date
        if granted:
            self.voted_for = sender
            self.persist()
            self.restart_timer()
        self.send(sender, RequestVoteReply(self.current_term, granted))

    def count_vote(self, sender, m):
        if self.role == "candidate" and m.term == self.current_term and m.vote_granted:
            self.votes.add(sender)
            if self.is_majority(len(self.votes)):
                self.role = "leader"
                self.next_index = dict.fromkeys(self.peers, self.last_index() + 1)
                self.match_index = dict.fromkeys(self.peers, 0)
                self.heartbeat()

    def has(self, index, term):
        """The snapshot's entries are committed, so they match those of every current leader."""
        return index < self.snapshot_index or (index <= self.last_index() and self.term_at(index) == term)

    def append(self, m):
        if not self.has(m.prev_log_index, m.prev_log_term):
            return False, min(m.prev_log_index - 1, self.last_index())
        for index, entry in enumerate(m.entries, m.prev_log_index + 1):
            if not self.has(index, entry.term):
                self.log[index - self.snapshot_index - 1 :] = [entry]
                self.persist()
        last_new = m.prev_log_index + len(m.entries)
        self.commit_index = max(self.commit_index, min(m.leader_commit, last_new))
        return True, last_new

    def install(self, m):
        index, term = m.last_included_index, m.last_included_term
        if index > self.last_applied:
            self.log = self.log[index - self.snapshot_index :] if self.has(index, term) else []
            self.load(index, term, m.data)
            self.commit_index = index
            self.persist_snapshot()  # the leader's
        return True, index

    def count_copy(self, sender, m):
        if not m.success:
            self.next_index[sender] = max(self.match_index[sender], m.match_index) + 1
            self.replicate(sender)
            return
        self.match_index[sender] = max(self.match_index[sender], m.match_index)
        self.next_index[sender] = self.match_index[sender] + 1
        for index in range(self.commit_index + 1, self.last_index() + 1):
            copies = 1 + sum(match >= index for match in self.match_index.values())
            if self.is_majority(copies) and self.term_at(index) == self.current_term:
                self.commit_index = index

    def execute(self, command):
        if command is None:
            return
        number, result = self.sessions.get(command.client, (0, ""))
        if command.number > number:
            result = self.values[command.key] = self.values.get(command.key, "") + command.value
            self.sessions[command.client] = command.number, result
        if self.role == "leader" and command.number >= number:
            self.reply(command, result)
