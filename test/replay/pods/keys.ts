/** What the raw keys of a pod of 0.9.0 say. It uses no reader of the product, because the recordings test those. */
import type { HookRun } from '../../../crds/hook-run.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';

export type Keys = ReturnType<typeof readKeys>;

interface Mark {
  kind: string;
  hookRun: string;
  onlyWaits?: true;
  afterHook?: string;
}

interface Patch {
  pending?: string[];
  delivery?: { untilMs: number; awaitsSync?: true };
}

const conditionOf = (pod: Pod, type: string) => pod.status?.conditions?.find((each) => each.type === type);

const parse = (json: string | undefined): unknown => json && JSON.parse(json);

function readStage(pod: Pod, { pending, delivery }: Patch, nowMs: number) {
  const gate = conditionOf(pod, 'InPlaceUpdateReady');
  const isClosed = gate?.status === 'False' && gate.reason !== 'WaitingForPlayers';
  if (isClosed && gate.message !== pod.metadata.labels?.['controller-revision-hash']) return 'grace';
  if (delivery) return delivery.untilMs > nowMs && !delivery.awaitsSync ? 'restarting' : 'next';
  const isRestarted = pod.spec.containers.every(({ name, image }) =>
    pod.status?.containerStatuses?.some((each) => each.name === name && each.image === image && each.ready),
  );
  if (!isRestarted) return 'restarting';
  if (pending) return 'next';
  return isClosed ? 'restarted' : 'none';
}

function readMark(mark: Mark | undefined) {
  if (mark === undefined) return 'none';
  return mark.onlyWaits ? 'onlyWait' : mark.afterHook ? 'waitAfterHook' : 'hook';
}

/** Of the first pod among the objects. */
export function readKeys(objects: KubernetesObject[], nowMs: number) {
  const pod = objects.find(({ kind }) => kind === 'Pod') as Pod;
  const { labels = {}, annotations = {}, uid } = pod.metadata;
  const runs = objects.filter(({ kind }) => kind === 'HookRun') as HookRun[];
  const removal = runs.find(({ metadata }) => metadata.ownerReferences?.[0]?.uid === uid);
  const mark = parse(annotations['holdfast.dev/move']) as Mark | undefined;
  const run = mark ? runs.find(({ metadata }) => metadata.name === mark.hookRun) : removal;
  const config = conditionOf(pod, 'holdfast.dev/WritingConfig');
  const patch = (parse(config?.message ?? annotations['inplace-update-state']) ?? {}) as Patch;
  return {
    mark: readMark(mark),
    markKind: mark?.kind,
    removalRun: !removal ? 'none' : removal.spec.metrics[0]?.name === 'holdfast-players' ? 'wait' : 'hook',
    /** Of the mark's run, or else of the removal's. */
    run: run ? (run.status?.phase ?? 'New') : 'none',
    stage: readStage(pod, patch, nowMs),
    owes: patch.delivery ? 'delivery' : patch.pending ? 'container' : 'nothing',
    updated: 'holdfast.dev/updated' in annotations,
    writesConfig: config !== undefined,
    gate: conditionOf(pod, 'InPlaceUpdateReady')?.status ?? 'none',
    players: labels['holdfast.dev/players'],
    guarded: 'holdfast.dev/guard' in labels,
  } as const;
}

export function phaseOf({ stage, mark, removalRun, updated }: Keys) {
  if (stage === 'restarting') return 'restarting';
  if (stage === 'grace') return 'leaving';
  if (mark === 'hook' || removalRun === 'hook' || (stage === 'next' && mark === 'none')) return 'saving';
  if (mark !== 'none' || removalRun === 'wait') return 'waiting';
  return updated || stage === 'restarted' ? 'reopening' : 'serving';
}
