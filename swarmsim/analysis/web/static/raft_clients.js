// @ts-check
// Draws the clients in the Raft view. As in the Raft paper, a proposal succeeds once the leader that received it has
// committed it. Each request is an `act`, an entry of the timeline. It lasts from `at` to `until`.

import { h } from "./dom.js";
import { bisectRight } from "./model.js";
import { appliedData } from "./raft_logs.js";
import { RING_HEIGHT, RING_WIDTH, isUpperHalf, pathBetween, translateTo } from "./ring.js";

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
  const { times, values } = recording.track(server, "server");
  for (let i = bisectRight(times, act.until ?? time) - 1; i < times.length && times[i] <= time; i++) {
    if (values[i]?.role !== "leader" || values[i].term !== term) return ["failed", "no answer"];
    if (values[i].commit >= index) return ["answered", "✓ done"];
  }
  return ["waiting", "waiting…"];
}

/** @param {Scene} scene */
function requestState(scene, act) {
  const { model, recording, time } = scene;
  if ((act.until ?? Infinity) > time) return ["waiting", "waiting…"];
  if (act.error) return ["failed", act.kind === "read" ? "no answer" : "✗ refused"];
  if (act.kind === "propose") return proposalState(scene, act);
  const [server] = act.nodes;
  const replySeq = model.ofKind("ReadAnswered", act.until).findLast((seq) => model.host(seq) === server);
  const index = replySeq ? model.field(replySeq, "index") : 0;
  if (!index || (recording.lastKnown(server, time)?.commit ?? 0) < index) return ["waiting", "waiting…"];
  return ["answered", `✓ ${appliedData(recording, server, index, time).join(" ") || "no data"}`];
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
    const [state, outcome] = requestState(scene, act);
    const request = act.kind === "read" ? "read" : model.field(act.seq, "detail") || "propose";
    const path = pathBetween(position, serverPosition(act), ring.radius + 18, 0);
    const [x2, y2] = path.at(1);
    const isAnswered = state === "answered";
    // The arrowhead is at the server until the answer comes. Then it points back, just outside the client's box.
    const edge = Math.min(CLIENT_WIDTH / 2 / Math.abs(path.dx), CLIENT_HEIGHT / 2 / Math.abs(path.dy)) + 10;
    const tip = isAnswered ? [position[0] + path.dx * edge, position[1] + path.dy * edge] : [x2, y2];
    const angle = isAnswered ? path.angle + 180 : path.angle;
    const truncate = (text) => (text.length > 13 ? `${text.slice(0, 12)}…` : text);
    return h(
      `g.client.${state}`,
      { key: act.nodes[0] },
      h("title", null, `${request} to ${act.nodes[0]}: ${outcome}`),
      h("line", { x1: position[0], y1: position[1], x2, y2 }),
      h("path", { d: "M-5 -6L8 0L-5 6Z", transform: `${translateTo(tip)} rotate(${angle})` }),
      h(
        "g",
        { transform: translateTo(position) },
        h("rect", { x: -CLIENT_WIDTH / 2, y: -CLIENT_HEIGHT / 2, width: CLIENT_WIDTH, height: CLIENT_HEIGHT, rx: 6 }),
        h("text.who", { y: -17 }, truncate(`client of ${act.nodes[0]}`)),
        h("text.request", null, truncate(request)),
        h("text.answer", { y: 17 }, truncate(outcome)),
      ),
    );
  });
}
