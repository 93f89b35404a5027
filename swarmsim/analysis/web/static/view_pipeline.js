// @ts-check
// The Pipeline view: shows each task at the stage that handled it last, the steps of one task, and the reasons for the
// scheduler's decision. `stored` is a task's record in the managers' store, and `seq` is an event's number.

import { compareNatural } from "./docker.js";
import { h } from "./dom.js";
import { RECENT_STEP } from "./health.js";
import { bisectRight, formatTime } from "./model.js";
import { failedTasks } from "./state.js";
import { currentServices, renderLimited, scaleButtons, serviceColor, nameInStack, taskChip } from "./view_cluster.js";

/** @typedef {import("./picture.js").Scene} Scene */

const PIPELINE = [
  ["API", "stores the service"],
  ["orchestrator", "creates tasks"],
  ["allocator", "gives addresses"],
  ["scheduler", "picks a node"],
  ["dispatcher", "tells the node"],
  ["agent", "runs containers"],
];
/** Indexes into `PIPELINE`. */
const STAGE_INDEX = { orchestrator: 1, allocator: 2, scheduler: 3, dispatcher: 4, agent: 5 };
const MAX_REASONS = 20;
/** The number of services that fit at the first stage, with and without their buttons. */
const [MAX_SCALABLE_SPECS, MAX_SPECS] = [5, 12];
/** With more tasks than this at a stage, there is no room to show their addresses and nodes. */
const MAX_DETAILED_TASKS = 3;
const FINAL_STATES = /^(COMPLETE|SHUTDOWN|FAILED|REJECTED|ORPHANED|REMOVE)$/;
const FILTER_REASONS = {
  resources: "lacks the resources",
  plugins: "lacks a plugin",
  constraints: "fails the constraints",
  platforms: "has the wrong platform",
  host_port: "has the port in use",
  max_replicas: "has the maximum of replicas",
  volumes: "cannot mount the volume",
};

/** Return the tasks that are desired and have not ended, or have just failed, each with the index of its stage. */
function tasksInStages(model, time) {
  const failed = failedTasks(model, time);
  return model.tasks.flatMap((task) => {
    const stored = model.storedTask(task, time);
    if (failed.has(task)) return [{ task, stored, stage: STAGE_INDEX.agent, state: "failed", isStuck: false }];
    if (!stored || FINAL_STATES.test(stored.state) || /SHUTDOWN|REMOVE/.test(stored.desired)) return [];
    const stage = stageOf(model, task, stored, time);
    let state = stored.state === "RUNNING" ? "gone" : "starting";
    if (task.container.at(time)) state = "running";
    const lacksNode = stage === STAGE_INDEX.scheduler && Boolean(stored.error);
    const isStuck = stored.state === "NEW" ? stage === STAGE_INDEX.allocator : lacksNode;
    return [{ task, stored, stage, state, isStuck }];
  });
}

/** Return a task's events up to `time`. Look up the API and dispatcher events, which a live run does not list. */
function stepsOf(model, task, time) {
  const steps = new Set([...model.pipeline(task), ...(model.eventsOfTask.get(task.id) ?? [])]);
  const created = Math.abs(task.changes[0]);
  const spec = model
    .ofKind("ServiceChanged", task.created)
    .findLast((seq) => seq < created && model.stage(seq) === "API" && model.field(seq, "service") === task.service);
  const all = new Set([...steps, spec, assignmentMessage(model, task)]);
  return [...all].filter((seq) => seq && model.time(seq) <= time).sort((a, b) => a - b);
}

/** Return the dispatcher's first message to the task's node after the assignment, or 0 if there is none. */
function assignmentMessage(model, task) {
  const assigned = task.changes.find((seq) => seq > 0 && model.field(seq, "now") === "ASSIGNED");
  if (!assigned) return 0;
  const messages = model.byKind.get("AssignmentsSent") ?? [];
  for (let i = bisectRight(messages, assigned); i < messages.length; i++) {
    if (model.host(messages[i]) === model.host(assigned)) return messages[i];
  }
  return 0;
}

