// @ts-check
// Lays out nodes on a ring, and draws their links and the messages in flight. Used by the Raft and Gossip views.

import { h } from "./dom.js";

/** @typedef {import("./picture.js").Scene} Scene */
/**
 * `captions` lists areas that message labels must not cover, as [x, y, half width].
 * @typedef {{ positions: Map<string, number[]>, radius: number, width: number, captions?: number[][] }} Ring
 */

export const [RING_WIDTH, RING_HEIGHT] = [540, 470];
export const RING_BOX = `0 0 ${RING_WIDTH} ${RING_HEIGHT}`;
/** The width of a ring that needs no room for clients in its corners. */
const NARROW_RING_WIDTH = 480;
/** The height of the row of recorded operations. */
export const OPERATIONS_HEIGHT = 100;
/** In real time. A flight shorter than `MIN_FLIGHT_SECONDS` is drawn as a static arrow that fades in `FADE_SECONDS`. */
const [MIN_FLIGHT_SECONDS, FADE_SECONDS] = [0.15, 0.6];
const [MAX_MESSAGES, MAX_LABELS] = [80, 12];

/**
 * Return the size of the Raft view's ring, with the row of recorded operations if the run has any.
 * @param {Scene} scene
 */
export function raftRingSize({ recording }) {
  if (recording.operations.size) return { width: NARROW_RING_WIDTH, height: RING_HEIGHT + OPERATIONS_HEIGHT };
  return { width: RING_WIDTH, height: RING_HEIGHT };
}

/**
 * Arrange the nodes on an ellipse, leaving `margin` above and below for labels. Its middle is at `RING_WIDTH / 2`.
 * @param {string[]} names
 * @returns {Ring}
 */
export function layOutRing(names, margin, width = RING_WIDTH) {
  // The first node is at the top, except that two nodes are side by side.
  const angles = names.map((_, i) => (2 * Math.PI * i) / names.length - Math.PI / (names.length === 2 ? 1 : 2));
  const sines = angles.map(Math.sin);
  const [top, bottom] = [Math.min(...sines), Math.max(...sines)];
  const radiusY = Math.min(RING_WIDTH / 2 - 72, (RING_HEIGHT - 2 * margin) / Math.max(bottom - top, 0.01));
  const radiusX = names.length === 1 ? 0 : Math.min(width / 2 - 72, radiusY * 1.12);
  const y = RING_HEIGHT / 2 - (radiusY * (top + bottom)) / 2;
  const positions = new Map(
    names.map((name, i) => [name, [RING_WIDTH / 2 + radiusX * Math.cos(angles[i]), y + radiusY * sines[i]]]),
  );
  return { positions, width, radius: Math.min(33, (radiusY * Math.PI * 0.66) / Math.max(names.length, 1)) };
}

export function isUpperHalf([, y]) {
  return y < RING_HEIGHT / 2;
}

/** Shorten a long name, keeping the end because that is where host names usually differ. */
export function shortName(name, maxLength) {
  return name.length <= maxLength ? name : `…${name.slice(1 - maxLength)}`;
}

/** @param {number[]} position */
export function translateTo([x, y]) {
  return `translate(${x.toFixed(1)} ${y.toFixed(1)})`;
}

/** Return the visible texts in an element's description. */
function textsIn(child) {
  return typeof child === "string" ? [child] : child.children.flatMap(textsIn);
}

/**
 * Draw a selectable node of the ring from `parts`. Its accessible name has its full name, its visible texts and `state`.
 * @param {Scene} scene
 */
export function ringNode(scene, selector, { name, state, position }, ...parts) {
  const { children } = h("g", null, parts);
  const texts = children.flatMap(textsIn);
  if (texts[0] !== name) texts.unshift(name);
  if (!texts.slice(1).some((text) => text.includes(state))) texts.push(state);
  const pick = scene.pick({ kind: "node", name }, texts.join(", "));
  const spaced = children.flatMap((child) => [child, " "]); // so that the texts do not form one word
  return h(selector, { key: name, transform: translateTo(position), ...pick }, spaced);
}

/**
 * Draw every link, or with `onlyFaulty` only those affected by a fault. A blocked link is dashed and has a cross.
 * @param {Scene} scene
 * @param {Ring} ring
 */
