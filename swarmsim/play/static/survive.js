// @ts-check
// The static site's page for `swarmsim survive`. The stack file goes to a web worker and nowhere else.

import { find, h, patch } from "../../web/static/dom.js";
import { NEEDS_SERVER, PythonWorker } from "./python.js";
import { keepTypedTexts, typedTexts } from "./typed.js";

const FIELDS = ["stack", "variables", "managers", "workers"];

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
      const href = URL.createObjectURL(new Blob([answer.html], { type: "text/html" }));
      const line = (text) =>
        h("span", { class: /^FAIL/.test(text) ? "bad" : /^PASS/.test(text) ? "good" : "" }, `${text}\n`);
      patch(find("report"), [
        h("h2", null, "Report"),
        h("pre", { tabindex: 0 }, answer.lines.map(line)),
        h(
          "p",
          null,
          h("a", { href, download: "survive.html" }, "Download the full report"),
          ", with every finding and failure case.",
        ),
      ]);
      find("report").scrollIntoView({ block: "nearest" });
    } catch (error) {
      show("", `The simulation did not finish: ${error instanceof Error ? error.message : error}`);
    }
  };
}
