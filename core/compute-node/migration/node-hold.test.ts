import { expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { DRAINED_AT_ANNOTATION, TAINTED_AT_ANNOTATION } from '../names.ts';
import { type HoldRole, renderHoldPod } from '../pod/hold-pods.ts';
import { dateTaints, type HoldStep, type NodeHold, nextHoldStep } from './node-hold.ts';

const TIME = '2026-01-01T00:00:00Z';

function pod(role: HoldRole, metadata: object = {}, phase = 'Running'): Pod {
  const rendered = renderHoldPod('n', role, { vmImage: 'vm', imagePullSecrets: [] });
  return { ...rendered, metadata: { ...rendered.metadata, ...metadata }, status: { phase } } as Pod;
}

const NONE = { hold: undefined, detector: undefined };
const CORDONED = { isCordoned: true };
const DRAINED = { hold: pod('hold', { annotations: { [DRAINED_AT_ANNOTATION]: TIME } }), detector: undefined };
const taint = (key: string) => ({ key, effect: 'NoExecute' });
const DATED = pod('hold', { annotations: { [TAINTED_AT_ANNOTATION]: JSON.stringify({ pool: TIME }) } });
const CAPPED = { ...CORDONED, drainDeadline: { atMs: 0, hasPassed: true } };

test.each<[string, Partial<NodeHold>, HoldStep | undefined]>([
  ['has both pods', {}, undefined],
  ['gets its first disk', NONE, 'create'],
  ['has a failed hold', { hold: pod('hold', {}, 'Failed') }, 'create'],
  ['has lost its last disk', { isNeeded: false }, 'release'],
  ['has only the detector left to remove', { isNeeded: false, hold: undefined }, 'release'],
  ['has no disk and no pod', { isNeeded: false, ...NONE }, undefined],
  ['cannot tell, and has the pods', { isNeeded: undefined }, undefined],
  ['cannot tell, and has none', { isNeeded: undefined, ...NONE }, undefined],
  ['is fenced', { isFenced: true }, 'release'],
  ['gets a taint', { taints: [taint('pool')] }, 'dateTaints'],
  ['has its taint dated', { taints: [taint('pool')], hold: DATED }, undefined],
  ['has lost its taint', { hold: DATED }, 'dateTaints'],
  ['is only cordoned', CORDONED, undefined],
  ['is cordoned, with a failed detector', { ...CORDONED, detector: pod('detector', {}, 'Failed') }, undefined],
  ['is losing its detector', { ...CORDONED, detector: pod('detector', { deletionTimestamp: TIME }) }, 'recordDrain'],
  ['has lost its detector under a cordon', { ...CORDONED, detector: undefined }, 'recordDrain'],
  ['has lost its detector without a cordon', { detector: undefined }, 'create'],
  ['has its drain recorded', { ...CORDONED, ...DRAINED }, undefined],
  ['is uncordoned after a drain', DRAINED, 'create'],
  ['has its detector back after a drain', { hold: DRAINED.hold }, 'reset'],
  ['has a hold that the cap has left unprotected', { hold: pod('hold', { labels: {} }) }, 'reset'],
  ['has lost its hold after the cap on drains', { ...CAPPED, ...NONE }, undefined],
])('the next step of a node that %s', (_, changes, step) => {
  expect(nextHoldStep({ isNeeded: true, hold: pod('hold'), detector: pod('detector'), ...changes })).toBe(step);
});

test('each taint has a date of its own', () => {
  expect(JSON.parse(dateTaints(DATED, ['pool', 'new'].map(taint), 'now')!)).toEqual({ pool: TIME, new: 'now' });
});
