// @ts-check
// The Cluster view: shows each service's desired and actual replicas, and each node's tasks, grouped by network
// partition. A "chip" is the small button that stands for a task, and "pips" are the segments of a meter.

import { compareNatural } from "./docker.js";
import { h } from "./dom.js";
import { RECENT_STEP, describeHealth, isUnplaced, servicesByHealth } from "./health.js";
import { tasksByNode } from "./state.js";

/** @typedef {import("./picture.js").Scene} Scene */

const [MAX_CARDS, MAX_CHIPS, MAX_PIPS, MAX_SERVICES] = [48, 18, 24, 60];
/** With more services than these, their cards shrink to two lines, and then to one. */
const [MAX_FULL_CARDS, MAX_TWO_LINE_CARDS] = [3, 16];
const GOLDEN_RATIO = 0.618;
/** In microseconds: how long a heartbeat stays highlighted, and the interval between redraws of the countdowns. */
const [HEARTBEAT_HIGHLIGHT_TIME, COUNTDOWN_STEP] = [1_200_000, 250_000];
const CHIP_STATES = {
  running: "running",
  starting: "starting",
  failed: "failed",
  waiting: "waiting for a node",
  stopping: "still running, but no longer wanted",
  gone: "dead, but the managers believe it runs",
};
const UPDATE_STATES = {
  UPDATING: "updating",
  PAUSED: "update paused",
  COMPLETED: "update completed",
  ROLLBACK_STARTED: "rolling back",
  ROLLBACK_PAUSED: "rollback paused",
  ROLLBACK_COMPLETED: "rolled back",
};

/**
 * Return the style that gives a service its own color. Steps of the golden ratio keep the hues far apart, for any
 * number of services. The hues begin with blue and leave out red, which means a failure.
 */
export function serviceColor(model, name) {
  const index = model.services.findIndex((service) => service.name === name);
  const hue = Math.round(65 + 290 * ((0.6 + index * GOLDEN_RATIO) % 1));
  const lightness = [0.8, 0.88, 0.72][index % 3];
  return { "--hue": `oklch(${lightness} 0.12 ${hue})`, "--deep": `oklch(0.42 0.09 ${hue})` };
}

/** Draw the name of a service or task. If there are many services, hide the name of the stack that they all share. */
export function nameInStack(scene, name) {
  const prefix = scene.memo("prefix", () => {
    const names = scene.model.services.map((service) => service.name);
    const stack = names.length > MAX_FULL_CARDS && /^[^_]+_(?=.)/.exec(names[0])?.[0];
    return stack && names.every((other) => other.startsWith(stack)) ? stack : "";
  });
  return prefix && name.startsWith(prefix) ? [h("span.stack", null, prefix), name.slice(prefix.length)] : name;
}

/**
 * Draw a task as a button in the color of its service. Even-numbered versions are dark.
 * @param {Scene} scene
 */
export function taskChip(scene, task, name, state, note = "", details = /** @type {string[]} */ ([])) {
  const { model, time } = scene;
  const version = model.version(task);
  const label = `${name}, version ${version}: ${note || CHIP_STATES[state]}`;
  const style = serviceColor(model, task.service);
  return h(
    `button.chip.${state}${version % 2 ? "" : ".even"}`,
    { key: task.id, "data-moves": task.id, title: label, style, ...scene.pick({ kind: "task", id: task.id }) },
    h("span", null, nameInStack(scene, name)),
    model.versions(task.service, time).length > 1 && h("small", null, `v${version}`),
    state === "failed" && h("small", null, "✗ failed"),
    state === "starting" && model.storedTask(task, time)?.desired === "READY" && h("small", null, "waits"),
    details.map((text) => h("small.detail", null, text)),
  );
}

/** Render the first `limit` items with `draw`, followed by a count of the remaining items. */
export function renderLimited(items, limit, draw) {
  return [...items.slice(0, limit).map(draw), items.length > limit && h("span.more", null, `+${items.length - limit}`)];
}

function taskChips(scene, entries, limit) {
  return renderLimited(entries, limit, ({ task, name, displayState }) => taskChip(scene, task, name, displayState));
}

function sortedByName(items) {
  return [...items].sort((a, b) => compareNatural(a.name, b.name));
}

/** @param {Scene} scene */
function currentTasks(scene) {
  return scene.memo("tasks", () => tasksByNode(scene.model, scene.time));
}

