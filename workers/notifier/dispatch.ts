/**
 * Turns the events of one namespace into workflows. There are two queues, so that objects are read right after their
 * event, also while Temporal is unavailable.
 */
import { createHash } from 'node:crypto';
import type { NotificationInput } from '../../activities/notifier/types.ts';
import type { Logger } from '../../activities/ports.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { classify, type Occurrence } from '../../core/notifier/classify.ts';
import { buildNotification, type Subject } from '../../core/notifier/notification.ts';
import { messageKey, selectsLabels, wantsOccurrence } from '../../core/notifier/select.ts';
import type { RecordedEvent, SubjectKind } from '../../core/notifier/types.ts';
import { SCHEDULE_LABEL } from '../../core/restic/listed.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import type { Notifier } from '../../crds/notifier.ts';
import { Backoff } from '../../kubernetes/backoff.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { pause } from '../../kubernetes/deadline.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import {
  COMMAND_TARGETS,
  computeBackupRepositories,
  computeBackupSchedules,
  computeDisks,
  computeNodeBackups,
  type ObjectRef,
  playerGuards,
  type ResourceType,
} from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';

export interface DispatchPorts {
  client: Pick<KubernetesClient, 'get'>;
  log: Logger;
  notifiers: Pick<StoreReader<Notifier>, 'in'>;
  /** Must be idempotent. */
  start(input: NotificationInput): Promise<void>;
}

interface Pending {
  occurrence: Occurrence;
  isBacklog: boolean;
}

const SUBJECT_TYPES: Readonly<Record<SubjectKind, ResourceType>> = {
  ...COMMAND_TARGETS,
  PlayerGuard: playerGuards,
  ComputeDisk: computeDisks,
  ComputeNodeBackup: computeNodeBackups,
  ComputeBackupRepository: computeBackupRepositories,
  ComputeBackupSchedule: computeBackupSchedules,
};
/** An API server that has just started refuses requests for a moment. A lasting refusal must not block the queue. */
const MAX_REFUSALS = 4;
const ID_LENGTH = 32;

export class NotificationDispatcher {
  readonly #ports: DispatchPorts;
  readonly #signal: AbortSignal;
  readonly #lookups: SerialQueue<Pending>;
  readonly #starts: SerialQueue<NotificationInput>;
  #newestAtMs = 0;

  constructor(ports: DispatchPorts, namespace: string, signal: AbortSignal) {
    const warn = (message: string) => (error: unknown) =>
      ports.log.warn({ namespace, problem: formatErrorLine(error) }, message);
    this.#ports = ports;
    this.#signal = signal;
    this.#lookups = new SerialQueue({
      handle: (pending, attempt) => this.#lookUp(pending, attempt),
      onError: warn('failed to read the object of a notification; retrying'),
      signal,
    });
    this.#starts = new SerialQueue({
      handle: (input) => ports.start(input),
      onError: warn('failed to start a notification; retrying'),
      signal,
    });
  }

  /** The time of the newest occurrence, or undefined while any has no workflow yet. */
  get newestHandledAtMs(): number | undefined {
    return this.#lookups.isIdle && this.#starts.isIdle ? this.#newestAtMs : undefined;
  }

  add(event: RecordedEvent, isBacklog: boolean): void {
    const occurrence = classify(event);
    if (occurrence === undefined) return;
    this.#newestAtMs = Math.max(this.#newestAtMs, occurrence.atMs);
    this.#lookups.add({ occurrence, isBacklog });
  }

  async #lookUp({ occurrence, isBacklog }: Pending, attempt: number): Promise<void> {
    const { namespace } = occurrence.subject;
    const candidates = this.#ports.notifiers
      .in(namespace)
      .list()
      .filter((notifier) => wantsOccurrence(notifier, occurrence, isBacklog));
    const object = candidates.length > 0 ? await this.#read(occurrence.subject, attempt) : undefined;
    const notification = object && buildNotification(occurrence, object);
    if (object === undefined || notification === undefined) return;
    const labels = await this.#readLabels(occurrence, object, attempt);
    for (const notifier of candidates.filter((each) => selectsLabels(each, labels))) {
      const { name, uid = '' } = notifier.metadata;
      const hash = createHash('sha256').update(messageKey(notifier, occurrence, notification));
      this.#starts.add({
        id: hash.digest('hex').slice(0, ID_LENGTH),
        notifier: { namespace, name, uid },
        notification,
      });
    }
  }

  /**
   * No user labels the backups that a schedule creates or a repository lists, so they count as having the labels of their
   * schedule and their VM. Copies of those labels would make GitOps tools prune the backups.
   */
  async #readLabels({ subject }: Occurrence, object: Subject, attempt: number): Promise<Record<string, string>> {
    const { namespace, labels = {} } = object.metadata;
    const spec = subject.kind === 'ComputeNodeBackup' ? (object as ComputeNodeBackup).spec : undefined;
    if (spec?.repository === undefined) return labels;
    const read = async (kind: SubjectKind, name: string | undefined): Promise<Record<string, string> | undefined> =>
      name ? (await this.#read({ kind, namespace, name }, attempt))?.metadata.labels : undefined;
    return {
      ...(await read('ComputeBackupSchedule', labels[SCHEDULE_LABEL])),
      ...(await read('ComputeNode', spec.computeNode)),
      ...labels,
    };
  }

  /** Reads past the caches, which may not have the status that the event reports yet. */
  async #read(subject: ObjectRef & { kind: SubjectKind }, attempt: number): Promise<Subject | undefined> {
    try {
      return await findObject(this.#ports.client, SUBJECT_TYPES[subject.kind], subject, { signal: this.#signal });
    } catch (error) {
      if (isApiError(error, 'forbidden', 'invalid') && attempt >= MAX_REFUSALS) return undefined;
      throw error;
    }
  }
}

interface SerialQueueOptions<T> {
  /** `attempt` starts at 1. */
  handle(item: T, attempt: number): Promise<void>;
  /** Called for the first failure of an item. */
  onError(error: unknown): void;
  signal: AbortSignal;
}

/** Handles items in order, and retries each until it succeeds or the signal aborts. */
class SerialQueue<T> {
  readonly #options: SerialQueueOptions<T>;
  #tail: Promise<void> = Promise.resolve();
  #size = 0;

  constructor(options: SerialQueueOptions<T>) {
    this.#options = options;
  }

  get isIdle(): boolean {
    return this.#size === 0;
  }

  add(item: T): void {
    this.#size += 1;
    this.#tail = this.#tail.then(() => this.#handle(item));
  }

  async #handle(item: T): Promise<void> {
    const { handle, onError, signal } = this.#options;
    const backoff = new Backoff({ firstMs: 500, maxMs: 5_000 });
    for (let attempt = 1; !signal.aborted; attempt += 1) {
      try {
        await handle(item, attempt);
        this.#size -= 1;
        return;
      } catch (error) {
        if (attempt === 1 && !signal.aborted) onError(error);
        await pause(backoff.next(), signal);
      }
    }
  }
}
