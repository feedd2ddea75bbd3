/** What the prewarm tests on simulated and real nodes wait for. */
import { PREWARM_ANNOTATION } from '../../../core/prewarm/settings.ts';
import type { Condition, Pod } from '../../../crds/kubernetes.ts';
import type { Commands } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';

export const OPT_IN = { [PREWARM_ANNOTATION]: 'true' };

export const imageLoader = (name: string, spec: object, namespace = 'default') => ({
  apiVersion: 'tkex.tencent.com/v1alpha1',
  kind: 'ImageLoader',
  metadata: { name, namespace },
  spec,
});

/** Waits until the Ready condition has this reason, and returns its message. */
export async function untilReason({ get }: Commands, object: string, reason: string): Promise<string | undefined> {
  const ready = async (): Promise<Condition | undefined> => {
    const { metadata, status } = await get(object);
    return status.conditions.find(
      (each: Condition) => each.type === 'Ready' && each.observedGeneration === metadata.generation,
    );
  };
  return (await eventually(`${object} reports ${reason}`, ready, { until: (each) => each?.reason === reason })).message;
}

/** Waits until the pull pods of an object have exactly these images, one per pod. */
export function untilPullPods({ get }: Commands, name: string, images: string[]): Promise<Pod[]> {
  const list = async (): Promise<Pod[]> => {
    const { items } = await get('pods', '--selector=holdfast.dev/prewarm');
    return items.filter(({ metadata }: Pod) => metadata.name.startsWith(`prewarm-${name}-`));
  };
  const until = (pods: Pod[]) => pods.map(({ spec }) => spec.containers[0]?.image).join() === images.join();
  return eventually(`${name} pulls [${images}]`, list, { until });
}

export async function untilEvents({ get }: Commands, name: string, reasons: string[]): Promise<void> {
  const list = async (): Promise<string[]> =>
    (await get('events', `--field-selector=involvedObject.name=${name}`)).items.map(({ reason }: Condition) => reason);
  await eventually(`${name} has ${reasons}`, list, {
    until: (all) => reasons.every((each) => all.includes(each)),
  });
}
