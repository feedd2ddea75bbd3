/** A smoke test for an installation. */
import { expect } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Commands } from '../../support/commands.ts';
import { gameDeployment } from '../workers/installation.ts';

/** Takes three pods through an in-place canary with a pause, which `resume` ends. */
export async function runCanary(cluster: Commands, name: string, resume: (workload: string) => Promise<unknown>) {
  const workload = `gamedeployment/${name}`;
  const pods = async (): Promise<Pod[]> => (await cluster.get('pods', `--selector=app=${name}`)).items;
  const images = async () => (await pods()).map(({ spec }) => spec.containers[0]?.image).sort();
  const uids = async () => (await pods()).map(({ metadata }) => metadata.uid);
  const steps = [{ partition: '67%' }, { pause: {} }];
  await cluster.apply(gameDeployment(name, 'game:1', { maxUnavailable: 2, canary: { steps } }));
  await cluster.waitFor(workload, 'Ready');
  const before = await uids();
  await cluster.setImage(workload, 'game:2');
  await cluster.waitFor(workload, 'Paused');
  expect(await images()).toEqual(['game:1', 'game:1', 'game:2']);
  await resume(workload);
  await cluster.waitFor(workload, 'Ready');
  expect(await images()).toEqual(['game:2', 'game:2', 'game:2']);
  expect(await uids()).toEqual(before);
}
