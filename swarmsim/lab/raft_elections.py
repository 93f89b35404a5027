"""Checks the rules about terms, votes and roles."""

from . import raft_rules as rules
from .raft import RequestVote, RequestVoteReply
from .raft_rules import FROM_LEADER, REPLY_TO, Step, term_at

#: The attributes that a request of an older term leaves as they are, and the rule that a change breaks.
_KEPT_FOR_OLDER_TERM = {"voted_for": rules.OLDER_TERM, "log": rules.OLDER_TERM, "role": rules.KEEP_LEADING}


class ElectionChecks:
    def __init__(self, size: int) -> None:
        self.size = size
        self.leaders: dict[int, str] = {}  # by term
        self._votes: dict[tuple[str, int], str] = {}  # (voter, term) -> candidate
        self._voters: dict[tuple[str, int], set[str]] = {}  # (candidate, term) -> the servers whose votes it got
        self._void_votes: dict[tuple[str, int], str] = {}  # likewise, a remark about a vote that must not count

    def check(self, step: Step) -> None:
        name, old, new, received = step.name, step.old, step.new, step.received
        kind = type(received)
        if new.current_term < old.current_term:
            details = f"{name} went back from term {old.current_term} to term {new.current_term}"
            step.fail(rules.MONOTONIC, details, "current_term")
        if received is not None and received.term != old.current_term:
            self._check_other_term(step)
        if kind is RequestVote and received.term == new.current_term:
            self._check_vote(step)
        elif kind is RequestVoteReply and received.vote_granted:
            voters = self._voters.setdefault((name, received.term), {name})
            if step.sender in voters or received.term < new.current_term:
                when = "twice" if received.term == new.current_term else f"for term {received.term}"
                self._void_votes[name, new.current_term] = f"; it got the vote of {step.sender} {when}"
            voters.add(step.sender)
        elif kind in FROM_LEADER and received.term == new.current_term and new.role == "candidate":
            step.fail(rules.YIELD, f"{name} is still a candidate in term {received.term}, which {step.sender} leads")
        if new is not old:
            self._check_change(step)
        for to, message in step.sent:
            if type(message) is RequestVoteReply and message.vote_granted and step.is_delayed_reply(to, message):
                self._check_delayed_vote(step, to, message)

    def _check_delayed_vote(self, step: Step, candidate: str, reply: RequestVoteReply) -> None:
        if self._votes.get((step.name, reply.term)) != candidate:
            details = f"{step.name} sent a vote for term {reply.term} to {candidate}, which was not its voted_for then"
            step.fail(rules.VOTED_FOR, details, id(reply))

    def has_majority(self, name: str, term: int) -> bool:
        return 2 * len(self._voters.get((name, term), ())) > self.size

    def format_votes(self, name: str, term: int) -> str:
        voters = sorted(self._voters.get((name, term), [name]))
        return f"{len(voters)} of {self.size} votes of term {term} ({', '.join(voters)})"

    def _check_other_term(self, step: Step) -> None:
        old, new, term, kind = step.old, step.new, step.received.term, type(step.received)
        details = f"{step.name}, in term {old.current_term}, got {kind.__name__} of term {term} from {step.sender}"
        replies = step.replies(REPLY_TO[kind]) if kind in REPLY_TO else []
        acceptances = [reply for reply in replies if reply[1]]
        if term < old.current_term:
            for reply in acceptances:
                step.fail(rules.OLDER_TERM, f"{details}, and accepted it", id(reply))
            if kind in REPLY_TO and new.current_term == old.current_term:
                for field, rule in _KEPT_FOR_OLDER_TERM.items():
                    if getattr(new, field) != getattr(old, field):
                        step.fail(rule, f"{details}, and changed its {field}", field)
        elif new == old and not acceptances:
            step.fail(rules.IGNORED_TERM, f"{details}, and is still {new.role} in term {new.current_term}")
        elif (new.role, new.current_term) != ("follower", term):
            step.fail(rules.NEWER_TERM, f"{details}, and is now {new.role} in term {new.current_term}", "current_term")
        elif new.voted_for and (new.voted_for != step.sender or kind not in REPLY_TO):
            details += f", and entered that term with voted_for = {new.voted_for!r} instead of None"
            step.fail(rules.FREE_VOTE, details, "current_term")

    def _check_vote(self, step: Step) -> None:
        name, candidate, request, log = step.name, step.sender, step.received, step.new.log
        own_end = term_at(log, len(log)), len(log)
        candidate_end = request.last_log_term, request.last_log_index
        ends = [f"whose log ends at index {index} in term {last}" for last, index in (own_end, candidate_end)]
        earlier_vote = self._votes.get((name, request.term), candidate)
        if self.leaders.get(request.term) == candidate and earlier_vote != candidate:
            return  # it has won without this vote
        replies = step.replies(RequestVoteReply)
        for reply in replies:
            if not reply.vote_granted:
                # Once a term has a leader, no answer can change its election.
                if earlier_vote == candidate and candidate_end >= own_end and request.term not in self.leaders:
                    details = f"{name}, {ends[0]}, denied its vote to {candidate}, {ends[1]}"
                    details += f", although it has voted for nobody else in term {request.term}"
                    step.fail(rules.GRANT, details, id(reply))
            elif earlier_vote != candidate:
                details = f"{name} voted for {earlier_vote} and for {candidate} in term {request.term}"
                step.fail(rules.ONE_VOTE, details, "voted_for", id(reply))
            elif candidate_end < own_end:
                details = f"{name}, {ends[0]}, voted for {candidate}, {ends[1]}"
                step.fail(rules.UP_TO_DATE, details, "voted_for", id(reply))
            elif step.new.voted_for != candidate:
                details = f"{name} granted its vote to {candidate}, but voted_for is {step.new.voted_for!r}"
                step.fail(rules.VOTED_FOR, details, id(reply))
        if step.new.voted_for != candidate:
            return
        if step.new[1:3] != step.old[1:3] and candidate_end < own_end:
            rule = rules.FREE_VOTE if replies else rules.UP_TO_DATE  # without a reply, the vote may be sent later
            step.fail(rule, f"{name}, {ends[0]}, set voted_for to {candidate}, {ends[1]}", "voted_for")
        self._votes.setdefault((name, request.term), candidate)

    def _check_change(self, step: Step) -> None:
        name, old, new, term = step.name, step.old, step.new, step.new.current_term
        if step.received is not None and step.received.term > old.current_term:
            return
        change = f"{name} went from {old.role} in term {old.current_term} to {new.role} in term {term}"
        # A leader may resign on a timer, as it does in implementations that check their quorum.
        if old.role == "leader" and new[:2] != old[:2] and (step.received or new.role != "follower"):
            step.fail(rules.KEEP_LEADING, change, "role", "current_term")
        if step.is_elected:
            if not self.has_majority(name, term):
                details = f"{name} became leader with {self.format_votes(name, term)}"
                step.fail(rules.MAJORITY, details + self._void_votes.get((name, term), ""), "role")
            elif old.role != "candidate":
                step.fail(rules.MAJORITY, change, "role")
            if (first := self.leaders.setdefault(term, name)) != name:
                step.fail(rules.ELECTION_SAFETY, f"{first} and {name} both became leader in term {term}", "role")
        elif term != old.current_term or (old.role != "candidate" and new.role == "candidate"):
            self._votes[name, term] = name
            if (new.role, new.voted_for) != ("candidate", name) or term == old.current_term:
                step.fail(rules.CAMPAIGN, f"{change}, with voted_for = {new.voted_for!r}", "current_term", "role")
            elif term != old.current_term + 1:
                step.fail(rules.NEXT_TERM, change, "current_term")
        elif old.voted_for not in (None, new.voted_for):
            details = f"{name} changed voted_for from {old.voted_for!r} to {new.voted_for!r} within term {term}"
            if term in self.leaders and new.voted_for == self.leaders[term]:
                step.fail(rules.KEEP_VOTE, details, "voted_for")
            else:
                step.fail(rules.VOTED_FOR, f"{details}, so it could vote again", "voted_for")
