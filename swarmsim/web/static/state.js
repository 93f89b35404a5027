// What stands beside the lanes: the managers in a ring with their logs, the nodes with their tasks, at one moment.

import { managerStatus, natural } from "./docker.js";
import { clock } from "./model.js";

const SVG = "http://www.w3.org/2000/svg";
const ROLES = { L: "leader", C: "candidate", F: "follower" };
const MAX_TASKS = 12; // that are shown one by one on a node
const MAX_NODES = 20;
const MAX_COLUMNS = 9; // of logs

/** An element with a class and children; texts stay texts. */
export function make(tag, className = "", ...children) {
  const element = document.createElement(tag);
  if (className) element.className = className;
  element.append(...children);
  return element;
}

/** A link that selects an event. */
export function reference(seq, text) {
  const link = make("a", "", text);
  link.href = `#e=${seq}`;
  return link;
}

function draw(tag, attributes, text) {
  const element = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  if (text !== undefined) element.textContent = text;
  return element;
}

/** In words: `leader, term 3`. */
export function roleSaid(node) {
  if (!node.on) return "off";
  return node.role ? `${ROLES[node.role]}, term ${node.term}` : "not a member";
}

// ---- the ring of managers ----

/** What the ring shows, as a text: it is drawn anew only when that changes. */
export function ringKey(model, time) {
  const managers = model.nodes.filter((node) => node.manager && time >= node.since);
  const states = managers.map((node) => [node.on.at(time), node.role.at(time), node.term.at(time)]);
  return JSON.stringify([states, linkFaults(model, time).map((act) => act.seq), model.network.at(time)[1]]);
}

export function ring(model, time, choose) {
  const managers = model.nodes.filter((node) => node.manager && time >= node.since);
  const [width, height] = [300, managers.length < 2 ? 60 : managers.length < 4 ? 170 : 210];
  const middle = managers.length === 3 ? 98 : height / 2;
  const svg = draw("svg", { viewBox: `0 0 ${width} ${height}`, class: "ring", role: "group", "aria-label": "managers" });
  const places = managers.map((_, i) => {
    const angle = (2 * Math.PI * i) / managers.length - Math.PI / 2;
    return managers.length === 1 ? [150, middle] : [150 + 105 * Math.cos(angle), middle + (height > 200 ? 76 : 68) * Math.sin(angle)];
  });
  const states = managers.map((node) => model.node(node, time));
  for (let i = 0; i < managers.length; i++) {
    for (let j = i + 1; j < managers.length; j++) way(svg, model, time, managers, states, places, i, j);
  }
  states.forEach((state, i) => {
    const [x, y] = places[i];
    const known = state.on ? ROLES[state.role] ?? "none" : "off";
    const group = draw("g", { class: `manager ${known}`, tabindex: "0", role: "button" });
    group.setAttribute("aria-label", `${state.name}: ${roleSaid(state)}`);
    group.append(draw("circle", { cx: x, cy: y, r: 23 }));
    group.append(draw("text", { x, y: y - 3, class: "name" }, short(state.name)));
    group.append(draw("text", { x, y: y + 11 }, state.on ? `${state.role || "–"} ${state.term || ""}` : "× off"));
    const chosen = () => choose(state.name);
    group.addEventListener("click", chosen);
    group.addEventListener("keydown", (event) => event.key === "Enter" && chosen());
    svg.append(group);
  });
  return svg;
}

function short(name) {
  return name.length <= 6 ? name : `…${name.slice(-5)}`;
}

/** Raft's link between two managers. It is dashed, with × if a partition blocks it and ~ if another fault degrades it. */
function way(svg, model, time, managers, states, places, i, j) {
  if (!states[i].on || !states[j].on) return;
  const [a, b] = [places[i], places[j]];
  const [one, other] = [managers[i].name, managers[j].name];
  const [forth, back] = [model.blocked(one, other, time), model.blocked(other, one, time)];
  const degraded = linkFaults(model, time).filter((act) => !act.partition).map((act) => from(act, one, other));
  const marks = forth || back
    ? [["×", forth && back ? 0.5 : forth ? 0.33 : 0.67]]
    : degraded.filter((share) => share !== null).map((share) => ["~", share]);
  svg.append(draw("line", { x1: a[0], y1: a[1], x2: b[0], y2: b[1], class: marks.length ? "way cut" : "way" }));
  for (const [mark, share] of marks) {
    const [x, y] = [a[0] + share * (b[0] - a[0]), a[1] + share * (b[1] - a[1]) + 5];
    svg.append(draw("text", { x, y, class: "cross" }, mark));
  }
}

/** Faults of links that are in force. */
export function linkFaults(model, time) {
  return model.acts.filter((act) => act.peers && act.at <= time && (act.until === null || time < act.until));
}

