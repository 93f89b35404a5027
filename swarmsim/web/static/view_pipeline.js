// @ts-check
// The Pipeline view: each task at the stage that handled it last, one task's steps, and the scheduler's reasons.

import { natural } from "./docker.js";
import { h } from "./dom.js";
import { after, clock } from "./model.js";
import { currentServices, limited, scaleButtons, serviceClass, taskChip } from "./view_cluster.js";

/** @typedef {import("./picture.js").Scene} Scene */

const PIPELINE = [
  ["API", "stores the service"],
  ["orchestrator", "creates tasks"],
  ["allocator", "gives addresses"],
  ["scheduler", "picks a node"],
  ["dispatcher", "tells the node"],
  ["agent", "runs containers"],
];
const MAX_REASONS = 20;
/** With more tasks at a stage, there is no room for their addresses and nodes. */
const MAX_DETAILED = 3;
const ENDED = /^(COMPLETE|SHUTDOWN|FAILED|REJECTED|ORPHANED|REMOVE)$/;
const FILTER_REASONS = {
  resources: "lacks the resources",
  plugins: "lacks a plugin",
  constraints: "fails the constraints",
  platforms: "has the wrong platform",
  host_port: "has the port in use",
  max_replicas: "has the maximum of replicas",
  volumes: "cannot mount the volume",
};

/** The tasks that are wanted and not over, each with the index of its stage. */
function tasksInStages(model, time) {
  return model.tasks.flatMap((task) => {
    const held = model.held(task, time);
    if (!held || ENDED.test(held.state) || /SHUTDOWN|REMOVE/.test(held.desired)) return [];
    const runs = Boolean(task.container.at(time));
    const stage = stageOf(model, task, held, time);
    const state = runs ? "running" : held.state === "RUNNING" ? "gone" : "starting";
    return [
      { task, held, stage, state, isStuck: held.state === "NEW" ? stage === 2 : stage === 3 && Boolean(held.error) },
    ];
  });
}

/** The events of a task up to that time. While a run is live, the first and the dispatcher's are looked up here. */
function stepsOf(model, task, time) {
  const steps = new Set([...model.pipeline(task), ...(model.eventsOfTask.get(task.id) ?? [])]);
  const created = Math.abs(task.changes[0]);
  const spec = model
    .ofKind("ServiceChanged", task.created)
    .findLast((seq) => seq < created && model.stage(seq) === "API" && model.field(seq, "service") === task.service);
  const all = new Set([...steps, spec, assignmentMessage(model, task)]);
  return [...all].filter((seq) => seq && model.time(seq) <= time).sort((a, b) => a - b);
}

/** The dispatcher's first message to the task's node after it was assigned; 0 if there is none. */
function assignmentMessage(model, task) {
  const assigned = task.changes.find((seq) => seq > 0 && model.field(seq, "now") === "ASSIGNED");
  const messages = model.byKind.get("AssignmentsSent") ?? [];
  for (let i = assigned ? after(messages, assigned) : messages.length; i < messages.length; i++) {
    if (model.host(messages[i]) === model.host(assigned)) return messages[i];
  }
  return 0;
}

/** The index of the stage that has handled a task last. One that cannot go on is at the stage that refuses it. */
function stageOf(model, task, { state, error }, time) {
  const last = model.last(time);
  const has = (kind) => model.eventsOfTask.get(task.id)?.some((seq) => seq <= last && model.kindOf(seq) === kind);
  if (state === "NEW") return has("TaskNotAllocated") ? 2 : 1;
  if (state === "PENDING") return error ? 3 : 2;
  if (state !== "ASSIGNED" || has("TaskAccepted")) return 5;
  return (assignmentMessage(model, task) || Infinity) <= last ? 4 : 3;
}

