// Works out which tasks are on each node at a given time, and builds the table of one task's steps.

import { h } from "./dom.js";
import { formatTime } from "./model.js";

export const FAILED_STATES = ["FAILED", "REJECTED"];

/**
 * Group the tasks that are desired or really running by node name. Unassigned tasks are under "". `stored` is a task's
 * record in the managers' store, and `container` names the node on which the task really runs.
 */
export function tasksByNode(model, time) {
  const byNode = new Map();
  const failed = failedTasks(model, time);
  for (const task of model.tasks) {
    const stored = model.storedTask(task, time);
    const container = task.container.at(time);
    const displayState = failed.has(task) ? "failed" : displayStateOf(stored, container);
    if (!displayState) continue;
    const node = container || stored?.node || "";
    if (!byNode.has(node)) byNode.set(node, []);
    byNode.get(node).push({ name: stored ? stored.name : task.id.slice(0, 12), task, stored, displayState });
  }
  return byNode;
}

/** Return the latest failed task of each slot, unless a later task has started there or has been given up. */
export function failedTasks(model, time) {
  const bySlot = new Map();
  for (const task of model.tasks) {
    if (task.created > time) continue;
    const slot = model.field(Math.abs(task.changes[0]), "name");
    const stored = model.storedTask(task, time);
    const container = task.container.at(time);
    if (FAILED_STATES.includes(stored?.state) && stored.desired !== "REMOVE" && !container) bySlot.set(slot, task);
    else if (!["waiting", "starting"].includes(displayStateOf(stored, container))) bySlot.delete(slot);
  }
  return new Set(bySlot.values());
}

/** Compare a task's stored state with its real container. Return "" if the task should not be shown. */
function displayStateOf(stored, container) {
  const isDesired = stored !== null && ["RUNNING", "READY", "COMPLETE"].includes(stored.desired);
  if (container) return isDesired ? "running" : "stopping";
  if (stored === null) return "";
  if (stored.state === "RUNNING") return "gone";
  const hasEnded = ["COMPLETE", "SHUTDOWN", "FAILED", "REJECTED", "ORPHANED"].includes(stored.state);
  if (!isDesired || hasEnded) return "";
  return stored.state === "NEW" || stored.state === "PENDING" ? "waiting" : "starting";
}

// ---- one task's steps through the pipeline, as printed by `swarmsim run --pipeline` ----

/** Return a heading and a table of the task's steps. Steps after `time` get the class `later`. */
export function pipelineTable(model, task, time, selected) {
  const steps = model.pipeline(task);
  const headers = ["seconds", "stage", "Raft index", "event"].map((text) => h("th", null, text));
  const rows = steps.map((seq) => {
    const cells = [
      h("td.when", null, formatTime(model.time(seq))),
      h("td", null, model.stage(seq)),
      h("td", null, String(model.field(seq, "index"))),
      h("td", null, h("a", { href: `#e=${seq}` }, model.predicate(seq))),
    ];
    return h("tr", { class: model.time(seq) > time && "later", "aria-current": seq === selected && "true" }, cells);
  });
  return [
    h("h3", null, `${model.field(Math.abs(task.changes.at(-1)), "name")} (task ${task.id.slice(0, 12)})`),
    h("table", null, h("thead", null, h("tr", null, headers)), h("tbody", null, rows)),
  ];
}
