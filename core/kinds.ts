import { GAME_STATEFUL_SET, MAX_REPLICAS, PLAYER_GUARD } from '../crds/api.ts';
import type { GameDeploymentStatus } from '../crds/game-deployment.ts';
import type { GameStatefulSet } from '../crds/game-stateful-set.ts';
import type { GameWorkload } from '../crds/game-workload.ts';

export const isGameStatefulSet = (workload: GameWorkload): workload is GameStatefulSet =>
  workload.kind === GAME_STATEFUL_SET.kind;

/** See `asWorkload` in guards/select.ts. */
export const isPlayerGuard = ({ kind }: { kind?: string }): boolean => kind === PLAYER_GUARD.kind;

/** An object that was stored under an earlier CRD can exceed the limit. */
export const resolveReplicas = ({ replicas = 1 }: { replicas?: number }): number => Math.min(replicas, MAX_REPLICAS);

/** As of the last status, in which `spec.fleet.freeSeats` may have raised `replicas`. */
export const countDesired = ({ spec, status }: { spec: { replicas?: number }; status?: object }): number =>
  (status as GameDeploymentStatus | undefined)?.fleet?.replicas ?? spec.replicas ?? 1;

export const updatesInPlace = ({
  spec: { updateStrategy },
}: {
  spec: { updateStrategy?: { type?: string } };
}): boolean => updateStrategy?.type === 'InplaceUpdate' || updateStrategy?.type === 'HotPatchUpdate';
