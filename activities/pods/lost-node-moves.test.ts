import { describe, expect, it } from 'vitest';
import { NODE_LOST_ANNOTATION } from '../../core/well-known-keys.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, moveTargetOf, summaryOf } from '../../test/support/fixtures/pod-activities.ts';
import { iso, NOW } from '../../test/support/fixtures/pods.ts';
import {
  STATEFUL_SET_KEY,
  STATEFUL_SET_UID,
  StatefulSetActivityFixture,
} from '../../test/support/fixtures/stateful-set-activities.ts';
import { aStatefulPod } from '../../test/support/fixtures/stateful-sets.ts';
import { readObservedState } from '../workload/plan-input.ts';
import { runMoves } from './moves.ts';

const EMPTY_FENCE = { written: {}, gone: [] };

/** A GameStatefulSet whose pod lobby-0 is a minute past its deletionTimestamp, on a node that is cached as NotReady. */
class UnreachableNodeFixture extends StatefulSetActivityFixture {
  readonly pod = this.adopt(
    aStatefulPod(0, 'set-r2')
      .node('node-2')
      .annotated({ [NODE_LOST_ANNOTATION]: 'true' })
      .with(({ metadata }) => Object.assign(metadata, { deletionTimestamp: iso(NOW - 60_000) }))
      .build(),
  );

  constructor() {
    super();
    this.setNode('False');
  }

  override adopt(pod: Parameters<StatefulSetActivityFixture['adopt']>[0]) {
    const ownerReferences = [{ ...this.owner, kind: 'GameStatefulSet', uid: STATEFUL_SET_UID }];
    return this.cluster.put('pods', { ...pod, metadata: { ...pod.metadata, ownerReferences } });
  }

  setNode(status: 'True' | 'False'): void {
    const node = { metadata: { name: 'node-2' }, status: { conditions: [{ type: 'Ready', status }] } };
    this.cluster.put('nodes', node as never);
  }

  async forceDelete(ageMs = 0) {
    const item: Move = { act: 'delete', ...moveTargetOf(this.pod), spends: false, force: true };
    const overrides = {
      key: STATEFUL_SET_KEY,
      uid: STATEFUL_SET_UID,
      context: this.statefulSetContext(),
      asOfMs: this.nowMs - ageMs,
    };
    const result = await runMoves(this.ports, this.moveRequest([item], overrides), anAttempt());
    return { ...summaryOf(result), sent: this.cluster.requests.filter((request) => request.startsWith('delete')) };
  }
}

const SENT = { done: 1, moved: 0, unresolved: [], sent: ['delete pods lobby-0'] };
const SKIPPED = { done: 0, moved: 1, unresolved: [], sent: [] };

describe('a force delete', () => {
  it.each<[string, (fixture: UnreachableNodeFixture) => void, typeof SENT | typeof SKIPPED]>([
    ['is sent if the API server reports the node as NotReady', () => undefined, SENT],
    ['is sent if the node does not exist', ({ cluster }) => cluster.remove('nodes', 'node-2'), SENT],
    [
      'is skipped if the node has recovered but the store is behind',
      (fixture) => {
        fixture.cluster.isWatchPaused = true;
        fixture.setNode('True');
      },
      SKIPPED,
    ],
    [
      'is skipped if the node cannot be read',
      ({ cluster }) => cluster.fail({ verb: 'get', plural: 'nodes', error: apiError('timeout') }),
      SKIPPED,
    ],
    ['is skipped while the pod watch is stale', (fixture) => fixture.losePodWatch(), SKIPPED],
  ])('%s', async (_title, arrange, want) => {
    const fixture = new UnreachableNodeFixture();
    arrange(fixture);
    expect(await fixture.forceDelete()).toEqual(want);
  });

  it('is replanned and sent if its plan is stale', async () => {
    expect(await new UnreachableNodeFixture().forceDelete(4_600)).toEqual(SENT);
  });

  it('is dropped if its plan is stale and the new plan omits it', async () => {
    const fixture = new UnreachableNodeFixture();
    fixture.setNode('True');
    fixture.cluster.requests.length = 0;
    expect(await fixture.forceDelete(4_600)).toEqual(SKIPPED);
    expect(fixture.cluster.requests).toEqual([]);
  });
});

describe('the plan input', () => {
  it('reports whether the node store is stale', async () => {
    const fixture = new UnreachableNodeFixture();
    const request = {
      key: STATEFUL_SET_KEY,
      uid: STATEFUL_SET_UID,
      context: fixture.statefulSetContext(),
      fence: EMPTY_FENCE,
      quorum: false,
    };
    const areNodesStale = async () => {
      const stateResult = await readObservedState(fixture.ports, request, anAttempt().signal);
      return stateResult.state === 'live' && stateResult.observed.input.areNodesStale;
    };
    expect(await areNodesStale()).toBeUndefined();
    fixture.cluster.stores.nodes.health.markDisconnected();
    expect(await areNodesStale()).toBe(true);
  });
});
