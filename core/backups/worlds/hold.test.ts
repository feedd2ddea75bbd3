import { describe, expect, test } from 'vitest';
import {
  BACKUP_ON_STOP,
  GUARD_LABEL,
  LOCK_LABEL,
  LOCKED_WORLDS_ANNOTATION,
  SHARED_VOLUME_LABEL,
} from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { offsite } from '../../../test/support/fixtures/backup-schedules.ts';
import { aClaim, worldBackup, worldSpec } from '../../../test/support/fixtures/claim-backups.ts';
import { BACKUP_FINALIZER } from '../../restic/names.ts';
import { DONE, EARLY_BACKUP_ANNOTATION, REQUESTED } from '../../restic/on-stop.ts';
import { planWorldBackup } from './plan.ts';
import { planStop } from './stops.ts';

const SERVER: Pod = {
  metadata: {
    name: 'lobby-0',
    labels: { [GUARD_LABEL]: 'lobby', [SHARED_VOLUME_LABEL]: 'true' },
    annotations: { [LOCKED_WORLDS_ANNOTATION]: 'claim data game /', [EARLY_BACKUP_ANNOTATION]: DONE },
    finalizers: [BACKUP_ON_STOP],
    ownerReferences: [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'lobby', uid: 'lobby', controller: true }],
  },
  spec: worldSpec(),
};

describe.each([
  ['has turned saving off', { stage: 'Held' }, true],
  ['turns saving on', { stage: 'After' }, true],
  ['has failed to turn saving on', { stage: 'After', failures: 1 }, false],
  ['has ended', undefined, false],
])('while a backup %s', (_, hold, waits) => {
  const backups = [worldBackup(1, {}, { phase: 'Completed', hold })];

  test(`an update ${waits ? 'waits' : 'goes on'}`, () => {
    const observation = {
      pods: [SERVER],
      locks: [],
      listBackups: () => backups,
      findClaim: aClaim,
      isNodeReady: () => true,
      isNodeDrained: () => false,
      nowMs: 0,
    };
    expect(planStop(SERVER, observation)).toEqual(waits ? [{ kind: 'annotate', pod: SERVER, result: REQUESTED }] : []);
  });

  test(`the stop for a restore ${waits ? 'waits' : 'goes on'}`, () => {
    const stop = worldBackup(2, { stop: { user: 'ana' } }, {}, { [LOCK_LABEL]: 'all' });
    stop.metadata.finalizers = [BACKUP_FINALIZER];
    const repository = {
      object: offsite({}, { listedAt: '2025-01-01T00:00:00Z' }),
      isKnown: true,
      running: [],
      queued: [],
    };
    const observation = { repository, siblings: backups, site: { claim: aClaim(), writers: [SERVER] } };
    const { step } = planWorldBackup(stop, observation, { nowMs: 0, timeoutMs: 1000, newId: 'id' });
    expect(step).toBe(waits ? undefined : 'stopWorldServers');
  });
});
