/** Which CPU models a node can run, and which nodes have the same CPU. */
import type { CpuSupport } from '../protocol.ts';
import type { NodeCpu } from './types.ts';

const MAX_FEATURES_IN_MESSAGE = 20;

/** These two models take their features from the node, as a VM without `spec.cpuModel` does. */
export const usesHostCpu = (cpuModel: string | undefined): boolean =>
  cpuModel === undefined || /^(host|max)(,|$)/.test(cpuModel);

/**
 * Whether a guest that uses the CPU of `source` can continue on `target`. One fingerprint covers several generations of
 * Xeons, so the features count too. If a node has not reported them, the VM's agents decide.
 */
export function hasSameCpu(source: NodeCpu, target: NodeCpu): boolean {
  if ((source.accelerator ?? target.accelerator) !== target.accelerator) return false;
  if (source.cpuVendor && target.cpuVendor && source.cpuVendor !== target.cpuVendor) return false;
  if (source.cpuFingerprint === undefined) return true;
  const [first, second] = [source.cpuSupport?.present, target.cpuSupport?.present];
  return source.cpuFingerprint === target.cpuFingerprint && (!first || !second || first === second);
}

/** Why a node cannot run `spec.cpuModel`. */
export function findCpuProblem(cpuModel: string | undefined, support: CpuSupport | undefined): string | undefined {
  if (cpuModel === undefined) return undefined;
  const [model = '', ...changes] = cpuModel.split(',');
  if (support === undefined)
    return changes.length === 0 ? undefined : 'its node agent has reported no CPU features. Read its log';
  if (!Object.hasOwn(support.models, model)) return `its qemu does not know the model ${model}`;
  const absent = support.absent.split(' ');
  // qemu would also take the name of any other option of a CPU, such as `enforce`.
  const unknown = changes
    .map((change) => change.slice(1))
    .filter((name) => !absent.includes(name) && !` ${support.present} `.includes(` ${name} `));
  if (unknown.length > 0) return `its qemu has no CPU feature named ${listFeatures(unknown)}`;
  const mask = BigInt(`0x${support.models[model]}`);
  const isNeeded = (name: string, bit: number): boolean =>
    (((mask >> BigInt(bit)) & 1n) === 1n || changes.includes(`+${name}`)) && !changes.includes(`-${name}`);
  const missing = absent.filter(isNeeded);
  return missing.length === 0 ? undefined : `its CPU lacks ${listFeatures(missing)}`;
}

function listFeatures(names: readonly string[]): string {
  const shown = names.toSorted().slice(0, MAX_FEATURES_IN_MESSAGE);
  return `${shown.join(', ')}${names.length > shown.length ? ` and ${names.length - shown.length} more` : ''}`;
}