/** Return the index of the stage that handled a task last. A stuck task is at the stage that cannot handle it. */
function stageOf(model, task, { state, error }, time) {
  const last = model.lastSeq(time);
  const has = (kind) => model.eventsOfTask.get(task.id)?.some((seq) => seq <= last && model.kindOf(seq) === kind);
  if (state === "NEW") return has("TaskNotAllocated") ? STAGE_INDEX.allocator : STAGE_INDEX.orchestrator;
  if (state === "PENDING") return error ? STAGE_INDEX.scheduler : STAGE_INDEX.allocator;
  if (state !== "ASSIGNED" || has("TaskAccepted")) return STAGE_INDEX.agent;
  const sentSeq = assignmentMessage(model, task);
  return sentSeq && sentSeq <= last ? STAGE_INDEX.dispatcher : STAGE_INDEX.scheduler;
}

/** Return the selected task. Otherwise prefer the least advanced starting task, then a stuck one, then the newest. */
function followedTask({ model, selected, time }, tasks) {
  const chosen = selected?.kind === "task" && model.tasksById.get(selected.id);
  if (chosen && chosen.created <= time) return chosen;
  const newest = tasks.reduce((latest, { task }) => Math.max(latest, task.created), 0);
  return (leastAdvanced(tasks) ?? tasks.find(({ task }) => task.created === newest))?.task;
}

function leastAdvanced(tasks) {
  const starting = tasks.filter(({ state }) => state === "starting");
  return starting.sort((a, b) => Number(a.isStuck) - Number(b.isStuck) || a.stage - b.stage)[0];
}

/** @param {Scene} scene */
function stepCard(scene, steps, stage, name) {
  const { model } = scene;
  const stageSteps = steps.filter((seq) => model.stage(seq) === stage);
  const writes = stageSteps.filter((seq) => model.field(seq, "index") !== "");
  // Later steps of the orchestrator and the dispatcher are only follow-ups, so show the first step of each.
  const preferred = { orchestrator: writes[0], dispatcher: stageSteps[0], agent: stageSteps.at(-1) };
  const seq = preferred[stage] ?? writes.at(-1) ?? stageSteps.at(-1);
  if (!seq) return h("div.step.later", null, `${name} has not been here yet`);
  const report =
    stage === "agent" && steps.findLast((step) => model.stage(step) === "dispatcher" && model.field(step, "index"));
  const index = model.field(report || seq, "index");
  const server = model.leader.at(scene.time) || model.leader.at(model.time(seq));
  const title = report ? "The entry that stores the agent's latest report" : "";
  return h(
    "div.step",
    null,
    h("span.when", null, formatTime(model.time(seq), " s")),
    h("a", { href: `#e=${seq}`, title: model.describe(seq) }, model.predicate(seq).replace("replicated, ", "")),
    index
      ? h("button.raft-entry", { title, onclick: () => scene.showEntry(server, index) }, `Raft entry ${index}`)
      : h("span.hint", null, "no Raft entry"),
  );
}

function whyUnavailable({ state, availability }) {
  return { DRAIN: "is drained", PAUSE: "is paused" }[availability] ?? `is listed as ${state}`;
}

