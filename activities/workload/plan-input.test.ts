import { expect, it } from 'vitest';
import { anAttempt, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { readObservedState } from './plan-input.ts';

it.each([
  [1, 1],
  [30, 2],
])(
  'during a refill that has missed %i deletions, two plans see the right pods after %i lists',
  async (count, lists) => {
    const fixture = new PodActivityFixture();
    const { cluster, ports } = fixture;
    const lost = Array.from({ length: count }, (_, index) => `lobby-${index}`);
    for (const name of ['lobby-kept', ...lost]) fixture.adopt(aPod('r1', name).build());
    cluster.isWatchPaused = true;
    for (const name of lost) cluster.remove('pods', name);
    fixture.adopt(aPod('r1', 'lobby-new').build());
    cluster.stores.pods.beginRefill(await cluster.latestVersion());

    const request = fixture.observeRequest({ fence: { written: {}, gone: ['uid-lobby-0'] } });
    const pods = [{ metadata: { name: 'lobby-kept' } }, { metadata: { name: 'lobby-new' } }];
    const expected = { observed: { input: { pods }, fence: { gone: ['uid-lobby-0'] } } };
    expect(await readObservedState(ports, request, anAttempt().signal)).toMatchObject(expected);
    expect(await readObservedState(ports, request, anAttempt().signal)).toMatchObject(expected);
    expect(cluster.requests.filter((each) => each.startsWith('list pods'))).toHaveLength(lists);
  },
);
