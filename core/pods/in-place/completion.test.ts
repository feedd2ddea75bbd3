import { describe, expect, it } from 'vitest';
import type { ContainerStatus, Pod } from '../../../crds/kubernetes.ts';
import { filterMoves, plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW, templateOf } from '../../../test/support/fixtures/pods.ts';
import { GATE_CLOSED_REASON, IN_PLACE_STATE_ANNOTATION, READINESS_GATE } from '../../well-known-keys.ts';
import { APPLIED, appliedAtMs, KUBELET_MARGIN_MS } from './completion.ts';
import type { ImageChange } from './next-step.ts';
import { buildImagePatch } from './patches.ts';
import { canOpenReadinessGate, completionDeadlineMs, inPlaceStageOf, isPatchPending } from './state.ts';

const GRACE_SECONDS = 3_600;
const DEADLINE_MS = NOW + GRACE_SECONDS * 1000 + KUBELET_MARGIN_MS;

/** A spec image and what containerd reports for it. */
interface Image {
  spec: string;
  reported: Pick<ContainerStatus, 'image' | 'imageID'>;
}

const image = (spec: string, name: string, digest: string): Image => ({
  spec,
  reported: { image: name, imageID: `docker.io/library/game@sha256:${digest}` },
});
const V1 = image('game:1', 'docker.io/library/game:1', '1');
const V2 = image('game:2', 'docker.io/library/game:2', '2');
const V3 = image('game:3', 'docker.io/library/game:3', '3');
const V1_ALIAS: Image = { ...V1, spec: 'game:stable' };
const DIGEST_1 = image('game@sha256:1', 'sha256:id1', '1');
const DIGEST_2 = image('game@sha256:2', 'sha256:id2', '2');

type Step = (pod: Pod) => void;
const statusOf = (pod: Pod): ContainerStatus => pod.status!.containerStatuses![0]!;

function applyPatch(pod: Pod, change: ImageChange, nowMs: number): void {
  const { metadata } = buildImagePatch(pod, change, nowMs) as Pod;
  const annotations = Object.entries(metadata.annotations!).filter(([, value]) => value !== null);
  pod.metadata.annotations = Object.fromEntries(annotations);
}

/** The controller patches the image; admission may store another one. */
const patch =
  (to: Image, { stored = to, isHot = false } = {}): Step =>
  (pod) => {
    applyPatch(pod, { from: templateOf('game:0'), to: { name: 'r2', template: templateOf(to.spec) }, isHot }, NOW);
    const container = pod.spec.containers[0]!;
    if (container.image !== stored.spec && pod.metadata.generation !== undefined) pod.metadata.generation += 1;
    container.image = stored.spec;
  };

const restart =
  ({ reported }: Image, { exitCode = 0, afterMs = 0 } = {}): Step =>
  (pod) => {
    const restartCount = statusOf(pod).restartCount + 1;
    const at = iso(NOW + afterMs);
    Object.assign(statusOf(pod), reported, {
      restartCount,
      containerID: `c${restartCount}`,
      ready: true,
      state: { running: { startedAt: at } },
      lastState: { terminated: { exitCode, finishedAt: at } },
    });
  };

const observe: Step = ({ metadata, status }) => {
  if (status?.observedGeneration !== undefined) status.observedGeneration = metadata.generation;
};
const report =
  (change: Partial<ContainerStatus>): Step =>
  (pod) =>
    Object.assign(statusOf(pod), change);
const waiting = (reason: string): Step => report({ ready: false, state: { waiting: { reason } } });
const crash = (on: Image): Step => restart(on, { exitCode: 1 });

/** A state annotation as BCS or 0.1.0 wrote it. */
const legacy =
  (game: object): Step =>
  ({ metadata }) => {
    const state = { revision: 'r2', updateTimestamp: iso(NOW), podGeneration: 2, lastContainerStatuses: { game } };
    metadata.annotations = { [IN_PLACE_STATE_ANNOTATION]: JSON.stringify(state) };
  };

function podAfter(first: Image, steps: Step[], version = '1.36'): Pod {
  const pod = aPod('r2', 'lobby-a')
    .condition({ type: READINESS_GATE, status: 'False', reason: GATE_CLOSED_REASON, message: 'r2' })
    .notReady(0)
    .with(report({ ...first.reported, containerID: 'c0' }))
    .build();
  pod.spec.containers[0]!.image = first.spec;
  pod.spec.terminationGracePeriodSeconds = GRACE_SECONDS;
  if (version !== '1.36') delete pod.status!.observedGeneration;
  if (version === '1.29') delete pod.metadata.generation;
  for (const step of steps) step(pod);
  return pod;
}

/** `restarting`: the kubelet has begun to stop the container, so the gate opens although the update is not complete. */
type Completion = 'restarting' | 'now' | 'deadline' | 'blocked';
const TIMES = [NOW, DEADLINE_MS - 1, DEADLINE_MS, NOW + 86_400_000];
const OPENS_AT_TIMES: Record<Completion, boolean[]> = {
  restarting: [true, true, true, true],
  now: [true, true, true, true],
  deadline: [false, false, true, true],
  blocked: [false, false, false, false],
};

