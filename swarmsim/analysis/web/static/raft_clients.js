// @ts-check
// Draws the clients in the Raft view. As in the Raft paper, a proposal succeeds once the leader that received it has
// committed it. Each request is an `act`, an entry of the timeline. It lasts from `at` to `until`.
// A run whose clients are simulated hosts records their operations instead, and these are drawn below the ring.

import { h } from "./dom.js";
import { bisectRight, formatTime } from "./model.js";
import { appliedData } from "./raft_logs.js";
import { OPERATIONS_HEIGHT, RING_HEIGHT, RING_WIDTH, isUpperHalf, pathBetween, translateTo } from "./ring.js";

/** @typedef {import("./picture.js").Scene} Scene */

const [CLIENT_WIDTH, CLIENT_HEIGHT] = [112, 56];

/**
 * Return the outcome of a proposal, as [CSS class, label].
 * @param {Scene} scene
 */
function proposalState({ model, recording, time }, act) {
  const [server] = act.nodes;
  const log = recording.track(server, "log");
  const [first, entries] = log.at(Math.min(time, act.until ?? time)) ?? [];
  const isAppended = entries && log.times[bisectRight(log.times, time) - 1] >= act.at;
  if (!isAppended) return ["waiting", "waiting…"];
  // Find the proposal by its content. If no entry matches, assume that it is the last one.
  const offset = entries.findLastIndex(([, content]) => content === model.field(act.seq, "detail"));
  const index = first + (offset < 0 ? entries.length - 1 : offset);
  const [term] = entries[index - first];
  const leadsLaterTerm = (name) => {
    const state = recording.server(name, time);
    return state?.role === "leader" && state.term > term;
  };
  const lacksEntry = (name) => {
    const { first: kept = 1, last = 0 } = recording.lastKnown(name, time) ?? {};
    return index > last || (index >= kept && recording.entry(name, index, time)?.term !== term);
  };
  const { times, values } = recording.track(server, "server");
  for (let i = bisectRight(times, act.until ?? time) - 1; i < times.length && times[i] <= time; i++) {
    if (values[i]?.role !== "leader" || values[i].term !== term) return ["failed", "no answer"];
    if (values[i].commit < index) continue;
    const names = model.nodes.map(({ name }) => name);
    const isLost = names.every(lacksEntry) || names.filter(leadsLaterTerm).some(lacksEntry);
    return isLost ? ["wrong", "✗ done, lost"] : ["answered", "✓ done"];
  }
  return ["waiting", "waiting…"];
}

/**
 * Return the outcome of a request, as [CSS class, label], and a new name for the request if it needs one.
 * @param {Scene} scene
 */
function requestState(scene, act) {
  const { model, recording, time } = scene;
  if ((act.until ?? Infinity) > time) return ["waiting", "waiting…"];
  if (act.error) return ["failed", act.kind === "read" ? "no answer" : "✗ refused"];
  if (act.kind === "propose") return proposalState(scene, act);
  const [server] = act.nodes;
  const replySeq = model.ofKind("ReadAnswered", act.until).findLast((seq) => model.host(seq) === server);
  const index = replySeq ? model.field(replySeq, "index") : 0;
  if (!replySeq || (recording.lastKnown(server, time)?.commit ?? 0) < index) return ["waiting", "waiting…"];
  const data = appliedData(recording, server, index, time).join(" ") || "no data";
  // A read must include every entry that was committed before it began (Raft section 8).
  const isStale = index < (recording.commits.at(act.at - 1)?.index ?? 0);
  return isStale ? ["wrong", `✗ ${data}`, "stale read"] : ["answered", `✓ ${data}`];
}

function distanceFromCenter(position) {
  return Math.abs(position[0] - RING_WIDTH / 2);
}

/** Return the free corners for a server's client, nearest first. With up to three servers, only the top is free. */
function cornersFor(ring, position) {
  const [marginX, marginY] = [CLIENT_WIDTH / 2 + 3, CLIENT_HEIGHT / 2 + 4];
  const y = isUpperHalf(position) || ring.positions.size <= 3 ? marginY : RING_HEIGHT - marginY;
  const corners = [marginX, RING_WIDTH - marginX].map((x) => [x, y]);
  return position[0] > RING_WIDTH / 2 + 1 ? corners.reverse() : corners;
}

/**
 * Draw the clients of the latest request, and of the latest request to a different server.
 * @param {Scene} scene
 * @param {import("./ring.js").Ring} ring
 */
