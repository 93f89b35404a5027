// @ts-check
// Calls the functions of `swarmsim.play.in_browser` in a web worker.

export class PythonWorker {
  constructor() {
    /** @type {{ resolve: (answer: any) => void, reject: (error: Error) => void }[]} */
    this.waiting = [];
    /** @type {Error | null} */
    this.failure = null;
    /** @type {(done: number, total: number) => void} */
    this.onprogress = () => {};
    this.worker = new Worker("worker.js", { type: "module" });
    this.worker.onmessage = ({ data }) => {
      if (data.progress) this.onprogress(data.progress[0], data.progress[1]);
      else if (data.failure) this.waiting.shift()?.reject(new Error(data.failure));
      else this.waiting.shift()?.resolve(JSON.parse(data.answer));
    };
    this.worker.onerror = () => this.end(new Error("the simulator could not be started in this browser"));
  }

  /** Calls are answered in order. */
  call(name, ...values) {
    if (this.failure) return Promise.reject(this.failure);
    this.worker.postMessage({ call: name, values });
    return new Promise((resolve, reject) => this.waiting.push({ resolve, reject }));
  }

  /** @param {Error} reason */
  end(reason) {
    this.failure = reason;
    this.worker.terminate();
    for (const { reject } of this.waiting.splice(0)) reject(reason);
  }
}

/** Browsers start no worker for a page that was opened as a file. */
export const NEEDS_SERVER = "These files must come from a web server. In their folder, run: python -m http.server";
