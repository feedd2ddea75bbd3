/**
 * Removes `managedFields` from the JSON of a pod before it is parsed. They are long, and their keys
 * contain UIDs and addresses, which makes V8 create new hidden classes for every pod.
 */

/** Inside a string the quotes would be escaped. Metadata comes first in a pod, and has no other such key. */
const KEY = ',"managedFields":[';
const [QUOTE, BACKSLASH, OPEN, CLOSE] = ['"', '\\', '[', ']'].map((character) => character.charCodeAt(0));

/** Returns the text unchanged if it has no complete list of managed fields. */
export function omitManagedFields(json: string): string {
  const start = json.indexOf(KEY);
  if (start === -1) return json;
  let depth = 1;
  let isInString = false;
  for (let at = start + KEY.length; at < json.length; at += 1) {
    const code = json.charCodeAt(at);
    if (code === BACKSLASH) at += 1;
    else if (code === QUOTE) isInString = !isInString;
    else if (!isInString && code === OPEN) depth += 1;
    else if (!isInString && code === CLOSE && --depth === 0) return json.slice(0, start) + json.slice(at + 1);
  }
  return json;
}