const pinned = { stored: DIGEST_1 };
const hot = { isHot: true };
const { imageID } = V1.reported;
const legacyRecord = legacy({ imageID, containerID: 'c0', restartCount: 0 });
const legacyReplacement = legacy({ containerID: 'c0', restartCount: 0 });

const CASES: [name: string, first: Image, steps: Step[], want: Completion, withoutObservedGeneration?: Completion][] = [
  ['new tag', V1, [patch(V2), restart(V2)], 'now'],
  ['new digest', DIGEST_1, [patch(DIGEST_2), restart(DIGEST_2)], 'now'],
  ['old container still running', V1, [patch(V2), observe], 'restarting', 'blocked'],
  ['new container not ready', V1, [patch(V2), observe, restart(V2), report({ ready: false })], 'now'],
  ['crash restart on the old image', V1, [patch(V2), crash(V1), observe], 'deadline'],
  ['crash restart before the patch is observed', V1, [patch(V2), crash(V1)], 'blocked', 'deadline'],
  ['crash restart, then the real restart', V1, [patch(V2), crash(V1), observe, restart(V2)], 'now'],
  ['clean exit before the patch', V1, [patch(V2), restart(V1, { afterMs: -1_000 }), observe], 'deadline'],
  [
    'old image starts after the patch',
    V1,
    [report({ imageID: '', containerID: undefined }), patch(V2), crash(V1), observe],
    'deadline',
  ],
  [
    'second update of an unready pod, by digest',
    V3,
    [patch(V1), restart(V1), report({ ready: false }), patch(DIGEST_2), restart(DIGEST_2)],
    'now',
  ],

  ['same digest, not restarted yet', V1, [patch(V1_ALIAS), observe], 'restarting', 'blocked'],
  ['same digest, graceful stop', V1, [patch(V1_ALIAS), observe, restart(V1)], 'now'],
  ['same digest, exit code 1', V1, [patch(V1_ALIAS), observe, crash(V1)], 'deadline'],
  [
    'same digest, started after the margin',
    V1,
    [patch(V1_ALIAS), observe, restart(V1, { exitCode: 137, afterMs: 31_000 })],
    'now',
  ],
  [
    'same digest, runtime reports the new tag',
    V1,
    [patch(V1_ALIAS), observe, crash(V1), report({ image: V1_ALIAS.spec })],
    'now',
  ],
  ['tag replaced by its digest, not restarted yet', V1, [patch(DIGEST_1), observe], 'deadline'],
  ['admission pins the running digest', DIGEST_1, [patch(V2, pinned)], 'now'],
  ['admission pins the running digest, rollback', DIGEST_1, [patch(V2, pinned), patch(V1, pinned)], 'now'],
  ['admission pins another digest', DIGEST_1, [patch(V2, { stored: DIGEST_2 }), observe], 'restarting', 'blocked'],

  [
    'rollback from a crash loop to a digest',
    DIGEST_1,
    [patch(V2), restart(V2), waiting('CrashLoopBackOff'), patch(DIGEST_1), crash(DIGEST_1)],
    'now',
  ],
  [
    'rollback from a failed pull to a digest',
    DIGEST_1,
    [patch(V2), waiting('ErrImagePull'), patch(DIGEST_1), observe, restart(DIGEST_1)],
    'now',
  ],
  [
    'rollback from a failed pull to a second tag',
    V1_ALIAS,
    [patch(V2), waiting('ErrImagePull'), patch(V1_ALIAS), observe, restart(V1)],
    'now',
  ],
  ['revert by digest', DIGEST_1, [patch(DIGEST_2), patch(DIGEST_1), observe], 'now', 'deadline'],
  ['revert while the container is stopping', V1, [patch(V2), observe, patch(V1)], 'blocked', 'deadline'],
  ['revert of two patches', V1, [patch(V2), patch(V3), patch(V1), observe], 'now', 'deadline'],
  ['revert, replaced image starts', V1, [patch(V2), patch(V1), restart(V2), observe], 'deadline'],
  [
    'revert of a mistyped tag while the container drains',
    V1,
    [patch(V2), observe, patch(V1), restart(V1), observe],
    'now',
  ],
  [
    'failed pull fixed with a second tag',
    V3,
    [patch(V2), waiting('ImagePullBackOff'), patch(V1_ALIAS), observe, crash(V1)],
    'now',
  ],
  [
    'first pull fixed with a second tag',
    V2,
    [report({ imageID: '', containerID: undefined }), waiting('ErrImagePull'), patch(V1_ALIAS), observe, crash(V1)],
    'now',
  ],
  ['revert, both restarts done', V1, [patch(V2), patch(V1), restart(V2), observe, restart(V1)], 'now'],
  ['third image replaces a pending patch', V1, [patch(V2), patch(V3), observe, restart(V3)], 'now'],

  ['hot patch', V1, [patch(V2, hot), report(V2.reported)], 'now'],
  ['hot patch, status already named the tag', V1_ALIAS, [patch(V1, hot), observe], 'deadline'],
  ['hot patch, status already named the tag, restarted', V1_ALIAS, [patch(V1, hot), observe, restart(V1)], 'now'],

  ['record of 0.1.0: new tag', V1, [patch(V2), legacyRecord, restart(V2)], 'now'],
  ['record of 0.1.0: old container still running', V1, [patch(V2), legacyRecord, observe], 'blocked'],
  ['record of 0.1.0: same digest', V1, [patch(V1_ALIAS), legacyRecord, observe, crash(V1)], 'deadline'],
  ['record of 0.1.0: pinned by admission', DIGEST_1, [legacyRecord], 'deadline'],
  ['record of 0.1.0: pinned, rollback before the upgrade', DIGEST_1, [legacyReplacement], 'deadline'],
  ['record of 0.1.0: pinned, rollback after the upgrade', DIGEST_1, [legacyRecord, patch(V1, pinned)], 'deadline'],
  ['record of 0.1.0: rollback to a digest', DIGEST_1, [legacyReplacement, crash(DIGEST_1)], 'now'],
  ['record of 0.1.0: revert by tag', V1, [legacy({})], 'deadline'],
  ['BCS record: new tag', V1, [patch(V2), legacy({ imageID }), restart(V2)], 'now'],
  ['BCS record: old container still running', V1, [patch(V2), legacy({ imageID }), observe], 'blocked'],
  ['BCS record: same digest', V1, [patch(V1_ALIAS), legacy({ imageID }), observe, restart(V1)], 'now'],
  ['malformed record', V1, [legacy({ imageID, statusImage: 1, specImage: [], updateTimestamp: {} })], 'now'],
];

