import { type Freshness, readFreshnessAndPlayers } from '../../client/overview/freshness.ts';
import type { Sources } from './sources.ts';

/** The Lease is polled, because a Lease that is no longer renewed causes no watch event. */
const POLL_MS = 2_000;

/** Undefined while it loads. A page waits for it, so that it never begins by calling something healthy that is not. */
export const askFreshness = (sources: Sources, namespace: string | undefined): Freshness | undefined =>
  sources.ask(`freshness/${namespace ?? ''}`, (client) => readFreshnessAndPlayers(client, namespace), POLL_MS);
