import { expect, it } from 'vitest';
import { DRAINED, UPDATED } from '../../../test/support/fixtures/hooked-pods.ts';
import { aPod, iso, NOW, planInput } from '../../../test/support/fixtures/pods.ts';
import { IN_PLACE_STATE_ANNOTATION, MOVE_ANNOTATION, UPDATED_ANNOTATION } from '../../well-known-keys.ts';
import { Budget, HEALTHS, healthOf } from './budget.ts';
import { buildPodViews } from './pod-view.ts';

const TARGET = 'r2';
const MIN_READY_SECONDS = 30;
const UNCONFIRMED_PATCH = JSON.stringify({
  revision: TARGET,
  updateTimestamp: iso(NOW),
  podGeneration: 2,
  lastContainerStatuses: { game: { imageID: 'sha256:r2', containerID: 'containerd://lobby-a-0' } },
});

/** From worst to best. */
const BUILDERS = {
  broken: () => aPod('r1').notReady(60_000),
  starting: () => aPod(TARGET).notReady(1_000),
  unready: () => aPod('r1').notReady(1_000),
  patched: () => aPod(TARGET, 'lobby-a').annotated({ [IN_PLACE_STATE_ANNOTATION]: UNCONFIRMED_PATCH }),
  untried: () => aPod(TARGET).readyFor(1_000),
  unproven: () => aPod('r1').readyFor(1_000),
  reopening: () => aPod(TARGET).annotated({ [UPDATED_ANNOTATION]: JSON.stringify(UPDATED) }),
  available: () => aPod('r1'),
};

const RANKED = Object.entries(BUILDERS)
  .flatMap(([health, build]) => [
    {
      health,
      title: `marked ${health}`,
      pod: build()
        .annotated({ [MOVE_ANNOTATION]: JSON.stringify(DRAINED) })
        .build(),
    },
    { health, title: health, pod: build().build() },
  ])
  .map(({ pod, ...rest }, rank) => ({
    ...rest,
    rank,
    view: buildPodViews(planInput({ pods: [pod] }), MIN_READY_SECONDS)[0]!,
  }));

const PODS = [
  ...RANKED,
  ...RANKED.map((each) => ({
    ...each,
    title: `${each.title} with an unresolved write`,
    view: { ...each.view, unresolved: { act: 'delete', pod: each.view.name, outcome: 'unknown' } as const },
  })),
];

type Ranked = (typeof PODS)[number];

const countAtLeast = (pods: Ranked[], rank: number): number =>
  pods.filter((each) => each.rank >= rank && each.view.unresolved === undefined).length;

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
  expect(RANKED.map(({ view }) => healthOf(view, TARGET))).toEqual(HEALTHS.flatMap((health) => [health, health]));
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
