/** Claims and plays matches on real nodes, with the matchmaker in examples/arena. */
import { setTimeout as delay } from 'node:timers/promises';
import { KubeConfig } from '@kubernetes/client-node';
import { Matchmaker, type Server } from '../../examples/arena/matchmaker.ts';
import type { Devstack } from '../stack.ts';
import { Player } from './client.ts';

const HIT_INTERVAL_MS = 250;

/** Runs as the ServiceAccount of examples/arena/matchmaker.yaml, which must exist. It watches until `stop()`. */
export async function startMatchmaker({ api, kubeconfig }: Devstack, app: string): Promise<Matchmaker> {
  const request = { spec: { expirationSeconds: 24 * 3600 } };
  const { status, body } = await api('POST', '/api/v1/namespaces/default/serviceaccounts/matchmaker/token', request);
  if (status !== 201) throw new Error(`cannot get a token for the matchmaker: ${JSON.stringify(body)}`);
  const config = new KubeConfig();
  config.loadFromFile(kubeconfig);
  config.users = config.users.map(({ name }) => ({
    name,
    token: (body as { status: { token: string } }).status.token,
  }));
  const matchmaker = new Matchmaker(config, 'default', `app=${app}`);
  await matchmaker.start();
  return matchmaker;
}

export interface MatchResult {
  /** As the server reported it. */
  version?: string;
  seconds: number;
  /** Why the match was cut off, if it was. */
  error?: string;
}

export interface MatchOptions {
  /** How long the player waits for an answer. */
  timeoutMs?: number;
  onStart?: (version: string) => void;
}

/** Plays on one connection until `isOver()`. The score must be this player's alone, so a shared server fails too. */
export async function playMatch(
  stack: Devstack,
  { host, port }: Server,
  isOver: () => boolean,
  { timeoutMs, onStart }: MatchOptions = {},
): Promise<MatchResult> {
  const startedAt = performance.now();
  const result: Omit<MatchResult, 'seconds'> = {};
  let player: Player | undefined;
  try {
    player = await Player.connect(stack, host, port);
    result.version = await player.send('version', timeoutMs);
    onStart?.(result.version);
    let hits = 0;
    do {
      await delay(HIT_INTERVAL_MS);
      const answer = await player.send('hit sword', timeoutMs);
      const [damage = 0, score] = answer.match(/\d+/g)?.map(Number) ?? [];
      if (score !== damage * ++hits) throw new Error(`hit ${hits} got the answer "${answer}"`);
    } while (!isOver());
  } catch (error) {
    result.error = error instanceof Error ? error.message : String(error);
  }
  player?.close();
  return { ...result, seconds: (performance.now() - startedAt) / 1000 };
}
