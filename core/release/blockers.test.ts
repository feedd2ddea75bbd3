import { expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';

const withLaterStage = (fields: object) => new ReleaseScenario([stageOf('a'), stageOf('b', fields)], ['a-1', 'b-1']);
function withCluster(reason: 'SecretMissing' | 'ClusterUnreachable') {
  const release = new ReleaseScenario([stageOf('a'), stageOf('b', { clusters: ['eu'] })], ['a-1', 'eu/b-1'], ['eu']);
  release.clusters.eu = { state: 'failed', reason, message: 'it cannot be read' };
  return release;
}

test.each<[string, () => ReleaseScenario, string]>([
  [
    'InvalidSpec',
    () => withLaterStage({ windows: [{ start: '04:00', minutes: 1, timeZone: 'Europe/Berlim' }] }),
    'spec.stages[1].windows[0].timeZone is "Europe/Berlim"',
  ],
  ['InvalidSpec', () => withLaterStage({ clusters: ['us'] }), 'spec.stages[1].clusters names "us"'],
  ['EmptyStage', () => withLaterStage({ selector: { matchLabels: { rnig: 'b' } } }), 'spec.stages[1].selector matches'],
  ['HookCannotRun', () => withLaterStage({ hook: { templateName: 'x' } }), 'spec.stages[1].hook.templateName names'],
  ['UnmatchedMember', () => new ReleaseScenario([stageOf('a')], ['a-1', 'z-1']), 'spec.stages matches z-1'],
  ['UnmanagedMember', () => withLaterStage({}).set('b-1', { state: 'Unmanaged', cause: 'why' }), 'b-1 (why)'],
  ['VersionMismatch', () => withLaterStage({}).set('a-1', { version: undefined }), 'version: "2" on a-1 (it has none)'],
  ['MemberPaused', () => withLaterStage({}).set('a-1', { state: 'Paused' }), 'that are paused: a-1'],
  ['SecretMissing', () => withCluster('SecretMissing'), 'Cluster eu (spec.clusters[0].kubeconfigSecret)'],
  [
    'TooManyMembers',
    () =>
      new ReleaseScenario(
        [stageOf('a')],
        Array.from({ length: 1001 }, (_, index) => `a-${index}`),
      ),
    '1001 objects have the label holdfast.dev/release: shards, but a Release takes at most 1000',
  ],
])('%s is found before the first admission', (reason, create, text) => {
  const release = create().settle();
  expect([release.position, release.status.phase, release.sent]).toEqual([`a ${reason}`, 'Blocked', []]);
  expect(release.message).toContain(text);
});

test.each([
  ['MemberPaused', { state: 'Paused' as const }, 60],
  ['VersionMismatch', { version: '1' }, 600],
])('%s is Stalled, with one event, only after a delay', (reason, change, seconds) => {
  const release = withLaterStage({})
    .set('a-1', change)
    .settle()
    .advanceTime(seconds - 1);
  expect(release.condition('Stalled')).toBeUndefined();
  expect(release.advanceTime(1).advanceTime(600).condition('Stalled')?.reason).toBe(reason);
  expect(release.events.filter((each) => each === reason)).toHaveLength(1);
});

test('an unreachable cluster blocks only its own stage, and can be caught up after a skip', () => {
  const release = withCluster('ClusterUnreachable').settle().finish();
  expect([release.position, release.status.unavailableClusters?.[0]?.name]).toEqual(['b ClusterUnreachable', 'eu']);
  expect(release.send('skip')).toMatch(/^Skipped cluster eu.*passed all stages, without cluster eu/);
  release.clusters.eu = { state: 'ready' };
  expect(release.settle().message).toMatch(/passed all stages.*eu\/b-1/);
  release.send('retry');
  expect([release.finish().position, release.named('Current')]).toEqual(['- ReleaseCompleted', ['a-1', 'eu/b-1']]);
});

test('a cluster that is connecting changes nothing', () => {
  const release = new ReleaseScenario([stageOf('a', { pause: {} })], ['a-1']).settle().finish();
  release.clusters.local = { state: 'connecting' };
  expect(release.sync()).toBe(false);
});
