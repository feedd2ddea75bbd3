/** Plays each state with this checkout's code, and saves it as that of the latest release. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { ROOT } from '../../support/commands.ts';
import { LATEST_RELEASE } from '../releases.ts';
import { type Keys, readKeys } from './keys.ts';
import { type Recording, Simulation } from './simulation.ts';
import type { State } from './states.ts';

const FOLDER = new URL(`./${LATEST_RELEASE.commit}/`, import.meta.url);
const PRODUCT = ['core', 'activities', 'workers', 'kubernetes', 'crds', ':!crds/generated', ':!*.test.ts'];

/** A saved state is never replaced. @throws Error if the product's code is not that of the latest release. */
export async function record(name: string, state: State): Promise<void> {
  if (execFileSync('git', ['diff', '--name-only', LATEST_RELEASE.commit, '--', ...PRODUCT], { cwd: ROOT }).length > 0)
    throw new Error(`the product changed after ${LATEST_RELEASE.version}: record in a checkout from before that`);
  const file = new URL(`${name}.json`, FOLDER);
  if (existsSync(file)) return;
  const recording = await play(state);
  mkdirSync(FOLDER, { recursive: true });
  writeFileSync(file, `${format(JSON.parse(JSON.stringify(recording)))}\n`);
}

async function play({ features, before, players = 0, wish, events = [], keys }: State): Promise<Recording> {
  const simulation = new Simulation({ preDelete: 'timed', ...features });
  const { api } = simulation.world;
  const settle = () => simulation.run(() => false, 30);
  await settle();
  Object.assign(simulation.wish, before);
  await settle();
  simulation.setPlayers(players);
  await settle();
  simulation.stops.length = 0;
  const { drains, ...edit } = wish;
  Object.assign(simulation.wish, edit, drains && { evicts: api.pods[0]!.metadata.uid });

  const ahead = [...events];
  let found: Recording | undefined;
  // An upgrade can stop the old controller after any write, also in the middle of a wave.
  const check = () => {
    if (found || api.pods.length === 0) return;
    const recording = simulation.save();
    const actual = readKeys(recording.objects, api.nowMs);
    const has = (wanted: Partial<Keys>) =>
      Object.entries(wanted).every(([key, is]) => actual[key as keyof Keys] === is);
    if (ahead[0] === undefined) found = has(keys) ? recording : undefined;
    else if (has(ahead[0][0])) ahead.shift()![1](simulation);
  };
  check();
  api.server.listeners.push(check);
  if (await simulation.run(() => found !== undefined)) return found!;
  throw new Error(`the pod never has these keys:\n${simulation.world.trace.join('\n')}`);
}

/** Only long values get a line for each of their parts. */
function format(value: unknown, indent = ''): string {
  const line = JSON.stringify(value);
  if (typeof value !== 'object' || value === null || line.length <= 400) return line;
  const isList = Array.isArray(value);
  const parts = Object.entries(value).map(
    ([key, part]) => `${indent} ${isList ? '' : `${JSON.stringify(key)}: `}${format(part, `${indent} `)}`,
  );
  return `${isList ? '[' : '{'}\n${parts.join(',\n')}\n${indent}${isList ? ']' : '}'}`;
}