/**
 * Return the health of the services that exist, the worst first. A service's `held` is its record in the store, with
 * the mode at index 1 and the update state at index 7.
 * @param {Scene} scene
 * @returns {import("./health.js").Health[]}
 */
export function currentServices(scene) {
  const build = () => servicesByHealth(scene.model, scene.time, [...currentTasks(scene).values()].flat());
  return scene.memo("services", build, Math.floor(scene.time / RECENT_STEP));
}

/** Draw the buttons that remove or add one replica, if the page allows scaling. */
export function scaleButtons(scene, service) {
  if (!scene.can("scale") || service.held.at(scene.time)[1] !== "replicated") return null;
  const button = (delta, sign, label) => {
    const onclick = () => scene.scale(service.name, delta);
    return h("button.round", { "aria-label": `${label} ${service.name}`, onclick }, sign);
  };
  return h("span.scale", null, button(-1, "−", "Scale down"), button(1, "+", "Scale up"));
}

/** Draw a service in one or two short lines: its name, and how many of its replicas serve. */
function compactServiceCard(scene, health, hasButtons) {
  const { service, name, state, serving, desired, isJob } = health;
  const update = service.held.at(scene.time)[7];
  const note = state === "healthy" ? UPDATE_STATES[update] : state;
  return h(
    `section.service.${state}`,
    { key: name, title: describeHealth(health), style: serviceColor(scene.model, name) },
    h("button.title", scene.pick({ kind: "service", name }, `service ${name}`), nameInStack(scene, name)),
    h("p", null, h("b", null, isJob ? "job" : `${serving}/${desired}`), " ", h("small", null, note)),
    hasButtons && scaleButtons(scene, service),
  );
}

/** @param {Scene} scene */
function serviceCard(scene, health) {
  const { model, time } = scene;
  const { service, name, state, desired, tasks: serviceTasks } = health;
  const running = serviceTasks.filter(({ displayState }) => ["running", "stopping"].includes(displayState)).length;
  const storedAsRunning = serviceTasks.filter(({ stored }) => stored?.state === "RUNNING").length;
  const maxCount = Math.max(desired, running, storedAsRunning, 1);
  const pips = maxCount <= MAX_PIPS ? maxCount : 1;
  const meter = (label, count, kind) => [
    h("dt", null, label),
    h("dd", { class: count === desired ? "" : "bad" }, count),
    h("dd.meter", { class: kind, style: { "--share": count / maxCount, "--pips": pips } }),
  ];
  const update = service.held.at(time)[7];
  const versions = model.versions(name, time);
  const usedVersions = new Set(serviceTasks.map(({ task }) => model.version(task)));
  const images = versions.map(({ image }, i) => {
    const imageName = image.split("@")[0];
    if (versions.length === 1) return h("span", null, imageName);
    return usedVersions.has(i + 1) && h("span.version", { class: i % 2 ? "even" : "" }, `v${i + 1} ${imageName}`);
  });
  return h(
    `section.service.${state}`,
    { key: name, title: describeHealth(health), style: serviceColor(model, name) },
    h(
      "header",
      null,
      h("button.title", scene.pick({ kind: "service", name }, `service ${name}`), name),
      update && h("span.update", { class: update.endsWith("PAUSED") ? "bad" : "" }, UPDATE_STATES[update]),
      scaleButtons(scene, service),
    ),
    h("p.images", null, images),
    h(
      "dl",
      null,
      meter("desired", desired, "desired"),
      meter("believed to run", storedAsRunning, ""),
      meter("really running", running, ""),
    ),
  );
}

/** Return the role in a node's certificate, or "" if it has none. The initial nodes have no certificate events. */
function certificateOf(model, name, time) {
  const latestEvent = (kind) => model.ofKind(kind, time).findLast((seq) => model.host(seq) === name) ?? 0;
  const [roleSeq, leaveSeq] = [latestEvent("RoleTaken"), latestEvent("NodeLeft")];
  if (roleSeq || leaveSeq) return roleSeq > leaveSeq ? model.field(roleSeq, "role").toLowerCase() : "";
  const { times, values } = model.members;
  if (values.some((names, i) => times[i] <= time && names.includes(name))) return "manager";
  return model.byName.get(name).state.at(time) ? "worker" : "";
}