export function ringLinks(scene, ring, port, onlyFaulty = false) {
  const { model, time } = scene;
  const degradations = model.linkFaults(time).filter((act) => act.kind !== "partition");
  const nodes = [...ring.positions];
  return nodes.flatMap(([a, [x1, y1]], i) =>
    nodes.slice(i + 1).map(([b, [x2, y2]]) => {
      const [blockedAToB, blockedBToA] = [model.blocked(a, b, time, port), model.blocked(b, a, time, port)];
      let state = degradations.some((act) => affectsLink(act, a, b)) ? "degraded" : "working";
      if (blockedAToB || blockedBToA) state = "cut";
      if (onlyFaulty && state === "working") return null;
      // A one-way cut is marked near the sender that is blocked.
      let fraction = 0.5;
      if (blockedAToB !== blockedBToA) fraction = blockedAToB ? 0.3 : 0.7;
      const label = `link between ${a} and ${b}: ${state}`;
      return h(
        `g.link.${state}`,
        { key: `${a} ${b}`, ...scene.pick({ kind: "link", a, b, port }, label) },
        h("line.reach", { x1, y1, x2, y2 }), // a wide, invisible line that is easy to click
        h("line.wire", { x1, y1, x2, y2 }),
        state !== "working" &&
          h("text.cross", { x: x1 + fraction * (x2 - x1), y: y1 + fraction * (y2 - y1) }, state === "cut" ? "✕" : "~"),
      );
    }),
  );
}

/** Return whether a network fault affects the link between two nodes. */
export function affectsLink(fault, a, b) {
  if (fault.groups?.some((group) => group.includes(a) && group.includes(b))) return false;
  return (fault.nodes.includes(a) && fault.peers.includes(b)) || (fault.nodes.includes(b) && fault.peers.includes(a));
}

/**
 * Return when to show a message as lost: when the user dropped it, or else halfway. Infinity if it arrives.
 * @param {import("./recording.js").Message} message
 */
export function lostAt({ discarded, lost, sent, due }) {
  return discarded ?? (lost ? (sent + due) / 2 : Infinity);
}

/**
 * Draw the messages in flight. `styleOf` returns a message's [label, CSS classes], or null to omit it. A label that
 * would overlap another appears only as a tooltip, and heartbeats have the lowest priority. Among messages drawn as
 * static arrows, only the latest `maxLabels` get a label.
 * @param {Scene} scene
 * @param {Ring} ring
 * @param {(message: import("./recording.js").Message) => string[] | null} styleOf
 */
