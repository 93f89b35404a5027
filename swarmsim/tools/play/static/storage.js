// @ts-check
// Reads and writes the browser's storage, which may be disabled or full.

/** @param {"localStorage" | "sessionStorage"} storage */
export function readStorage(storage, key) {
  try {
    return JSON.parse(window[storage].getItem(key) ?? "null");
  } catch {
    return null; // storage is disabled
  }
}

/**
 * Return whether the value was stored.
 * @param {"localStorage" | "sessionStorage"} storage
 */
export function writeStorage(storage, key, value) {
  try {
    window[storage].setItem(key, JSON.stringify(value));
    return true;
  } catch {
    return false; // storage is disabled or full
  }
}

/** @param {"localStorage" | "sessionStorage"} storage */
export function removeStorage(storage, key) {
  try {
    window[storage].removeItem(key);
  } catch {
    // storage is disabled
  }
}

/** @param {"localStorage" | "sessionStorage"} storage */
export function storedKeys(storage) {
  try {
    return Object.keys(window[storage]);
  } catch {
    return []; // storage is disabled
  }
}

/**
 * Return texts that were typed in this tab. They outlast a reload, and following a link.
 * @returns {string[]}
 */
export function loadTypedTexts(name) {
  return readStorage("sessionStorage", `swarmsim-${name}`) ?? [];
}

/** @param {string[]} texts */
export function saveTypedTexts(name, texts) {
  writeStorage("sessionStorage", `swarmsim-${name}`, texts);
}
