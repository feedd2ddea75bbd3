/** Saves workflow histories, in the JSON format of the temporal CLI, for the replay test. */
import { mkdirSync, writeFileSync } from 'node:fs';

/** Each release has a folder that never changes. At a release, rename this one. */
const FOLDER = new URL('./histories/unreleased/', import.meta.url);

/** Drops stack traces, which contain local paths and are not needed for replay. */
export function saveHistory(name: string, json: string): void {
  const history: unknown = JSON.parse(json, (key, value: unknown) => (key === 'stackTrace' ? '' : value));
  mkdirSync(FOLDER, { recursive: true });
  writeFileSync(new URL(`${name}.json`, FOLDER), `${JSON.stringify(history)}\n`);
}
