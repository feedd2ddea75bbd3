/** A template that failed dry-run validation is validated again whenever the cause may be gone. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { WorkloadObservation } from '../../activities/workload/types.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import type { WorkloadState } from '../../core/workload/state.ts';
import {
  buildObservation,
  buildState,
  callsTo,
  fixture,
  requestReconcile,
  runUntilWaves,
  runWorkload,
} from '../../test/support/fixtures/workload-workflow.ts';

const create: Move = { act: 'create', pod: 'lobby-new', revision: 'r1', reason: '1 pod is missing' };
const REJECTION = 'The API server rejected spec.template.spec.subdomain';

/** No pod was ever created, so the rejected revision became stable immediately. */
const rejectedState = (changes: Partial<WorkloadState> = {}): WorkloadState => ({
  ...buildState({ rollout: null, updateRevision: 'r1' }),
  dryRun: { revision: 'r1', generation: 1 },
  invalid: { revision: 'r1', message: REJECTION, sinceMs: 7 },
  ...changes,
});
const firstCreation = (changes: Partial<WorkloadObservation> = {}) =>
  buildObservation({ updateRevision: 'r1', firstCreation: true, ...changes });
/** Schedules another observation. Without it the workflow would go idle and end the test run. */
const requeue = { lookAgainAtMs: 1 };

describe('a rejected initial template', () => {
  const countDryRuns = () => callsTo('recordRevision').length;

  beforeEach(() => {
    fixture.activities.recordRevision = () => ({ updateRevision: 'r1', written: {}, invalid: REJECTION });
  });

  it('is validated again after another field is edited, and its pods are created', async () => {
    fixture.activities.recordRevision = () => ({
      ...{ updateRevision: 'r1', written: {} },
      seen: firstCreation({ generation: 2, moves: [create] }),
    });
    const [request] = await runUntilWaves(firstCreation({ generation: 2 }), rejectedState());
    expect(request?.handled).toMatchObject({ generation: 2 });
    expect(request?.context.invalid).toBeUndefined();
    expect(countDryRuns()).toBe(1);
  });

  it('is validated once per generation and keeps the time of the first rejection', async () => {
    await runWorkload(
      [
        firstCreation({ generation: 2 }),
        firstCreation({ generation: 2, ...requeue }),
        firstCreation({ generation: 2 }),
      ],
      rejectedState(),
    );
    expect(countDryRuns()).toBe(1);
    expect(callsTo('report').at(-1)).toMatchObject({ context: { invalid: { message: REJECTION, sinceMs: 7 } } });
  });

  it('is validated on resync, because removing a policy does not change the generation', async () => {
    const withReconcileRequest = () => {
      requestReconcile('resync')();
      return firstCreation(requeue);
    };
    await runWorkload(
      [firstCreation(requeue), withReconcileRequest, firstCreation(requeue), firstCreation()],
      rejectedState(),
    );
    expect(countDryRuns()).toBe(1);
  });

  it('is not validated on other reconcile requests', async () => {
    const withReconcileRequest = () => {
      requestReconcile('object')();
      return firstCreation(requeue);
    };
    await runWorkload([withReconcileRequest, firstCreation(requeue), firstCreation()], rejectedState());
    expect(countDryRuns()).toBe(0);
  });
});
