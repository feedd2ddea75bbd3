/** Records the user commands retry, skip and abort for the lifecycle hooks of one pod or of all pods. */

import type { HumanMessage } from '../rollout/types.ts';
import { gateOfField } from './plan/hooks/pod-hooks.ts';
import type { Blocker, GateDecisions, GateWord } from './plan/types.ts';
import { notice, type WorkloadState } from './state.ts';

export const GATE_VERBS = ['retry', 'skip', 'abort'] as const;
export type GateVerb = (typeof GATE_VERBS)[number];

/** The oldest entries are dropped. A command applies only to earlier hook runs and is acted on soon. */
const MAX_POD_COMMANDS = 100;

const TIMESTAMP_FIELDS: Record<GateVerb, keyof GateWord> = {
  retry: 'retriedAtMs',
  skip: 'skippedAtMs',
  abort: 'abortedAtMs',
};

const RESPONSES: Record<GateVerb, (pods: string) => string> = {
  retry: (pods) => `failed hooks of ${pods} are asked again`,
  skip: (pods) => `failed hooks of ${pods} are passed`,
  abort: (pods) => `hooks that run for ${pods} are ended, and count as failed until retry or skip`,
};

/** Returns why the command is rejected, or undefined if it is accepted. */
export function refuseGateWord(
  { rollout }: WorkloadState,
  command: GateVerb,
  { pod }: HumanMessage,
): string | undefined {
  if (command !== 'abort' || pod !== undefined || rollout?.isOpen !== true) return undefined;
  return 'A rollout is open: send abort to it (the same id with /rollout), or name the pod whose hook is to be ended';
}

const FAILED: ReadonlySet<string> = new Set<Blocker['reason']>(['GateFailed', 'PostInplaceHookFailed']);

/**
 * Rejects a command that would have no effect. Used only for updates: a signal that the rollout forwards may arrive
 * before the failure is observed.
 */
export function refuseIdleWord({ told }: WorkloadState, command: GateVerb): string | undefined {
  if (command === 'abort' || told.blockers.split(',').some((reason) => FAILED.has(reason))) return undefined;
  return `Nothing to ${command}: no lifecycle hook had failed when the pods were last observed`;
}

/** Stores the time of the command and returns the response for the user. */
export function takeGateWord(state: WorkloadState, command: GateVerb, message: HumanMessage, nowMs: number): string {
  const { by, reason, pod } = message;
  const times = { [TIMESTAMP_FIELDS[command]]: nowMs };
  state.gates = pod === undefined ? { ...state.gates, ...times } : withPod(state.gates, pod, times);
  const who = `${by === undefined ? '' : ` by ${by}`}${reason === undefined ? '' : ` (${reason})`}`;
  const response = RESPONSES[command](pod === undefined ? 'all pods' : `pod ${pod}`);
  notice(state, `${command}${who}: ${response}`);
  return response;
}

function withPod(commands: GateDecisions, pod: string, times: GateWord): GateDecisions {
  const { [pod]: before, ...others } = commands.pods ?? {};
  const pods = [...Object.entries(others), [pod, { ...before, ...times }] as const].slice(-MAX_POD_COMMANDS);
  return { ...commands, pods: Object.fromEntries(pods) };
}

/** A recent command may refer to a pod that has not been observed yet. */
const FRESH_MS = 60_000;

interface CommandObservation {
  /** Pods named in commands that no longer exist and have no HookRun. */
  idleWords?: string[];
  asOfMs?: number;
}

/** Drops commands for pods that no longer exist. */
export function forgetWords(state: WorkloadState, { idleWords = [], asOfMs = 0 }: CommandObservation): void {
  const { pods, ...others } = state.gates;
  if (pods === undefined || idleWords.length === 0) return;
  const isFresh = (times: GateWord) => Math.max(...Object.values(times)) + FRESH_MS > asOfMs;
  const kept = Object.entries(pods).filter(([pod, times]) => !idleWords.includes(pod) || isFresh(times));
  state.gates = kept.length === 0 ? others : { ...others, pods: Object.fromEntries(kept) };
}

/**
 * A hook's `retry` field acts as a retry command when it changes to true. The first observation only records the value,
 * so that a restarted workflow does not retry a second time.
 */
export function takeSpecRetry(state: WorkloadState, { retried = [] }: { retried?: string[] }, nowMs: number): void {
  const known = state.retried ?? retried;
  for (const field of retried) if (!known.includes(field)) retryHook(state, field, nowMs);
  state.retried = retried;
}

function retryHook(state: WorkloadState, field: string, nowMs: number): void {
  const hook = gateOfField(field);
  if (hook !== undefined)
    state.gates = { ...state.gates, hooks: { ...state.gates.hooks, [hook]: { retriedAtMs: nowMs } } };
}
