/** Applies the rules of hooks to a query that needs more than an address: the enabled providers, and those for Secrets. */
import { SELECTABLE_PROVIDERS, type SelectableProvider } from '../../core/hooks/provider-policy.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { startDeadline, untilAborted } from '../../kubernetes/deadline.ts';
import { pods } from '../../kubernetes/resource-types.ts';
import { ExchangeError } from '../hooks/http/exchange.ts';
import { resolveTlsTrust } from '../hooks/http/tls.ts';
import { adviseRotation, Logins, type SecretField } from '../hooks/logins.ts';
import { ProviderError } from '../hooks/providers/types.ts';
import { PasswordRefused } from '../hooks/rcon/console.ts';
import { SecretReader } from '../hooks/secrets.ts';
import type { PlayerAnswer, PlayerQuery, ResolvedQuery } from './types.ts';

export interface QueryAccess {
  client: Pick<KubernetesClient, 'get'>;
  nowMs: () => number;
  /** Defaults to all. */
  providers?: readonly SelectableProvider[];
}

type Send = (query: ResolvedQuery) => Promise<number>;

const READ_TIMEOUT_MS = 2000;
/** Longer than the poller's interval, so that a game that keeps answering costs the API server nothing. */
const CONFIRMED_FOR_MS = 15_000;

/** The hook provider that could send the same. A plain GET, or a server browser's query, needs none. */
export function providerOf({ protocol, headers, body, tls }: PlayerQuery): SelectableProvider | undefined {
  if (protocol === 'RCON') return 'rcon';
  return (headers ?? body ?? tls) === undefined ? undefined : 'web';
}

function listSecretFields({ passwordSecretRef, headers = [] }: PlayerQuery): SecretField[] {
  if (passwordSecretRef !== undefined) return [{ field: 'spec.players.passwordSecretRef', ref: passwordSecretRef }];
  return headers.flatMap(({ valueFrom }, index) =>
    valueFrom ? { field: `spec.players.headers[${index}].valueFrom.secretKeyRef`, ref: valueFrom.secretKeyRef } : [],
  );
}

/** @throws ExchangeError */
async function inTime<T>(reads: Promise<T>): Promise<T> {
  const deadline = startDeadline(READ_TIMEOUT_MS, undefined);
  try {
    return await untilAborted(reads, deadline.signal);
  } catch (error) {
    throw new ExchangeError(error instanceof ProviderError ? error.describe() : 'its Secret could not be read in time');
  } finally {
    deadline.release();
  }
}

export class QueryAuthorizer {
  readonly #access: QueryAccess;
  readonly #secrets: SecretReader;
  readonly #logins: Logins;

  constructor(access: QueryAccess) {
    this.#access = access;
    this.#secrets = new SecretReader(access.client, access.nowMs, { cachesFailures: true });
    this.#logins = new Logins(access.nowMs);
  }

  /** @throws an error for `describeTransportError`. */
  async ask(query: PlayerQuery, provider: SelectableProvider, send: Send): Promise<PlayerAnswer> {
    const { providers = SELECTABLE_PROVIDERS, nowMs } = this.#access;
    if (!providers.includes(provider)) {
      const fix = 'Add it to the chart value hooks.providers, or to --hook-providers';
      return { problem: `spec.players needs the hook provider ${provider}, which is disabled. ${fix}` };
    }
    const fields = listSecretFields(query);
    const secrets = this.#secrets.open(query.pod?.namespace ?? '', query.pod?.uid);
    const readAll = (how: 'read' | 'readPrevious'): Promise<string[]> =>
      Promise.all(fields.map(({ field, ref }) => secrets[how](field, ref)));
    const [current, trust] = await inTime(
      Promise.all([readAll('read'), query.tls && resolveTlsTrust('spec.players.tls', query.tls, secrets)]),
    );
    // The earlier values take a request for each pod.
    const offered = [current, () => inTime(readAll('readPrevious'))];
    const [first] = fields;
    if (first === undefined) return { players: await send({ ...query, trust }) };
    const server = this.#logins.of({ ...query, podUid: query.pod?.uid }, fields);
    const confirm = async (): Promise<void> => {
      if (nowMs() - server.confirmedAtMs < CONFIRMED_FOR_MS) return;
      await this.#confirmAddress(query);
      server.confirmedAtMs = nowMs();
    };
    try {
      const players = await server.tryEach(offered, (secretValues) => send({ ...query, trust, secretValues, confirm }));
      server.confirmedAtMs = nowMs();
      return { players };
    } catch (error) {
      if (!(error instanceof PasswordRefused)) throw error;
      return { problem: `${first.field}: ${error.message}. ${adviseRotation(first)}` };
    }
  }

  /** The caller's pod can be from a cache, and its address another pod's by now. */
  async #confirmAddress({ pod: { namespace, name = '', uid } = { name: '' }, host }: PlayerQuery): Promise<void> {
    const read = this.#access.client.get(pods, { namespace, name }, { timeoutMs: READ_TIMEOUT_MS });
    const { metadata, status } = (await read.catch(() => undefined)) ?? {};
    const hasEnded = status?.phase === 'Failed' || status?.phase === 'Succeeded';
    if (metadata?.uid !== uid || status?.podIP !== host || hasEnded)
      throw new ExchangeError("the API server does not confirm the pod's address, so its Secret was not sent");
  }
}
