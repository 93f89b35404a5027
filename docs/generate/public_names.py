"""Declares the public names. docs/reference/python.md is generated from them.

The events in `swarmsim.trace.events` are public too.
"""

#: The public names of each module, separated by spaces.
NAMES = {
    "swarmsim": "run load story Scenario Result Cluster Simulation sweep run_grid shrink Measure Span SwarmsimError "
    "ScenarioError __version__ crash_points plots",
    "swarmsim.components": "Placement RestartSupervisor Orchestrator Updater Dispatcher Invariant Swarm ApiError "
    "RawNode BinPack Rebalancer Change Node NodeInfo NodeState Outbox Service Task TaskState Availability NodeRole "
    "UpdateState Replicated Transaction Autoscaler ComponentApi ServiceSpec",
    "swarmsim.lab.raft": "RaftServer Command Entry RequestVote RequestVoteReply AppendEntries AppendEntriesReply "
    "InstallSnapshot Message",
    "swarmsim.lab.reconciler": "ServiceReconciler Service Task",
    "swarmsim.tools.scripts.testing": "ServedSwarm",
    "swarmsim.analysis.checks": "verdicts_of",
    "swarmsim.analysis.plots": "Heading gossip lanes logs messages replicas run_figure stages topology",
    "swarmsim.analysis.plots.style": "Picture styled BLACK BLUE GREEN INK ORANGE PALE PURPLE SKY SOFT VERMILLION",
    "swarmsim.analysis.report.page": "story",
    "swarmsim.analysis.web.html": "live_page Extension",
    "swarmsim.api.states": "IssuanceState NodeRole NodeState TaskState",
    "swarmsim.errors": "SwarmsimError ScenarioError",
    "swarmsim.machine": "Address Machine RecordingOutbox Update",
    "swarmsim.swarm.ablation": "RULES REPLACEABLE NOT_SHOWN",
    "swarmsim.swarm.raft.ablation": "RULES",
    "swarmsim.swarm.store.actions": "CREATE",
    "swarmsim.tools.experiments": "EXPERIMENTS failover figure_16 partial_connectivity refloated split_votes wan",
    "swarmsim.tools.experiments.failover": "RECORDED",
    "swarmsim.tools.experiments.figure_16": "PUBLISHED TIED has_leader",
    "swarmsim.tools.experiments.partial_connectivity": "TOPOLOGIES VARIANTS STABLE RECOVERS LIVELOCK DEADLOCK "
    "NO_LEADER links_left template",
    "swarmsim.tools.experiments.published_quantiles": "QUANTILES",
    "swarmsim.tools.experiments.refloated": "PUBLISHED VARIANTS name",
    "swarmsim.tools.experiments.split_votes": "CELLS split_chance split_share",
    "swarmsim.tools.experiments.wan": "PUBLISHED",
    "swarmsim.tools.play.server": "routes",
    "swarmsim.tools.play.session": "Session RAFT",
    "swarmsim.tools.play.viewer": "Viewer",
    "swarmsim.tools.suite.crash_point_report": "CrashPoints PointGroup",
    "swarmsim.tools.sweep.distributions": "deviation_of_share quantile",
    "swarmsim.trace.recorder": "Recorded Trace",
}

#: The public attributes and methods of those classes.
MEMBERS = {
    "Scenario": "but then using switch data file name managers workers behind",
    "Result": "state passed verdicts outcome violations judgement failures unused digest again trace scenario seed "
    "ended_at cluster find_causes html plot graph to_dataframe",
    "Cluster": "do create availability heal start run_for step run_until now now_seconds process sleep env running "
    "containers leader managers workers names nodes store token_for trace node_ls service_ls service_ps raft_ls "
    "term log why result verdicts html plot export save simulation hosts",
    "Simulation": "advance advance_to wait now next_turn act active end heal result export stopped trace env cluster",
    "CrashPoints": "state passed total tried not_judged groups",
    "PointGroup": "state points scenario",
    "Trace": "events of chain lines digest",
    "ServedSwarm": "docker_host environ run inject heal pause resume step run_for set_speed now running containers "
    "now_seconds result settle save close start_controller",
    "Placement": "choose",
    "NodeInfo": "memory_bytes nano_cpus active active_by_service tasks node",
    "RestartSupervisor": "delay_of refusal",
    "Orchestrator": "begin handle move api load",
    "ComponentApi": "create remove scale update rollback set_availability set_labels",
    "ServiceSpec": "with_container",
    "Updater": "order delay_after",
    "Dispatcher": "grace",
    "Invariant": "check on_event at_end situations",
    "Swarm": "now now_seconds leader store nodes services tasks containers reach",
    "RaftServer": "me peers random role current_term voted_for log commit_index on_start on_timer on_message "
    "on_request now send set_timer cancel_timer save applied reply",
    "ServiceReconciler": "reconcile create_task stop_task",
}

