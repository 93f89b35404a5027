// @ts-check
// Moves text between the page and the student's files.

const MAX_UPLOAD_KB = 200;

/** Return the text of a Python file, whichever editor has saved it. */
export async function readSource(file) {
  if (file.size > 1000 * MAX_UPLOAD_KB) throw new Error(`it is larger than ${MAX_UPLOAD_KB} kB`);
  const bytes = new Uint8Array(await file.arrayBuffer());
  const encoding = { "255,254": "utf-16le", "254,255": "utf-16be" }[bytes.slice(0, 2).join()] ?? "utf-8";
  let text;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    text = new TextDecoder("windows-1252").decode(bytes);
    text = new TextDecoder(declaredEncoding(text)).decode(bytes);
  }
  if (text.includes("\0")) throw new Error("it is not a text file");
  if (!text.trim()) throw new Error("it is empty");
  // From now on, the text is stored as UTF-8.
  return text.replace(/\r\n?/g, "\n").replace(CODING_COMMENT, "$1utf-8");
}

/** Matches the declaration of PEP 263. */
const CODING_COMMENT = /^((?:.*\r?\n)??[ \t]*#.*?coding[:=][ \t]*)([-\w.]+)/;

function declaredEncoding(text) {
  try {
    return new TextDecoder(CODING_COMMENT.exec(text)?.[2] ?? "").encoding;
  } catch {
    return "windows-1252";
  }
}

export function downloadText(name, text) {
  const href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