function columnsFor(cards) {
  if (cards <= 6) return cards === 4 ? 2 : 3;
  if (cards <= 8) return 4;
  return cards <= 15 ? 5 : Math.max(6, Math.ceil(cards / 5));
}

/** Return whether the swarm has no services yet. The nodes then show their certificates instead of tasks. */
function isForming({ model, time }) {
  const isDeploying = model.acts.some((act) => /^(create|deploy)$/.test(act.kind) && act.at <= time);
  const isAboutToDeploy = time === 0 && model.members.at(time).length > 0;
  return !isDeploying && !isAboutToDeploy && !model.ofKind("ServiceChanged", time).length;
}

/**
 * Draw a node's certificate and the result of its latest attempt to join. The leader signs all certificates.
 * @param {Scene} scene
 */
function credentials({ model, time }, name, isLeader) {
  const role = certificateOf(model, name, time);
  const join = model.acts.findLast((act) => act.kind === "join" && act.at <= time && act.nodes.includes(name));
  const result = join?.error ? ["token bad", "✗ could not join"] : ["token good", "✓ joined with a token"];
  const [state, outcome] = time < (join?.until ?? Infinity) ? ["token", "… shows a join token"] : result;
  return h(
    "ul.credentials",
    null,
    h(`li.certificate.for-${role || "none"}`, null, `${role || "no"} certificate`),
    isLeader && h("li.certificate.authority", null, "certificate authority"),
    join && !(role && join.error) && h("li", { class: state }, outcome),
  );
}

/**
 * Draw a node's latest heartbeat. For a node that is off or late, also draw the time until it is marked as down.
 * @param {Scene} scene
 */
function heartbeatCountdown({ model, recording, time }, name) {
  const expiry = recording.expiry(name, time);
  const leader = model.leader.at(time);
  if (!expiry || !leader || model.byName.get(name).state.at(time) !== "READY") return null;
  const isBeating = time - (recording.lastHeartbeat(name, time) ?? -Infinity) < HEARTBEAT_HIGHLIGHT_TIME;
  const beat = h("span.beat", { class: isBeating ? "sent" : "" }, "♥", h("small", null, ` → ${leader}`));
  const isLate = expiry.left < 0.6 * expiry.length;
  if (!isLate && model.byName.get(name).on.at(time)) return h("div.heartbeat", null, beat);
  const remaining = `${Math.ceil(expiry.left / 1e6)} s`;
  return h(
    "div.heartbeat.countdown",
    {
      class: isLate ? "overdue" : "",
      title: `Without another heartbeat, ${leader} marks ${name} as down in ${remaining}.`,
    },
    beat,
    h("div.meter", { style: { "--share": (expiry.left / expiry.length).toFixed(2), "--pips": 1 } }),
    h("span.left", null, h("small", null, "timeout in "), remaining),
  );
}

/** Draw the card that shows whether the managers have a quorum and a leader. */
function quorumCard(model, sides, time) {
  const members = model.members.at(time);
  if (!members.length) return null;
  const up = Math.max(...sides.map((nodes) => managersUp(nodes, members, time)));
  const needed = Math.floor(members.length / 2) + 1;
  const leader = model.leader.at(time);
  const leadership = leader ? `${leader} leads` : "no leader yet";
  return h(
    `section.quorum-card${up >= needed ? "" : ".lost"}`,
    { key: "quorum" },
    h("b", null, up >= needed ? "✓ Quorum" : "✕ No quorum"),
    h("span", null, `${up} of ${members.length} managers, ${needed} needed`),
    h("span", null, up < needed ? "nothing can be changed" : leadership),
  );
}

function managersUp(nodes, members, time) {
  return nodes.filter(({ name, on }) => members.includes(name) && on.at(time)).length;
}

