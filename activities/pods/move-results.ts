/** Collects the outcomes of one move attempt into the `MoveResult` that the workflow receives. */
import { withHostPortHint } from '../../core/pods/pod-security.ts';
import { limitMessages } from '../../core/workload/plan/payload-size.ts';
import type { Move, MoveAction, UnresolvedWrite } from '../../core/workload/plan/types.ts';
import { toUnresolvedWrite, writeKey } from '../../core/workload/plan/unresolved-writes.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { laterVersion } from '../workload/store-fence.ts';
import type { MoveResult } from './types.ts';
import type { WriteOutcome } from './write-outcome.ts';

/** Rejection messages appear in conditions and events, so they are kept short. */
const MAX_REJECTION_LENGTH = 600;

export class MoveResultCollector {
  readonly #written: Record<string, string> = {};
  readonly #gone = new Set<string>();
  readonly #unresolved: UnresolvedWrite[] = [];
  #done = 0;
  readonly #skipped: string[] = [];
  #rejection: string | undefined;
  readonly #wasPossiblySent: (item: Move) => boolean;
  #needsConsistentRead = false;

  constructor(wasPossiblySent: (item: Move) => boolean) {
    this.#wasPossiblySent = wasPossiblySent;
  }

  /** Records a resourceVersion that the stores must reach before the next plan. */
  recordVersion(plural: string, object: KubernetesObject | undefined): void {
    const version = object?.metadata.resourceVersion;
    if (version !== undefined) this.#written[plural] = laterVersion(this.#written[plural], version);
  }

  /** Counts moves that are no longer planned and that no earlier write can still commit. */
  drop(items: Move[]): void {
    this.#skipped.push(...items.map(writeKey));
  }

  /** Records the outcome of one move. An image patch chained to a `close-gate` move is recorded as `patch-images`. */
  add(item: Move, outcome: WriteOutcome): void {
    switch (outcome.result) {
      case 'done':
        this.#done += 1;
        this.recordVersion('pods', outcome.pod);
        if (item.act === 'delete') this.#gone.add(item.uid);
        return;
      case 'gone':
        if ('uid' in item) this.#gone.add(item.uid);
        if (item.act === 'delete') this.#done += 1;
        else this.#skipped.push(writeKey(item));
        return;
      case 'moved':
        // This wave did not send the write, but an earlier one may have, and it may still be committed.
        if (this.#wasPossiblySent(item) && outcome.pod === undefined) {
          this.add(item, { result: 'unknown' });
          return;
        }
        this.#skipped.push(writeKey(item));
        this.recordVersion('pods', outcome.pod);
        // A busy API server has enough to do without a list of the pods.
        if (item.act === 'create' && !outcome.isUnsent) this.#needsConsistentRead = true;
        return;
      case 'taken':
        this.#skipped.push(writeKey(item));
        this.#needsConsistentRead = true;
        return;
      case 'refused':
        this.#rejection ??= describeRejection(item, outcome.message);
        this.#unresolved.push({
          ...toUnresolvedWrite(item, 'refused'),
          message: describeRejection(item, outcome.message),
        });
        return;
      case 'unknown':
        this.#needsConsistentRead = true;
        this.#unresolved.push(toUnresolvedWrite(item, 'unknown'));
        return;
    }
  }

  result(): MoveResult {
    return {
      done: this.#done,
      moved: this.#skipped.length,
      ...(this.#skipped.length === 0 ? {} : { skipped: [...this.#skipped] }),
      unresolved: limitMessages(this.#unresolved),
      written: this.#written,
      gone: [...this.#gone],
      quorum: this.#needsConsistentRead,
      refusal: this.#rejection,
    };
  }
}

const ACTION_PHRASES: Readonly<Record<MoveAction, string>> = {
  create: 'Creating',
  delete: 'Deleting',
  'close-gate': 'Closing the readiness gate of',
  'patch-images': 'Changing the images of',
  resize: 'Resizing',
  'patch-metadata': 'Changing the metadata of',
  'leave-services': 'Closing the readiness gate of',
  'open-gate': 'Opening the readiness gate of',
  mark: 'Marking',
  unmark: 'Unmarking',
  fence: 'Fencing',
  'end-hook': 'Terminating the hook of',
  adopt: 'Adopting',
  release: 'Releasing',
};

function describeRejection(item: Move, message: string): string {
  const text = `${ACTION_PHRASES[item.act]} pod ${item.pod} was rejected: ${withHostPortHint(message)}`;
  return text.length > MAX_REJECTION_LENGTH ? `${text.slice(0, MAX_REJECTION_LENGTH - 1)}…` : text;
}
