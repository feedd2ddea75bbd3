/**
 * One watch of a namespace's pods, for all clients that watch its GameServers. It keeps no history: for a client with an
 * older version it starts again from there, and the others skip the events that they have had.
 */
import type { Pod } from '../../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../../kubernetes/client.ts';
import { pause } from '../../../../kubernetes/deadline.ts';
import { omitManagedFields } from '../../../../kubernetes/managed-fields.ts';
import { pods } from '../../../../kubernetes/resource-types.ts';
import { compareResourceVersions } from '../../../../kubernetes/resource-versions.ts';
import type { WatchEvent } from '../../../../kubernetes/watch-stream.ts';
import { SERVER_LABELS } from './list.ts';

interface Follower {
  /** It has had every change up to this. */
  version: bigint;
  onEvent(event: WatchEvent<Pod>): void;
  fail(error: unknown): void;
}

/** The API server's default. */
export const MAX_SECONDS = 1_800;
/** Clients that arrive together then cost one new start, and the others get their events between two starts. */
const MIN_OPEN_MS = 500;

export const versionOfEvent = (event: WatchEvent<Pod>): string =>
  event.type === 'BOOKMARK' ? event.resourceVersion : (event.object.metadata.resourceVersion ?? '');

export class SharedPodWatch {
  readonly #client: Pick<KubernetesClient, 'watch'>;
  readonly #namespace: string;
  readonly #followers = new Set<Follower>();
  /** `version` is how far the open watch has come. */
  #open: { version: bigint; abort: AbortController; mayRestart: Promise<unknown> } | undefined;

  constructor(client: Pick<KubernetesClient, 'watch'>, namespace: string) {
    this.#client = client;
    this.#namespace = namespace;
  }

  /** Passes on the events after `version`, until the signal is aborted. @throws ApiError, which is `expired` if that is too old. */
  follow(version: string, onEvent: Follower['onEvent'], signal: AbortSignal): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const leave = (settle: () => void): void => {
      this.#followers.delete(follower);
      if (this.#followers.size === 0) this.#open?.abort.abort();
      settle();
    };
    const follower: Follower = { version: BigInt(version), onEvent, fail: (error) => leave(() => reject(error)) };
    signal.addEventListener('abort', () => leave(resolve), { once: true });
    this.#followers.add(follower);
    const open = this.#open;
    if (open === undefined) void this.#run();
    else if (follower.version < open.version) void open.mayRestart.then(() => open.abort.abort());
    return promise;
  }

  async #run(): Promise<void> {
    while (this.#followers.size > 0) {
      const versions = Array.from(this.#followers, ({ version }) => version);
      const oldest = versions.sort(compareResourceVersions)[0]!;
      const abort = new AbortController();
      const open = { version: oldest, abort, mayRestart: pause(MIN_OPEN_MS, abort.signal) };
      this.#open = open;
      const events = this.#client.watch(pods, {
        ...{ namespace: this.#namespace, labelSelector: SERVER_LABELS.join(), resourceVersion: String(oldest) },
        ...{ timeoutSeconds: MAX_SECONDS, trimLine: omitManagedFields, signal: abort.signal },
      });
      try {
        for await (const event of events) open.version = this.#deliver(event, open.version);
        await open.mayRestart;
      } catch (error) {
        // One client's expired version says nothing about the later versions of the others.
        for (const each of this.#followers)
          if (!abort.signal.aborted && each.version === open.version) each.fail(error);
      }
    }
    this.#open = undefined;
  }

  /** Returns the event's version. A follower that is behind `previous` would miss changes, so it waits for the next start. */
  #deliver(event: WatchEvent<Pod>, previous: bigint): bigint {
    const version = BigInt(versionOfEvent(event));
    for (const follower of this.#followers) {
      if (follower.version < previous || follower.version >= version) continue;
      follower.version = version;
      try {
        follower.onEvent(event);
      } catch (error) {
        follower.fail(error);
      }
    }
    return version;
  }
}
