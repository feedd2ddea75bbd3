/** Reports the pods that the leader has labeled, because their pre-delete hook has run and their game still does. */

import { getLifecycleHook } from '../../../hooks/lifecycle.ts';
import type { PodTrouble } from '../../../outcome/pod-trouble.ts';
import { findHookedGame, forgetHookCommand, isNotReopened, NOT_REOPENED_LABEL } from '../../../pods/hooked-game.ts';
import { requestCommand } from '../../../pods/stop-commands.ts';
import type { PlanSnapshot } from '../snapshot.ts';

export function checkReopened({ input: { workload }, views }: PlanSnapshot): PodTrouble {
  if (getLifecycleHook(workload, 'predelete') === undefined) return {};
  const [first, ...others] = views
    .filter(({ pod, isActive }) => isNotReopened(pod) && isActive && findHookedGame(pod) !== undefined)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const game = first && findHookedGame(first.pod);
  if (first === undefined || game === undefined) return {};
  const { namespace } = workload.metadata;
  const more = others.length > 0 ? ` (and ${others.length} more with the label ${NOT_REOPENED_LABEL})` : '';
  const message =
    `Pod ${first.name}${more} may be closed to players: its pre-delete hook ran for the cause ${game.cause}, but container ${game.container} was not stopped. ` +
    `Replace it with \`${requestCommand(namespace, first.name)}\`, or reopen it and run \`${forgetHookCommand(namespace, first.name)}\`.`;
  return { trouble: { reason: 'PodsNotReopened', message } };
}
