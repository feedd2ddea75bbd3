import { expect, test } from 'vitest';
import { offsite } from '../../../test/support/fixtures/backup-schedules.ts';
import { aClaim, aServer, listedWorld, worldBackup, worldSpec } from '../../../test/support/fixtures/claim-backups.ts';
import { snapshotId } from '../../../test/support/fixtures/repository-listings.ts';
import type { Backup } from '../../restic/backup.ts';
import { toCompletedStatus } from '../../restic/listed.ts';
import { describeWorldPod, type WorldPodInput } from './pod.ts';

const SERVER = { ...aServer('r1', 'uid-server'), fsGroup: 2000 };
const backupOf = (spec: object, status: object) => worldBackup(9, spec, status) as Backup;
const RESTORE = backupOf({ restore: { backup: 'data-1' } }, { phase: 'Skipped', restore: { snapshot: 'abc' } });

const describePod = (input: Partial<WorldPodInput>) =>
  describeWorldPod({
    ...{ backup: backupOf({}, {}), repository: offsite(), claim: aClaim(), siblings: [], writers: [], server: SERVER },
    ...{
      spec: undefined,
      node: undefined,
      image: { agentImage: 'holdfast', imagePullSecrets: [] },
      clusterUid: 'east',
    },
    ...input,
  });

test('a backup reads as the server, and has no fsGroup, which would change the files', () => {
  const { data } = describePod({});
  expect(data).toMatchObject({
    volumeMounts: [{ readOnly: true }],
    capabilities: undefined,
    securityContext: { runAsUser: 1000, runAsNonRoot: true, supplementalGroups: [2000] },
  });
  expect(data?.securityContext).not.toHaveProperty('fsGroup');
});

test('a restore writes as the server, and only root may change owners', () => {
  expect(describePod({ backup: RESTORE })).toMatchObject({
    task: { kind: 'WorldRestore', snapshot: 'abc' },
    data: { volumeMounts: [{ readOnly: false }], capabilities: undefined, securityContext: { fsGroup: 2000 } },
  });
  expect(describePod({ backup: RESTORE, server: { ...SERVER, runAsUser: 0 } }).data?.capabilities).toContain('CHOWN');
});

test("it runs on the volume's node whatever its taints, or else where the server may", () => {
  const spec = { ...worldSpec(), nodeSelector: { pool: 'games' }, tolerations: [{ key: 'games' }] };
  expect(describePod({ spec, node: 'node-1' })).toMatchObject({
    nodeName: 'node-1',
    tolerations: [{ operator: 'Exists' }],
  });
  expect(describePod({ spec })).toMatchObject({ nodeSelector: spec.nodeSelector, tolerations: spec.tolerations });
});

test('its parent is the newest backup of the same world in the same repository', () => {
  const ofEarlierClaim = worldBackup(3, {}, toCompletedStatus(listedWorld(3, 'earlier')));
  const siblings = [worldBackup(1), worldBackup(2), ofEarlierClaim, worldBackup(4, { repository: 'other' })];
  expect(describePod({ siblings }).task).toMatchObject({ parent: snapshotId(2), trustsParent: false });
});

test.each([
  ['uid-file-browser', true],
  ['uid-server', undefined],
])('beside the pod %s, the backup after a stop has isAfterStop: %s', (uid, isAfterStop) => {
  const backup = backupOf({ atStop: { when: 'After', server: SERVER } }, {});
  const writers = [{ metadata: { name: 'writer', uid }, spec: worldSpec() }];
  expect(describePod({ backup, writers }).task).toMatchObject({ record: { world: { isAfterStop } } });
});
