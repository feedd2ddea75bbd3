import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { removalRunName } from '../../core/admission/removal-run.ts';
import { POD_UID_LABEL } from '../../core/well-known-keys.ts';
import { PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { reportEarlyRemovals } from './early-removals.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test.each([
  ['Successful', 'before', []],
  ['Successful', 'after', []],
  ['Running', 'after', ['RemovedBeforeHook']],
])('a HookRun that is %s and leaves the cache %s its pod gives the Warnings %j', async (phase, order, expected) => {
  const fixture = new PodActivityFixture({ preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } });
  const { cluster, ports, workload } = fixture;
  const pod = fixture.adopt(aPod('r1', 'lobby-a').build());
  const record = vi.fn();
  reportEarlyRemovals({ ...ports, recorder: { record } }, () => undefined);
  if (order === 'after') cluster.remove('pods', 'lobby-a');
  const name = removalRunName(pod, workload);
  const metadata = { name, namespace: 'default', labels: { [POD_UID_LABEL]: pod.metadata.uid } };
  cluster.put('hookruns', { metadata, spec: {}, status: { phase } } as never);
  cluster.remove('hookruns', name);
  if (order === 'before') cluster.remove('pods', 'lobby-a');
  await vi.runAllTimersAsync();
  expect(record.mock.calls.map(([{ reason }]) => reason)).toEqual(expected);
});