/** @param {Scene} scene */
function nodeCard(scene, node, tasks) {
  const { model, time } = scene;
  const { name, on, role, state, availability } = model.node(node, time);
  let title = state ? "worker" : "host";
  if (model.members.at(time).includes(name)) title = "manager";
  if (role === "L" && on) title = "leader";
  const statusParts = [state, availability === "ACTIVE" ? "" : availability];
  const listedAs = state ? statusParts.filter(Boolean).join(", ") : "not in the swarm";
  const isStale = on ? state === "DOWN" : state === "READY";
  const listing = state ? `${isStale ? "but " : ""}listed ${listedAs}` : listedAs;
  const chips = taskChips(scene, sortedByName(tasks), MAX_CHIPS);
  const label = `${name}: ${title}, ${on ? "on" : "off"}, ${listedAs}`;
  const { onclick, ...pick } = scene.pick({ kind: "node", name }, label);
  return h(
    `section.node.${title}${on ? "" : ".off"}`,
    { key: name, class: pick.class, onclick },
    h("header", null, h("button.title", pick, name), h("span.role", null, title)),
    h(
      "p.status",
      { class: isStale ? "mistaken" : "" },
      h("span", { class: on ? "good" : "bad" }, on ? "● on" : "✕ off"),
      h("span", { class: state && state !== "READY" ? "bad" : "" }, listing),
    ),
    heartbeatCountdown(scene, name),
    scene.memo("forming", () => isForming(scene))
      ? credentials(scene, name, title === "leader")
      : h("div.chips", null, chips),
  );
}

/** Split the nodes into groups that are still connected on the control port, largest first. */
function partitionSides(model, nodes, time) {
  if (!model.blocks.at(time).length) return [nodes];
  const unvisited = new Set(nodes);
  const sides = [];
  for (const start of unvisited) {
    const side = [start];
    unvisited.delete(start);
    for (const { name } of side) {
      for (const other of unvisited) {
        if (model.blocked(name, other.name, time) && model.blocked(other.name, name, time)) continue;
        side.push(other);
        unvisited.delete(other);
      }
    }
    sides.push(sortedByName(side));
  }
  return sides.sort((a, b) => b.length - a.length);
}

/** @param {Scene} scene */
function hasCountdowns({ model, recording, time }) {
  return model.nodes.slice(0, MAX_CARDS).some(({ name }) => recording.expiry(name, time));
}

/** @param {Scene} scene */
function clusterBoard(scene) {
  const { model, time } = scene;
  const tasks = currentTasks(scene);
  const services = currentServices(scene);
  const [isCompact, hasTwoLines] = [services.length > MAX_FULL_CARDS, services.length <= MAX_TWO_LINE_CARDS];
  const card = (health) => (isCompact ? compactServiceCard(scene, health, hasTwoLines) : serviceCard(scene, health));
  const present = model.nodes.filter((node) => node.since <= time);
  const shown = sortedByName(present.slice(0, MAX_CARDS));
  const sides = partitionSides(model, shown, time);
  const members = model.members.at(time);
  const columns = scene.narrow ? 2 : columnsFor(shown.length);
  const rows = Math.ceil(shown.length / columns);
  const side = (nodes, i) => {
    const managers = managersUp(nodes, members, time);
    const hasQuorum = 2 * managers > members.length;
    const sideColumns = sides.length === 1 || scene.narrow ? columns : Math.ceil(nodes.length / rows);
    const quorumClass = hasQuorum ? "quorum" : "minority";
    const cards = nodes.map((node) => nodeCard(scene, node, tasks.get(node.name) ?? []));
    return h(
      "div.side",
      { key: i, class: sides.length === 1 ? "" : quorumClass, style: { "--columns": sideColumns } },
      sides.length > 1 &&
        h("h3", null, `${managers} of ${members.length} managers: ${hasQuorum ? "quorum" : "no quorum"}`),
      h("div.cards", null, cards),
    );
  };
  const waiting = tasks.get("") ?? [];
  const faults = model.linkFaults(time).map((act) => h("span.bad", null, `✕ ${act.text}`));
  const sample = (state, label) => h("span", null, h(`i.chip.neutral.${state}`), label);
  let density = "";
  if (shown.length > 8) density = shown.length > 24 ? "dense packed" : "dense";
  else if (isCompact) density = hasTwoLines ? "busy" : "dense";
  else if (!scene.narrow && [...tasks.values()].every((nodeTasks) => nodeTasks.length <= 4)) density = "roomy";
  return h(
    "div.cluster-view",
    { key: "cluster", class: density },
    h(
      "div.services",
      { class: isCompact && (hasTwoLines ? "compact" : "compact one-line") },
      renderLimited(services, MAX_SERVICES, card),
      waiting.length > 0 &&
        h(
          "section.service.waiting",
          { key: "" },
          h("h3", null, "Waiting for a node"),
          h("div.chips", null, taskChips(scene, waiting, 8)),
        ),
      quorumCard(model, present.length > shown.length ? partitionSides(model, present, time) : sides, time),
    ),
    h("div.sides", null, sides.map(side)),
    h(
      "p.legend",
      null,
      faults,
      model.network.at(time).map((text) => h("span.bad", null, text)),
      present.length > shown.length && h("span", null, `${present.length - shown.length} more nodes are not shown`),
      tasks.size > 0 && [
        sample("running", "running"),
        sample("starting", "starting"),
        sample("failed", "failed"),
        sample("stopping", "no longer wanted"),
        sample("gone", "dead, but believed to run"),
      ],
      hasCountdowns(scene) && h("span", null, "♥ heartbeat"),
    ),
  );
}

