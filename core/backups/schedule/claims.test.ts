import { expect, test } from 'vitest';
import { backupAt, bootedVm, nightly, offsite } from '../../../test/support/fixtures/backup-schedules.ts';
import { aClaim } from '../../../test/support/fixtures/claim-backups.ts';
import { USED_BY_LABEL } from '../../compute-node/names.ts';
import { type ScheduleObservation, selectClaims, selectVms } from './observation.ts';
import { planRun } from './run.ts';

const HOOKS = { before: { templateName: 'save-off' } };

const listCreated = (fields: Partial<ScheduleObservation>) =>
  planRun(
    {
      ...{ clusterUid: 'east', schedule: nightly({ hooks: HOOKS }), repository: offsite() },
      ...{ vms: [bootedVm('db')], claims: [aClaim('db')], backups: [], ...fields },
    },
    Date.parse('2026-03-09T12:00:00Z'),
  )?.create ?? [];

test.each([
  [{}, 1, 0],
  [{ claimSelector: {} }, 0, 1],
  [{ claimSelector: {}, selector: {} }, 1, 1],
  [{ claimSelector: { matchLabels: { app: 'other' } } }, 0, 0],
])('%j selects %i VMs and %i claims', (spec, vms, claims) => {
  const schedule = nightly(spec);
  expect([selectVms(schedule, [bootedVm()]).length, selectClaims(schedule, [aClaim()]).length]).toEqual([vms, claims]);
});

test("neither a VM's disk nor a pod's temporary claim is selected", () => {
  const disk = aClaim('disk', { labels: { [USED_BY_LABEL]: 'db' } });
  const temporary = aClaim('temporary', { ownerReferences: [{ kind: 'Pod', controller: true }] });
  expect(selectClaims(nightly({ claimSelector: {} }), [disk, temporary])).toEqual([]);
});

test('a VM and a claim of one name get a backup each, and only that of the claim has the hooks', () => {
  const [vm, claim] = listCreated({});
  expect([vm?.spec, claim?.spec]).toEqual([
    { computeNode: 'db', repository: 'offsite' },
    { claim: 'db', hooks: HOOKS, repository: 'offsite' },
  ]);
  expect(vm?.metadata.name).not.toBe(claim?.metadata.name);
});

test("the VM's backup does not count for the claim of its name", () => {
  expect(listCreated({ backups: [backupAt('2026-03-09T04:00:00Z')] })).toMatchObject([{ spec: { claim: 'db' } }]);
});

test('a claim without a volume gets no backup', () => {
  expect(listCreated({ vms: [], claims: [{ ...aClaim(), spec: {} }] })).toEqual([]);
});
