/**
 * Chooses the password to send to a game. A running game keeps the one that it started with, and many games ban an address
 * after a few wrong ones. See docs/reference/hook-providers.md#rotate-a-password.
 */
import { toPrevious } from '../../core/deletion/secret-copy.ts';
import type { SecretKey } from '../../crds/credentials.ts';
import { PasswordRefused } from './rcon/console.ts';

/** A Secret key, and the field in which the user has named it. */
export interface SecretField {
  field: string;
  ref: SecretKey;
}

/** One value for each SecretField. */
export type Login = readonly string[];
/** A function is called only if the earlier logins are refused. */
type OfferedLogin = Login | (() => Promise<Login>);

/** A game can refuse the right password until it has read its settings, so a refusal is not final. */
const FIRST_RETRY_MS = 15_000;
/** By default, a Source game bans at the tenth failure. This makes six in the first two hours. */
const RETRY_FACTOR = 4;
const FORGET_AFTER_MS = 3_600_000;

/** Completes a message about a game that has another password than the Secret. */
export const adviseRotation = ({ ref }: Pick<SecretField, 'ref'>): string =>
  `After a rotation, add the old value to Secret ${ref.name} under the key ${toPrevious(ref).key}`;

/** What this process has learned about one run of a game. */
export class ServerLogins {
  readonly #nowMs: () => number;
  readonly #refusals = new Map<string, { count: number; untilMs: number }>();
  #accepted: Login | undefined;
  /** When the address was last known to be the game's. */
  confirmedAtMs = Number.NEGATIVE_INFINITY;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Calls `send` with each login until one is not refused. @throws PasswordRefused, or another error of `send`. */
  async tryEach<T>(offered: readonly OfferedLogin[], send: (login: Login) => Promise<T>): Promise<T> {
    for (const each of this.#accepted ? [this.#accepted, ...offered] : offered) {
      const login = typeof each === 'function' ? await each() : each;
      const { count = 0, untilMs = 0 } = this.#refusals.get(idOf(login)) ?? {};
      if (this.#nowMs() < untilMs) continue;
      try {
        const result = await send(login);
        this.#accepted = login;
        this.#refusals.delete(idOf(login));
        return result;
      } catch (error) {
        if (!(error instanceof PasswordRefused)) throw error;
        const waitMs = FIRST_RETRY_MS * RETRY_FACTOR ** count;
        this.#refusals.set(idOf(login), { count: count + 1, untilMs: this.#nowMs() + waitMs });
        if (login === this.#accepted) this.#accepted = undefined;
      }
    }
    throw new PasswordRefused();
  }
}

const idOf = (login: Login): string => JSON.stringify(login);

export class Logins {
  readonly #nowMs: () => number;
  /** The least recently used comes first. */
  readonly #servers = new Map<string, { usedAtMs: number; logins: ServerLogins }>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** A restarted container is another server, because it has read the Secret again. */
  of(server: { podUid?: string; containerID?: string; port: number }, fields: readonly SecretField[]): ServerLogins {
    const key = JSON.stringify([server.podUid, server.containerID, server.port, fields.map(({ ref }) => ref)]);
    const nowMs = this.#nowMs();
    const logins = this.#servers.get(key)?.logins ?? new ServerLogins(this.#nowMs);
    this.#servers.delete(key);
    this.#servers.set(key, { usedAtMs: nowMs, logins });
    for (const [oldest, { usedAtMs }] of this.#servers) {
      if (nowMs - usedAtMs < FORGET_AFTER_MS) break;
      this.#servers.delete(oldest);
    }
    return logins;
  }
}
