"""A solution of the Raft lab."""

from swarmsim.lab.raft import AppendEntries, AppendEntriesReply, Entry, RaftServer, RequestVote, RequestVoteReply


class Server(RaftServer):
    def on_start(self, saved):
        self.role = "follower"
        self.current_term = saved.get("term", 0)
        self.voted_for = saved.get("vote")
        self.log = saved.get("log", [])
        self.commit_index = self.last_applied = 0
        self.values, self.sessions = {}, {}
        self.restart_timer()

    def persist(self):
        self.save(term=self.current_term, vote=self.voted_for, log=self.log)

    def restart_timer(self):
        self.set_timer("election", self.random.uniform(150, 300))

    def term_at(self, index):
        return self.log[index - 1].term if index else 0

    def is_majority(self, count):
        return 2 * count > len(self.peers) + 1

    def on_timer(self, name):
        if name == "heartbeat" and self.role == "leader":
            self.heartbeat()
        elif name == "election" and self.role != "leader":
            self.role, self.voted_for, self.votes = "candidate", self.me, [self.me]
            self.current_term += 1
            self.persist()
            self.restart_timer()  # in case the vote is split
            for peer in self.peers:
                self.send(peer, RequestVote(self.current_term, self.me, len(self.log), self.term_at(len(self.log))))

    def heartbeat(self):
        for peer in self.peers:
            self.replicate(peer, most=0)
        self.set_timer("heartbeat", 50)

    def replicate(self, peer, most=10):
        prev = self.next_index[peer] - 1
        entries = self.log[prev : prev + most]
        self.send(peer, AppendEntries(self.current_term, self.me, prev, self.term_at(prev), entries, self.commit_index))

    def on_request(self, command):
        if self.role == "leader":
            self.log.append(Entry(self.current_term, command))
            self.persist()  # the leader's own copy
            for peer in self.peers:
                self.replicate(peer)

    def on_message(self, sender, m):
        if m.term > self.current_term:
            if self.role == "leader":
                self.restart_timer()  # a leader has none running
            self.role, self.current_term, self.voted_for = "follower", m.term, None
            self.persist()
        if isinstance(m, RequestVote):
            self.vote(sender, m)
        elif isinstance(m, AppendEntries):
            self.append(sender, m)
        elif isinstance(m, RequestVoteReply):
            self.count_vote(sender, m)
        elif self.role == "leader" and m.term == self.current_term:
            self.count_copy(sender, m)
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            self.applied(self.last_applied)
            self.execute(self.log[self.last_applied - 1].command)

    def vote(self, sender, m):
        up_to_date = (m.last_log_term, m.last_log_index) >= (self.term_at(len(self.log)), len(self.log))
        granted = m.term == self.current_term and self.voted_for in (None, sender) and up_to_date
        if granted:
            self.voted_for = sender
            self.persist()  # the vote
            self.restart_timer()
        self.send(sender, RequestVoteReply(self.current_term, granted))

    def count_vote(self, sender, m):
        if self.role == "candidate" and m.term == self.current_term and m.vote_granted and sender not in self.votes:
            self.votes.append(sender)
            if self.is_majority(len(self.votes)):
                self.role = "leader"
                self.next_index = dict.fromkeys(self.peers, len(self.log) + 1)
                self.match_index = dict.fromkeys(self.peers, 0)
                self.heartbeat()

    def append(self, sender, m):
        if m.term < self.current_term:
            self.send(sender, AppendEntriesReply(self.current_term, False))
            return
        self.role = "follower"
        self.restart_timer()
        if m.prev_log_index > len(self.log) or self.term_at(m.prev_log_index) != m.prev_log_term:
            self.send(sender, AppendEntriesReply(self.current_term, False, min(m.prev_log_index - 1, len(self.log))))
            return
        for index, entry in enumerate(m.entries, m.prev_log_index + 1):
            if index > len(self.log) or self.term_at(index) != entry.term:
                self.log[index - 1 :] = [entry]
        self.persist()  # the new entries
        last_new = m.prev_log_index + len(m.entries)
        self.commit_index = max(self.commit_index, min(m.leader_commit, last_new))
        self.send(sender, AppendEntriesReply(self.current_term, True, last_new))

    def count_copy(self, sender, m):
        if not m.success:
            self.next_index[sender] = max(self.match_index[sender], m.match_index) + 1
            self.replicate(sender)
            return
        self.match_index[sender] = max(self.match_index[sender], m.match_index)
        self.next_index[sender] = self.match_index[sender] + 1
        if m.match_index == self.match_index[sender] < len(self.log):
            self.replicate(sender)
        for index in range(self.commit_index + 1, len(self.log) + 1):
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
