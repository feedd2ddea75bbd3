import { expect, test } from 'vitest';
import { NO_STALE_STATUSES } from '../../../core/outcome/stale-statuses.ts';
import { aWorkload } from '../../../test/support/fixtures/pods.ts';
import { buildOverview } from './overview.ts';
import type { Sources } from './sources.ts';

test('an object of the wrong shape gets a row that says so, beside the others', async () => {
  const broken = {
    ...aWorkload(),
    metadata: { namespace: 'default', name: 'old' },
    spec: { template: 'text' },
    status: { conditions: 1 },
  };
  const list = ({ kind }: { kind: string }) => ({
    state: 'ready',
    data: kind === 'GameDeployment' ? [broken, aWorkload()] : [],
  });
  const overview = await buildOverview(
    { nowMs: 0, list, ask: () => NO_STALE_STATUSES } as unknown as Sources,
    undefined,
    undefined,
  );
  expect(overview).toMatchObject({
    rows: {
      'GameDeployment/default/old': { status: { tone: 'failed', label: 'Unreadable' } },
      'GameDeployment/default/lobby': { status: { label: 'Pending' } },
    },
  });
});
