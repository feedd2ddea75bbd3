/** Checks how kstatus, the status library of Helm and Flux, classifies a live workload from creation to deletion. */
import { expect } from 'vitest';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { eventually } from '../../support/eventually.ts';
import type { GameNamespace } from '../game-deployment/game-namespace.ts';
import { type Reading, readStatuses } from '../kstatus/kstatus.ts';
import type { Tell } from './kinds.ts';

const KEEP = 'example.com/kept';

async function getKstatus(ns: GameNamespace<GameWorkload>, name: string): Promise<Reading> {
  const [result] = await readStatuses([await ns.workload(name)]);
  return result!;
}

/** Polls like `helm --wait` until kstatus returns `status` with a message that contains `fragment`. */
async function untilKstatus(ns: GameNamespace<GameWorkload>, status: Reading['status'], fragment = ''): Promise<void> {
  const until = (result: Reading) => result.status === status && result.message.includes(fragment);
  const description = `${ns.name} is ${status} ${fragment}`;
  await eventually(description, () => getKstatus(ns, 'lobby'), { timeoutMs: 90_000, intervalMs: 200, until });
}

export const readings: Record<string, Tell> = {
  'kstatus classifies each state of a live workload correctly': async ({ scene: fixture }, kind) => {
    const ns = await kind.open(fixture, 'read');
    await ns.apply(kind.manifest('lobby', { replicas: 3, steps: [{ partition: 2 }, { pause: {} }] }));
    await untilKstatus(ns, 'Current');

    await ns.setImage('lobby', 'game:2');
    expect((await getKstatus(ns, 'lobby')).status).toBe('InProgress');
    await untilKstatus(ns, 'InProgress', 'waits for a user; resume with');
    await ns.signal(ns.rolloutId('lobby'), 'abort');
    await untilKstatus(ns, 'Failed', 'was aborted');

    await ns.setImage('lobby', 'game:1');
    await untilKstatus(ns, 'Current');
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
    await ns.kubectl('delete', kind.lower, 'lobby', '--wait=false');
    expect((await getKstatus(ns, 'lobby')).status).toBe('Terminating');
    await ns.patch('lobby', { metadata: { finalizers: null } });
    await ns.kubectl('wait', '--for=delete', `${kind.lower}/lobby`, '--timeout=60s');
  },
};

/** An unobserved workload must not count as ready, or Helm would report success before any pod exists. */
export const readingWithoutController: Tell = async ({ scene: fixture }, kind) => {
  const ns = await kind.open(fixture, 'unseen');
  await ns.apply(kind.manifest('lobby'));
  expect(await getKstatus(ns, 'lobby')).toMatchObject({
    status: 'InProgress',
    message: `${kind.kind} generation is 1, but latest observed generation is -1`,
  });
  const stderr = await ns.refusedKubectl('wait', '--for=condition=Ready', `${kind.lower}/lobby`, '--timeout=1s');
  expect(stderr).toContain('timed out waiting for the condition');
};
