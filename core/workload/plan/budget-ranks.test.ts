import { expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { DRAINED, UPDATED } from '../../../test/support/fixtures/hooked-pods.ts';
import { aPod, iso, NOW, planInput } from '../../../test/support/fixtures/pods.ts';
import { HEALTHS, type Health } from '../../game-stop/server.ts';
import {
  GATE_WAITING_REASON,
  IN_PLACE_STATE_ANNOTATION,
  MOVE_ANNOTATION,
  READINESS_GATE,
  UPDATED_ANNOTATION,
} from '../../well-known-keys.ts';
import { Budget } from './budget.ts';
import { buildPodViews } from './pod-view.ts';

const TARGET = 'r2';
const MIN_READY_SECONDS = 30;

const unconfirmedPatch = (revision: string) => ({
  [IN_PLACE_STATE_ANNOTATION]: JSON.stringify({
    revision,
    updateTimestamp: iso(NOW),
    podGeneration: 2,
    lastContainerStatuses: { game: { imageID: `sha256:${revision}`, containerID: 'containerd://lobby-a-0' } },
  }),
});

/** From worst to best. */
const BUILDERS: Record<Health, (revision: string) => ReturnType<typeof aPod>> = {
  broken: (revision) => aPod(revision).notReady(60_000),
  unready: (revision) => aPod(revision).notReady(1_000),
  absent: (revision) =>
    aPod(revision).notReady(60_000).condition({ type: READINESS_GATE, status: 'False', reason: GATE_WAITING_REASON }),
  patched: (revision) => aPod(revision, 'lobby-a').annotated(unconfirmedPatch(revision)),
  unproven: (revision) => aPod(revision).readyFor(1_000),
  reopening: (revision) => aPod(revision).annotated({ [UPDATED_ANNOTATION]: JSON.stringify(UPDATED) }),
  available: (revision) => aPod(revision),
};

const viewOf = (pod: Pod) =>
  buildPodViews(
    planInput({ pods: [pod], nodes: { 'node-1': { ready: true }, lost: { ready: false } } }),
    MIN_READY_SECONDS,
  )[0]!;

/** One pod of each rank, from worst to best. An available pod's revision does not matter. */
const RANKED = Object.entries(BUILDERS)
  .flatMap(([health, build]) =>
    (['reopening', 'available'].includes(health) ? [TARGET] : [TARGET, 'r1']).flatMap((revision) => [
      {
        health,
        title: `marked ${health} ${revision}`,
        view: viewOf(
          build(revision)
            .annotated({ [MOVE_ANNOTATION]: JSON.stringify(DRAINED) })
            .build(),
        ),
      },
      { health, title: `${health} ${revision}`, view: viewOf(build(revision).build()) },
    ]),
  )
  .map((each, rank) => ({ ...each, rank, isCounted: true }));

const find = (title: string) => RANKED.find((each) => each.title === title)!;
const withUnresolvedWrite = ({ title, view, ...rest }: (typeof RANKED)[number]) => ({
  ...rest,
  title: `${title} with an unresolved write`,
  view: { ...view, unresolved: { act: 'delete', pod: view.name, outcome: 'unknown' } as const },
  isCounted: false,
});

const PODS = [
  ...RANKED,
  ...['patched r2', 'unproven r1', 'marked available r2', 'available r2'].map(find).map(withUnresolvedWrite),
  { ...find('available r2'), title: 'available r1', view: viewOf(aPod('r1').build()) },
  { ...find('unready r1'), title: 'lost', view: viewOf(aPod('r1').notReady().node('lost').build()), isCounted: false },
];

type Ranked = (typeof PODS)[number];

const countAtLeast = (pods: Ranked[], rank: number): number =>
  pods.filter((each) => each.rank >= rank && each.isCounted).length;

/** Asks for each of three pods in turn, in every combination and with every limit. Returns the cases that `holds` rejects. */
function findFailures(holds: (pods: Ranked[], granted: boolean[], minAvailable: number) => boolean): string[] {
  const trios = PODS.flatMap((a) => PODS.flatMap((b) => PODS.map((c) => [a, b, c])));
  return [0, 1, 2, 3].flatMap((minAvailable) =>
    trios.flatMap((pods) => {
      const views = pods.map(({ view }) => view);
      const budget = new Budget(views, { minAvailable, target: TARGET });
      const granted = views.map((view) => budget.take(view));
      return holds(pods, granted, minAvailable)
        ? []
        : `${minAvailable} of ${pods.map(({ title }) => title).join(', ')}: ${granted.join(', ')}`;
    }),
  );
}

it('has a pod of each health', () => {
  expect(Object.keys(BUILDERS)).toEqual(HEALTHS);
  expect(PODS.map(({ view }) => view.health)).toEqual(PODS.map(({ health }) => health));
});

it('lets a pod go exactly if it is broken, or enough others that stay are at least as healthy', () => {
  const failures = findFailures((pods, granted, minAvailable) =>
    pods.every(({ health, rank }, turn) => {
      const staying = pods.filter((_, other) => other > turn || (other < turn && !granted[other]));
      return granted[turn] === (health === 'broken' || countAtLeast(staying, rank) >= minAvailable);
    }),
  );
  expect(failures.slice(0, 5)).toEqual([]);
});

it('keeps minAvailable pods of each health or better, as far as there were any', () => {
  const failures = findFailures((pods, granted, minAvailable) => {
    const left = pods.filter((_, turn) => !granted[turn]);
    return RANKED.filter(({ health }) => health !== 'broken').every(
      ({ rank }) => countAtLeast(left, rank) >= Math.min(minAvailable, countAtLeast(pods, rank)),
    );
  });
  expect(failures.slice(0, 5)).toEqual([]);
});

it('lets some pod go whenever there are more than minAvailable', () => {
  const failures = findFailures(
    (pods, granted, minAvailable) => countAtLeast(pods, 0) <= minAvailable || granted.includes(true),
  );
  expect(failures.slice(0, 5)).toEqual([]);
});
