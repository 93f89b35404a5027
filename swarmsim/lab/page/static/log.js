// @ts-check
// The Log tab: shows the text log of `swarmsim.lab.call_log`, or only the student's output, and filters it.

import { find, h, patch } from "../../../analysis/web/static/dom.js";
import { downloadText } from "./upload.js";

/** The page shows this many lines from the end of a log. A browser needs seconds to lay out many more. */
const MAX_SHOWN_LINES = 3000;
const OUTPUT_LINE = /^ {4}(print|breakpoint): /;

/** Split a log into entries, each of which is a line and the indented lines below it. */
function logEntries(log) {
  return log.split(/\n(?! {4})/).map((entry) => entry.split("\n"));
}

/** Return the prints and breakpoints of an entry as [kind, text], each with the time and the server of its call. */
function outputLines([first, ...rest]) {
  const source = /^\S+ +\w*/.exec(first)?.[0];
  return rest.flatMap((line) => {
    const [prefix, kind] = OUTPUT_LINE.exec(line) ?? [];
    return prefix ? [[kind, `${source}  ${line.slice(prefix.length)}`]] : [];
  });
}

export class LogPane {
  constructor(labName) {
    /** @type {any} */
    this.report = undefined;
    find("log-filter").oninput = find("log-kind").onchange = () => this.render();
    find("save-log").onclick = () => downloadText(`${labName}-${this.report.stage}.txt`, this.report.log);
    this.render();
  }

  show(report) {
    if (report === this.report) return;
    this.report = report;
    this.render();
  }

  /** Return the lines to show as [kind, text]. In the whole log, the filter keeps or drops a call with all its lines. */
  lines(log, filter) {
    const only = find("log-kind").value;
    if (only) {
      return logEntries(log)
        .flatMap(outputLines)
        .filter(([kind, text]) => kind === only && text.includes(filter));
    }
    const entries = logEntries(log).filter((entry) => entry.some((line) => line.includes(filter)));
    return entries.flat().map((line) => [OUTPUT_LINE.exec(line)?.[1] ?? (line.startsWith(" ") && "detail"), line]);
  }

  render() {
    const { log, stage, seed, isRestored } = this.report ?? {};
    const filter = find("log-filter").value.trim();
    const lines = log ? this.lines(log.replace(/\n$/, ""), filter) : [];
    let note = "";
    if (isRestored) note = "The log is not kept when the page is reloaded. Check again to see it.";
    else if (!log) note = "After a check, this shows every call of your code, and what it printed and changed.";
    else if (!lines.length)
      note = filter ? "Nothing matches the filter." : `This run has no ${find("log-kind").value}s.`;
    else if (lines.length > MAX_SHOWN_LINES) note = `These are the last ${MAX_SHOWN_LINES} of ${lines.length} lines.`;
    find("log-bar").hidden = find("log").hidden = !log;
    patch(find("log-title"), `Stage ${stage}, seed ${seed}`);
    patch(find("log-note"), note);
    const draw = ([kind, text]) => h("span", { class: kind }, `${text}\n`);
    patch(find("log"), lines.slice(-MAX_SHOWN_LINES).map(draw));
    this.scrollToEnd();
  }

  /** A mistake is at the end. */
  scrollToEnd() {
    find("log").scrollTop = find("log").scrollHeight;
  }
}
