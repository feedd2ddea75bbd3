/** Applies what a Release sends to the rollout of a member. Repeating one of these commands is harmless. */
import type { MEMBER_VERBS } from '../../crds/command.ts';
import { advance } from './advance.ts';
import type { CommandResult } from './commands.ts';
import { isAwaitingConfirmation, moveGate, withdrawAdmission } from './release-gate.ts';
import { copyState, isAwaitingAdmission, type RolloutState } from './state.ts';
import type { CommandInput } from './types.ts';
import { describeRollout } from './view.ts';

export type MemberVerb = (typeof MEMBER_VERBS)[number];

export function applyMemberCommand(
  state: RolloutState,
  command: MemberVerb,
  message: CommandInput,
  nowMs: number,
): CommandResult {
  const rejection = findRejection(state, command, message);
  if (rejection !== undefined) return { rejection: `${rejection}. ${describeRollout(state)}` };
  const draft = copyState(state);
  draft.messages += 1;
  if (command === 'admit' && message.withdraw) withdrawAdmission(draft, nowMs);
  else if (command === 'admit' && isAwaitingAdmission(draft)) moveGate(draft, 'Admitted', 'done', message, nowMs);
  if (command === 'confirm') moveGate(draft, 'Passed', 'done', message, nowMs);
  if (command === 'abandon') draft.release!.deletedAtMs = nowMs;
  advance(draft, nowMs);
  return { state: draft, response: describeRollout(draft) };
}

/** A hook or a pause must not be interrupted. */
const isUpdatingByAdmission = ({ release, part, reached }: RolloutState): boolean =>
  release?.gate === 'Admitted' && part === 'partition' && reached === undefined;

function findRejection(state: RolloutState, command: MemberVerb, { withdraw }: CommandInput): string | undefined {
  if (state.release === undefined) return 'The rollout belongs to no Release';
  if (state.closed) return 'The rollout has ended';
  if (command === 'abandon') return undefined;
  if (state.aborted) return 'The rollout is aborted';
  if (command === 'admit' && withdraw && !(isAwaitingAdmission(state) || isUpdatingByAdmission(state)))
    return 'The rollout is not waiting for its pods';
  const isEarly = command === 'confirm' && state.release.gate !== 'Passed' && !isAwaitingConfirmation(state);
  return isEarly ? 'Not all pods are updated yet' : undefined;
}
