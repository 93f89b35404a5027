// @ts-check
// Saves typed text for as long as the browser tab is open, so that reloading or following a link does not lose it.

/** @returns {string[]} */
export function loadTypedTexts(name) {
  try {
    return JSON.parse(sessionStorage.getItem(`swarmsim-${name}`) ?? "[]");
  } catch {
    return []; // storage is disabled
  }
}

/** @param {string[]} texts */
export function saveTypedTexts(name, texts) {
  try {
    sessionStorage.setItem(`swarmsim-${name}`, JSON.stringify(texts));
  } catch {
    // storage is disabled or full; the page itself still has the text
  }
}
