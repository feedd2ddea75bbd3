/** Which CPU models a node can run, and which nodes have the same CPU. */
import { truncateList } from '../../util/truncate.ts';
import type { CpuSupport } from '../protocol.ts';
import type { NodeCpu } from './types.ts';

const MAX_FEATURES = 20;

/** The most capable first, which no report tells. AMD leads, because its CPUs can also run some of Intel's models. */
const MODEL_FAMILIES = `EPYC-Turin EPYC-Genoa EPYC-Milan EPYC-Rome EPYC GraniteRapids SapphireRapids SierraForest
  Icelake-Server Cooperlake Cascadelake-Server Skylake-Server Skylake-Client Broadwell Haswell IvyBridge SandyBridge
  Westmere Nehalem qemu64`.split(/\s+/);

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
  if (unknown.length > 0) return `its qemu has no CPU feature named ${truncateList(unknown.sort(), MAX_FEATURES)}`;
  const mask = BigInt(`0x${support.models[model]}`);
  const isNeeded = (name: string, bit: number): boolean =>
    (((mask >> BigInt(bit)) & 1n) === 1n || changes.includes(`+${name}`)) && !changes.includes(`-${name}`);
  const missing = absent.filter(isNeeded);
  return missing.length === 0 ? undefined : `its CPU lacks ${truncateList(missing.sort(), MAX_FEATURES)}`;
}

/** The most capable model that all of `nodes` can run. Its latest version has the most protections against attacks. */
export function suggestCpuModel(nodes: readonly NodeCpu[]): string | undefined {
  const reports = nodes.flatMap(({ cpuSupport }) => cpuSupport ?? []);
  const common = Object.keys(reports[0]?.models ?? {})
    .filter((model) => reports.every(({ models }) => models[model] === '0'))
    .toSorted((a, b) => b.localeCompare(a, 'en', { numeric: true }));
  return MODEL_FAMILIES.flatMap((family) => common.filter((model) => model.startsWith(`${family}-v`)))[0];
}
