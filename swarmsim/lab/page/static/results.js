// @ts-check
// Describes the elements that show a check: the button of a stage, a report and a log.

import { h } from "../../../analysis/web/static/dom.js";
import { downloadText } from "./upload.js";

/** The page shows this many characters from the end of a log. A browser needs seconds to lay out a longer text. */
const MAX_SHOWN_LOG = 200_000;

function describeProgress({ state, passed, done, runs }, isRunning) {
  if (state) return `${passed} of ${runs} runs pass`;
  if (!isRunning) return `stopped after ${done} of ${runs} runs`;
  return done ? `run ${done} of ${runs}${done > passed ? `, ${done - passed} failed` : ""}` : "waiting";
}

export function stageButton(title, stage, { isRunning, isShown, code, onclick }) {
  const isOutdated = stage && stage.code !== code;
  const state = stage?.report?.state;
  const color = state && (state === "PASS" ? "good" : "bad");
  const text = stage ? describeProgress(stage, isRunning) : "not checked";
  return h(
    "button",
    { onclick, class: isOutdated && "outdated", "aria-pressed": String(isShown) },
    h("b", null, title),
    h("b", { class: color }, state),
    h("progress", { class: color, max: stage?.runs ?? 1, value: stage?.state ? stage.runs : (stage?.done ?? 0) }),
    h("small", null, text, isOutdated && " (older code)"),
  );
}

export function reportBody(report, isOutdated, buttons) {
  const [rule, ...details] = report.reasons;
  const hasPassed = report.state === "PASS";
  const notes = [
    report.state !== "ERROR" && `Stage ${report.stage}, seed ${report.seed}.`,
    hasPassed && "Press Play to watch this run, or check another seed to watch that one.",
    report.isPreview && "This is the first run that failed, with all its faults.",
    report.skippedBreakpoint && "Breakpoints work only with: swarmsim lab check --debug.",
    isOutdated && "You have changed your code since this check.",
  ];
  return [
    h("header", null, hasPassed ? h("h2.good", null, "This stage passes") : h("h2.bad", null, rule), buttons),
    details.length > 0 && h("pre", { tabindex: 0 }, details.join("\n")),
    h("p.hint", null, notes.filter(Boolean).join(" ")),
  ];
}

export function logBody(labName, report) {
  if (!report?.log) return h("p.note", null, "After a check, this shows every call of your code, and what it printed.");
  const { log, stage, seed } = report;
  const title = `Stage ${stage}, seed ${seed}${log.length > MAX_SHOWN_LOG ? ": the end of the log" : ""}`;
  const download = h("button", { onclick: () => downloadText(`${labName}-${stage}.txt`, log) }, "Save the whole log");
  return [
    h("div.bar", null, h("b", null, title), h("div.tools", null, download)),
    h("pre", { tabindex: 0 }, log.slice(-MAX_SHOWN_LOG)),
  ];
}
