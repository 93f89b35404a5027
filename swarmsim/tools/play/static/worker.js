// The web worker of the static site. It runs swarmsim in Pyodide and forwards calls to `swarmsim.tools.play.in_browser`.

import { loadPyodide } from "./pyodide/pyodide.mjs";

async function download(name) {
  const response = await fetch(name);
  if (!response.ok) throw new Error(`${name} could not be loaded (status ${response.status})`);
  return response.arrayBuffer();
}

async function start() {
  const [python, modules, files] = await Promise.all([
    loadPyodide({ env: { PYDANTIC_DISABLE_PLUGINS: "1" } }),
    download("modules.zip"),
    download("files.zip"),
  ]);
  python.FS.writeFile("/modules.zip", new Uint8Array(modules));
  python.unpackArchive(files, "zip", { extractDir: "/site" });
  python.runPython("import sys; sys.path[:0] = ['/modules.zip', '/site']");
  return python.pyimport("swarmsim.tools.play.in_browser");
}

const started = start();

self.onmessage = async ({ data: { call, values } }) => {
  try {
    const progress = (done, total) => self.postMessage({ progress: [done, total] });
    const module = await started;
    const args = call === "survive" ? [...values, progress] : values;
    self.postMessage({ answer: module[call](...args) });
  } catch (error) {
    const message = String(error?.message ?? error).trim();
    self.postMessage({ failure: message.split("\n").at(-1) }); // the last line of a Python traceback is the error
  }
};
