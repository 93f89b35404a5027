// @ts-check
// Describes the elements that show a check: the button of a stage, and a report.

import { h } from "../../../analysis/web/static/dom.js";

function describeProgress({ state, passed, done, runs: planned }, isRunning) {
  const runs = Math.max(planned, done); // a directed case counts as a further run if it fails
  if (state) return `${passed} of ${runs} runs pass`;
  if (!isRunning) return `stopped after ${done} of ${runs} runs`;
  return done ? `run ${done} of ${runs}${done > passed ? `, ${done - passed} failed` : ""}` : "waiting";
}

export function stageButton(title, stage, { isRunning, isShown, code, onclick }) {
  const isOutdated = stage && stage.code !== code;
  const state = stage?.report?.partialPass ? "" : stage?.report?.state;
  const color = state && (state === "PASS" ? "good" : "bad");
  const text = stage ? stage.report?.partialPass || describeProgress(stage, isRunning) : "not checked";
  return h(
    "button",
    {
      onclick,
      title: stage?.seeds.count > 0 && `seeds ${stage.seeds.first}..${stage.seeds.last}`,
      class: isOutdated && "outdated",
      "aria-pressed": String(isShown),
    },
    h("b", null, title),
    h("b", { class: color }, state),
    h("progress", { class: color, max: stage?.runs ?? 1, value: stage?.state ? stage.runs : (stage?.done ?? 0) }),
    h("small", null, text, stage?.report?.warnings.length > 0 && ", with a warning", isOutdated && " (older code)"),
  );
}

export function reportBody(report, isOutdated, buttons) {
  const [rule, ...details] = report.reasons;
  const hasPassed = report.state === "PASS";
  const passed = report.partialPass ? h("h2", null, report.partialPass) : h("h2.good", null, "This stage passes");
  const notes = [
    report.partialPass && "Only the whole check passes a stage. To run it, empty the field for seeds.",
    report.state !== "ERROR" && `Stage ${report.stage}, seed ${report.seed}.`,
    hasPassed && report.page && "Press Play to watch this run, or check another seed to watch that one.",
    report.isPreview && "This is the first run that failed, with all its faults.",
    report.isRestored && "This is the result of an earlier visit. Check again to see the animation and the log.",
    report.skippedBreakpoint && report.page && "For your breakpoints, open “Your variables and prints” below.",
    isOutdated && "You have changed your code since this check.",
  ];
  return [
    h("header", null, hasPassed ? passed : h("h2.bad", null, rule), buttons),
    details.length > 0 && h("pre", { tabindex: 0 }, details.join("\n")),
    report.warnings.length > 0 && h("pre.warnings", null, report.warnings.join("\n")),
    h("p.hint", null, notes.filter(Boolean).join(" ")),
  ];
}