/** Where on the way from `a` to `b` a fault stands: in the middle, or near the one whose messages are lost. */
function from(act, a, b) {
  const forth = act.nodes.includes(a) && act.peers.includes(b);
  if (!forth && !(act.nodes.includes(b) && act.peers.includes(a))) return null;
  if (!/\b(out|in) only\b/.test(act.detail)) return 0.5;
  return forth === act.detail.includes("out only") ? 0.33 : 0.67;
}

// ---- their logs ----

/** A row for each manager, a column for each of the last indexes that any of them has. */
export function logs(model, time) {
  const managers = model.nodes.filter((node) => node.manager && time >= node.since);
  const held = managers.map((node) => model.log(node, time));
  const last = Math.max(0, ...held.flat().map((entry) => entry.last));
  const columns = MAX_COLUMNS - 2 * Math.max(0, String(last).length - 3); // long indexes need wider ones
  const first = Math.max(1, last - columns + 1);
  const table = make("table", "logs");
  const head = make("tr", "", make("th", "", "index"));
  for (let index = first; index <= last; index++) head.append(make("th", "", String(index)));
  table.append(make("thead", "", head));
  const body = make("tbody");
  managers.forEach((node, i) => {
    const row = make("tr", "", make("th", "", node.name));
    for (let index = first; index <= last; index++) row.append(cell(model, time, node, held[i], index));
    body.append(row);
  });
  table.append(body);
  return table;
}

function cell(model, time, node, entries, index) {
  const entry = entries.find((one) => one.first <= index && index <= one.last);
  const wrong = model.marks.some((mark) => mark.server === node.name && mark.index === index && mark.at <= time);
  const flag = wrong ? "✗" : "";
  if (!entry) return make("td", wrong ? "wrong" : "", flag);
  const kind = entry.applied ? "applied" : "written";
  const found = make("td", `${kind}${wrong ? " wrong" : ""}`, `${entry.term || "?"}${entry.applied ? "✓" : ""}${flag}`);
  found.title = `index ${index} of term ${entry.term || "unknown"}, ${entry.applied ? "applied" : "written, not applied"}`;
  return found;
}

// ---- nodes and their tasks ----

/** All tasks that the store wants or that really run, by the node on which they are; "" for those without one. */
export function tasksByNode(model, time) {
  const found = new Map();
  const images = new Map(); // of each service: the images that its tasks have
  for (const task of model.tasks) {
    const held = model.held(task, time);
    const container = task.container.at(time);
    const doing = doingOf(held, container);
    if (!doing) continue;
    const place = container || (held && held.node) || "";
    if (!found.has(place)) found.set(place, []);
    found.get(place).push({ name: held ? held.name : task.id.slice(0, 12), task, held, doing });
    if (!images.has(task.service)) images.set(task.service, new Set());
    images.get(task.service).add(task.image);
  }
  for (const one of [...found.values()].flat()) {
    const others = [...images.get(one.task.service)].filter((image) => image !== one.task.image);
    if (others.length) one.name += ` (${version(one.task.image, others)})`; // while they are replaced
  }
  return found;
}

/** `1.28` of `nginx:1.28`, with the digest's first figures where another has the same tag; without a tag as it is. */
function version(image, others) {
  const [name, digest = ""] = image.split("@");
  const tag = name.split("/").at(-1).split(":")[1];
  if (!tag) return image;
  return others.some((other) => other.split("@")[0] === name) ? `${tag} ${digest.slice(7, 13)}`.trim() : tag;
}

/** As the node lanes count: what runs, what the store only believes, what is on its way. */
function doingOf(held, container) {
  const wanted = held !== null && ["RUNNING", "READY", "COMPLETE"].includes(held.desired);
  if (container) return wanted ? "running" : "stopping";
  if (held === null) return "";
  if (held.state === "RUNNING") return "gone";
  const over = ["COMPLETE", "SHUTDOWN", "FAILED", "REJECTED", "ORPHANED"].includes(held.state);
  if (!wanted || over) return "";
  return held.state === "NEW" || held.state === "PENDING" ? "waiting" : "starting";
}

const DOING = { running: "", stopping: " stopping", gone: " stale", starting: " starting", waiting: " pending" };

