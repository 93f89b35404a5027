"""Raft driven by one periodic tick, with pipelined batches, conflict hints and a no-op on election."""

from swarmsim.lab.raft import AppendEntries, AppendEntriesReply, Entry, RaftServer, RequestVote, RequestVoteReply

TICK_MS = 10
HEARTBEAT_MS = 50
MAX_BATCH = 16


class Progress:
    """What a leader knows about one follower."""

    def __init__(self, sent):
        self.sent = sent  # The next batch starts after this index.
        self.matched = 0  # The follower has confirmed everything up to this index.
        self.probing = True  # Batches are pipelined only after the follower has accepted one.
        self.due = 0  # The time of the next heartbeat.


class Server(RaftServer):
    def on_start(self, saved):
        self.current_term, self.voted_for, entries = saved.get("state", (0, None, ()))
        self.log = list(entries)
        self.role = "follower"
        self.commit_index = 0
        self.last_applied = 0
        self.votes = set()
        self.progress = {}
        self.values = {}
        self.sessions = {}  # The number and result of each client's latest command.
        self.majority = (len(self.peers) + 1) // 2 + 1
        self.postpone_election()
        self.set_timer("tick", self.random.randint(1, TICK_MS))

    def on_timer(self, name):
        self.set_timer("tick", TICK_MS)
        if self.role == "leader":
            self.replicate()
        elif self.now >= self.deadline:
            self.start_election()

    def on_message(self, sender, message):
        if message.term > self.current_term:
            self.adopt_term(message.term)
        if isinstance(message, RequestVote):
            self.answer_candidate(sender, message)
        elif isinstance(message, AppendEntries):
            self.answer_leader(sender, message)
        elif message.term == self.current_term:
            if isinstance(message, RequestVoteReply):
                if self.role == "candidate" and message.vote_granted:
                    self.count_vote(sender)
            elif self.role == "leader":
                self.update_progress(self.progress[sender], message)

    def on_request(self, command):
        if not self.answer_client(command) and self.role == "leader":
            self.append_command(command)

    def persist(self):
        self.save(state=(self.current_term, self.voted_for, self.log))

    def term_at(self, index):
        return self.log[index - 1].term if index else 0

    # Elections

    def postpone_election(self):
        # The deadline is noticed up to one tick late.
        self.deadline = self.now + self.random.randint(150, 300 - TICK_MS)

    def adopt_term(self, term):
        if self.role == "leader":
            self.postpone_election()
        self.role, self.current_term, self.voted_for = "follower", term, None
        self.persist()

    def start_election(self):
        self.role, self.voted_for = "candidate", self.me
        self.current_term += 1
        self.votes = set()
        self.persist()
        self.postpone_election()
        for peer in self.peers:
            self.send(peer, RequestVote(self.current_term, self.me, len(self.log), self.term_at(len(self.log))))
        self.count_vote(self.me)

    def answer_candidate(self, sender, request):
        up_to_date = (request.last_log_term, request.last_log_index) >= (self.term_at(len(self.log)), len(self.log))
        granted = request.term == self.current_term and self.voted_for in (None, sender) and up_to_date
        if granted:
            self.voted_for = sender
            self.persist()
            self.postpone_election()
        self.send(sender, RequestVoteReply(self.current_term, granted))

    def count_vote(self, voter):
        self.votes.add(voter)
        if len(self.votes) >= self.majority:
            self.role = "leader"
            self.progress = {peer: Progress(len(self.log)) for peer in self.peers}
            self.append_command(None)
            self.replicate()

    # Replication

    def append_command(self, command):
        self.log.append(Entry(self.current_term, command))
        self.persist()
        self.advance_commit()

    def replicate(self):
        for peer, progress in self.progress.items():
            previous = progress.sent
            batch = self.log[previous : previous + MAX_BATCH]
            if self.now >= progress.due or (batch and not progress.probing):
                request = AppendEntries(
                    self.current_term, self.me, previous, self.term_at(previous), batch, self.commit_index
                )
                self.send(peer, request)
                progress.due = self.now + HEARTBEAT_MS
                if not progress.probing:
                    progress.sent += len(batch)

    def answer_leader(self, sender, request):
        if request.term < self.current_term:
            self.send(sender, AppendEntriesReply(self.current_term, False, len(self.log)))
            return
        self.role = "follower"
        self.postpone_election()
        previous = request.prev_log_index
        if previous > len(self.log) or self.term_at(previous) != request.prev_log_term:
            self.send(sender, AppendEntriesReply(self.current_term, False, self.conflict_hint(previous)))
            return
        for offset, entry in enumerate(request.entries):
            position = previous + offset
            if position == len(self.log) or self.log[position].term != entry.term:
                self.log[position:] = request.entries[offset:]
                self.persist()
                break
        matched = previous + len(request.entries)
        self.commit_up_to(min(request.leader_commit, matched))
        self.send(sender, AppendEntriesReply(self.current_term, True, matched))

    def conflict_hint(self, index):
        """Return the end of a log that is too short, or else the index before the conflicting term."""
        if index > len(self.log):
            return len(self.log)
        term = self.term_at(index)
        while index > 0 and self.term_at(index) == term:
            index -= 1
        return index

    def update_progress(self, progress, response):
        if response.success:
            progress.matched = max(progress.matched, response.match_index)
            progress.sent = max(progress.sent, progress.matched)
            progress.probing = False
            self.advance_commit()
        elif response.match_index < progress.sent:
            progress.sent = max(progress.matched, response.match_index)
            progress.probing = True
            progress.due = self.now

    def advance_commit(self):
        lengths = [len(self.log)] + [progress.matched for progress in self.progress.values()]
        index = sorted(lengths)[-self.majority]
        if self.term_at(index) == self.current_term:
            self.commit_up_to(index)

    # The key-value service

    def commit_up_to(self, index):
        self.commit_index = max(self.commit_index, index)
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            self.applied(self.last_applied)
            command = self.log[self.last_applied - 1].command
            if command is not None:
                self.execute(command)
                self.answer_client(command)

    def execute(self, command):
        latest, _ = self.sessions.get(command.client, (0, None))
        if command.number > latest:
            if command.op == "append":
                self.values[command.key] = self.values.get(command.key, "") + command.value
            self.sessions[command.client] = (command.number, self.values.get(command.key, ""))

    def answer_client(self, command):
        """Send the command's result if this server has it, in any role, and return whether it did."""
        latest, result = self.sessions.get(command.client, (0, None))
        if command.number == latest:
            self.reply(command, result)
        return command.number == latest
