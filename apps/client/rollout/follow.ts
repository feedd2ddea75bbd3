/** Polls a workload until its rollout has an outcome, or the time is up. */

import { contentsOf, recordFleet, revisionTemplateOf } from '../../../core/config-maps/template.ts';
import { NOT_OBSERVED, type RolloutOutcome } from '../../../core/outcome/outcome.ts';
import { factsOf } from '../../../core/reasons.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { NOTICE_MS, trackCatchUp } from '../config-maps/catch-up.ts';
import { readLiveContents } from '../config-maps/live.ts';
import { createConfigMapReader } from '../config-maps/read.ts';
import type { WithTemporal } from '../connections.ts';
import { type Clock, type Followed, follow, SYSTEM_CLOCK, unreadableOutcome } from '../follow.ts';
import { findStaleness, readFreshness } from '../overview/freshness.ts';
import { distrustCompletion, explainWait } from '../overview/stale-outcome.ts';
import { readWorkload } from '../workload/adapters.ts';
import type { HistoryEntry, WorkloadKey, WorkloadView } from '../workload/view.ts';
import { type RolloutLookup, readRollout } from './lookup.ts';

export interface RolloutObservation {
  workload: WorkloadView;
  outcome: RolloutOutcome;
}

interface FollowPorts extends Clock {
  observe(): Promise<RolloutObservation>;
  listRevisions(): Promise<HistoryEntry[]>;
  readRollout(workload: WorkloadView): Promise<RolloutLookup>;
  onProgress(outcome: RolloutOutcome): void;
}

/** An outcome that is still `progressing` means that the time is up. */
interface FollowResult extends RolloutObservation {
  /** Present if the rollout workflow was asked about the outcome. */
  rollout?: RolloutLookup;
}

/** Time for the controller to write the status after a command. */
const SETTLE_MS = 6_000;
/** Reading the revisions also lists the pods. */
const HISTORY_INTERVAL_MS = 5_000;

/** Runs `followRollout` on a cluster. Temporal is needed only to confirm a pause or a failure. */
export function waitForRollout(
  client: KubernetesClient,
  withTemporal: WithTemporal,
  key: WorkloadKey,
  { timeoutMs, revision, onProgress }: { timeoutMs: number; revision?: string; onProgress: FollowPorts['onProgress'] },
): Promise<FollowResult> {
  const noticedAtMs = SYSTEM_CLOCK.monotonicMs() + Math.min(NOTICE_MS, timeoutMs / 2);
  const hasCaughtUp = trackCatchUp(
    (workload) => readLiveContents(createConfigMapReader(client, key.namespace), workload, []),
    () => SYSTEM_CLOCK.monotonicMs() >= noticedAtMs,
  );
  const ports: FollowPorts = {
    async observe() {
      const [{ workload, rollout }, freshness] = await Promise.all([readWorkload(client, key), readFreshness(client)]);
      const stale = findStaleness(freshness, workload);
      const outcome = (await hasCaughtUp(workload)) ? rollout.outcome : CONFIG_UNREAD;
      return { workload, outcome: explainWait(distrustCompletion(outcome, stale), stale) };
    },
    listRevisions: async () => await (await readWorkload(client, key)).listRevisions(),
    readRollout: (workload) =>
      withTemporal(async (temporal) =>
        typeof temporal === 'string'
          ? { from: 'status', why: temporal }
          : await readRollout(temporal, client, workload),
      ),
    onProgress,
    ...SYSTEM_CLOCK,
  };
  return followRollout(ports, timeoutMs, revision);
}

