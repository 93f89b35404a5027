// @ts-check
// Keyboard shortcuts that change a live run, the buttons for election timers, and the dialog that lists all keys.

import { find, h } from "./dom.js";

/** @typedef {import("./live.js").LivePage} LivePage */

const LEADER_MESSAGES = ["Heartbeat", "AppendEntries", "InstallSnapshot"];
const VIEWING_KEYS = [
  ["Space", "Play or pause"],
  ["← →", "Step; with Shift, go to the previous or next important event"],
  ["[ ]", "Slower, faster"],
  ["1 to 4", "Choose a view"],
  ["P", "Present: large type for a projector"],
  ["+ − 0", "Zoom the lanes in, out, or to the whole run"],
  ["Home End", "Go to the start or the end"],
  ["Tab Enter Esc", "Reach something in the picture, select it, close it"],
];

/**
 * Each item has the key, the verb (kind of action) that the page must allow, a description, and the handler.
 * @type {[string, string, string, (page: LivePage) => any][]}
 */
const ACTION_KEYS = [
  ["C", "propose", "Propose a value to the leader, as a client", (page) => page.actions.proposeToLeader()],
  ["X", "crash", "Crash the leader", (page) => crashLeader(page, {})],
  ["R", "crash", "Crash the leader and restart it at once", (page) => crashLeader(page, { for: "1ms" })],
  ["B", "end", "Bring everything back: restart all nodes and repair all links", endAllFaults],
  ["A", "set_timer", "Align the election timers, to provoke a split vote", (page) => setTimers(page, false)],
  ["T", "set_timer", "Spread the election timers, to avoid a split vote", (page) => setTimers(page, true)],
];

/** @param {LivePage} page */
export function addShortcuts(page) {
  for (const [key, verb, , handler] of ACTION_KEYS) {
    const onKey = (event) => {
      if (event.repeat || !page.can(verb)) return;
      page.notify("");
      handler(page);
    };
    page.keyBindings[key] = page.keyBindings[key.toLowerCase()] = onKey;
  }
  page.keyBindings["?"] = find("keys").onclick = () => showKeyList(page);
  find("align").onclick = page.keyBindings.A;
  find("spread").onclick = page.keyBindings.T;
}

/** @param {LivePage} page */
function showKeyList(page) {
  const actionKeys = ACTION_KEYS.filter(([, verb]) => page.can(verb)).map(([key, , text]) => [key, text]);
  const rows = [...actionKeys, ...VIEWING_KEYS].map(([key, text]) => [h("dt", null, key), h("dd", null, text)]);
  page.actions.openList("Keys", h("dl.keys", null, rows));
}

/** @param {LivePage} page */
function crashLeader(page, settings) {
  const leader = page.model.leader.at(page.time);
  if (leader) page.act({ crash: leader, ...settings });
  else page.notify("There is no leader right now.");
}

/** @param {LivePage} page */
async function endAllFaults(page) {
  const faults = page.model.faults(page.time);
  if (!faults.length) page.notify("No node is down, and no link is broken.");
  for (const { entry } of faults) await page.change({ op: "end", entry });
}

/**
 * Align or spread the election timers. Aligned timers all expire when the earliest timer would have expired. Spread
 * timers expire a quarter of a timeout apart, starting at that time.
 * @param {LivePage} page
 */
async function setTimers(page, shouldSpread) {
  const { model, recording } = page;
  // Let the last messages of a former leader arrive first. Otherwise they would reset the timers one by one.
  const leaderMessages = recording.inFlight("raft", page.time).filter(({ kind }) => LEADER_MESSAGES.includes(kind));
  if (leaderMessages.length && !model.leader.at(page.time)) {
    const to = Math.max(...leaderMessages.map(({ due }) => due)) + 1;
    if (to > model.end && !page.setup.driven) await page.request({ op: "advance", to });
    page.go(Math.max(to, page.time));
  }
  const { time } = page;
  const timers = model.nodes.flatMap(({ name }) => {
    const timer = recording.timer(name, time);
    return timer ? [{ name, ...timer }] : [];
  });
  if (timers.length < 2) return page.notify("Fewer than two election timers are running.");
  const shortest = (key) => Math.min(...timers.map((timer) => timer[key]));
  const milliseconds = (us) => `${Math.max(1, Math.round(us / 1000))}ms`;
  const leader = model.leader.at(time);
  const { ok } = await page.act({
    set_timer: timers.map(({ name }) => name),
    left: milliseconds(shortest("left")),
    ...(shouldSpread ? { apart: milliseconds(shortest("length") / 4) } : {}),
  });
  if (ok && leader) page.notify(`Heartbeats from ${leader} restart the timers. For an election, crash it first.`);
}
