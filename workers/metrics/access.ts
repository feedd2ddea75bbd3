/** Decides who may read /metrics, which names the objects of every namespace. Anybody can call, so the reviews are limited. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Logger } from '../../activities/ports.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { reviewToken } from '../../kubernetes/token-review.ts';

export type Verdict = Awaited<ReturnType<typeof reviewToken>> | 'busy' | 'unknown';
export type CheckAccess = (token: string, address: string | undefined) => Promise<Verdict>;

/** A token that was allowed this long ago is reviewed again, but its scrape does not wait for that. */
const REVIEW_AFTER_MS = 10_000;
/** As in the kubelet. The metrics are needed most while the API server is slow or unavailable. */
const ALLOWED_MS = 300_000;
/** An address has one review at a time, so that its flood keeps nobody else out. A refusal holds its turn this long. */
const REFUSED_MS = 1_000;
const MAX_ADDRESSES = 32;

export function createAccessCheck(client: KubernetesClient, log: Pick<Logger, 'warn'>): CheckAccess {
  const allowedAtMs = new Map<string, number>();
  const turns = new Map<string | undefined, { token: string; verdict: Promise<Verdict> }>();
  const ageMsOf = (token: string): number => performance.now() - (allowedAtMs.get(token) ?? Number.NEGATIVE_INFINITY);

  async function review(token: string): Promise<Verdict> {
    const verdict = await reviewToken(client, token, '/metrics').catch((error: unknown) => {
      log.warn({ problem: formatErrorLine(error) }, 'failed to check a caller of /metrics');
      return 'unknown' as const;
    });
    if (verdict === 'allowed') allowedAtMs.set(token, performance.now());
    else if (verdict !== 'unknown') allowedAtMs.delete(token);
    for (const each of allowedAtMs.keys()) if (ageMsOf(each) >= ALLOWED_MS) allowedAtMs.delete(each);
    return verdict;
  }

  return async (token, address) => {
    const isAllowed = ageMsOf(token) < ALLOWED_MS;
    if (ageMsOf(token) >= REVIEW_AFTER_MS && !turns.has(address) && (isAllowed || turns.size < MAX_ADDRESSES)) {
      const verdict = review(token);
      turns.set(address, { token, verdict });
      void verdict.then(async (result) => {
        if (result !== 'allowed') await delay(REFUSED_MS, undefined, { ref: false });
        turns.delete(address);
      });
    }
    if (isAllowed) return 'allowed';
    const turn = turns.get(address);
    return turn?.token === token ? await turn.verdict : 'busy';
  };
}
