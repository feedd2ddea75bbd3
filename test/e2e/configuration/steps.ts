/** What the tests of configuration read from pods, and wait for. */
import { isPatchPending } from '../../../core/pods/in-place/state.ts';
import { isActive, isReady } from '../../../core/pods/predicates.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Commands } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { listPods } from '../games/steps.ts';
import { JOURNAL, SETTING } from './workloads.ts';

export const applyAll = ({ apply }: Commands, ...items: object[]) => apply({ apiVersion: 'v1', kind: 'List', items });

const runIn = async ({ kubectl }: Commands, { metadata }: Pod, script: string) =>
  (await kubectl('exec', metadata.name, '--container=game', '--', 'sh', '-c', script)).trim();

export const readJournal = async (developer: Commands, pod: Pod) =>
  (await runIn(developer, pod, `cat ${JOURNAL}`)).split('\n');

/** What each pod has now, sorted. */
export const readSettings = async (developer: Commands, pods: readonly Pod[]) =>
  (await Promise.all(pods.map((pod) => runIn(developer, pod, `echo ${SETTING}`)))).sort();

export const revisionOf = ({ metadata }: Pod) => metadata.labels?.['controller-revision-hash'];

export const identityOf = ({ metadata, status }: Pod) => ({ uid: metadata.uid, ip: status?.podIP });

export const restartsOf = ({ status }: Pod) =>
  Object.fromEntries((status?.containerStatuses ?? []).map(({ name, restartCount }) => [name, restartCount]));

/** With its gate open, a pod is Ready in the middle of its update. */
const isSettled = (pod: Pod) => isActive(pod) && isReady(pod) && !isPatchPending(pod, Date.now());

/** Returns the pods once there are `count`, and each is ready and accepted. */
export const waitForPods = (developer: Commands, count: number, accepts = (_pod: Pod) => true) =>
  eventually(`${count} pods are ready`, () => listPods(developer), {
    until: (pods) => pods.length === count && pods.every((pod) => isSettled(pod) && accepts(pod)),
  });

/** For a workload with one pod. Returns that pod once the rollout that `edit` starts is complete. */
export async function rollOut(developer: Commands, target: string, edit: () => Promise<unknown>): Promise<Pod> {
  const [before] = await listPods(developer);
  await edit();
  await eventually(
    `${target} has a new stable revision`,
    async () => (await developer.get(target.toLowerCase())).status,
    {
      until: ({ currentRevision }) => currentRevision !== revisionOf(before!),
    },
  );
  await developer.waitFor(target, 'Ready');
  return (await waitForPods(developer, 1))[0]!;
}
