import { expect, test } from 'vitest';
import type { Release } from '../../crds/release/release.ts';
import { findAdmission, previewRelease } from './release.ts';

const stages = ['test', 'live'].map((name) => ({ name, selector: { matchLabels: { ring: name } } }));
const aRelease = (version: string, status?: object) =>
  ({ metadata: { name: 'shards' }, spec: { version, stages }, status }) as unknown as Release;
const aMember = (name: string, ring: string, version = '2') => ({
  kind: 'GameDeployment',
  metadata: { name, labels: { ring }, annotations: { 'holdfast.dev/version': version } },
});

test('lists the members of each stage in order, and what blocks the release', () => {
  const members = [
    aMember('eu-10', 'live'),
    aMember('eu-2', 'live'),
    aMember('old', 'live', '1'),
    aMember('lost', 'beta'),
  ];
  const preview = previewRelease({
    live: aRelease('1', { version: '1' }),
    applied: aRelease('2'),
    members: members.map((object, index) => ({ object, isWaiting: index < 2 })),
    hookTemplates: {},
  });
  expect(preview).toMatchObject({ starts: true, supersedes: '1' });
  expect(preview.stages[1]?.waiting).toEqual(['gamedeployment/eu-2', 'gamedeployment/eu-10']);
  expect(preview.blockers.map(({ message }) => message)).toEqual([
    'No stage matches gamedeployment/lost.',
    'holdfast.dev/version is not 2 on gamedeployment/old.',
    'Stage test has no members.',
  ]);
});

test.for<[Release | undefined, string | undefined]>([
  [aRelease('2', { version: '1', completionTime: 'then' }), undefined],
  [aRelease('2', { version: '2', completionTime: 'then' }), 'waits for a new one'],
  [aRelease('1'), 'holdfast.dev/version is not 1'],
  [undefined, 'neither in the namespace nor in the input'],
])('says whether %j would admit a member', ([release, blocker]) => {
  expect(findAdmission(aMember('eu', 'live'), 'shards', release).blocker).toEqual(
    blocker && expect.stringContaining(blocker),
  );
});
