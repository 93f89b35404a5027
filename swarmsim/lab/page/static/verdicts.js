// @ts-check
// Stores the latest verdict of each stage, with the code and the seeds that it is for. An animation and a log are too
// large to keep. Verdicts are easy to get again, so they make way for code.

import { VERDICT_PREFIX } from "../../../tools/play/static/progress.js";

export function saveVerdict(store, lab, name, stage) {
  const verdict = { ...stage, checker: lab.checker, report: { ...stage.report, code: "", page: "", log: "" } };
  store.set(`${VERDICT_PREFIX}${lab.name}-${name}`, verdict);
}

/** Return the stage as `Checker` keeps it, or undefined if this version of swarmsim has not checked it. */
export function loadVerdict(store, lab, name) {
  const stage = store.get(`${VERDICT_PREFIX}${lab.name}-${name}`);
  if (stage?.checker !== lab.checker) return undefined;
  return { ...stage, report: { ...stage.report, code: stage.code, isRestored: true } };
}

/** Store an item, at the cost of all verdicts if it does not fit otherwise. Throw if it still does not fit. */
export function storeBeforeVerdicts(key, value) {
  try {
    localStorage.setItem(key, value);
  } catch {
    for (const other of Object.keys(localStorage)) if (other.startsWith(VERDICT_PREFIX)) localStorage.removeItem(other);
    localStorage.setItem(key, value);
  }
}
