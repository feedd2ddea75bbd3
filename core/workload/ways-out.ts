/** The commands that end a wait for players, and cut them off. The status, the CLI and the dashboard name the same ones. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import { forceCommand, overrideCommand } from '../pods/stop-commands.ts';
import { holdfastCommand } from '../rollout/command-text.ts';

/** What is to stop the server. */
export type WaitCause = 'update' | 'removal' | 'restart' | 'drain';

interface Workload {
  kind: string;
  metadata: { namespace?: string; name: string };
  spec: Pick<GameWorkload['spec'], 'preDeleteUpdateStrategy' | 'preInplaceUpdateStrategy'>;
}

/** In the order in which to run them. */
export function listWaysOut(workload: Workload, pod: string, cause: WaitCause): string[] {
  const { namespace } = workload.metadata;
  if (cause === 'drain') return [overrideCommand({ metadata: { name: pod, namespace } })];
  const { preDeleteUpdateStrategy, preInplaceUpdateStrategy } = workload.spec;
  // `--force` would run the hook of a restart, which need not be that of this stop.
  if (cause === 'restart' || !(preDeleteUpdateStrategy?.hook ?? preInplaceUpdateStrategy?.hook))
    return [forceCommand(namespace, [pod])];
  return ['abort', 'skip'].map((verb) => holdfastCommand(verb, workload, `--pod ${pod}`));
}

/** Says what those commands do. */
export function describeWaysOut({ spec }: Workload, pod: string, cause: WaitCause): string {
  const hook =
    spec.preDeleteUpdateStrategy?.hook ?? (cause === 'update' ? spec.preInplaceUpdateStrategy?.hook : undefined);
  return `To go on ${hook ? 'after its hook' : 'now'}, and cut off the players of ${pod}:`;
}
