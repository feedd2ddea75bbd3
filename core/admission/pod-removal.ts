/** Decides from a protected pod's HookRuns whether it may be evicted or deleted now. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookStep } from '../../crds/hook-step.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { getLifecycleHookType } from '../hooks/new-hook-run.ts';
import { isTerminal } from '../hooks/phases.ts';
import { getsNoAnswers } from '../hooks/unanswered.ts';
import { gameCannotStart } from '../players/game.ts';
import {
  needsLastCheck,
  PLAYERS_HOOK,
  PLAYERS_TEMPLATE,
  wasOutlastedByPlayers,
  withPlayerWait,
} from '../players/wait.ts';
import { holdfastCommand, temporalNamespaceFlags } from '../rollout/command-text.ts';
import { parseTimestampMs } from '../util/timestamps.ts';
import { POD_UID_LABEL } from '../well-known-keys.ts';
import { getHookPath } from '../workload/plan/hooks/pod-hooks.ts';
import { hasFailed } from '../workload/plan/hooks/unused-runs.ts';
import { ALLOW_REMOVAL_ANNOTATION } from './protection.ts';
import { buildRemovalRun } from './removal-run.ts';

export interface RemovalInput {
  pod: Pod;
  workload: GameWorkload;
  hook: HookStep;
  template?: HookTemplate;
  /** The run that the pod's mark names. */
  workloadRun?: HookRun;
  /** The run that `removalRunName` names. */
  removalRun?: HookRun;
  /** The server has just been asked, and has players or is silent. */
  hasFailedLastCheck?: true;
  /** The request and its user, in words. */
  cause?: string;
  /** How long a result counts. Players may have joined since an older one. */
  resultValidMs: number;
  nowMs: number;
  temporalNamespace?: string;
}

export type RemovalDecision =
  /** With `mustBeEmpty`, only if the server has no players when it is asked now. */
  | { action: 'allow'; mustBeEmpty?: true }
  | { action: 'refuse'; reason: string }
  /** Refuse, and create `hookRun` in place of any earlier removal run. */
  | { action: 'start'; reason: string; hookRun: HookRun };

/** Reasons quote no measurement or error, because the requester may not be allowed to read HookRuns. */
export function decideRemoval(input: RemovalInput): RemovalDecision {
  const { pod, workloadRun, resultValidMs, nowMs } = input;
  const runs = [workloadRun, input.removalRun].filter((run) => run !== undefined).filter((run) => guards(run, pod));
  const remainingMs = ({ status }: HookRun) => parseTimestampMs(status?.finishedAt) + resultValidMs - nowMs;
  const passed = runs.filter(
    (run) => run.status?.phase === 'Successful' && remainingMs(run) > 0 && !wasOutlastedByPlayers(run),
  );
  if (passed.some((run) => !needsLastCheck(run, input.workload))) return { action: 'allow' };
  if (passed.length > 0 && !input.hasFailedLastCheck) return { action: 'allow', mustBeEmpty: true };
  if (runs.some(getsNoAnswers) && gameCannotStart(pod, input.workload, true)) return { action: 'allow' };

  const running = runs.find(({ status }) => !isTerminal(status?.phase));
  if (running !== undefined) return refuse(`HookRun ${running.metadata.name} is running. ${describeNextStep(input)}`);

  const failed = runs.find(hasFailed);
  if (failed === undefined) return startRun(input);
  const failure = `HookRun ${failed.metadata.name} ended as ${failed.status?.phase}.`;
  if (failed === workloadRun) return refuse(`${failure} Run it again with \`${retryCommand(input)}\`.`);
  const seconds = Math.ceil(remainingMs(failed) / 1000);
  if (seconds > 0)
    return refuse(`${failure} To run it again, delete it or wait ${seconds} s, then repeat the request.`);
  return startRun(input, failed);
}

export const overrideCommand = ({ metadata: { name, namespace } }: Pod): string =>
  `kubectl annotate pod ${name} -n ${namespace} ${ALLOW_REMOVAL_ANNOTATION}=true`;

export const describeRefusal = (pod: Pod, reason: string): string =>
  `Pod ${pod.metadata.name} must pass its pre-delete hook first. ${reason} To skip the hook: ${overrideCommand(pod)}`;

export const describeClaimRefusal = (pod: Pod): string =>
  `Pod ${pod.metadata.name} is claimed. Repeat the request when its match has ended. To end the match: ${overrideCommand(pod)}`;

const refuse = (reason: string): RemovalDecision => ({ action: 'refuse', reason });

export const guards = (run: HookRun, pod: Pod): boolean =>
  getLifecycleHookType(run) === 'predelete' && run.metadata.labels?.[POD_UID_LABEL] === pod.metadata.uid;

const describeNextStep = ({ resultValidMs }: RemovalInput): string =>
  `Repeat the request within ${resultValidMs / 1000} s of its success.`;

const retryCommand = ({ workload, pod, temporalNamespace }: RemovalInput): string =>
  holdfastCommand('retry', workload, ...temporalNamespaceFlags(temporalNamespace), `--pod ${pod.metadata.name}`);

function startRun(input: RemovalInput, failed?: HookRun): RemovalDecision {
  const { pod, workload, hook } = input;
  const template = hook === PLAYERS_HOOK ? PLAYERS_TEMPLATE : input.template;
  const fix = `Fix ${workload.kind} ${workload.metadata.name}, ${getHookPath('predelete')}`;
  if (template === undefined) return refuse(`${fix}.templateName: HookTemplate "${hook.templateName}" does not exist.`);
  const built = buildRemovalRun(pod, hook, withPlayerWait(template, workload), input.cause);
  if ('unresolved' in built) return refuse(`${fix}.args: ${built.message}`);
  const { hookRun } = built;
  const again = failed === undefined ? '' : ` again, after it ended as ${failed.status?.phase}`;
  const check = input.hasFailedLastCheck ? 'Its game has players again, or does not answer the admission server. ' : '';
  const reason = `${check}HookRun ${hookRun.metadata.name} has started${again}. ${describeNextStep(input)}`;
  return { action: 'start', hookRun, reason };
}