export function ringMessages(scene, ring, protocol, styleOf, maxLabels = MAX_LABELS) {
  const { time, speed } = scene;
  const linger = FADE_SECONDS * speed * 1e6;
  const elements = [];
  const usedLinks = new Set();
  const occupied = [...(ring.captions ?? [])];
  let labelCount = 0;
  const isHeartbeat = (message) => styleOf(message)?.[1].startsWith("beat");
  const messages = scene.recording.recentMessages(protocol, time, linger).filter(styleOf).reverse();
  for (const message of messages.sort((a, b) => Number(isHeartbeat(a)) - Number(isHeartbeat(b)))) {
    const { src, dst, sent, due } = message;
    const [from, to] = [ring.positions.get(src), ring.positions.get(dst)];
    // A quick message is drawn as a static arrow, at most one per link and direction.
    const isQuick = due - sent < MIN_FLIGHT_SECONDS * speed * 1e6;
    if (!from || !to || from === to || (isQuick && usedLinks.has(`${src} ${dst}`))) continue;
    const lostTime = message.lost && isQuick ? sent : lostAt(message);
    const isLost = time >= lostTime;
    const endTime = Math.min(due, lostTime);
    // `fade` goes from 0 at the end of the flight to 1 when the message is invisible. Arrows take twice as long.
    const fade = Math.max(0, time - endTime) / (isQuick ? linger : linger / 2);
    const fadesOut = isQuick || isLost; // any other message disappears when it arrives
    if (fade > (fadesOut ? 1 : 0)) continue;
    // An arrow ends closer to the nodes than the path of a moving message does.
    const path = pathBetween(from, to, ring.radius + (isQuick ? 9 : 20), ring.radius / 3.3);
    const staticFraction = isLost ? 0.4 : 0.66;
    const fraction = isQuick ? staticFraction : (Math.min(time, endTime) - sent) / Math.max(1, due - sent);
    const [x, y] = path.at(fraction);
    const [label, classes] = styleOf(message) ?? [];
    const halfWidth = tokenWidth(label) / 2;
    /** @type {(area: number[]) => boolean} */
    const coversLabel = ([a, b, otherHalf]) => Math.abs(a - x) < halfWidth + otherHalf + 2 && Math.abs(b - y) < 22;
    /** @type {(position: number[]) => boolean} */
    const coversNode = ([a, b]) =>
      Math.hypot(Math.max(0, Math.abs(a - x) - halfWidth), Math.max(0, Math.abs(b - y) - 10)) < ring.radius - 4;
    const isOverLimit = labelCount >= (isQuick ? maxLabels : MAX_LABELS);
    const isCrowded = isOverLimit || occupied.some(coversLabel) || [...ring.positions.values()].some(coversNode);
    let text = isCrowded ? "" : label;
    if (isLost) text = "✕";
    if (text) occupied.push([x, y, tokenWidth(text) / 2]);
    if (text && !isLost) labelCount++;
    usedLinks.add(`${src} ${dst}`);
    const [[x1, y1], [x2, y2]] = [path.at(0), path.at(isLost ? fraction : 1)];
    const selection = { kind: "message", id: message.id };
    const { onclick, ...pick } = scene.pick(selection, `${label}: ${message.kind} from ${src} to ${dst}`);
    const opacity = (1 - fade ** 3).toFixed(1);
    const attributes = {
      ...pick,
      key: message.id,
      class: `${classes} ${isLost ? "lost" : ""} ${pick.class}`,
      "fill-opacity": opacity, // cheaper to draw than the opacity of a group
      "stroke-opacity": opacity,
      onpointerdown: onclick, // the message may move away before a click completes
    };
    const trail = isQuick && h("line", { x1, y1, x2, y2 });
    elements.push(h("g.message", attributes, h("title", null, label), trail, messageToken(path, x, y, text, isLost)));
    if (elements.length === MAX_MESSAGES) break;
  }
  return elements.reverse();
}

function tokenWidth(text) {
  return Math.max(20, 12 + 7.6 * text.length);
}

/** Draw a label with an arrowhead in the direction of travel. Without a text, draw only the arrowhead. */
function messageToken({ dx, dy, angle }, x, y, text, isLost) {
  const width = tokenWidth(text);
  const tip = text ? Math.min(width / 2 / Math.max(Math.abs(dx), 0.01), 11 / Math.max(Math.abs(dy), 0.01)) : 0;
  return h(
    "g",
    { transform: translateTo([x, y]) },
    !isLost && h("path", { d: "M-3 -6L8 0L-3 6Z", transform: `rotate(${angle}) translate(${tip.toFixed(1)})` }),
    text && [h("rect", { x: -width / 2, y: -10, width, height: 20, rx: 10 }), h("text", null, text)],
  );
}

/**
 * Return a straight path that stops `edge` short of both points. It is shifted right by `offset`, so that requests and
 * replies do not overlap. `at(fraction)` returns a point on it.
 */
export function pathBetween(from, to, edge, offset) {
  const [x1, y1, x2, y2] = [...from, ...to];
  const length = Math.hypot(x2 - x1, y2 - y1);
  const [dx, dy] = [(x2 - x1) / length, (y2 - y1) / length];
  const at = (fraction) => {
    const along = edge + fraction * (length - 2 * edge);
    return [x1 + dx * along - dy * offset, y1 + dy * along + dx * offset];
  };
  return { dx, dy, at, angle: Math.round((Math.atan2(dy, dx) * 180) / Math.PI) };
}

/** Return a note that explains why messages are missing from the picture, or "" if none are. */
export function missingMessagesNote({ recording, time }, skipped) {
  if (time >= recording.until) return "Messages and timers were not recorded for this part of the run.";
  return skipped ? "This run skips heartbeats and probes that cannot fail. To see them all, set “probes: exact”." : "";
}