#: Descriptions of constants and attributes, and texts that take the place of a docstring in the reference. A key starts
#: with the name of a class, or with the last parts of a module's name.
DESCRIPTIONS = {
    "CrashPoints.total": "The number of points that the run has.",
    "CrashPoints.not_judged": "The texts of the expectations that the interrupted runs leave out.",
    "PointGroup.state": "FAIL or UNKNOWN, or PASS for a difference that fails only a strict run.",
    "PointGroup.points": "The time of each commit in microseconds, with its interruptions: `crash`, `freeze` or both.",
    "swarmsim.__version__": "The version of swarmsim.",
    "Scenario.data": "The scenario's keys, as plain data.",
    "Scenario.file": "The file that its paths are relative to.",
    "Scenario.name": "Its name in reports.",
    "Scenario.managers": "The names of the managers.",
    "Scenario.workers": "The names of the workers.",
    "Scenario.behind": "The number of entries that each lagging manager's log lacks at the start.",
    "Result.trace": "The run's `Trace`.",
    "Result.scenario": "The `Scenario` that was run.",
    "Result.seed": "The seed of the run.",
    "Result.ended_at": "The time at which the run ended, in microseconds.",
    "Result.cluster": "The simulated cluster. Its `store()` has the nodes, services and tasks.",
    "Cluster.simulation": "The underlying `Simulation`.",
    "Simulation.stopped": "The reason why the simulation cannot continue, if there is one.",
    "Simulation.trace": "The `Trace` so far.",
    "Simulation.env": "The SimPy environment.",
    "Simulation.cluster": "The simulated cluster.",
    "Trace.events": "The list of records, each with `seq`, `at`, `cause` and `event`.",
    "ServedSwarm.run": "Run a deploy script, let the swarm settle, and judge the script as `swarmsim run -- COMMAND` "
    "does. The value has `passed`, `returncode`, `output` and `result`.",
    "ServedSwarm.resume": "Let the clock run again after `pause`.",
    "ServedSwarm.set_speed": "Set the number of simulated seconds per real second.",
    "components.RestartSupervisor": "Decides whether and when a task that has ended is replaced.",
    "components.Updater": "One rolling update, with a new instance for each. `self.service` is the service, and "
    "`self.config` is its `update_config` or `rollback_config`.",
    "components.RawNode": "One Raft server. Each rule is a method that you can override, such as `may_vote_for`, "
    "`draw_election_timeout` or `may_commit` (docs/rules.md).",
    "components.Outbox": "The type of `out`, through which a component requests effects such as `update` and `sleep`.",
    "components.ApiError": "The error with which the store or a manager refuses a request.",
    "components.Dispatcher": "The leader's side of the agents' sessions, which marks silent nodes DOWN.",
    "components.NodeInfo": "A node as the scheduler sees it, including assignments that are not committed yet.",
    "components.Service": "A service in the store, with its `spec`.",
    "components.Replicated": "The mode of a service that has a fixed number of replicas.",
    "components.NodeRole": "Whether a node is a worker or a manager.",
    "Placement.choose": "Return one of `nodes`, or None to leave the task pending. They have passed all filters, such "
    "as constraints and resources. Their order changes with the seed, and each leader has its own instance of your "
    "class.",
    "NodeInfo.memory_bytes": "The node's unreserved memory.",
    "NodeInfo.nano_cpus": "Its unreserved CPUs, in billionths.",
    "NodeInfo.active": "Its number of tasks.",
    "NodeInfo.active_by_service": "Its number of tasks, by service ID.",
    "NodeInfo.tasks": "Its tasks, by ID.",
    "NodeInfo.node": "The `Node` in the store, with `hostname`, `spec.labels` and `description`.",
    "Invariant.situations": "The cases that test the rule. `explore` lists those that no run recorded with `reach`.",
    "Swarm.now": "The time in microseconds.",
    "Swarm.leader": "The leader's name, or None.",
    "Swarm.store": "The leader's store or, without a leader, that of the most up-to-date manager.",
    "raft.Message": "Any of the four message classes.",
    "RaftServer.me": "This server's name.",
    "RaftServer.peers": "The names of the other servers.",
    "RaftServer.random": "The source of random numbers, which follows the seed.",
    "RaftServer.role": "Set this to `follower`, `candidate` or `leader`.",
    "RaftServer.current_term": "Set this to the latest term that the server has seen.",
    "RaftServer.voted_for": "Set this to the server that got its vote in this term, or None.",
    "RaftServer.log": "Keep the list of `Entry` objects here.",
    "RaftServer.commit_index": "Set this to the highest index that is known to be committed.",
    "swarm.ablation.RULES": "Every rule that can be disabled, by name.",
    "swarm.ablation.REPLACEABLE": "All the classes that a component can subclass to replace them.",
    "swarm.ablation.NOT_SHOWN": "The rules that can be disabled without a visible failure, and the reason for each.",
    "raft.ablation.RULES": "The rules of Raft that can be disabled, by name.",
    "actions.CREATE": "The kind of `Change` that creates an object.",
    "experiments.EXPERIMENTS": "All experiments, by name.",
    "failover.RECORDED": "A real cluster's failover times, in seconds.",
    "figure_16.PUBLISHED": "The paper's quantiles in milliseconds, by the range of election timeouts.",
    "partial_connectivity.TOPOLOGIES": "The name of each topology's scenario.",
    "partial_connectivity.VARIANTS": "The settings and disabled rules of each variant of Raft.",
    "published_quantiles.QUANTILES": "The quantiles that summarize published data.",
    "refloated.PUBLISHED": "The published quantiles in milliseconds, by variant and range of timeouts.",
    "refloated.VARIANTS": "The settings of each kind of candidate.",
    "refloated.name": "Return the label of a variant with a range of timeouts.",
    "split_votes.CELLS": "The configurations that are compared with the formula.",
    "wan.PUBLISHED": "The published curves.",
    "session.RAFT": "The scenario keys of a Raft-only cluster with five servers.",
}
