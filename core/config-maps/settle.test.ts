import { expect, it } from 'vitest';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { MEMBER_VERSION_ANNOTATION } from '../well-known-keys.ts';
import { getSettleMs } from './settle.ts';

interface Case {
  isOfWorkload?: boolean;
  manager?: string;
  problem?: string;
  version?: string;
  settleSeconds?: number;
}

it.each<[Case, number]>([
  [{ isOfWorkload: true }, 250],
  [{ isOfWorkload: true, manager: 'helm' }, 250],
  [{ isOfWorkload: true, manager: 'kubectl-client-side-apply' }, 1_000],
  [{}, 1_000],
  [{ manager: 'helm' }, 5_000],
  [{ manager: 'helm-controller' }, 5_000],
  [{ manager: 'kustomize-controller' }, 5_000],
  [{ manager: 'argocd-controller' }, 5_000],
  [{ isOfWorkload: true, problem: 'it does not exist' }, 5_000],
  [{ isOfWorkload: true, version: '2' }, 5_000],
  [{ isOfWorkload: true, settleSeconds: 20 }, 20_000],
  [{ settleSeconds: 20 }, 20_000],
  [{ manager: 'helm', settleSeconds: 2 }, 5_000],
])('after the edit %j, the wait is %i ms', (given, expected) => {
  const { isOfWorkload = false, manager = 'kubectl', problem, version = '', settleSeconds } = given;
  const workload = aWorkload({ config: [{ configMap: 'maps' }, { configMap: 'rules', settleSeconds }] });
  workload.metadata.annotations = { [MEMBER_VERSION_ANNOTATION]: version };
  const metadata = { name: 'rules', managedFields: [{ manager }] };
  const result = { specHash: '', contents: [], problem };
  expect(getSettleMs(workload, { isOfWorkload, result, configMaps: new Map([['rules', { metadata }]]) })).toBe(
    expected,
  );
});
