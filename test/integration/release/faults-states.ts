/** The states in which a fault can find a release: how to get there, and how the release goes on afterwards. */
import { expect } from 'vitest';
import type { Stage } from '../../../crds/release/stage.ts';
import { eventually } from '../../support/eventually.ts';
import type { Shard, ShardOptions } from './shard.ts';
import { closedWindow, forAll, ring, type ShardNamespace } from './shard-namespace.ts';

/** `a` and `b` are in the first stage, and `c` is in the second. All wait for version 2. */
export interface Run {
  home: ShardNamespace;
  a: Shard;
  b: Shard;
  c: Shard;
  setHook(result: 'running' | 'passes' | 'fails'): void;
}

export interface ReleaseState {
  /** Options of the member `a`. */
  first?: ShardOptions;
  /** Creates the Release, and returns once it rests. */
  prepare(run: Run): Promise<unknown>;
  /** Runs just before the fault. */
  trigger?(run: Run): Promise<unknown>;
  /** `trigger` makes the Release send Commands. The fault comes before they reach the API server. */
  sendsCommands?: true;
  /** The updates that may have begun until the user acts. */
  started: string[];
  /** Checks the state after the fault. */
  check(run: Run): Promise<unknown>;
  /** What the user does to let the release complete. */
  proceed?(run: Run): Promise<unknown>;
  /** Defaults to `a`, `b` and `c`, once each. */
  updates?: string[];
}

export const ALL = ['a=2', 'b=2', 'c=2'];
const FIRST_STAGE = ['a=2', 'b=2'];
const HOOK = { hook: { templateName: 'check' } };

export const stagesWith = (first: Partial<Stage> = {}): Stage[] => [ring('one', first), ring('two')];

async function waitForWindow({ home }: Run): Promise<void> {
  await home.createRelease(2, stagesWith(closedWindow()));
  await home.waitForRelease('WaitingForWindow');
}

export async function waitInPause({ home }: Run): Promise<void> {
  await home.createRelease(2, stagesWith({ pause: {} }));
  await home.waitForRelease('PausedByStage');
}

const openWindow = ({ home }: Run): Promise<void> => home.editRelease({ stages: stagesWith() });
const resume = ({ home }: Run): Promise<void> => home.commandRelease('resume', 0);
const waitUntilCompleted = ({ home }: Run): Promise<unknown> => home.waitForRelease('ReleaseCompleted');

export const STATES: Record<string, ReleaseState> = {
  window: {
    prepare: waitForWindow,
    started: [],
    check: ({ home }) => home.waitForRelease('WaitingForWindow'),
    proceed: openWindow,
  },
  admitting: {
    prepare: waitForWindow,
    async trigger(run) {
      await openWindow(run);
      await eventually('the slot is stored', async () => (await run.home.readRelease()).status?.admitted);
    },
    sendsCommands: true,
    started: ALL,
    check: waitUntilCompleted,
  },
  updating: {
    first: { replicas: 2, steps: [{ partition: 1 }, { pause: {} }] },
    async prepare({ home, a }) {
      await home.createRelease(2, stagesWith());
      await a.waitForCondition('Paused', 'PausedByCanaryPauseStep');
    },
    started: ['a=2'],
    async check({ home }) {
      expect((await home.readRelease()).status?.admitted).toMatchObject([{ member: 'gamedeployment/a' }]);
    },
    proceed: ({ a }) => a.send('resume'),
  },
  hook: {
    async prepare({ home }) {
      await home.createRelease(2, stagesWith(HOOK));
      await home.waitForRelease('RunningHook');
    },
    started: FIRST_STAGE,
    async check({ home }) {
      expect(await home.waitForRelease('RunningHook')).toMatchObject({ hookRuns: 1 });
    },
    proceed: async (run) => run.setHook('passes'),
  },
  pause: {
    prepare: waitInPause,
    started: FIRST_STAGE,
    check: ({ home }) => home.waitForRelease('PausedByStage'),
    proceed: resume,
  },
  // The pause ends during the fault or soon after it, and only a timer says so.
  'timed-pause': {
    prepare: waitInPause,
    async trigger({ home }) {
      const { stages } = await home.waitForRelease('PausedByStage');
      const duration = Math.ceil((Date.now() - Date.parse(stages?.[0]?.pauseStartTime ?? '')) / 1_000) + 10;
      await home.editRelease({ stages: stagesWith({ pause: { duration } }) });
      const readEnd = async (): Promise<unknown> => (await home.readRelease()).status?.stages?.[0]?.pauseEndTime;
      await eventually('the pause has an end', readEnd);
    },
    started: ALL,
    check: waitUntilCompleted,
  },
  confirming: { prepare: waitInPause, trigger: resume, sendsCommands: true, started: ALL, check: waitUntilCompleted },
  halted: {
    async prepare(run) {
      run.setHook('fails');
      await run.home.createRelease(2, stagesWith(HOOK));
      await run.home.waitForRelease('HookFailed');
      run.setHook('passes');
    },
    started: FIRST_STAGE,
    async check({ home }) {
      expect(await home.waitForRelease('HookFailed')).toMatchObject({ hookRuns: 1 });
    },
    proceed: ({ home }) => home.commandRelease('retry'),
  },
  aborting: {
    prepare: waitInPause,
    trigger: ({ home }) => home.commandRelease('abort'),
    sendsCommands: true,
    started: FIRST_STAGE,
    async check({ home, a, b }) {
      await forAll([a, b], (shard) => shard.waitForTags('1'));
      await home.waitForRelease('ReleaseAborted');
    },
    async proceed(run) {
      await run.home.commandRelease('retry');
      await run.home.waitForRelease('PausedByStage');
      await resume(run);
    },
    updates: [...FIRST_STAGE, ...ALL],
  },
};
