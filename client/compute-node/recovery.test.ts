import { expect, test } from 'vitest';
import { repositoryBackup } from '../../test/support/fixtures/repository-backup.ts';
import { scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { toCandidate } from './recovery.ts';

test('a backup in an unreadable repository is chosen only by name, or if none is Ready', () => {
  const { vm } = scenario({});
  const ready = repositoryBackup(1, [], { uuid: 'u' });
  const unknown = repositoryBackup(2, [], { uuid: 'u' });
  unknown.status!.phase = 'Unknown';
  vm.metadata.namespace = ready.metadata.namespace;
  expect(toCandidate(vm, 'n', [ready, unknown])).toMatchObject({ backup: ready, skipped: unknown });
  for (const candidate of [toCandidate(vm, 'n', [ready, unknown], 'db-2'), toCandidate(vm, 'n', [unknown])])
    expect(candidate).toEqual({ vm, backup: unknown, action: 'restore' });
});
