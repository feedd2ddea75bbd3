/**
 * Real nodes, and what their pods need: a network, a registry, DNS and volumes. The control plane and each node run in
 * namespaces of their own, joined by a bridge. No link leads to the host, so no cluster traffic can leave the machine.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Log } from '../build.ts';
import { waitForNode } from '../nodes.ts';
import type { ProcessSpec, ServerProcess } from '../process.ts';
import { run } from '../run.ts';
import { respondsOk, type ServerContext } from '../servers.ts';
import { waitFor } from '../wait.ts';
import {
  CONTROL_PLANE_IP,
  MAX_REAL_NODES,
  type NodeAddresses,
  nodeAddresses,
  REGISTRY_PROXY_PORT,
  SERVICE_CIDR,
} from './addresses.ts';
import { masqueradeIfNeeded } from './bridge-netfilter.ts';
import { publishBusybox } from './busybox.ts';
import { Namespaces } from './namespaces.ts';
import { CONTAINERD_SOCKET, writeNodeConfig } from './node-config.ts';
import { RegistryProxy } from './registry-proxy.ts';
import { NamespaceSockets } from './sockets.ts';
import { createVolumes, volumesOf } from './volumes.ts';

const PORTS = { dns: 53, kubelet: 10250, kubeProxy: 10256 };

export class RealCluster {
  /** The control plane's namespaces. Nodes, pods and Services are reachable from there. */
  readonly network: Namespaces;
  /** Connects this process to `network`. */
  readonly sockets: NamespaceSockets;
  readonly registry: RegistryProxy;
  readonly #context: ServerContext;
  readonly #createProcess: (spec: ProcessSpec) => ServerProcess;
  readonly #servers: ServerProcess[] = [];
  readonly #machines: Namespaces[] = [];
  readonly #nodes = new Map<string, { addresses: NodeAddresses; machine: Namespaces }>();
  readonly #poweredOff = new Set<string>();
  readonly #stopped = new AbortController();

  constructor(context: ServerContext, createProcess: (spec: ProcessSpec) => ServerProcess) {
    this.#context = context;
    this.#createProcess = createProcess;
    this.network = this.#addMachine('in-cluster');
    this.sockets = new NamespaceSockets(this.network);
    const nodeNameOf = (ip: string): string => [...this.#nodes].find(([, node]) => node.addresses.ip === ip)?.[0] ?? ip;
    this.registry = new RegistryProxy(context.ports.registry, nodeNameOf);
  }

  /** Call before etcd and the API server start. */
  async startNetwork(): Promise<void> {
    const { etcd, apiserver, registry } = this.#context.ports;
    await this.network.open();
    // Without a fixed MAC address, a bridge changes its address as nodes join.
    await this.network.shell(`
      ip link add nodes address 02:00:00:00:00:01 up type bridge
      ip address add ${CONTROL_PLANE_IP}/24 dev nodes`);
    await this.#routeServicesVia(nodeAddresses(1).ip);
    for (const port of [etcd, apiserver, registry]) await this.sockets.exposeToHost(port);
    this.registry.serve(await this.sockets.listen(REGISTRY_PROXY_PORT));
  }

  /** Call when the API server is ready. Returns when all nodes are Ready. */
  async startNodes(log: Log): Promise<void> {
    const nodes = Array.from({ length: this.#context.realNodes }, (_, index) => nodeAddresses(index + 1));
    await Promise.all([this.#startRegistry(), this.#startDns(), ...nodes.map((node) => this.#startNode(node))]);
    log(`real nodes are ready: ${nodes.map(({ name }) => name).join(', ')}`);
  }

  /** Starts one more node, and returns its name when it is Ready. */
  async addNode(): Promise<string> {
    if (this.#nodes.size === MAX_REAL_NODES) throw new Error(`a devstack has at most ${MAX_REAL_NODES} real nodes`);
    const addresses = nodeAddresses(this.#nodes.size + 1);
    await this.#startNode(addresses);
    return addresses.name;
  }

  /** The names of the nodes that are not powered off, oldest first. */
  poweredNodes(): string[] {
    return [...this.#nodes.keys()].filter((name) => !this.#poweredOff.has(name));
  }

  findServer(name: string): ServerProcess | undefined {
    return this.#servers.findLast((server) => server.name === name);
  }

  /** Kills every process of the node and starts it in new namespaces. Returns when the new kubelet reports Ready. */
  async rebootNode(name: string): Promise<void> {
    await this.powerOff(name);
    await this.powerOn(name);
  }

  async powerOff(name: string): Promise<void> {
    const { machine } = this.node(name);
    this.#poweredOff.add(name);
    const [other] = this.poweredNodes();
    if (other !== undefined) await this.#routeServicesVia(this.node(other).addresses.ip);
    // The kernel removes the links of an ended namespace some time later, and the name is needed at once.
    await this.network.shell('ip link delete "$1"', name);
    const servers = this.#servers.filter((server) => server.name.startsWith(`${name}-`));
    await Promise.all(servers.map((server) => server.kill()));
    await machine.close();
  }

  async powerOn(name: string): Promise<void> {
    const { addresses } = this.node(name);
    await this.#startNode(addresses);
    this.#poweredOff.delete(name);
    if (this.poweredNodes().length === 1) await this.#routeServicesVia(addresses.ip);
  }

  /** `machine` is replaced by each boot. */
  node(name: string): { addresses: NodeAddresses; machine: Namespaces } {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`there is no real node ${name}`);
    return node;
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all(this.#servers.map((server) => server.kill()));
    await Promise.all(this.#machines.map((machine) => machine.close()));
  }

  /** The control plane has no kube-proxy, so it uses that of a node. */
  async #routeServicesVia(ip: string): Promise<void> {
    await this.network.shell(`ip route replace ${SERVICE_CIDR} via ${ip}`);
  }

  async #startRegistry(): Promise<void> {
    const { binaries, dir, ports } = this.#context;
    const address = `127.0.0.1:${ports.registry}`;
    const config = join(dir, 'registry.json');
    const storage = { filesystem: { rootdirectory: join(dir, 'registry') } };
    writeFileSync(config, JSON.stringify({ version: '0.1', storage, http: { addr: `:${ports.registry}` } }));
    await this.#start(this.network, 'registry', ['docker-registry', 'serve', config], () =>
      respondsOk(`http://${address}/v2/`),
    );
    await publishBusybox(address, binaries.crane, this.#stopped.signal);
  }

  async #startDns(): Promise<void> {
    const { dir, binaries, credentials } = this.#context;
    const config = join(dir, 'Corefile');
    writeFileSync(
      config,
      `. {\n  kubernetes cluster.local {\n    kubeconfig "${credentials.kubeconfig}" devstack\n  }\n}\n`,
    );
    await this.#start(this.network, 'coredns', [binaries.coredns, '-conf', config], listensOn(this.network, PORTS.dns));
  }

  async #startNode(addresses: NodeAddresses): Promise<void> {
    const { name, ip } = addresses;
    const { binaries, api } = this.#context;
    const machine = this.#addMachine(`on-${name}`);
    this.#nodes.set(name, { addresses, machine });
    const dir = join(this.#context.dir, 'nodes', name);
    const node = { ...addresses, dir, cgroup: machine.cgroup };
    writeNodeConfig(node, this.#context);
    await machine.open();
    await this.#connect(machine, addresses);
    await masqueradeIfNeeded(machine, addresses.podCidr);
    await machine.shell('sh "$1" "$2"', join(import.meta.dirname, 'node-mounts.sh'), dir);
    const containerd = ['containerd', `--config=${dir}/containerd.toml`];
    const kubelet = [
      binaries.kubelet,
      `--config=${dir}/kubelet.json`,
      `--kubeconfig=${dir}/kubeconfig`,
      `--node-ip=${ip}`,
    ];
    const kubeProxy = [binaries['kube-proxy'], `--config=${dir}/kube-proxy.json`];
    // A killed containerd leaves its socket behind, and a kubelet exits if that does not answer.
    const answers = succeeds(machine, `test -S ${CONTAINERD_SOCKET} && ctr --address ${CONTAINERD_SOCKET} version`);
    await this.#start(machine, `${name}-containerd`, containerd, answers);
    await this.#start(machine, `${name}-kubelet`, kubelet, listensOn(machine, PORTS.kubelet));
    await this.#start(machine, `${name}-kube-proxy`, kubeProxy, listensOn(machine, PORTS.kubeProxy));
    await createVolumes(api, volumesOf(node));
    await this.#waitForBootId(name, machine);
    await waitForNode(api, name, 'True');
  }

  /** Until then, the Node's status can be that of the previous boot. */
  async #waitForBootId(name: string, machine: Namespaces): Promise<void> {
    const bootId = (await machine.shell('cat /proc/sys/kernel/random/boot_id')).trim();
    const isReported = async (): Promise<boolean> => {
      const { body } = await this.#context.api('GET', `/api/v1/nodes/${name}`);
      return (body as { status?: { nodeInfo?: { bootID: string } } }).status?.nodeInfo?.bootID === bootId;
    };
    await waitFor(isReported, { what: `the first status of ${name}` });
  }

  async #connect(machine: Namespaces, { name, ip, podCidr }: NodeAddresses): Promise<void> {
    // Created from the host, the only place where both PIDs are visible. Neither end is ever in the host's network.
    await run('ip', [
      'link',
      'add',
      name,
      'netns',
      this.network.pid,
      'type',
      'veth',
      'peer',
      'eth0',
      'netns',
      machine.pid,
    ]);
    await this.network.shell(`
      ip link set ${name} master nodes up
      ip route replace ${podCidr} via ${ip}`);
    // A rebooted node has a new MAC address, which arp_notify announces.
    await machine.shell(`
      echo ${name} >/proc/sys/kernel/hostname
      ip address add ${ip}/24 dev eth0
      echo 1 >/proc/sys/net/ipv4/conf/eth0/arp_notify
      ip link set eth0 up
      ip route add default via ${CONTROL_PLANE_IP}`);
  }

  #addMachine(enterCommand: string): Namespaces {
    this.#stopped.signal.throwIfAborted();
    const machine = new Namespaces(join(this.#context.dir, 'bin', enterCommand));
    this.#machines.push(machine);
    return machine;
  }

  async #start(
    machine: Namespaces,
    name: string,
    [command = '', ...args]: string[],
    isReady: ProcessSpec['isReady'],
  ): Promise<void> {
    this.#stopped.signal.throwIfAborted();
    const logPath = join(this.#context.dir, 'logs', `${name}.log`);
    const server = this.#createProcess(machine.wrap({ name, command, args, logPath, isReady }));
    this.#servers.push(server);
    await server.start();
  }
}

const succeeds =
  (machine: Namespaces, script: string): ProcessSpec['isReady'] =>
  () =>
    machine.shell(script).then(() => true);

const listensOn = (machine: Namespaces, port: number): ProcessSpec['isReady'] =>
  succeeds(machine, `ss --no-header --listening --tcp sport = :${port} | grep -q .`);
