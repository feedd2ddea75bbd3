/** Decides whether a command would go on past a failure. The CLI and the dashboard then ask first. */

import { isCompleted, readRecord } from '../../../core/deployment/rollout-record.ts';
import { isFailure, readAttention } from '../../../core/outcome/attention.ts';
import { toSummary } from '../../../core/outcome/waiting.ts';
import { warnAboutWorldsOfAbort } from '../../../core/pods/world-record.ts';
import { factsOf } from '../../../core/reasons.ts';
import { skipKey } from '../../../core/release/draft.ts';
import { describeUntested } from '../../../core/release/text.ts';
import { APPROVING_VERBS } from '../../../core/rollout/approval.ts';
import { passesFailure } from '../../../core/rollout/step-events.ts';
import { printable } from '../../../core/util/printable.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { StepEvent } from '../../../crds/step-events.ts';
import type { KnownFailure } from '../overview/types.ts';

interface Workload {
  kind: string;
  status?: { conditions?: readonly Condition[]; canary?: { stepEvents?: StepEvent[]; followsUnapproved?: boolean } };
}

export type Commanded = Release | Workload;

const isRelease = (object: Commanded): object is Release => object.kind === 'Release';

/** Undefined also if the controller will not let `verb` pass the failure. Its own rejection says what helps. */
export function findKnownFailure(object: Commanded, verb: string): KnownFailure | undefined {
  if (!APPROVING_VERBS.includes(verb)) return undefined;
  const found = isRelease(object) ? listReleaseFailures(object, verb) : listWorkloadFailures(object, verb);
  if (found.length === 0) return undefined;
  const sentences = found.map(({ message }) => `${printable(toSummary(message))}.`);
  return { id: found.map(({ id }) => id).join(), message: sentences.join(' ') };
}

/** Whether `verb` would approve a version that has replaced one that was waiting for approval. */
export function approvesSuccessor(object: Commanded, verb: string): boolean {
  const position = isRelease(object) ? object.status : object.status?.canary;
  return APPROVING_VERBS.includes(verb) && position?.followsUnapproved === true;
}

/** The warning before an abort. Undefined if no world would go back. */
export function warnAboutAbort(object: Commanded): string | undefined {
  if (!isRelease(object))
    return object.kind === 'Deployment' ? undefined : warnAboutWorldsOfAbort(object as GameWorkload);
  const members = object.status?.membersWithWorlds;
  return (
    members &&
    `This starts older versions on the worlds of ${members}. They may not read what newer ones have written there.`
  );
}

function listVerdict({ status }: Commanded): KnownFailure[] {
  const verdict = readAttention(status?.conditions);
  return verdict && isFailure(verdict) ? [{ id: verdict.reason, message: verdict.message }] : [];
}

function listWorkloadFailures(workload: Workload, verb: string): KnownFailure[] {
  const verdict = listVerdict(workload);
  const reason = verdict[0]?.id;
  const { isHalt, isPodHookFailure } = factsOf(reason);
  if (reason === 'RolloutAborted') return [];
  // The verdict no longer names a failure that someone has skipped. A Deployment's can be one write behind these events.
  const skipped = readStepEvents(workload)
    .filter(passesFailure)
    .map(({ step, by }) => ({
      id: `step ${step}`,
      message: `A check failed at step ${step}, and ${by || 'someone'} skipped it`,
    }));
  return verb === 'resume' && (isHalt || isPodHookFailure) ? skipped : [...verdict, ...skipped];
}

/** A Deployment has them in its record, unless it comes as a view. */
function readStepEvents(workload: Workload): StepEvent[] {
  const record = readRecord(workload as Deployment);
  return (isCompleted(record) ? [] : (record?.last?.view ?? workload.status?.canary)?.stepEvents) ?? [];
}

function listReleaseFailures(release: Release, verb: string): KnownFailure[] {
  const { version, phase, waiting, stages, currentStage, skipped } = release.status ?? {};
  if (version !== release.spec.version || phase === 'Aborted' || (phase === 'Halted' && verb === 'resume')) return [];
  // A block becomes a verdict only after a while. Its summary names what `skip` would leave out.
  const summary = phase === 'Halted' || (phase === 'Blocked' && verb === 'skip') ? waiting?.[0]?.summary : undefined;
  const found = summary === undefined ? listVerdict(release) : [{ id: summary, message: summary }];
  const {
    name = '',
    untested,
    failed = 0,
    updated,
    members,
  } = stages?.find((each) => each.name === currentStage) ?? {};
  if (skipped?.includes(skipKey('failure', name)))
    found.push({ id: 'hook', message: `The hook of stage ${name} failed, and someone skipped it` });
  if (failed > 0 && phase !== 'Halted')
    found.push({ id: `${failed} failed`, message: `Failed members in stage ${name}: ${failed} of ${members}` });
  // VMs without a probe leave a stage untested too. That is no failure, and the pause's message names them.
  if ((untested && skipped !== undefined) || (failed > 0 && updated === 0))
    found.push({ id: 'untested', message: describeUntested(name, version) });
  return found;
}
