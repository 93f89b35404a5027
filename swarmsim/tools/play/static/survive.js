// @ts-check
// The static site's page for `swarmsim survive`. The stack file is sent only to a web worker in the same browser.

import { find, h, patch } from "../../../analysis/web/static/dom.js";
import { NEEDS_SERVER_MESSAGE, PythonWorker } from "./python.js";
import { saveTypedTexts, loadTypedTexts } from "./storage.js";

const FIELDS = ["stack", "variables", "managers", "workers"];

function surviveReport({ summary, run, lines, html }) {
  const blobUrl = (page) => URL.createObjectURL(new Blob([page], { type: "text/html" }));
  const row = (tag, texts) => {
    const cells = texts.map((text) => h(tag, { class: ["FAIL", "UNKNOWN"].includes(text) ? "bad" : "" }, text));
    return h("tr", null, cells);
  };
  const table = ([header, ...rows]) => {
    const head = h("thead", null, row("th", header));
    const body = rows.map((texts) => row("td", texts));
    return h("div.scroll", { tabindex: 0 }, h("table", null, head, h("tbody", null, body)));
  };
  return [
    h("h2", { class: summary.fails ? "bad" : "good" }, summary.verdict),
    summary.remarks.map((text) => h("p.hint", null, text)),
    summary.tables.map(table),
    run &&
      h("p", null, h("a", { href: blobUrl(run.html), target: "_blank" }, "Play the worst run"), ` (${run.failure})`),
    h(
      "p",
      null,
      h("a", { href: blobUrl(html), download: "survive.html" }, "Download the full report"),
      ", with every assumption, finding and failure case.",
    ),
    h(
      "details",
      null,
      h("summary", null, "As the command line prints it"),
      h("pre", { tabindex: 0 }, lines.join("\n")),
    ),
  ];
}

export function openSurvive(example) {
  if (window.location.protocol === "file:") {
    find("run").disabled = true;
    return patch(find("error"), NEEDS_SERVER_MESSAGE);
  }
  const values = () => FIELDS.map((name) => find(name).value);
  for (const [i, text] of loadTypedTexts("stack").entries()) find(FIELDS[i]).value = text;
  find("form").oninput = () => saveTypedTexts("stack", values());
  let python = new PythonWorker();
  const setStatus = (status, error = "") => {
    patch(find("status"), status);
    patch(find("error"), error);
    find("run").disabled = Boolean(status);
    find("cancel").hidden = !status;
  };
  find("example").onclick = () => {
    if (find("stack").value.trim() && find("stack").value !== example)
      setStatus("", "Empty the field first. The example would replace your text.");
    else find("stack").value = example;
  };
  find("cancel").onclick = () => python.terminate(new Error("you cancelled it"));
  find("form").onsubmit = async (event) => {
    event.preventDefault();
    if (python.failure) python = new PythonWorker();
    python.onprogress = (done, total) => patch(find("status"), `Simulating: run ${done} of ${total} in this round`);
    patch(find("report"), null);
    setStatus("Starting the simulator…");
    try {
      const result = await python.call("survive", ...values());
      setStatus("", result.error);
      if (result.error) return;
      patch(find("report"), surviveReport(result));
      find("report").scrollIntoView({ block: "nearest" });
    } catch (error) {
      setStatus("", `The simulation did not finish: ${error instanceof Error ? error.message : error}`);
    }
  };
}
