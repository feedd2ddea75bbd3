/** Decides whether a command would go on past a failure. The CLI and the dashboard then ask first. */
import { isFailure, readAttention } from '../../../core/outcome/attention.ts';
import { toSummary } from '../../../core/outcome/waiting.ts';
import { factsOf } from '../../../core/reasons.ts';
import { describeUntested } from '../../../core/release/text.ts';
import { printable } from '../../../core/util/printable.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { KnownFailure } from '../overview/types.ts';

export type Commanded = Release | { kind: string; status?: { conditions?: readonly Condition[] } };

export const GOING_ON: readonly string[] = ['resume', 'skip', 'promote'];

const isRelease = (object: Commanded): object is Release => object.kind === 'Release';

/** Undefined also if the controller will not let `verb` pass the failure. Its own rejection says what helps. */
export function findKnownFailure(object: Commanded, verb: string): KnownFailure | undefined {
  if (!GOING_ON.includes(verb)) return undefined;
  const found = isRelease(object) ? listReleaseFailures(object, verb) : listWorkloadFailures(object, verb);
  if (found.length === 0) return undefined;
  const sentences = found.map(({ message }) => `${printable(toSummary(message))}.`);
  return { id: found.map(({ id }) => id).join(), message: sentences.join(' ') };
}

function listVerdict({ status }: Commanded): KnownFailure[] {
  const verdict = readAttention(status?.conditions);
  return verdict && isFailure(verdict) ? [{ id: verdict.reason, message: verdict.message }] : [];
}

const listWorkloadFailures = (workload: Commanded, verb: string): KnownFailure[] =>
  listVerdict(workload).filter(({ id: reason }) => {
    const { isHalt, isPodHookFailure } = factsOf(reason);
    return verb === 'resume' ? !isHalt && !isPodHookFailure : reason !== 'RolloutAborted';
  });

function listReleaseFailures(release: Release, verb: string): KnownFailure[] {
  const { version, phase, waiting, stages, currentStage } = release.status ?? {};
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
  if (failed > 0 && phase !== 'Halted')
    found.push({ id: `${failed} failed`, message: `Failed members in stage ${name}: ${failed} of ${members}` });
  if (untested || (failed > 0 && updated === 0))
    found.push({ id: 'untested', message: describeUntested(name, version) });
  return found;
}