export function raftClients(scene, ring) {
  const { model, recording, time } = scene;
  if (time >= recording.until) return [];
  if (recording.operations.size) return recordedClients(scene, ring);
  const requests = model.acts.filter(
    (act) => /^(propose|read)$/.test(act.kind) && act.at <= time && ring.positions.has(act.nodes[0]),
  );
  const latest = requests.at(-1);
  const earlier = requests.findLast((act) => act.nodes[0] !== latest.nodes[0]);
  const serverPosition = (act) => ring.positions.get(act.nodes[0]) ?? [0, 0];
  const corners = new Map();
  const outermostFirst = (a, b) => distanceFromCenter(serverPosition(b)) - distanceFromCenter(serverPosition(a));
  for (const act of [latest, earlier].filter(Boolean).sort(outermostFirst)) {
    const corner = cornersFor(ring, serverPosition(act)).find((option) => !corners.has(String(option)));
    // A candidate needs the corner for its ballot.
    const isCandidate = recording.server(act.nodes[0], time)?.role.endsWith("candidate");
    if (corner && !isCandidate) corners.set(String(corner), { act, position: corner });
  }
  return [...corners.values()].map(({ act, position }) => {
    const asked = act.kind === "read" ? "read" : model.field(act.seq, "detail") || "propose";
    const [state, outcome, request = asked] = requestState(scene, act);
    const [server] = act.nodes;
    const lines = { who: `client of ${server}`, request, answer: outcome };
    return clientBox(ring, { key: server, server, state, lines }, position, CLIENT_WIDTH);
  });
}

/**
 * Draw the marked operations, and the latest operation of each other client.
 * @param {Scene} scene
 */
function recordedClients({ recording, time }, ring) {
  const begun = [...recording.operations.values()].map((track) => track.at(time)).filter(Boolean);
  const shown = [...new Set(begun.map(({ client }) => client))].sort().flatMap((name) => {
    const own = begun.filter(({ client }) => client === name);
    return own.some(({ mark }) => mark) ? own.filter(({ mark }) => mark).slice(-2) : own.slice(-1);
  });
  const slot = ring.width / Math.max(3, shown.length);
  return shown.map(({ client, request, server, answer, mark, began, ended }, i) => {
    const isWaiting = ended === undefined;
    const lines = {
      who: `${client}${{ wrong: ": wrong", conflict: ": in conflict" }[mark] ?? ""}`,
      request,
      answer: isWaiting ? "waiting…" : `${mark === "wrong" ? "✗" : "✓"} ${answer}`,
      from: !isWaiting && server ? `from ${server}` : "",
      when: isWaiting ? `since ${formatTime(began, " s")}` : `${formatTime(began)}–${formatTime(ended, " s")}`,
    };
    const state = mark || (isWaiting ? "waiting" : "answered");
    const position = [(RING_WIDTH - ring.width) / 2 + slot * (i + 0.5), RING_HEIGHT + OPERATIONS_HEIGHT / 2];
    return clientBox(ring, { key: i, server, state, lines }, position, slot - 8);
  });
}

/** Draw a box with `lines`, which are texts by CSS class, and an arrow to or from the server if there is one. */
function clientBox(ring, { key, server, state, lines }, position, width) {
  const texts = Object.entries(lines).filter(([, text]) => text);
  const height = CLIENT_HEIGHT + 17 * (texts.length - 3);
  // The middle is left out, because values that grow by appending differ at the end.
  const room = Math.floor(width / 8.4);
  const shorten = (text) => (text.length > room ? `${text.slice(0, 4)}…${text.slice(5 - room)}` : text);
  const arrow = () => {
    const stoppingAt = (gap) => pathBetween(position, ring.positions.get(server), ring.radius + gap, 0);
    const [x, y] = stoppingAt(18).at(1);
    const hitsCaption = ring.captions.some(([a, b, half]) => Math.abs(a - x) < half && Math.abs(b - y) < 16);
    const path = stoppingAt(hitsCaption ? 48 : 18);
    const [x2, y2] = path.at(1);
    // An arrow that passes through another server would seem to come from that one.
    const isInTheWay = ([name, [a, b]]) => {
      const [dx, dy] = [a - position[0], b - position[1]];
      const isBeforeEnd = (a - x2) * path.dx + (b - y2) * path.dy < 0;
      return name !== server && isBeforeEnd && Math.abs(dx * path.dy - dy * path.dx) < ring.radius + 10;
    };
    if (lines.from && [...ring.positions].some(isInTheWay)) return null;
    const isAnswered = state !== "waiting" && state !== "failed";
    // The arrowhead is at the server until the answer comes. Then it points back, just outside the client's box.
    const edge = Math.min(width / 2 / Math.abs(path.dx), height / 2 / Math.abs(path.dy)) + 10;
    const tip = isAnswered ? [position[0] + path.dx * edge, position[1] + path.dy * edge] : [x2, y2];
    const angle = isAnswered ? path.angle + 180 : path.angle;
    return [
      h("line", { x1: position[0], y1: position[1], x2, y2 }),
      h("path", { d: "M-5 -6L8 0L-5 6Z", transform: `${translateTo(tip)} rotate(${angle})` }),
    ];
  };
  return h(
    `g.client.${state}`,
    { key },
    h("title", null, `${lines.request}${server ? ` to ${server}` : ""}: ${lines.answer}`),
    ring.positions.has(server) && arrow(),
    h(
      "g",
      { transform: translateTo(position) },
      h("rect", { x: -width / 2, y: -height / 2, width, height, rx: 6 }),
      texts.map(([kind, text], i) => h(`text.${kind}`, { y: 17 * (i - (texts.length - 1) / 2) }, shorten(text))),
    ),
  );
}
