// @ts-check
// Saves progress across reloads: a student's answers in localStorage, and each run's actions in sessionStorage.

import { readStorage, writeStorage } from "./storage.js";

const [PASSED_KEY, STEPS_KEY, RUN_KEY] = ["swarmsim-passed-lessons", "swarmsim-watched-steps", "swarmsim-run"];

/** Return the names of the lessons whose challenge was passed in this browser. First add `newlyPassed`, if given. */
export function passedLessons(newlyPassed = "") {
  const saved = readStorage("localStorage", PASSED_KEY);
  const names = new Set(Array.isArray(saved) ? saved : []);
  if (newlyPassed) writeStorage("localStorage", PASSED_KEY, [...names.add(newlyPassed)]);
  return names;
}

function stepStorageKey(lesson, step) {
  return `${lesson.name} ${step.number} ${step.title}`;
}

/** A student's progress in each step. Steps and choices are keyed by text, so edited lessons do not get old answers. */
export class StepProgress {
  constructor() {
    this.steps = { ...readStorage("localStorage", STEPS_KEY) };
  }

  /** Return a step's progress. `choice` starts at 1; it is 0 without a question, and undefined if not started. */
  get(lesson, step) {
    const { text, isWatched } = this.steps[stepStorageKey(lesson, step)] ?? {};
    let choice;
    if (step.ask) choice = step.choices.indexOf(text) + 1 || undefined;
    else if (text === "") choice = 0;
    return { choice, isWatched: Boolean(isWatched) && (choice !== undefined || !step.ask) };
  }

  set(lesson, step, choice, isWatched) {
    const update = { [stepStorageKey(lesson, step)]: { text: step.choices[choice - 1] ?? "", isWatched } };
    // Merge with the stored steps, because another tab may have added some.
    this.steps = { ...this.steps, ...readStorage("localStorage", STEPS_KEY), ...update };
    writeStorage("localStorage", STEPS_KEY, this.steps);
  }

  clear() {
    this.steps = {};
    writeStorage("localStorage", STEPS_KEY, this.steps);
  }
}

/** Return a run's settings in the format of the `configure` operation, or null in a lesson. */
function runSettings({ rules, without, unset, heartbeats }) {
  const enabled = rules.map(([name]) => name).filter((name) => ![...without, ...unset].includes(name));
  return rules.length ? { rules: enabled, heartbeats } : null;
}

/**
 * Save the run's actions under `address`, a URL hash, along with its rules and nodes if they can be changed.
 * @param {import("../../../analysis/web/static/live.js").LivePage} page
 */
export function saveRun(page, address) {
  const settings = runSettings(page.setup);
  const nodes = settings && page.setup.nodes;
  writeStorage("sessionStorage", `${RUN_KEY} ${address}`, { ...page.journal, now: page.model.end, settings, nodes });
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
  if (!run.done?.length && !run.lifted?.length) return false;
  const { ok, error } = await page.request({ op: "resume", ...run });
  if (!ok) page.notify(`Your earlier actions could not be repeated: ${error}`, true);
  return ok;
}

/** Change the URL's hash. Unless `replaces` is true, the Back button returns to the previous hash. */
export function showAddress(hash, replaces) {
  if (replaces || hash === window.location.hash) window.history.replaceState(null, "", hash);
  else window.history.pushState(null, "", hash);
}
