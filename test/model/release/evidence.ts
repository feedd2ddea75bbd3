/** Judges a release from what its members ran and when. It reads nothing of the Release's status. */
import type { Member } from '../../../core/release/types.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import { type ReleaseScenario, stageOf } from '../../support/fixtures/release.ts';

const PAUSE_MS = 20_000;
const pause = { duration: PAUSE_MS / 1000 };
export const STAGES = [
  stageOf('a', { hook: { templateName: 'check' }, pause, maxConcurrent: 2 }),
  stageOf('b', { pause, maxConcurrent: 1, onFailure: 'abort' }),
  stageOf('c', { maxConcurrent: 2 }),
];

/** Since when a stage has served an image without a gap, and how many HookRuns there had been by then. */
interface Service {
  sinceMs: number;
  hookRuns: Set<HookRun>;
}

/** Covers one version. */
export class Evidence {
  /** A user has skipped something. */
  isWaived = false;
  /** Each key is `<stage> <image>`. */
  readonly #serving = new Map<string, Service>();
  readonly #proven = new Set<string>();
  readonly #expected = new Set<string>();
  readonly #succeededAtMs = new Map<HookRun, number>();

  observe(
    { members, hookRuns, nowMs, release }: ReleaseScenario,
    runningImage: (member: Member) => string | undefined,
  ) {
    for (const run of hookRuns)
      if (run.status?.phase === 'Successful' && !this.#succeededAtMs.has(run)) this.#succeededAtMs.set(run, nowMs);
    for (const [key, service] of this.#serving) {
      const hooks = [...this.#succeededAtMs].filter(([run]) => !service.hookRuns.has(run)).map(([, atMs]) => atMs);
      if (nowMs - (key.startsWith('a') ? Math.min(...hooks) : service.sinceMs) >= PAUSE_MS) this.#proven.add(key);
    }
    const now = members
      .filter(({ isServing }) => isServing)
      .flatMap((member) => {
        const image = runningImage(member);
        return image === undefined ? [] : `${member.labels.ring} ${image}`;
      });
    for (const key of this.#serving.keys()) if (!now.includes(key)) this.#serving.delete(key);
    for (const key of now)
      if (!this.#serving.has(key)) this.#serving.set(key, { sinceMs: nowMs, hookRuns: new Set(hookRuns) });
    for (const { labels, name, version } of members)
      if (version === release.spec.version) this.#expected.add(`${labels.ring} ${serviceOf(name)}`);
  }

  /** Each earlier stage must have proven something, and one of them this image if any has a member of its kind. */
  covers({ labels: { ring = '' }, images: [image], name }: Member): boolean {
    const earlier = STAGES.map((stage) => stage.name).filter((stage) => stage < ring);
    const isExpected = earlier.some((stage) => this.#expected.has(`${stage} ${serviceOf(name)}`));
    return (
      earlier.every((stage) => [...this.#proven].some((key) => key.startsWith(stage))) &&
      (!isExpected || earlier.some((stage) => this.#proven.has(`${stage} ${image}`)))
    );
  }
}

/** Members with odd and even numbers run different programs. */
export const serviceOf = (name: string): string => (Number(name.slice(2)) % 2 === 0 ? 'lobby' : 'world');