export function nodeTable(model, time, choose, chooseTask) {
  const tasks = tasksByNode(model, time);
  const table = make("table", "nodes");
  const heads = ["node", "host", "status in the swarm", "tasks"].map((text) => make("th", "", text));
  table.append(make("thead", "", make("tr", "", ...heads)));
  const body = make("tbody");
  const there = model.nodes.filter((node) => time >= node.since);
  const shown = there.slice(0, MAX_NODES).sort((a, b) => natural(a.name, b.name));
  for (const node of shown) {
    const state = model.node(node, time);
    const name = make("button", "link", node.name);
    name.addEventListener("click", () => choose(node.name));
    const is = make("td", state.on ? "" : "bad", state.on ? "on" : "× off");
    const listed = `${state.state || "not in the swarm"}${state.availability === "ACTIVE" ? "" : `, ${state.availability}`}`;
    const believed = make("td", state.state === "READY" ? "" : "bad", listed);
    body.append(make("tr", "", make("th", "", name), is, believed, chips(tasks.get(node.name) ?? [], chooseTask)));
  }
  if (there.length > shown.length) {
    const rest = make("td", "", `and ${there.length - shown.length} more nodes`);
    rest.colSpan = 4;
    body.append(make("tr", "", rest));
  }
  const homeless = tasks.get("") ?? [];
  if (homeless.length) {
    const none = make("td", "bad", "unassigned");
    none.colSpan = 3;
    body.append(make("tr", "", none, chips(homeless, chooseTask)));
  }
  table.append(body);
  return table;
}

function chips(tasks, choose) {
  const out = make("td", "chips");
  tasks.sort((a, b) => natural(a.name, b.name));
  for (const { name, task, held, doing } of tasks.slice(0, MAX_TASKS)) {
    const chip = make("button", `chip ${doing}`, name + DOING[doing]);
    chip.addEventListener("click", () => choose(task));
    chip.title = held ? `${held.state}, desired state ${held.desired}. ${held.message}` : "no longer in the store";
    out.append(chip, " ");
  }
  if (tasks.length > MAX_TASKS) out.append(`and ${tasks.length - MAX_TASKS} more`);
  return out;
}

// ---- failure detectors ----

/** What Raft, the dispatcher's heartbeats and gossip each believe about the nodes that are off or that one of them doubts. */
export function detectors(model, time) {
  const rows = [];
  for (const node of model.nodes.filter((one) => time >= one.since && one.state.at(time))) {
    const isMember = model.listed.find(({ name }) => name === node.name)?.rows.at(time)[0]?.[6];
    const raft = !isMember ? "–" : model.leader.at(time) ? managerStatus(model, node.name, time) : "no leader";
    const [state, gossip] = [node.state.at(time), model.gossip.get(node.name)?.at(time)];
    const cells = [
      [node.on.at(time) ? "on" : "× off", !node.on.at(time)],
      [raft, raft === "Unreachable"],
      [state, state !== "READY"],
      [gossip || "not suspected", gossip],
    ];
    if (cells.some(([, bad]) => bad)) rows.push([node.name, cells]);
  }
  if (!rows.length) return [make("p", "hint", "Raft, heartbeats and gossip have no doubts about any node.")];
  const heads = ["node", "host", "Raft", "heartbeats", "gossip"].map((text) => make("th", "", text));
  const shown = rows.slice(0, MAX_NODES).sort(([a], [b]) => natural(a, b)).map(([name, cells]) =>
    make("tr", "", make("th", "", name), ...cells.map(([text, bad]) => make("td", bad ? "bad" : "", text))),
  );
  const table = make("table", "", make("thead", "", make("tr", "", ...heads)), make("tbody", "", ...shown));
  return rows.length > shown.length ? [table, make("p", "hint", `and ${rows.length - shown.length} more nodes`)] : [table];
}

// ---- one task's way through the stages, as `swarmsim run --pipeline` prints it ----

const STAGES = ["API", "orchestrator", "allocator", "scheduler", "dispatcher", "agent"];

/** A heading, the stages that the task has reached by `time`, and a table of its steps. */
export function pipelineTable(model, task, time, selected) {
  const steps = model.pipeline(task);
  const reached = new Set(steps.filter((seq) => model.time(seq) <= time).map((seq) => model.stage(seq)));
  const stages = STAGES.map((stage) => make("li", reached.has(stage) ? "reached" : "", stage));
  const heads = ["seconds", "stage", "Raft index", "event"].map((text) => make("th", "", text));
  const rows = steps.map((seq) => {
    const row = make(
      "tr",
      model.time(seq) > time ? "later" : "",
      make("td", "when", clock(model.time(seq))),
      make("td", "", model.stage(seq)),
      make("td", "", String(model.field(seq, "index"))),
      make("td", "", reference(seq, model.predicate(seq))),
    );
    if (seq === selected) row.setAttribute("aria-current", "true");
    return row;
  });
  return [
    make("h3", "", `${model.field(Math.abs(task.changes.at(-1)), "name")} (task ${task.id.slice(0, 12)})`),
    make("ol", "stages", ...stages),
    make("table", "", make("thead", "", make("tr", "", ...heads)), make("tbody", "", ...rows)),
  ];
}