/** `revision` defaults to that of the current template. */
export function followRollout(ports: FollowPorts, timeoutMs: number, revision?: string): Promise<FollowResult> {
  let firstTemplate: string | undefined;
  const judgeContents = trackContents();
  let absent: { atMs: number; outcome: RolloutOutcome } | undefined;
  const followed: Followed<FollowResult> = {
    async read() {
      const { workload, outcome } = await ports.observe();
      if (revision !== undefined && firstTemplate === undefined) {
        if (outcome.reason === NOT_OBSERVED.reason) return { workload, outcome };
        if (workload.status?.updateRevision !== revision) {
          if (absent === undefined || ports.monotonicMs() >= absent.atMs + HISTORY_INTERVAL_MS)
            absent = { atMs: ports.monotonicMs(), outcome: judgeAbsent(revision, await ports.listRevisions()) };
          return { workload, outcome: absent.outcome };
        }
      }
      const template = canonicalJson([workload.spec.template, recordFleet(workload)]);
      firstTemplate ??= template;
      return { workload, outcome: template === firstTemplate ? judgeContents({ workload, outcome }) : SUPERSEDED };
    },
    whenUnreadable: ({ workload }, problem) => ({ workload, outcome: unreadableOutcome(problem) }),
    onProgress: ({ outcome }) => ports.onProgress(outcome),
    settleMs: ({ outcome }) => (outcome.state === 'completed' || outcome.isFromSpec ? 0 : SETTLE_MS),
    async confirm(reading, earlier) {
      const { workload, outcome } = reading;
      if (!factsOf(outcome.reason).isHalt) return { reading };
      // Without Temporal, every attempt would wait for its timeout.
      const rollout = earlier?.rollout?.from === 'status' ? earlier.rollout : await ports.readRollout(workload);
      const isConfirmed = confirms(rollout, reading);
      return {
        isConfirmed,
        reading: isConfirmed === false ? { workload, outcome: OUTDATED } : { ...reading, rollout },
      };
    },
  };
  return follow(followed, timeoutMs, ports);
}

/** The rollout to follow has the first usable contents that the controller reports. */
function trackContents(): (observation: RolloutObservation) => RolloutOutcome {
  let first: string | undefined;
  return ({ workload, outcome }) => {
    if (outcome.reason === NOT_OBSERVED.reason || workload.status?.config?.problem !== undefined) return outcome;
    const contents = canonicalJson(contentsOf(revisionTemplateOf(workload)));
    first ??= contents;
    if (contents === first) return outcome;
    return { ...SUPERSEDED, message: 'The configuration was changed again before the rollout completed' };
  };
}

/** A revert brings back a revision that has completed, so only one whose rollout was cut short counts as superseded. */
function judgeAbsent(revision: string, history: HistoryEntry[]): RolloutOutcome {
  const { outcome = 'Completed' } = history.find(({ name }) => name === revision) ?? {};
  return outcome === 'Completed' ? { ...NOT_OBSERVED, message: `Waiting for the template of ${revision}` } : SUPERSEDED;
}

const SUPERSEDED: RolloutOutcome = {
  state: 'failed',
  reason: 'Superseded',
  message: 'spec.template was changed again before the rollout completed',
  isFromSpec: true,
};
const CONFIG_UNREAD: RolloutOutcome = { ...NOT_OBSERVED, message: 'Waiting for the controller to read the ConfigMaps' };
const OUTDATED: RolloutOutcome = { ...NOT_OBSERVED, message: 'Waiting for the status to catch up with the rollout' };

/** Undefined if the workflow's state is unknown. */
function confirms(rollout: RolloutLookup, { workload, outcome }: RolloutObservation): boolean | undefined {
  const { updateRevision, currentStepIndex } = workload.status ?? {};
  if (rollout.from === 'result')
    return rollout.result.outcome === 'Completed' && rollout.result.toRevision === updateRevision ? false : undefined;
  if (rollout.from !== 'run') return undefined;
  const { view, toRevision } = rollout.report;
  if (toRevision !== updateRevision) return false;
  if (outcome.reason === 'RolloutAborted') return view.phase === 'Aborted';
  const reason = outcome.reason === 'HookFailed' ? 'PausedByStepBasedHook' : outcome.reason;
  return view.pause?.reason === reason && view.stepIndex === (currentStepIndex ?? view.stepIndex);
}
