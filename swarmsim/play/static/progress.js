// @ts-check
// What outlasts a reload. The browser keeps a student's answers, and the tab keeps the actions of each run.

const [PASSED_KEY, STEPS_KEY, RUN_KEY] = ["swarmsim-passed-lessons", "swarmsim-watched-steps", "swarmsim-run"];

/** @param {"localStorage" | "sessionStorage"} storage */
function stored(storage, key) {
  try {
    return JSON.parse(window[storage].getItem(key) ?? "null");
  } catch {
    return null; // storage is disabled
  }
}

/** @param {"localStorage" | "sessionStorage"} storage */
function store(storage, key, value) {
  try {
    window[storage].setItem(key, JSON.stringify(value));
  } catch {
    // storage is disabled or full; the page itself still has the value
  }
}

/** The names of the lessons whose challenge was passed in this browser; `add` is one more. */
export function passedLessons(add = "") {
  const found = stored("localStorage", PASSED_KEY);
  const names = new Set(Array.isArray(found) ? found : []);
  if (add) store("localStorage", PASSED_KEY, [...names.add(add)]);
  return names;
}

/** Steps and choices are stored by their texts, so that a lesson that is edited does not inherit other answers. */
export class StepProgress {
  constructor() {
    this.steps = { ...stored("localStorage", STEPS_KEY) };
  }

  /** `choice` counts from 1. It is 0 where there is no question, and undefined before the step was started. */
  of(lesson, step) {
    const { text, isWatched } = this.steps[`${lesson.name} ${step.number} ${step.title}`] ?? {};
    const choice = step.ask ? step.choices.indexOf(text) + 1 || undefined : text === "" ? 0 : undefined;
    return { choice, isWatched: Boolean(isWatched) && (choice !== undefined || !step.ask) };
  }

  set(lesson, step, choice, isWatched) {
    const own = {
      [`${lesson.name} ${step.number} ${step.title}`]: { text: step.choices[choice - 1] ?? "", isWatched },
    };
    this.steps = { ...this.steps, ...stored("localStorage", STEPS_KEY), ...own }; // another tab may have added some
    store("localStorage", STEPS_KEY, this.steps);
  }

  forget() {
    this.steps = {};
    store("localStorage", STEPS_KEY, this.steps);
  }
}

/** The settings of a run, as the operation `configure` takes them; null in a lesson. */
function runSettings({ rules, without, unset, heartbeats }) {
  const ticked = rules.map(([name]) => name).filter((name) => ![...without, ...unset].includes(name));
  return rules.length ? { rules: ticked, heartbeats } : null;
}

/**
 * Keep the actions of the run at this address, and its rules if they can be changed.
 * @param {import("../../web/static/live.js").LivePage} page
 */
export function keepRun(page, address) {
  const settings = runSettings(page.setup);
  store("sessionStorage", `${RUN_KEY} ${address}`, { ...page.journal, now: page.model.end, settings });
}

/**
 * Repeat the actions that were kept for this address. Returns whether there were any.
 * @param {import("../../web/static/live.js").LivePage} page
 */
export async function resumeRun(page, address) {
  const { settings, ...run } = stored("sessionStorage", `${RUN_KEY} ${address}`) ?? {};
  if (settings && JSON.stringify(settings) !== JSON.stringify(runSettings(page.setup)))
    await page.request({ op: "configure", ...settings });
  if (!run.done?.length && !run.lifted?.length) return false;
  const { ok, error } = await page.request({ op: "resume", ...run });
  if (!ok) page.notify(`Your earlier actions could not be repeated: ${error}`, true);
  return ok;
}

/** Change the page's address. Unless it `replaces` the present one, the Back button returns to that. */
export function showAddress(hash, replaces) {
  if (replaces || hash === window.location.hash) window.history.replaceState(null, "", hash);
  else window.history.pushState(null, "", hash);
}