// 1.29 has neither metadata.generation nor status.observedGeneration on pods; 1.33 has only the first.
describe.each(['1.29', '1.33', '1.36'])('completion on Kubernetes %s', (version) => {
  it.for(CASES)('%s', ([, first, steps, want, withoutObservedGeneration = want]) => {
    const pod = podAfter(first, steps, version);
    const completion = version === '1.36' ? want : withoutObservedGeneration;
    expect(TIMES.map((nowMs) => canOpenReadinessGate(pod, nowMs))).toEqual(OPENS_AT_TIMES[completion]);
    if (completion === 'restarting') expect(TIMES.map((nowMs) => isPatchPending(pod, nowMs))).not.toContain(false);
  });
});

it.each([
  ['has a new image', V2, APPLIED],
  ['was only retagged too', V1, DEADLINE_MS + GRACE_SECONDS * 1000],
])('a retagged container that exits with 1, when another patched container %s', (_name, sibling, want) => {
  const pod = podAfter(V1, [patch(V1_ALIAS), observe, crash(V1)]);
  pod.status!.containerStatuses!.push({ ...statusOf(pod), ...sibling.reported, name: 'other' });
  const recorded = { imageID, containerID: 'c0', specImage: V1.spec };
  const state = { updateTimestamp: iso(NOW), isHot: false, lastContainerStatuses: { game: recorded, other: recorded } };
  expect(appliedAtMs(pod, 'game', state)).toBe(want);
});

describe('the completion deadline', () => {
  const ambiguous = [patch(V1_ALIAS), observe, crash(V1)];
  const planAt = (pod: Pod, nowMs: number) =>
    plan({ spec: { updateStrategy: { type: 'InplaceUpdate' } }, pods: [pod], nowMs });
  const withoutGate: Step = (pod) => {
    pod.spec.readinessGates = [];
    pod.status!.conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: iso(NOW) }];
  };

  it.each([
    ['with a readiness gate', ambiguous],
    ['without a readiness gate', [...ambiguous, withoutGate]],
  ])('is reported and schedules a reconcile %s', (_name, steps) => {
    expect(planAt(podAfter(V1, steps), NOW)).toMatchObject({
      moves: [],
      reached: false,
      lookAgainAtMs: DEADLINE_MS,
      blockers: [{ message: expect.stringContaining(`waiting until ${iso(DEADLINE_MS)}`) }],
    });
  });

  it('opens the readiness gate when it passes', () => {
    expect(filterMoves(planAt(podAfter(V1, ambiguous), DEADLINE_MS), 'open-gate')).toHaveLength(1);
  });

  it('allows a container of the replaced patch its own grace period', () => {
    const pod = podAfter(V1, [patch(V2), patch(V1), restart(V2, { afterMs: 600_000 }), observe]);
    expect(completionDeadlineMs(inPlaceStageOf(pod, NOW))).toBe(DEADLINE_MS + 600_000);
  });

  it('is not moved by a later patch that leaves the container alone', () => {
    const pod = podAfter(V1, ambiguous);
    const template = templateOf(V1_ALIAS.spec);
    applyPatch(pod, { from: template, to: { name: 'r2', template } }, NOW + 60_000);
    expect(completionDeadlineMs(inPlaceStageOf(pod, NOW))).toBe(DEADLINE_MS);
  });
});
