/** Tracks when each node became Ready while the audit log is replayed. */
import type { Node } from '../../../crds/kubernetes.ts';
import type { CommittedWrite } from './audit-log.ts';

export class NodeHistory {
  readonly #readySinceMs = new Map<string, number>();

  /** Ignores writes to anything but nodes. */
  apply({ resource, event, respondedMs }: CommittedWrite): void {
    if (resource !== 'nodes' && resource !== 'nodes/status') return;
    const node = event.responseObject as unknown as Node | undefined;
    const name = event.objectRef?.name ?? node?.metadata.name ?? '';
    if (event.verb.startsWith('delete')) this.#readySinceMs.delete(name);
    if (event.verb.startsWith('delete') || node?.status === undefined) return;
    const isReady = node.status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') ?? false;
    if (!isReady) this.#readySinceMs.delete(name);
    else if (!this.#readySinceMs.has(name)) this.#readySinceMs.set(name, respondedMs);
  }

  /** Whether the node was NotReady or absent at any time after `sinceMs`. */
  wasUnreachableSince(name: string, sinceMs: number): boolean {
    return (this.#readySinceMs.get(name) ?? Number.POSITIVE_INFINITY) > sinceMs;
  }
}