/** The selected task. Otherwise the one that is least advanced, or else one that is stuck, or else the newest. */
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
  const own = steps.filter((seq) => model.stage(seq) === stage);
  const writes = own.filter((seq) => model.field(seq, "index") !== "");
  // Later writes of the orchestrator and the dispatcher only follow up on the task's first pass.
  const seq = { orchestrator: writes[0], dispatcher: own[0], agent: own.at(-1) }[stage] ?? writes.at(-1) ?? own.at(-1);
  if (!seq) return h("div.step.later", null, `${name} has not been here yet`);
  const report =
    stage === "agent" && steps.findLast((one) => model.stage(one) === "dispatcher" && model.field(one, "index"));
  const index = model.field(report || seq, "index");
  const server = model.leader.at(scene.time) || model.leader.at(model.time(seq));
  return h(
    "div.step",
    null,
    h("span.when", null, `${clock(model.time(seq))} s`),
    h("a", { href: `#e=${seq}`, title: model.said(seq) }, model.predicate(seq).replace("replicated, ", "")),
    index
      ? h(
          "button.raft-entry",
          {
            title: report ? "The entry that stores the agent's latest report" : "",
            onclick: () => scene.showEntry(server, index),
          },
          `Raft entry ${index}`,
        )
      : h("span.hint", null, "no Raft entry"),
  );
}

function whyUnavailable({ state, availability }) {
  return { DRAIN: "is drained", PAUSE: "is paused" }[availability] ?? `is listed as ${state}`;
}

/** For each node, why the scheduler chose it or did not, at the task's latest decision. */
export function schedulerReasons(model, steps) {
  const seq = steps.findLast((one) => /^Task(Not)?Placed$/.test(model.kindOf(one)));
  if (!seq) return [];
  const time = model.time(seq);
  const { task: id, node: chosen, why, tied, refusals } = model.fields(seq);
  const refused = JSON.parse(refusals || "[]");
  const unnamed = refused.some(([, count, names]) => count > names.length);
  const { service } = model.tasksById.get(id);
  const isPlacedBefore = (task) =>
    (model.eventsOfTask.get(task.id) ?? []).some((one) => one < seq && model.kindOf(one) === "TaskPlaced");
  const active = model.tasks
    .filter(isPlacedBefore)
    .map((task) => ({ service: task.service, ...model.held(task, time) }))
    .filter(({ desired }) => /^(READY|RUNNING|COMPLETE)$/.test(desired));
  const nodes = model.nodes.filter((node) => node.state.at(time)).sort((a, b) => natural(a.name, b.name));
  const byNode = new Map(nodes.map(({ name }) => [name, []]));
  for (const task of active) byNode.get(task.node)?.push(task);
  if (nodes.length > MAX_REASONS) nodes.sort((a, b) => Number(b.name === chosen) - Number(a.name === chosen));
  return nodes.map((node) => {
    const { name } = node;
    const here = byNode.get(name);
    const load = `had ${here.filter((task) => task.service === service).length} of ${service}, ${here.length} in all`;
    const filter = refused.find(([, , names]) => names.includes(name))?.[0];
    if (name === chosen)
      return { name, verdict: "chosen", text: load, why: tied > 1 ? `${why} (${tied} nodes tied)` : why };
    if (filter === "ready") return { name, verdict: "refused", text: whyUnavailable(model.node(node, time)) };
    if (filter) return { name, verdict: "refused", text: FILTER_REASONS[filter] ?? filter };
    if (why === "bound to this node") return { name, verdict: "refused", text: "is not the task's node" };
    return { name, verdict: "passed", text: unnamed ? `${load}; may be filtered out` : load };
  });
}

