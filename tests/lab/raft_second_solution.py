"""A second solution of the Raft lab, written from the handout and the paper alone."""

from typing import Any

from swarmsim.lab.raft import (
    AppendEntries,
    AppendEntriesReply,
    Command,
    Entry,
    Message,
    RaftServer,
    RequestVote,
    RequestVoteReply,
)


class Server(RaftServer):
    next_index: dict[str, int]
    match_index: dict[str, int]

    def on_start(self, saved: dict[str, Any]) -> None:
        self.role = "follower"
        self.current_term = saved.get("term", 0)
        self.voted_for = saved.get("vote")
        self.log = list(saved.get("log", []))
        self.commit_index = 0
        self.last_applied = 0
        self.votes: set[str] = set()
        self.data: dict[str, str] = {}
        self.sessions: dict[str, tuple[int, Any]] = {}
        self.reset_election()

    def persist(self) -> None:
        self.save(term=self.current_term, vote=self.voted_for, log=self.log)

    def reset_election(self) -> None:
        self.set_timer("election", self.random.uniform(150, 300))

    def term_at(self, i: int) -> int:
        return self.log[i - 1].term if i else 0

    def majority(self, n: int) -> bool:
        return 2 * n > len(self.peers) + 1

    def on_timer(self, name: str) -> None:
        if name == "election":
            self.role = "candidate"
            self.current_term += 1
            self.voted_for = self.me
            self.votes = {self.me}
            self.persist()
            self.reset_election()
            for p in self.peers:
                self.send(p, RequestVote(self.current_term, self.me, len(self.log), self.term_at(len(self.log))))
        elif self.role == "leader":
            self.broadcast()

    def broadcast(self) -> None:
        for p in self.peers:
            self.replicate(p)
        self.set_timer("heartbeat", 50)

    def replicate(self, p: str) -> None:
        prev = self.next_index[p] - 1
        self.send(
            p, AppendEntries(self.current_term, self.me, prev, self.term_at(prev), self.log[prev:], self.commit_index)
        )

    def on_message(self, sender: str, m: Message) -> None:
        if m.term > self.current_term:
            if self.role == "leader":
                self.cancel_timer("heartbeat")
                self.reset_election()
            self.role = "follower"
            self.current_term = m.term
            self.voted_for = None
            self.persist()
        if isinstance(m, RequestVote):
            fresh = (m.last_log_term, m.last_log_index) >= (self.term_at(len(self.log)), len(self.log))
            ok = m.term == self.current_term and self.voted_for in (None, sender) and fresh
            if ok:
                self.voted_for = sender
                self.persist()  # vote
                self.reset_election()
            self.send(sender, RequestVoteReply(self.current_term, ok))
        elif isinstance(m, RequestVoteReply):
            if self.role == "candidate" and m.term == self.current_term and m.vote_granted:
                self.votes.add(sender)
                if self.majority(len(self.votes)):
                    self.role = "leader"
                    self.cancel_timer("election")
                    self.next_index = {p: len(self.log) + 1 for p in self.peers}
                    self.match_index = dict.fromkeys(self.peers, 0)
                    self.broadcast()
        elif isinstance(m, AppendEntries):
            self.on_append(sender, m)
        elif self.role == "leader" and m.term == self.current_term:
            if m.success:
                self.match_index[sender] = max(self.match_index[sender], m.match_index)
                self.next_index[sender] = self.match_index[sender] + 1
                self.advance()
            else:
                self.next_index[sender] = max(self.match_index[sender] + 1, self.next_index[sender] - 1)
                self.replicate(sender)

    def on_append(self, sender: str, m: AppendEntries) -> None:
        if m.term < self.current_term:
            self.send(sender, AppendEntriesReply(self.current_term, False))
            return
        self.role = "follower"
        self.reset_election()
        if m.prev_log_index > len(self.log) or self.term_at(m.prev_log_index) != m.prev_log_term:
            self.send(sender, AppendEntriesReply(self.current_term, False))
            return
        changed = False
        for i, e in enumerate(m.entries, m.prev_log_index + 1):
            if i <= len(self.log) and self.term_at(i) != e.term:
                del self.log[i - 1 :]
            if i > len(self.log):
                self.log.append(e)
                changed = True
        if changed:
            self.persist()
        last = m.prev_log_index + len(m.entries)
        if m.leader_commit > self.commit_index:
            self.commit_index = min(m.leader_commit, last)  # Figure 2, literally
            self.apply()
        self.send(sender, AppendEntriesReply(self.current_term, True, last))

    def advance(self) -> None:
        for n in range(len(self.log), self.commit_index, -1):
            if self.term_at(n) == self.current_term and self.majority(
                1 + sum(x >= n for x in self.match_index.values())
            ):
                self.commit_index = n
                self.apply()
                break

    def apply(self) -> None:
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            self.applied(self.last_applied)
            c = self.log[self.last_applied - 1].command
            if c is None:
                continue
            number, result = self.sessions.get(c.client, (0, None))
            if c.number > number:
                if c.op == "append":
                    self.data[c.key] = self.data.get(c.key, "") + c.value
                number, result = self.sessions[c.client] = c.number, self.data.get(c.key, "")
            if c.number == number and self.role == "leader":
                self.reply(c, result)

    def on_request(self, command: Command) -> None:
        if self.role == "leader":
            self.log.append(Entry(self.current_term, command))
            self.persist()
            self.broadcast()
