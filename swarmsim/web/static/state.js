// What the tasks are doing at one moment, and the table of one task's steps.

import { clock } from "./model.js";

/** An element with a class and children; texts stay texts. */
export function make(tag, className = "", ...children) {
  const element = document.createElement(tag);
  if (className) element.className = className;
  element.append(...children);
  return element;
}

/** A link that selects an event. */
export function reference(seq, text) {
  const link = make("a", "", text);
  link.href = `#e=${seq}`;
  return link;
}

/** All tasks that the store wants or that really run, by the node on which they are; "" for those without one. */
export function tasksByNode(model, time) {
  const found = new Map();
  for (const task of model.tasks) {
    const held = model.held(task, time);
    const container = task.container.at(time);
    const doing = doingOf(held, container);
    if (!doing) continue;
    const place = container || (held && held.node) || "";
    if (!found.has(place)) found.set(place, []);
    found.get(place).push({ name: held ? held.name : task.id.slice(0, 12), task, held, doing });
  }
  return found;
}

/** As the node lanes count: what runs, what the store only believes, what is on its way. */
function doingOf(held, container) {
  const wanted = held !== null && ["RUNNING", "READY", "COMPLETE"].includes(held.desired);
  if (container) return wanted ? "running" : "stopping";
  if (held === null) return "";
  if (held.state === "RUNNING") return "gone";
  const over = ["COMPLETE", "SHUTDOWN", "FAILED", "REJECTED", "ORPHANED"].includes(held.state);
  if (!wanted || over) return "";
  return held.state === "NEW" || held.state === "PENDING" ? "waiting" : "starting";
}

// ---- one task's way through the stages, as `swarmsim run --pipeline` prints it ----

/** A heading and a table of the task's steps. */
export function pipelineTable(model, task, time, selected) {
  const steps = model.pipeline(task);
  const heads = ["seconds", "stage", "Raft index", "event"].map((text) => make("th", "", text));
  const rows = steps.map((seq) => {
    const row = make(
      "tr",
      model.time(seq) > time ? "later" : "",
      make("td", "when", clock(model.time(seq))),
      make("td", "", model.stage(seq)),
      make("td", "", String(model.field(seq, "index"))),
      make("td", "", reference(seq, model.predicate(seq))),
    );
    if (seq === selected) row.setAttribute("aria-current", "true");
    return row;
  });
  return [
    make("h3", "", `${model.field(Math.abs(task.changes.at(-1)), "name")} (task ${task.id.slice(0, 12)})`),
    make("table", "", make("thead", "", make("tr", "", ...heads)), make("tbody", "", ...rows)),
  ];
}
