// @ts-check
// The static site's page for `swarmsim survive`. The stack file goes to a web worker and nowhere else.

import { find, h, patch } from "../../web/static/dom.js";
import { NEEDS_SERVER, PythonWorker } from "./python.js";
import { keepTypedTexts, typedTexts } from "./typed.js";

const FIELDS = ["stack", "variables", "managers", "workers"];

function surviveReport({ summary, run, lines, html }) {
  const address = (page) => URL.createObjectURL(new Blob([page], { type: "text/html" }));
  const row = (tag, cells) =>
    h(
      "tr",
      null,
      cells.map((text) => h(tag, { class: text === "FAIL" ? "bad" : "" }, text)),
    );
  const table = ([head, ...rows]) =>
    h(
      "div.scroll",
      { tabindex: 0 },
      h(
        "table",
        null,
        h("thead", null, row("th", head)),
        h(
          "tbody",
          null,
          rows.map((cells) => row("td", cells)),
        ),
      ),
    );
  return [
    h("h2", { class: summary.fails ? "bad" : "good" }, summary.verdict),
    summary.remarks.map((text) => h("p.hint", null, text)),
    summary.tables.map(table),
    run &&
      h("p", null, h("a", { href: address(run.html), target: "_blank" }, "Play the worst run"), ` (${run.failure})`),
    h(
      "p",
      null,
      h("a", { href: address(html), download: "survive.html" }, "Download the full report"),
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
    return patch(find("error"), NEEDS_SERVER);
  }
  const values = () => FIELDS.map((name) => find(name).value);
  for (const [i, text] of typedTexts("stack").entries()) find(FIELDS[i]).value = text;
  find("form").oninput = () => keepTypedTexts("stack", values());
  let python = new PythonWorker();
  const show = (status, error = "") => {
    patch(find("status"), status);
    patch(find("error"), error);
    find("run").disabled = Boolean(status);
    find("cancel").hidden = !status;
  };
  find("example").onclick = () => {
    if (find("stack").value.trim() && find("stack").value !== example)
      show("", "Empty the field first. The example would replace your text.");
    else find("stack").value = example;
  };
  find("cancel").onclick = () => python.end(new Error("you cancelled it"));
  find("form").onsubmit = async (event) => {
    event.preventDefault();
    if (python.failure) python = new PythonWorker();
    python.onprogress = (done, total) => patch(find("status"), `Simulating: run ${done} of ${total} in this round`);
    patch(find("report"), null);
    show("Starting the simulator…");
    try {
      const answer = await python.call("survive", ...values());
      show("", answer.error);
      if (answer.error) return;
      patch(find("report"), surviveReport(answer));
      find("report").scrollIntoView({ block: "nearest" });
    } catch (error) {
      show("", `The simulation did not finish: ${error instanceof Error ? error.message : error}`);
    }
  };
}
