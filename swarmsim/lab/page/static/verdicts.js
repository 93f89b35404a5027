// @ts-check
// Stores the latest verdict of each stage, with the code and the seeds that it is for. An animation and a log are too
// large to keep. Verdicts are easy to get again, so a failure to store them is ignored, and they make way for code.

const VERDICT_PREFIX = "swarmsim-verdict-";

export function saveVerdict(lab, name, stage) {
  const verdict = { ...stage, checker: lab.checker, report: { ...stage.report, code: "", page: "", log: "" } };
  try {
    localStorage.removeItem(`${VERDICT_PREFIX}${lab.name}-${name}`); // in case the new one does not fit
    localStorage.setItem(`${VERDICT_PREFIX}${lab.name}-${name}`, JSON.stringify(verdict));
  } catch {
    // storage is full or disabled
  }
}

/** Return the stage as `Checker` keeps it, or undefined if this version of swarmsim has not checked it. */
export function loadVerdict(lab, name) {
  try {
    const stage = JSON.parse(localStorage[`${VERDICT_PREFIX}${lab.name}-${name}`]);
    if (stage.checker !== lab.checker) return undefined;
    return { ...stage, report: { ...stage.report, code: stage.code, isRestored: true } };
  } catch {
    return undefined; // there is none, or storage is disabled
  }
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
