/** Fields that are accepted without the effect that they suggest get one Warning event, which names them. */
import { expect } from 'vitest';
import { gameStatefulSet } from '../game-stateful-set/manifests.ts';
import type { WorkloadScenarios } from './fixture.ts';
import { gameDeployment } from './manifests.ts';

const container = { readynessProbe: { exec: { command: ['true'] } } };
const PROBE = 'spec.template.spec.containers[0].readynessProbe';

export const specWarnings: WorkloadScenarios = {
  'warns of a misspelled pod field and of maxUnavailable 0 without a surge': async (fixture) => {
    const ns = await fixture.namespace('warnings');
    await ns.apply(gameDeployment('lobby', { replicas: 1, container, updateStrategy: { maxUnavailable: 0 } }));
    await ns.untilReady('lobby');
    expect(await ns.untilEvent('UnknownField')).toMatchObject({
      type: 'Warning',
      note: `An unknown field has no effect: ${PROBE}.`,
    });
    expect((await ns.untilEvent('MaxUnavailableIgnored')).note).toContain('spec.updateStrategy.maxUnavailable is 0');
  },

  'warns of misspelled fields in the claim templates of a GameStatefulSet': async (fixture) => {
    const ns = await fixture.namespace('claim-warnings');
    const volumeClaimTemplates = [{ metadata: { name: 'data', lables: {} }, spec: { storageClass: 'fast' } }];
    await ns.apply(gameStatefulSet('lobby', { replicas: 0, container, volumeClaimTemplates }));
    const claim = 'spec.volumeClaimTemplates[0]';
    expect((await ns.untilEvent('UnknownField')).note).toBe(
      `Unknown fields have no effect: ${PROBE}, ${claim}.metadata.lables, ${claim}.spec.storageClass.`,
    );
  },
};
