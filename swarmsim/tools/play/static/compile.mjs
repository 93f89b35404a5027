// Compiles Python files to bytecode with the Python version that the browser will use. Runs under Node while the site
// is built. The arguments are Pyodide's folder, followed by pairs of an input zip file and an output zip file.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

const [folder, ...names] = process.argv.slice(2);
const { loadPyodide } = await import(pathToFileURL(join(folder, "pyodide.mjs")).href);
const python = await loadPyodide();
const compileArchive = python.runPython(`
import importlib.util, marshal, warnings, zipfile

warnings.simplefilter("ignore")
UNCHECKED = importlib.util.MAGIC_NUMBER + (1).to_bytes(4, "little") + bytes(8)

def compile_archive():
    with zipfile.ZipFile("/in.zip") as sources, zipfile.ZipFile("/out.zip", "w") as compiled:
        for name in sources.namelist():
            data = sources.read(name)
            if name.endswith(".py"):
                # swarmsim needs its assertions and docstrings. Elsewhere they only make the download larger.
                level = 0 if name.startswith(("swarmsim/", "pydantic", "_pyodide/", "pyodide/")) else 2
                name, data = name + "c", UNCHECKED + marshal.dumps(compile(data, name, "exec", dont_inherit=True, optimize=level))
            compiled.writestr(zipfile.ZipInfo(name), data, zipfile.ZIP_DEFLATED)

compile_archive
`);
for (let i = 0; i < names.length; i += 2) {
  python.FS.writeFile("/in.zip", readFileSync(names[i]));
  compileArchive();
  writeFileSync(names[i + 1], python.FS.readFile("/out.zip"));
}
