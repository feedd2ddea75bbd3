/** Saves workflow histories, in the JSON format of the temporal CLI, for the replay test. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { ROOT } from '../support/commands.ts';
import { TEST_IDENTITY } from '../support/temporal.ts';
import { LATEST_RELEASE } from './releases.ts';

const FOLDER = new URL(`./histories/${LATEST_RELEASE.commit}/`, import.meta.url);

/** Saves a history that this checkout produced. @throws Error if its workflows are not those of the latest release. */
export function saveHistory(name: string, json: string): void {
  const diff = ['diff', '--name-only', LATEST_RELEASE.commit, '--', 'workflows', 'core', 'activities', ':!*.test.ts'];
  if (execFileSync('git', diff, { cwd: ROOT }).length > 0)
    throw new Error(`the workflows changed after ${LATEST_RELEASE.version}: export from test/integration/upgrade only`);
  saveReleaseHistory(name, json);
}

/** Saves a history that the latest release produced. A saved history is never replaced. */
export function saveReleaseHistory(name: string, json: string): void {
  const file = new URL(`${name}.json`, FOLDER);
  if (existsSync(file)) return;
  mkdirSync(FOLDER, { recursive: true });
  writeFileSync(file, `${JSON.stringify(JSON.parse(json, anonymize))}\n`);
}

/** Stack traces contain local paths. Default identities, and the sticky queues named after them, contain the host name. */
function anonymize(key: string, value: unknown): unknown {
  if (key === 'stackTrace') return '';
  if (key === 'identity') return TEST_IDENTITY;
  if (key === 'taskQueue' && (value as { kind?: string }).kind === 'TASK_QUEUE_KIND_STICKY')
    return { ...(value as object), name: TEST_IDENTITY };
  return value;
}
