/** How an action chooses what it acts on. */

import { isMover } from '../../../../core/compute-node/disks/mover.ts';
import type { ComputeNode } from '../../../../crds/compute/compute-node.ts';
import * as types from '../../../../kubernetes/resource-types.ts';
import type { Cluster, Machine } from '../cluster.ts';
import type { World } from '../world.ts';

type Outcome = string | false | undefined;

export type Action = (cluster: Cluster) => Outcome | Promise<Outcome>;

export const listVms = ({ api }: Cluster) => api.list(types.computeNodes).filter((vm) => !isMover(vm));

/** An action on a random one of `list`. */
export const onOne =
  <T>(list: (cluster: Cluster) => T[], act: (cluster: Cluster, item: T) => Outcome | Promise<Outcome>): Action =>
  (cluster) => {
    const item = cluster.world.random.pick(list(cluster));
    return item && act(cluster, item);
  };

export const onVm = (applies: (vm: ComputeNode) => unknown, act: (cluster: Cluster, vm: ComputeNode) => unknown) =>
  onOne(
    (cluster) => listVms(cluster).filter(applies),
    async (cluster, vm) => (await act(cluster, vm)) !== false && vm.metadata.name,
  );

export const onMachine = (
  applies: (machine: Machine) => unknown,
  act: (cluster: Cluster, machine: Machine) => unknown,
) =>
  onOne(
    ({ api, machines }) =>
      api
        .list(types.nodes)
        .map(({ metadata }) => machines.get(metadata.name)!)
        .filter(applies),
    async (cluster, machine) => (await act(cluster, machine)) !== false && machine.name,
  );

export const send = (name: string, applies: (vm: ComputeNode) => unknown) =>
  onVm(applies, ({ controller }, vm) => controller.send(vm, { name }));

/** Each has its weight in the runs about disks. */
export type Actions = Record<string, [number, Action]>;

/** For a start or a restart, which allow a rebuild. */
export function recordRequest(world: World, vm: ComputeNode) {
  const { rebuilds } = world.guestOf(vm);
  if (rebuilds) rebuilds.request = { image: vm.spec.image!.containerDisk!, isAbort: rebuilds.aborted !== undefined };
  return true;
}
