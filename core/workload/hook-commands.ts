/** Records the user commands retry, skip and abort for the lifecycle hooks of one pod or of all pods. */

import { MAX_POD_COMMANDS } from '../../crds/api.ts';
import type { GameWorkloadStatus } from '../../crds/game-workload.ts';
import { getHookTypeForField } from '../hooks/lifecycle.ts';
import { factsOf } from '../reasons.ts';
import type { CommandInput } from '../rollout/types.ts';
import type { HookCommandState, HookCommandTimes } from './plan/types.ts';
import { addWorkloadNotice, type WorkloadState } from './state.ts';

type StoredCommands = GameWorkloadStatus['hookCommands'];

export const HOOK_COMMANDS = ['retry', 'skip', 'abort'] as const;
export type HookCommand = (typeof HOOK_COMMANDS)[number];

const TIMESTAMP_FIELDS: Record<HookCommand, keyof HookCommandTimes> = {
  retry: 'retriedAtMs',
  skip: 'skippedAtMs',
  abort: 'abortedAtMs',
};

/** The messages in this file become notices. Before rewording one, see workflows/workload/carried-state.ts. */
const RESPONSES: Record<HookCommand, (pods: string) => string> = {
  retry: (pods) => `failed hooks of ${pods} will be retried`,
  skip: (pods) => `failed hooks of ${pods} will be skipped`,
  abort: (pods) => `running hooks of ${pods} will be terminated and count as failed until retry or skip`,
};

/** Returns why the command is rejected, or undefined if it is accepted. */
export function findHookCommandRejection(
  { rollout }: WorkloadState,
  command: HookCommand,
  { pod }: CommandInput,
): string | undefined {
  if (command !== 'abort' || pod !== undefined || rollout?.isOpen !== true) return undefined;
  return 'A rollout is open: send abort to it (the same id with /rollout), or name the pod whose hook is to be ended';
}

/**
 * Rejects a command that would have no effect. Used only for updates: a signal that the rollout forwards may arrive
 * before the failure is observed.
 */
export function findNoOpRejection({ sent }: WorkloadState, command: HookCommand): string | undefined {
  if (command === 'abort' || sent.blockers.split(',').some((reason) => factsOf(reason).isPodHookFailure))
    return undefined;
  return `Nothing to ${command}: no lifecycle hook had failed when the pods were last observed`;
}

/** Stores the time of the command and returns the response for the user. */
export function recordHookCommand(
  state: WorkloadState,
  command: HookCommand,
  message: CommandInput,
  nowMs: number,
): string {
  const { by, reason, pod } = message;
  const times = { [TIMESTAMP_FIELDS[command]]: nowMs };
  state.hookCommands =
    pod === undefined ? { ...state.hookCommands, ...times } : withPod(state.hookCommands, pod, times);
  const who = `${by === undefined ? '' : ` by ${by}`}${reason === undefined ? '' : ` (${reason})`}`;
  const response = RESPONSES[command](pod === undefined ? 'all pods' : `pod ${pod}`);
  addWorkloadNotice(state, `${command}${who}: ${response}`);
  return response;
}

function withPod(commands: HookCommandState, pod: string, times: HookCommandTimes): HookCommandState {
  const { [pod]: before, ...others } = commands.pods ?? {};
  const pods = [...Object.entries(others), [pod, { ...before, ...times }] as const].slice(-MAX_POD_COMMANDS);
  return { ...commands, pods: Object.fromEntries(pods) };
}

/** What the status records. A new run finds the target and the retries of the spec by itself. */
export function toStoredCommands({ target: _target, hooks: _hooks, ...commands }: HookCommandState): StoredCommands {
  return Object.keys(commands).length > 0 ? commands : undefined;
}

/** A command that has reached the new run already is the later one. */
export function adoptHookCommands(state: WorkloadState, stored: StoredCommands): void {
  if (stored === undefined) return;
  const { pods = {}, ...own } = state.hookCommands;
  state.hookCommands = { ...stored, ...own };
  for (const [pod, times] of Object.entries(pods)) state.hookCommands = withPod(state.hookCommands, pod, times);
}

/** A recent command may refer to a pod that has not been observed yet. */
const FRESH_MS = 60_000;

interface CommandObservation {
  /** Pods named in commands that no longer exist and have no HookRun. */
  idleWords?: string[];
  asOfMs?: number;
}

/** Drops commands for pods that no longer exist. */
export function pruneHookCommands(state: WorkloadState, { idleWords = [], asOfMs = 0 }: CommandObservation): void {
  const { pods, ...others } = state.hookCommands;
  if (pods === undefined || idleWords.length === 0) return;
  const isFresh = (times: HookCommandTimes) => Math.max(...Object.values(times)) + FRESH_MS > asOfMs;
  const kept = Object.entries(pods).filter(([pod, times]) => !idleWords.includes(pod) || isFresh(times));
  state.hookCommands = kept.length === 0 ? others : { ...others, pods: Object.fromEntries(kept) };
}

/**
 * A hook's `retry` field acts as a retry command when it changes to true. The first observation only records the value,
 * so that a restarted workflow does not retry a second time.
 */
export function recordSpecRetry(state: WorkloadState, { retried = [] }: { retried?: string[] }, nowMs: number): void {
  const known = state.retried ?? retried;
  for (const field of retried) if (!known.includes(field)) retryHook(state, field, nowMs);
  state.retried = retried;
}

function retryHook(state: WorkloadState, field: string, nowMs: number): void {
  const hook = getHookTypeForField(field);
  if (hook !== undefined)
    state.hookCommands = {
      ...state.hookCommands,
      hooks: { ...state.hookCommands.hooks, [hook]: { retriedAtMs: nowMs } },
    };
}
