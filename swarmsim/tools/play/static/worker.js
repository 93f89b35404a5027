// The web worker of the static site. It runs swarmsim in Pyodide and forwards calls to the module that it is named after.

import { loadPyodide } from "./pyodide/pyodide.mjs";

async function download(name) {
  const response = await fetch(name);
  if (!response.ok) throw new Error(`${name} could not be loaded (status ${response.status})`);
  return response.arrayBuffer();
}

const SIGINT = 2;
/** How often Python polls for signals in a millisecond when it simulates on a laptop, outside a browser. */
const POLLS_PER_MS = 100;
/** A loop that spends its time in built-in functions rarely polls. It is interrupted after this many times the limit. */
const MAX_SLOWDOWN = 10;

/**
 * Interrupts Python without a second thread, whose shared memory would need special HTTP headers. Python polls its
 * interrupt buffer after a fixed number of calls and jumps, so a getter can count its work. A limit is reached only
 * when both the time and the work are used up, so a slow or busy computer gets more time.
 */
function watchdog(python) {
  const start = (seconds) => {
    const limitMs = 1000 * seconds;
    let [polls, usedMs, previous, hasFired] = [0, 0, performance.now(), false];
    python.setInterruptBuffer({
      get 0() {
        if (hasFired || ++polls % 16) return 0;
        const now = performance.now();
        usedMs += Math.min(now - previous, 1000); // a longer gap means that the tab or the computer was asleep
        previous = now;
        hasFired = usedMs > limitMs * (polls > limitMs * POLLS_PER_MS ? 1 : MAX_SLOWDOWN);
        return hasFired ? SIGINT : 0;
      },
      set 0(_) {},
    });
  };
  return { start, stop: () => python.setInterruptBuffer(undefined) };
}

async function start() {
  const [python, modules, files] = await Promise.all([
    loadPyodide({ env: { PYDANTIC_DISABLE_PLUGINS: "1" }, stdin: () => null }),
    download("modules.zip"),
    download("files.zip"),
  ]);
  python.FS.writeFile("/modules.zip", new Uint8Array(modules));
  python.unpackArchive(files, "zip", { extractDir: "/site" });
  python.runPython("import sys; sys.path[:0] = ['/modules.zip', '/site']");
  python.registerJsModule("watchdog", watchdog(python));
  return python.pyimport(self.name);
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