/** For each node, explain why the scheduler's latest decision about the task did or did not choose it. */
export function schedulerReasons(model, steps) {
  const seq = steps.findLast((step) => /^Task(Not)?Placed$/.test(model.kindOf(step)));
  if (!seq) return [];
  const time = model.time(seq);
  const { task: id, node: chosen, why: reason, tied, refusals } = model.fields(seq);
  const refused = JSON.parse(refusals || "[]"); // each item is [filter, number of nodes, some of their names]
  const hasUnnamedNodes = refused.some(([, count, names]) => count > names.length);
  const { service } = model.tasksById.get(id);
  const isPlacedBefore = (task) =>
    (model.eventsOfTask.get(task.id) ?? []).some((step) => step < seq && model.kindOf(step) === "TaskPlaced");
  const active = model.tasks
    .filter(isPlacedBefore)
    .map((task) => ({ service: task.service, ...model.storedTask(task, time) }))
    .filter(({ desired }) => /^(READY|RUNNING|COMPLETE)$/.test(desired));
  const nodes = model.nodes.filter((node) => node.state.at(time)).sort((a, b) => compareNatural(a.name, b.name));
  const byNode = new Map(nodes.map(({ name }) => [name, []]));
  for (const task of active) byNode.get(task.node)?.push(task);
  if (nodes.length > MAX_REASONS) nodes.sort((a, b) => Number(b.name === chosen) - Number(a.name === chosen));
  return nodes.map((node) => {
    const { name } = node;
    const nodeTasks = byNode.get(name);
    const load = `had ${nodeTasks.filter((task) => task.service === service).length} of ${service}, ${nodeTasks.length} in all`;
    const filter = refused.find(([, , names]) => names.includes(name))?.[0];
    if (name === chosen)
      return { name, verdict: "chosen", text: load, why: tied > 1 ? `${reason} (${tied} nodes tied)` : reason };
    if (filter === "ready") return { name, verdict: "refused", text: whyUnavailable(model.node(node, time)) };
    if (filter) return { name, verdict: "refused", text: FILTER_REASONS[filter] ?? filter };
    if (reason === "bound to this node") return { name, verdict: "refused", text: "is not the task's node" };
    return { name, verdict: "passed", text: hasUnnamedNodes ? `${load}; may be filtered out` : load };
  });
}

/** @param {Scene} scene */
function pipelineBoard(scene) {
  const { model, time } = scene;
  const tasks = tasksInStages(model, time);
  const followed = followedTask(scene, tasks);
  const steps = followed ? stepsOf(model, followed, time) : [];
  const services = currentServices(scene);
  const isCompact = services.length > MAX_SCALABLE_SPECS;
  const specs = renderLimited(services, MAX_SPECS, ({ service, name, state, desired }) =>
    h(
      `div.spec.${state}`,
      { key: name, class: isCompact && "compact", style: serviceColor(model, name) },
      h(
        "button.title",
        scene.pick({ kind: "service", name }, `service ${name} × ${desired}`),
        nameInStack(scene, name),
        ` × ${desired}`,
      ),
      !isCompact && scaleButtons(scene, service),
    ),
  );
  // Six rows of chips fit above the steps. A chip is about as wide as its name, and wider with a version.
  const widthOf = ({ task, stored }) =>
    0.58 * stored.name.length + (model.versions(task.service, time).length > 1 ? 3.2 : 1.5);
  const chipWidth = tasks.reduce((widest, entry) => Math.max(widest, widthOf(entry)), 4);
  const maxChips = 6 * Math.max(1, Math.floor((scene.narrow ? scene.width - 12 : scene.width / 6 - 1.2) / chipWidth));
  const followedThenNotRunning = (a, b) =>
    Number(b.task === followed) - Number(a.task === followed) ||
    Number(a.state === "running") - Number(b.state === "running");
  const name = followed && model.field(Math.abs(followed.changes.at(-1)), "name");
  const column = (/** @type {string[]} */ [stage, description], i) => {
    const stageTasks = tasks.filter((entry) => entry.stage === i).sort(followedThenNotRunning);
    const chips = renderLimited(stageTasks, maxChips, ({ task, stored, state, isStuck }) => {
      const classes = `${state}${isStuck ? ".stuck" : ""}${task === followed ? ".followed" : ""}`;
      const note = [stored.state, stored.node, stored.error].filter(Boolean).join(", ");
      const [address] = scene.recording.value(task.id, "addresses", time) ?? [];
      const details =
        stageTasks.length > MAX_DETAILED_TASKS ? [] : [address, stored.node && `on ${stored.node}`].filter(Boolean);
      return taskChip(scene, task, stored.name, classes, note, details);
    });
    return h(
      "section.stage",
      { key: stage, class: stageTasks.some(({ state }) => state === "starting") ? "busy" : "" },
      h(
        "header",
        null,
        h("h3", null, stage === "agent" ? "Node's agent" : `${i + 1}\u00a0${stage}`),
        h("p", null, description),
      ),
      h("div.chips", null, stage === "API" ? specs : chips),
      followed && stepCard(scene, steps, stage, name),
    );
  };
  const reasons = schedulerReasons(model, steps);
  const chosen = reasons.find(({ verdict }) => verdict === "chosen");
  const heading = () => {
    if (!followed) return "There are no tasks yet.";
    if (chosen) return `Why ${name} went to ${chosen.name}: ${chosen.why}`;
    return reasons.length ? `Why no node can take ${name}` : `${name} has not reached the scheduler yet.`;
  };
  const marks = { chosen: "✓", refused: "✗", passed: "·" };
  const reasonItem = ({ name: node, verdict, text }) =>
    h(`li.${verdict}`, { key: node }, h("b", null, `${marks[verdict]} ${node}`), ` ${text}`);
  return h(
    "div.pipeline-view",
    { key: "pipeline" },
    h("div.stages-row", null, PIPELINE.map(column)),
    h(
      "div.reasons",
      { class: reasons.length > 6 ? "dense" : "" },
      h("h3", null, heading()),
      h("ul", null, renderLimited(reasons, MAX_REASONS, reasonItem)),
    ),
  );
}

