/** Renders ComputeNodes for `holdfast get`. */

import { describeCause, describePhase, printable } from '../../client/compute-node/status-text.ts';
import { hasEnded } from '../../core/compute-node/migration/record.ts';
import type { Placement } from '../../crds/compute/allocation.ts';
import type { ComputeNode, ComputeNodeSpec } from '../../crds/compute/compute-node.ts';
import type { Migration } from '../../crds/compute/migration.ts';
import { type Columns, formatTable, formatTimeSince } from '../table.ts';
import { wrapText } from '../terminal.ts';
import { describeCompletedMove, describeMovePhase, describeRoute } from './migration-text.ts';

export const computeNodeColumns: Columns<ComputeNode> = {
  NAME: ({ metadata }) => metadata.name,
  PHASE: ({ status }) => status?.phase ?? 'Pending',
  REASON: ({ status }) => printable(status?.reason),
  VCPUS: ({ spec, status }) => String((status?.placement?.machine ?? spec.resources).vcpus),
  MEMORY: ({ spec, status }) => `${(status?.placement?.machine ?? spec.resources).memoryMiB}Mi`,
  ADDRESS: ({ status }) => status?.address ?? '',
  CLUSTER: ({ status }) => status?.placement?.cluster ?? '',
  NODE: ({ status }) => status?.placement?.node ?? '',
  AGE: ({ metadata }, nowMs) => formatTimeSince(metadata.creationTimestamp, nowMs),
};

/** The result has no trailing newline. */
export function renderComputeNode(vm: ComputeNode, nowMs: number, width = Number.POSITIVE_INFINITY): string {
  const { candidates = [], conditions = [] } = vm.status ?? {};
  return [
    wrapText(`ComputeNode ${vm.metadata.namespace}/${vm.metadata.name} is ${describePhase(vm.status)}`, width),
    renderFields(vm, nowMs),
    renderTable(
      ['CLUSTER', 'SCORE', 'REASON', 'MESSAGE'],
      candidates.map(({ cluster, score, reason, message }) => [cluster, score?.toString(), reason, message]),
      width,
    ),
    renderTable(
      ['CONDITION', 'STATUS', 'SINCE', 'REASON', 'MESSAGE'],
      conditions.map(({ type, status, lastTransitionTime, reason, message }) => {
        return [type, status, formatTimeSince(lastTransitionTime ?? undefined, nowMs), reason, message];
      }),
      width,
    ),
  ]
    .filter((part) => part !== '')
    .join('\n\n');
}

function renderTable(headings: string[], rows: (string | undefined)[][], width: number): string {
  const cells = rows.map((row) => row.map(printable));
  return rows.length === 0 ? '' : formatTable(headings, cells, { width, overflow: ['MESSAGE'] });
}

function renderFields(vm: ComputeNode, nowMs: number): string {
  const { image, root, network, firmware } = vm.spec;
  const { placement, power, stepError, ...status } = vm.status ?? {};
  const fields = {
    Image: root.disk === undefined ? (image?.containerDisk ?? image?.url) : undefined,
    Size: describeSize(vm),
    Firmware: status.firmware ?? firmware,
    Disk: describeRoot(vm),
    'Data disks': describeDataDisks(vm),
    Network: joinParts(placement?.machine?.networkMode ?? network.mode, network.attachment, status.address, status.mac),
    UUID: status.uuid,
    Power: describePower(vm),
    Restart: power?.restart && `${power.restart.mode}, ${power.restart.result}`,
    Boots: status.bootCount?.toString(),
    Crashes: status.crashCount ? `${status.crashCount} in a row` : undefined,
    Placement: placement && describePlacement(placement),
    Pod: status.podName,
    ...(status.migration && describeMove(status.migration, nowMs)),
    Retrying: stepError && `${stepError.step} (${stepError.reason}): ${stepError.message}`,
  };
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([label, value]) => `${`${label}:`.padEnd(12)}${printable(value)}`)
    .join('\n');
}

/** Shows what is in effect, and after it what the spec has, if that differs. */
const besideSpec = (actual: string | undefined, wanted: string): string =>
  actual === undefined || actual === wanted ? wanted : `${actual} (spec: ${wanted})`;

function describeSize({ spec, status }: ComputeNode): string {
  const format = ({ vcpus, memoryMiB }: ComputeNodeSpec['resources']): string => `${vcpus} vCPU, ${memoryMiB} MiB`;
  const machine = status?.placement?.machine;
  return besideSpec(machine && format(machine), format(spec.resources));
}

function describeRoot({ spec: { root }, status }: ComputeNode): string {
  const [actual, wanted] = [status?.rootSizeGiB, root.sizeGiB].map((size) => (size ? `${size} GiB` : undefined));
  const size = wanted === undefined ? actual : besideSpec(actual, wanted);
  if (root.disk !== undefined) return joinParts(`existing disk ${root.disk}`, size);
  if (root.claimName !== undefined) return joinParts(`existing claim ${root.claimName}`, size);
  return joinParts(root.storage, size, root.storageClassName);
}

function describeDataDisks({ spec, status }: ComputeNode): string | undefined {
  const format = (disks: ComputeNodeSpec['dataDisks'] = []): string =>
    disks.map(({ name, claimName }) => `${name} on claim ${claimName}`).join(', ') || 'none';
  const machine = status?.placement?.machine;
  if (!spec.dataDisks?.length && !machine?.dataDisks?.length) return undefined;
  return besideSpec(machine && format(machine.dataDisks), format(spec.dataDisks));
}

function describePower({ spec, status }: ComputeNode): string {
  const { state = spec.powerState, source = 'Spec' } = status?.power ?? {};
  if (source === 'Spec') return `${state}, requested by the spec`;
  return `${state}, requested by a command${state === spec.powerState ? '' : ' that overrides spec.powerState'}`;
}

function describeMove(move: Migration, nowMs: number): Record<string, string> {
  const summary = move.phase === 'Completed' ? describeCompletedMove(move) : describeRoute(move);
  const route = joinParts(summary, move.cause === 'Cordon' && 'for a cordon');
  if (!hasEnded(move)) return { Moving: `${route}; ${describeMovePhase(move)}` };
  const cause = describeCause(move);
  const age = formatTimeSince(move.transitions.at(-1)?.at, nowMs);
  return { 'Last move': `${route}; ${move.phase} ${age} ago${cause && `: ${cause}`}` };
}

const describePlacement = ({ cluster, node, numaNode, pinnedCPUs }: Placement): string =>
  joinParts(
    `cluster ${cluster}`,
    `node ${node}`,
    numaNode !== undefined && `NUMA node ${numaNode}`,
    pinnedCPUs && `pinned to CPUs ${pinnedCPUs.join(',')}`,
  );

const joinParts = (...parts: (string | false | undefined)[]): string => parts.filter(Boolean).join(', ');
