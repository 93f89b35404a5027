// @ts-check
// Keeps the actions of each run in the tab's sessionStorage. From these, a run is repeated after a reload, in a duplicated
// tab, and if the server has dropped it.

import { readStorage, removeStorage, storedKeys, writeStorage } from "./storage.js";

const [RUN_KEY, LAST_ADDRESS_KEY] = ["swarmsim-run", "swarmsim-last-address"];

/** The address of the run that the command starts with. It has the server's secret, so no later command shares it. */
export const FIRST_RUN = window.location.pathname;

/** Return a run's settings in the format of the `configure` operation, or null in a lesson. */
function runSettings({ rules, without, unset, heartbeats }) {
  const enabled = rules.map(([name]) => name).filter((name) => ![...without, ...unset].includes(name));
  return rules.length ? { rules: enabled, heartbeats } : null;
}

/**
 * Save the run's actions under `address`, a URL hash or `FIRST_RUN`, along with its rules and nodes if they can be changed.
 * @param {import("../../../analysis/web/static/live.js").LivePage} page
 */
export function saveRun(page, address) {
  const settings = runSettings(page.setup);
  const nodes = settings && page.setup.nodes;
  writeStorage("sessionStorage", `${RUN_KEY} ${address}`, { ...page.journal, now: page.model.end, settings, nodes });
  writeStorage("sessionStorage", LAST_ADDRESS_KEY, address);
}

export function forgetChallengeRuns() {
  for (const key of storedKeys("sessionStorage"))
    if (key.startsWith(`${RUN_KEY} #lesson=`)) removeStorage("sessionStorage", key);
}

/** Return the address of the run that this tab has saved last. */
export function lastAddress() {
  return readStorage("sessionStorage", LAST_ADDRESS_KEY) ?? FIRST_RUN;
}

/**
 * Call `save` whenever the run may have changed.
 * @param {import("../../../analysis/web/static/live.js").LivePage} page
 */
export function onRunChange(page, save) {
  for (const type of ["action", "stop"]) page.addEventListener(type, save);
  window.addEventListener("pagehide", save);
}

/**
 * Replay the actions that were saved under `address`. Return whether any were replayed.
 * @param {import("../../../analysis/web/static/live.js").LivePage} page
 */
export async function resumeRun(page, address) {
  const { settings, nodes, ...run } = readStorage("sessionStorage", `${RUN_KEY} ${address}`) ?? {};
  if (nodes && JSON.stringify(nodes) !== JSON.stringify(page.setup.nodes)) await page.request({ op: "nodes", nodes });
  if (settings && JSON.stringify(settings) !== JSON.stringify(runSettings(page.setup)))
    await page.request({ op: "configure", ...settings });
  if (!run.done?.length && !run.lifted?.length && !run.branches?.length) return false;
  page.actions.branchCount = run.branches?.length ?? 0; // these are not new, so they get no notice
  const { ok, error } = await page.request({ op: "resume", ...run });
  if (!ok) page.notify(`Your earlier actions could not be repeated: ${error}`, true);
  return ok;
}

/**
 * Replay the actions of the command's own run, unless the server still has them. An untouched run has revision 1.
 * @param {import("../../../analysis/web/static/live.js").LivePage} page
 */
export async function resumeFirstRun(page) {
  if (page.revision === 1) await resumeRun(page, FIRST_RUN);
  else if (page.actions.branchCount) page.notify(""); // its branches are not new
}

/** Change the URL's hash. Unless `replaces` is true, the Back button returns to the previous hash. */
export function showAddress(hash, replaces) {
  if (replaces || hash === window.location.hash) window.history.replaceState(null, "", hash);
  else window.history.pushState(null, "", hash);
}