/** @type {import("./picture.js").View} */
export const pipelineView = {
  title: "Pipeline",
  lanes: ["service", "node"],
  notable:
    /^(ServiceChanged|TaskChanged|TaskNot|TaskAccepted|AssignmentsSent|ImagePulled|ContainerStarted|RequestRefused)/,
  terms: [
    [
      "Stage",
      "A component on the leader. Stages never call each other: each writes to the store, and the next one reacts.",
    ],
    [
      "Raft entry",
      "Each write to the store is one entry in the Raft log. The next stage sees it only after a majority of managers has stored it.",
    ],
    [
      "Task state",
      "A task is NEW, then PENDING once it has addresses, ASSIGNED once it has a node, and RUNNING once its agent says so.",
    ],
    [
      "Spread",
      "The scheduler filters out unsuitable nodes, then prefers the node with the fewest tasks of the service, then the fewest in all.",
    ],
  ],

  draw: (scene) => scene.memo("board", () => pipelineBoard(scene), Math.floor(scene.time / RECENT_STEP)),

  /** Return the stage to pause at for an event, or "". The stages take only milliseconds, too fast to watch. */
  stageToPauseAt(model, seq) {
    const kind = model.kindOf(seq);
    if (kind === "TaskChanged") return /^(NEW|PENDING|ASSIGNED)$/.test(model.field(seq, "now")) ? model.stage(seq) : "";
    return /^(ServiceChanged|AssignmentsSent|TaskAccepted)$/.test(kind) ? model.stage(seq) : "";
  },

  explain({ model, time }) {
    if (!model.leader.at(time))
      return "All stages except the agent run on the leader. There is none now, so the pipeline stands still.";
    const first = leastAdvanced(tasksInStages(model, time));
    if (!first) return "No task is on its way. Click a task to see the steps that it took.";
    const { name, node, desired, error } = first.stored;
    if (first.isStuck) return `${name} cannot go on: ${error || "the allocator has no address for it"}.`;
    return [
      `The orchestrator has created ${name}. It is NEW: it has no address and no node yet.`,
      `The allocator has given ${name} the addresses that it needs. It is PENDING, and waits for the scheduler.`,
      `The scheduler has assigned ${name} to ${node}. So far, only the managers know.`,
      `The dispatcher has sent ${name} to the agent on ${node}.`,
      desired === "READY"
        ? `The agent on ${node} prepares ${name}, and waits until the orchestrator lets it start.`
        : `The agent on ${node} pulls the image if needed, and starts the container of ${name}.`,
    ][first.stage - 1];
  },
};