/** @type {import("./picture.js").View} */
export const clusterView = {
  title: "Cluster",
  lanes: ["service", "client", "node"],
  notable:
    /^(BecameLeader|HeartbeatExpired|NodeChanged|ServiceChanged|Restart|TaskNotPlaced|Container(Started|Exited)|RoleTaken|NodeLeft)/,
  terms: [
    ["Service", "What you ask for: an image, and how many replicas of it should run."],
    ["Task", "One attempt to run one replica on one node. A task never moves: it is replaced by a new one."],
    ["Reconciliation", "The leader compares what is desired with what it believes to run, and acts on the difference."],
    [
      "Listed",
      "A node's status in docker node ls. The managers know only what nodes report, so it can be out of date.",
    ],
    [
      "Quorum",
      "A majority of the managers. Without it, containers keep running but nothing can be changed or repaired.",
    ],
  ],

  draw: (scene) =>
    scene.memo(
      "board",
      () => clusterBoard(scene),
      Math.floor(scene.time / (hasCountdowns(scene) ? COUNTDOWN_STEP : RECENT_STEP)),
    ),

  explain(scene) {
    const { model, time } = scene;
    if (!model.members.at(time).length) return "These hosts are not in a swarm yet.";
    if (time === 0) return "The swarm is ready, and nothing has happened yet. Press Play to start the simulation.";
    if (!model.nodes.some((node) => node.on.at(time))) return "Every node is off, so nothing runs.";
    const services = currentServices(scene).filter(({ isJob, reason }) => !isJob || reason);
    const down = services.filter(({ state }) => state === "down");
    let outage = down.length ? `${down[0].name} is down. ` : "";
    if (down.length > 1) outage = `${down.length} services are down. `;
    if (!model.leader.at(time))
      return `${outage}The managers have no leader. Running containers are not affected, but nothing is repaired until one is elected.`;
    const unnoticed = model.nodes.find((node) => !node.on.at(time) && node.state.at(time) === "READY");
    if (unnoticed)
      return `${outage}${unnoticed.name} is off, but the managers still list it as READY. They will notice when its heartbeats have been missing for long enough.`;
    const isUpdating = ({ service }) => /^(UPDATING|ROLLBACK_STARTED)$/.test(service.held.at(time)[7]);
    const updating = !down.length && services.find(isUpdating);
    if (updating && model.nodes.some((node) => !node.on.at(time)))
      return `${updating.name} is being updated. If one of its new tasks was sent to a node that is off, the update waits for that node.`;
    if (updating)
      return `${updating.name} is being updated. Its tasks are replaced a few at a time by tasks of the new version.`;
    const unhealthy = services.filter(({ state }) => state !== "healthy");
    if (unhealthy.length > 2) {
      // A task that has no node needs the user's help, whereas most other problems pass.
      const worst = unhealthy.find(({ tasks }) => tasks.some(isUnplaced)) ?? unhealthy[0];
      return `${describeHealth(worst)} ${unhealthy.length - 1} other services lack replicas too.`;
    }
    if (unhealthy.length) return unhealthy.map(describeHealth).join(" ");
    const surplus = services.find(({ serving, desired }) => serving > desired);
    if (surplus) return describeHealth(surplus);
    const partition = model.linkFaults(time).find((act) => act.kind === "partition");
    if (partition)
      return "The network is partitioned. Containers keep running on every side, but only a side with a quorum of managers can change anything.";
    return services.length
      ? "Every service has as many replicas as desired, so the orchestrator has nothing to do."
      : "The swarm has no services to keep running.";
  },
};
