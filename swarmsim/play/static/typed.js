// @ts-check
// Keeps typed text for as long as the browser's tab is open, so that a reload or a link does not lose it.

/** @returns {string[]} */
export function typedTexts(name) {
  try {
    return JSON.parse(sessionStorage.getItem(`swarmsim-${name}`) ?? "[]");
  } catch {
    return []; // storage is disabled
  }
}

/** @param {string[]} texts */
export function keepTypedTexts(name, texts) {
  try {
    sessionStorage.setItem(`swarmsim-${name}`, JSON.stringify(texts));
  } catch {
    // storage is disabled or full; the page itself still has the text
  }
}
