import { describe, expect, test } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { aWorkload, NOW } from '../../test/support/fixtures/pods.ts';
import { merge } from '../../test/support/strategic-merge.ts';
import { describeFinalCrash } from '../claims/end.ts';
import { planOffer } from '../claims/offer.ts';
import { findWhySpent, formatRestartCounts, OFFER_ANNOTATION } from '../claims/spent.ts';
import { getBuiltInHookArguments } from '../workload/plan/hooks/pod-hooks.ts';
import { findPodPort } from './declared-ports.ts';
import { classifyContainers, hasGameExited } from './game-containers.ts';
import { listImages } from './images.ts';
import { buildImagePatch } from './in-place/patches.ts';
import { newPod } from './new-pod.ts';
import { defaultContainerOf } from './own-containers.ts';

const DEFAULT_CONTAINER = 'kubectl.kubernetes.io/default-container';
const workload = aWorkload({});
const game = { name: 'game', image: 'game:1', ports: [{ name: 'admin', containerPort: 8080 }] };
const helper = { name: 'helper', image: 'helper:1' };
const ports = [
  { name: 'admin', containerPort: 4191 },
  { name: 'stats', containerPort: 15_090 },
];
const proxy = { name: 'proxy', image: 'proxy:1', ports };

const aRevision = (annotations = {}, name = 'r1') => ({
  name,
  number: 1,
  template: { metadata: { annotations }, spec: { restartPolicy: 'Never', containers: [game, helper] } },
});

function withProxy(place: string, { metadata, spec }: Pod): Pod {
  if (place === 'first') return { metadata, spec: { ...spec, containers: [proxy, ...spec.containers] } };
  const added =
    place === 'last'
      ? { containers: [...spec.containers, proxy] }
      : { initContainers: [{ ...proxy, restartPolicy: 'Always' }] };
  const annotations = { [DEFAULT_CONTAINER]: 'game', ...metadata.annotations };
  return { metadata: { ...metadata, annotations }, spec: { ...spec, ...added } };
}

const withStatuses = (pod: Pod, statuses: Record<string, object>) =>
  ({
    ...pod,
    status: { containerStatuses: Object.entries(statuses).map(([name, status]) => ({ name, ...status })) },
  }) as Pod;
const exited = (exitCode: number) => ({ state: { terminated: { exitCode } } });

describe.each(['first', 'last', 'native'])('a proxy that a webhook has added (%s)', (place) => {
  const r1 = aRevision();
  const pod = withProxy(place, newPod(workload, r1, 'lobby-a'));
  const both = ['game', 'helper'];
  const classes = { all: both, possible: both, likely: ['game'], ending: both };

  test('is never the game, even after the template has changed', () => {
    const renamed = aWorkload({ template: { spec: { containers: [{ name: 'server' }] } } });
    for (const each of [workload, renamed, undefined]) expect(classifyContainers(pod, each)).toMatchObject(classes);
    expect(defaultContainerOf(pod)).toBe('game');
    expect(listImages([pod])).toEqual(['game:1', 'helper:1']);
  });

  test('leaves it to the template to name the game, also in an update in place', () => {
    const r2 = aRevision({ [DEFAULT_CONTAINER]: 'game' }, 'r2');
    expect(classifyContainers(withProxy(place, newPod(workload, r2, 'lobby-a')), workload).possible).toEqual(['game']);
    const updated = merge(pod, buildImagePatch(pod, { from: r1.template, to: r2 }, NOW)) as Pod;
    expect(classifyContainers(updated, workload).possible).toEqual(['game']);
    const reverted = merge(updated, buildImagePatch(updated, { from: r2.template, to: r1 }, NOW)) as Pod;
    expect(classifyContainers(reverted, workload).possible).toEqual(both);
  });

  test('neither keeps a match open nor fails it', () => {
    const over = { game: exited(0), helper: exited(0) };
    expect(hasGameExited(withStatuses(pod, { ...over, proxy: { state: { running: {} } } }), workload)).toBe(true);
    expect(describeFinalCrash(withStatuses(pod, { ...over, proxy: exited(137) }))).toBeUndefined();
  });

  test('may restart during a claim, and the pod is offered again', () => {
    const offered = merge(pod, { metadata: { annotations: { [OFFER_ANNOTATION]: formatRestartCounts(pod) } } }) as Pod;
    const input = { workload, abortedRevision: undefined, isListed: false };
    const judge = (name: string) => findWhySpent(withStatuses(offered, { [name]: { restartCount: 1 } }), input);
    expect(['proxy', 'game'].map(judge)).toEqual([undefined, 'it restarted during its claim']);
  });

  test("does not take the name of the game's port", () => {
    expect(findPodPort(pod, 'admin')).toMatchObject({ container: 'game', number: 8080 });
    expect(findPodPort(pod, 'stats')).toMatchObject({ container: 'proxy' });
  });

  test('has no index in PodContainer, and is not a modified container', () => {
    const args = getBuiltInHookArguments(pod, { kind: 'update', gate: 'preinplace', revision: 'r2' }, []);
    const valuesOf = (prefix: string) => args.filter(({ name }) => name.startsWith(prefix)).map(({ value }) => value);
    expect(valuesOf('PodContainer')).toEqual(both);
    expect(valuesOf('ModifiedContainer')).toEqual(both);
  });

  test('is recognized in a pod of 0.7.0 after one patch by the leader', () => {
    const plain = { ...pod, metadata: { name: 'lobby-a' }, spec: r1.template.spec };
    const plan = (each: Pod) => planOffer({ pod: each, workload, nowMs: NOW, findTemplate: () => r1.template });
    const old = withProxy(place, plain);
    const patched = merge(old, plan(old)!) as Pod;
    expect(classifyContainers(old, workload)).not.toMatchObject(classes);
    expect(classifyContainers(patched, workload)).toMatchObject(classes);
    expect([plan(patched), plan(plain)]).toEqual([undefined, undefined]);
  });
});
