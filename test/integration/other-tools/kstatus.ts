/** Checks how kstatus, the status library of Helm and Flux, classifies a live workload from creation to deletion. */
import { expect } from 'vitest';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { eventually } from '../../support/eventually.ts';
import type { GameNamespace } from '../game-deployment/game-namespace.ts';
import { WITHOUT_PULLS } from '../game-deployment/manifests.ts';
import { type KstatusResult, runKstatus } from '../kstatus/kstatus.ts';
import type { KindScenario } from './kinds.ts';

const KEEP = 'example.com/kept';

async function getKstatus(ns: GameNamespace<GameWorkload>, name: string): Promise<KstatusResult> {
  const [result] = await runKstatus([await ns.workload(name)]);
  return result!;
}

/** Polls like `helm --wait` until kstatus returns `status` with a message that contains `fragment`. */
async function untilKstatus(
  ns: GameNamespace<GameWorkload>,
  status: KstatusResult['status'],
  fragment = '',
): Promise<void> {
  const until = (result: KstatusResult) => result.status === status && result.message.includes(fragment);
  const description = `${ns.name} is ${status} ${fragment}`;
  await eventually(description, () => getKstatus(ns, 'lobby'), { until });
}

export const kstatusScenarios: Record<string, KindScenario> = {
  'kstatus classifies each state of a live workload correctly': async ({ fixture }, kind) => {
    const ns = await kind.createNamespace(fixture, 'read');
    await ns.apply(kind.manifest('lobby', { replicas: 3, steps: [{ partition: 2 }, { pause: {} }] }));
    await untilKstatus(ns, 'Current');

    await ns.setImage('lobby', 'game:2');
    expect((await getKstatus(ns, 'lobby')).status).toBe('InProgress');
    await untilKstatus(ns, 'InProgress', 'waits for a user; resume with');
    await ns.signal(ns.rolloutId('lobby'), 'abort');
    await untilKstatus(ns, 'Failed', 'was aborted');

    await ns.setImage('lobby', 'game:1');
    await untilKstatus(ns, 'Current');
    await ns.patch('lobby', { metadata: { annotations: WITHOUT_PULLS } });
    await ns.setImage('lobby', 'game:404');
    await untilKstatus(ns, 'InProgress', 'ImagePull');
    await ns.setImage('lobby', 'game:1');
    await untilKstatus(ns, 'Current');

    await ns.patch('lobby', { spec: { updateStrategy: { paused: true, canary: null } } });
    await untilKstatus(ns, 'Current');
    await ns.setImage('lobby', 'game:3');
    await untilKstatus(ns, 'InProgress', 'spec.updateStrategy.paused');
    await ns.patch('lobby', { spec: { updateStrategy: { paused: false } } });
    await untilKstatus(ns, 'Current');

    await ns.patch('lobby', { metadata: { finalizers: [KEEP] } });
    await ns.kubectl('delete', kind.resource, 'lobby', '--wait=false');
    expect((await getKstatus(ns, 'lobby')).status).toBe('Terminating');
    await ns.patch('lobby', { metadata: { finalizers: null } });
    await ns.kubectl('wait', '--for=delete', `${kind.resource}/lobby`, '--timeout=10m');
  },
};

/** An unobserved workload must not count as ready, or Helm would report success before any pod exists. */
export const expectNotReadyWithoutController: KindScenario = async ({ fixture }, kind) => {
  const ns = await kind.createNamespace(fixture, 'unseen');
  await ns.apply(kind.manifest('lobby'));
  expect(await getKstatus(ns, 'lobby')).toMatchObject({
    status: 'InProgress',
    message: `${kind.kind} generation is 1, but latest observed generation is -1`,
  });
  const stderr = await ns.kubectlExpectingError(
    'wait',
    '--for=condition=Ready',
    `${kind.resource}/lobby`,
    '--timeout=1s',
  );
  expect(stderr).toContain('timed out waiting for the condition');
};