/** @param {Scene} scene */
function pipelineBoard(scene) {
  const { model, time } = scene;
  const tasks = tasksInStages(model, time);
  const followed = followedTask(scene, tasks);
  const steps = followed ? stepsOf(model, followed, time) : [];
  const specs = limited(currentServices(scene), 5, (service) =>
    h(
      `div.spec.${serviceClass(model, service.name)}`,
      { key: service.name },
      h(
        "button.title",
        scene.pick({ kind: "service", name: service.name }, `service ${service.name}`),
        `${service.name} × ${service.wanted.at(time)}`,
      ),
      scaleButtons(scene, service),
    ),
  );
  // Six rows of chips fit above the steps. A chip is about as wide as its name, and wider with a version.
  const chipWidth = tasks.reduce(
    (widest, { task, held }) =>
      Math.max(widest, 0.58 * held.name.length + (model.versions(task.service, time).length > 1 ? 3.2 : 1.5)),
    4,
  );
  const most = 6 * Math.max(1, Math.floor((scene.narrow ? scene.width - 12 : scene.width / 6 - 1.2) / chipWidth));
  const column = (_, i) => {
    const [stage, does] = PIPELINE[i];
    const here = tasks
      .filter((one) => one.stage === i)
      .sort(
        (a, b) =>
          Number(b.task === followed) - Number(a.task === followed) ||
          Number(a.state === "running") - Number(b.state === "running"),
      );
    const chips = limited(here, most, ({ task, held, state, isStuck }) => {
      const classes = `${state}${isStuck ? ".stuck" : ""}${task === followed ? ".followed" : ""}`;
      const note = [held.state, held.node, held.error].filter(Boolean).join(", ");
      const [address] = scene.recording.value(task.id, "addresses", time) ?? [];
      const details = here.length > MAX_DETAILED ? [] : [address, held.node && `on ${held.node}`].filter(Boolean);
      return taskChip(scene, task, held.name, classes, note, details);
    });
    return h(
      "section.stage",
      { key: stage, class: here.some(({ state }) => state === "starting") ? "busy" : "" },
      h(
        "header",
        null,
        h("h3", null, stage === "agent" ? "Node's agent" : `${i + 1}\u00a0${stage}`),
        h("p", null, does),
      ),
      h("div.chips", null, i ? chips : specs),
      followed && stepCard(scene, steps, stage, name),
    );
  };
  const reasons = schedulerReasons(model, steps);
  const chosen = reasons.find(({ verdict }) => verdict === "chosen");
  const name = followed && model.field(Math.abs(followed.changes.at(-1)), "name");
  const marks = { chosen: "✓", refused: "✗", passed: "·" };
  return h(
    "div.pipeline-view",
    { key: "pipeline" },
    h("div.stages-row", null, PIPELINE.map(column)),
    h(
      "div.reasons",
      { class: reasons.length > 6 ? "dense" : "" },
      h(
        "h3",
        null,
        !followed
          ? "There are no tasks yet."
          : chosen
            ? `Why ${name} went to ${chosen.name}: ${chosen.why}`
            : reasons.length
              ? `Why no node can take ${name}`
              : `${name} has not reached the scheduler yet.`,
      ),
      h(
        "ul",
        null,
        limited(reasons, MAX_REASONS, (one) =>
          h(`li.${one.verdict}`, { key: one.name }, h("b", null, `${marks[one.verdict]} ${one.name}`), ` ${one.text}`),
        ),
      ),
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

  draw: (scene) => scene.still("board", () => pipelineBoard(scene)),

  /** The stages take milliseconds, so playing waits briefly at the first event of each of these kinds. */
  waitsAt(model, seq) {
    const kind = model.kindOf(seq);
    if (kind === "TaskChanged") return /^(NEW|PENDING|ASSIGNED)$/.test(model.field(seq, "now")) ? model.stage(seq) : "";
    return /^(ServiceChanged|AssignmentsSent|TaskAccepted)$/.test(kind) ? model.stage(seq) : "";
  },

  explain({ model, time }) {
    if (!model.leader.at(time))
      return "All stages except the agent run on the leader. There is none now, so the pipeline stands still.";
    const first = leastAdvanced(tasksInStages(model, time));
    if (!first) return "No task is on its way. Click a task to see the steps that it took.";
    const { name, node, desired, error } = first.held;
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
