import { expect, test } from 'vitest';
import { OPTIONS, scenario } from '../../test/support/fixtures/vm-scenario.ts';
import type { Backup } from '../restic/backup.ts';
import { findCondition } from '../util/conditions.ts';
import { listBackupEvents } from './backup/events.ts';
import type { FreezeRecord } from './freeze.ts';
import { planVm } from './plan.ts';
import type { PowerStatus } from './protocol.ts';

const [EARLIER, HANG] = ['2026-01-01T02:00:00Z', '2026-01-02T02:00:00Z'];

const reporting = (state: FreezeRecord['state'], startedAt = HANG): Partial<PowerStatus> => ({
  lastFreeze: { startedAt, bootCount: 1, state },
});

function plan(agent: Partial<PowerStatus>, freeze?: object, unendedFreeze?: string): (string | undefined)[] {
  const { vm, instance } = scenario({ spec: { freeze }, agent });
  const { status } = planVm({ ...vm, status: { ...vm.status, unendedFreeze } }, instance, OPTIONS);
  return [status.unendedFreeze, findCondition(status.conditions, 'FreezeSuspended')?.reason];
}

test('a freeze is remembered from its start, and warned of only once it has not ended', () => {
  expect(plan(reporting('awaited'))).toEqual([HANG, undefined]);
  expect(plan(reporting('ended'), undefined, HANG)).toEqual([undefined, undefined]);
  expect(plan(reporting('stuck'))).toEqual([HANG, 'FreezeNotEnded']);
  expect(plan(reporting('failed'), { enabled: false })).toEqual([HANG, undefined]);
});

test('another disk does not end the suspension, and only the right acknowledgement does', () => {
  expect(plan({}, undefined, HANG)).toEqual([HANG, 'FreezeNotEnded']);
  expect(plan(reporting('ended', EARLIER), undefined, HANG)).toEqual([HANG, 'FreezeNotEnded']);
  for (const acknowledgedHang of [EARLIER, '2099-01-01T00:00:00Z'])
    expect(plan(reporting('failed'), { acknowledgedHang }, HANG)).toEqual([HANG, 'FreezeNotEnded']);
  expect(plan(reporting('failed'), { acknowledgedHang: HANG }, HANG)).toEqual([undefined, undefined]);
});

test('a backup warns once of a freeze that was unanswered or suspended', () => {
  const warnings = (before: object, freezeReason: Backup['status']['freezeReason']): string[] =>
    listBackupEvents({ spec: {}, status: before } as Backup, { freezeReason }).map(({ reason }) => reason);
  expect(warnings({ transfer: {} }, 'Unanswered')).toContain('FreezeUnanswered');
  expect(warnings({ transfer: {} }, 'Suspended')).toContain('FreezeSuspended');
  expect(warnings({ transfer: {} }, 'Disabled')).not.toContain('FreezeDisabled');
  expect(warnings({ transfer: {}, freezeReason: 'Suspended' }, 'Suspended')).not.toContain('FreezeSuspended');
  expect(warnings({}, 'Suspended')).not.toContain('FreezeSuspended');
});
