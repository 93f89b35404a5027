// @ts-check
// The dialog of "Save as a test". The session does one run for each request, so the page can show the progress, and can
// cancel by not asking again. That also works in a web worker, which cannot be interrupted.

import { find, h } from "../../../analysis/web/static/dom.js";

/**
 * Write the test, and offer it. With `copy`, it carries the stack instead of reading the user's files.
 * @param {import("../../../analysis/web/static/live.js").LivePage} page
 */
export async function saveAsTest(page, copy) {
  const { actions } = page;
  const [title, key] = ["Save as a test", `test ${++actions.dialogCount}`];
  const isWanted = () => find("dialog").open && actions.dialogKey === key;
  const showProgress = (done, left, choice) => {
    const text = left ? `Trying the test with ten seeds: run ${done + 1} of ${done + left}…` : "Writing the test…";
    const bar = h("progress", { "aria-label": "Runs", max: done + left || 1, value: done, style: { width: "100%" } });
    actions.showDialog({ key }, title, [h("p", null, text), bar, choice], null, "Cancel");
  };
  showProgress(0, 0, null);
  let response = await page.request({ op: "save_test", copy, stepwise: true });
  const files = (response.own_files ?? []).join(", ");
  const box = h("input", { type: "checkbox", checked: copy, onchange: () => saveAsTest(page, !copy) });
  const choice = files && h("label.rule", null, box, `Put a copy of the stack into the test, and do not read ${files}`);
  for (let done = 0; response.runs_left && isWanted(); done++) {
    showProgress(done, response.runs_left, choice);
    response = await page.request({ op: "continue_test" });
  }
  if (!isWanted()) return;
  if (!response.ok) return actions.openList(title, [h("p.error", { role: "alert" }, response.error), choice]);
  const where =
    response.reads.length > 0 &&
    h(
      "p",
      { id: "reads" },
      ["The test reads ", h("b", null, files), " from the folder that you put it in, and so checks your later edits. "],
      "If you pasted or edited the stack here, save that text under this name.",
    );
  actions.offerFile(title, response, ["runs it. ", h("b", null, response.remark)], [where, choice]);
}
