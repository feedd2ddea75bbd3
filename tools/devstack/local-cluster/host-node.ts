/** Checks that a cluster's only node is this machine, and finds the command that reaches its containerd. */
import { readFileSync } from 'node:fs';
import { checkPrerequisites, onPath } from '../prerequisites.ts';
import { run } from '../run.ts';

interface NodeInfo {
  bootID: string;
  kubeletVersion: string;
  /** Such as `containerd://2.1.4-k3s1`. */
  containerRuntimeVersion: string;
}

interface Machine {
  bootId: string;
  isRoot: boolean;
}

/** A program and its first arguments, which together run `ctr` on the kubelet's images. */
export type Ctr = readonly [string, ...string[]];

const RUNTIME_PREFIX = 'containerd://';
const USE_REGISTRY = 'To install from a registry, see docs/installing.md.';

/** @throws Error if an image in this machine's containerd would not reach every node. */
export function chooseCtr(nodes: readonly NodeInfo[], { bootId, isRoot }: Machine): Ctr {
  const [node] = nodes;
  if (node === undefined || nodes.length > 1)
    throw new Error(`the cluster has ${nodes.length} nodes, and this command needs exactly one. ${USE_REGISTRY}`);
  if (node.bootID !== bootId) throw new Error(`the cluster's node is not this machine. ${USE_REGISTRY}`);
  if (!node.containerRuntimeVersion.startsWith(RUNTIME_PREFIX))
    throw new Error(`the node runs ${node.containerRuntimeVersion}, and not containerd. ${USE_REGISTRY}`);
  const ctr: Ctr = node.kubeletVersion.includes('+k3s') ? ['k3s', 'ctr'] : ['ctr'];
  return [...(isRoot ? ctr : (['sudo', ...ctr] as const)), '--namespace=k8s.io'];
}

export async function findCtr(context: string): Promise<Ctr> {
  const listed = await run('kubectl', ['get', 'nodes', '--output=json', `--context=${context}`]);
  const { items } = JSON.parse(listed) as { items: { status: { nodeInfo: NodeInfo } }[] };
  const nodes = items.map(({ status }) => status.nodeInfo);
  const bootId = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  const ctr = chooseCtr(nodes, { bootId, isRoot: process.getuid?.() === 0 });
  const [program, ...args] = ctr;
  checkPrerequisites([onPath(program, 'loading the image')]);
  // A machine can have a second containerd, such as Docker's, while that of minikube or k0s is out of ctr's reach.
  const [, server = ''] = (await run(program, [...args, 'version'])).split('Server:');
  const version = nodes[0]!.containerRuntimeVersion.slice(RUNTIME_PREFIX.length);
  if (!server.includes(version))
    throw new Error(`"${ctr.join(' ')}" does not reach the node's containerd, which is ${version}. ${USE_REGISTRY}`);
  return ctr;
}
