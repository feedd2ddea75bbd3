/** The fleet of the guide, a matchmaker and a player of its game, and two measurements. */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { createInterface } from 'node:readline';
import { LAST_ALLOCATED_ANNOTATION } from '../../../core/claims/agones-view.ts';
import { SDK_CONTAINER } from '../../../core/pods/agones-sdk.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Server } from '../../../examples/arena/matchmaker.ts';
import { Player } from '../../../tools/devstack/arena/client.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { findManifests } from '../../integration/docs/guide-manifests.ts';
import { type Commands, ROOT } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import type { GameCommands } from './game/main.ts';

export const PROTOCOLS = ['gRPC', 'HTTP'] as const;
export type Protocol = (typeof PROTOCOLS)[number];

export const fleetOf = (protocol: Protocol): string => `skirmish-${protocol.toLowerCase()}`;

/** It has room for one pod, so every match gets the same game. */
export function readGuideFleet(protocol: Protocol, name = fleetOf(protocol)): GameDeployment {
  const guide = readFileSync(`${ROOT}/docs/guides/moving-from-agones.md`, 'utf8');
  const manifest = findManifests(guide)
    .flat()
    .find(({ kind }) => kind === 'GameDeployment');
  const workload = JSON.parse(JSON.stringify(manifest).replaceAll('"skirmish"', `"${name}"`));
  workload.spec.replicas = 1;
  Object.assign(workload.spec.fleet, { maxPods: 1, counters: { seats: {} }, lists: { players: {} } });
  workload.spec.template.spec.containers[0].env = [{ name: 'SDK_PROTOCOL', value: protocol }];
  return workload;
}

/** Seats a player, on a server in use if one has room. */
export function buildAllocation(fleet: string, player: string, more: object = {}): object {
  const selector = { matchLabels: { 'agones.dev/fleet': fleet }, counters: { seats: { minAvailable: 1 } } };
  const spec = {
    selectors: ['Allocated', 'Ready'].map((gameServerState) => ({ ...selector, gameServerState })),
    counters: { seats: { action: 'Increment', amount: 1 } },
    metadata: { annotations: { data: player } },
    ...more,
  };
  return { apiVersion: 'allocation.agones.dev/v1', kind: 'GameServerAllocation', spec };
}

/** With `kubectl create`. Returns the allocation's status. */
export function createAllocation({ exec }: Commands, fleet: string, player: string) {
  const object = buildAllocation(fleet, player, { lists: { players: { addValues: [player] } } });
  // The allocator does not wait for a free server, and its watch may be behind the test's read.
  return eventually(`${player} gets a server`, async () => {
    const { status } = JSON.parse(await exec('kubectl', ['create', '--filename=-', '--output=json'], object));
    return status.state === 'Allocated' && status;
  });
}

/** Runs `kubectl get gameservers --watch`. */
export function watchGameServers({ binaries, kubeconfig }: Devstack, fleet: string) {
  const flags = [`--kubeconfig=${kubeconfig}`, `--selector=agones.dev/fleet=${fleet}`, '--output-watch-events'];
  const child = spawn(binaries.kubectl, ['get', 'gameservers', '--watch', ...flags], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const rows: string[][] = [];
  createInterface(child.stdout).on('line', (line) => rows.push(line.split(/ +/)));
  return {
    /** The states that it has printed for this server, without repeats, and then `DELETED`. */
    listStates: (server: string) =>
      rows
        .flatMap(([event, name, state]) => (name === server ? [event === 'DELETED' ? event : state] : []))
        .filter((state, index, all) => state !== all[index - 1]),
    [Symbol.dispose]: () => void child.kill(),
  };
}

/** One connection, so each answer proves that the game has run since `join`. */
export async function join(stack: Devstack, server: Server) {
  const player = await Player.connect(stack, server.host, server.port);
  async function call<K extends keyof GameCommands>(
    name: K,
    ...args: Parameters<GameCommands[K]>
  ): Promise<Awaited<ReturnType<GameCommands[K]>>> {
    const { result, error } = JSON.parse(await player.send(JSON.stringify([name, ...args])));
    if (error !== undefined) throw new Error(error);
    return result;
  }
  return {
    ...server,
    call,
    /** Returns the first change in which the game's watch had the match with this data. */
    waitForMatch: (data: string) =>
      eventually(`${server.pod} sees the match ${data}`, async () =>
        (await call('seen')).find(({ state, annotations }) => state === 'Allocated' && annotations.data === data),
      ),
    /** The states that the watch has shown, without repeats. */
    listStates: async () =>
      (await call('seen')).map(({ state }) => state).filter((state, index, all) => state !== all[index - 1]),
    /** Games take each new value for a match. */
    listAllocationTimes: async () =>
      (await call('seen'))
        .map(({ annotations }) => annotations[LAST_ALLOCATED_ANNOTATION])
        .filter((time, index, all) => time !== all[index - 1]),
  };
}

export type Game = Awaited<ReturnType<typeof join>>;

/** In MB. It leaves out the pages of Node's program, which all sidecars of a node share. */
export async function readPrivateMemory({ exec }: Commands, pod: Pod): Promise<number> {
  const { containerID } = pod.status!.initContainerStatuses!.find(({ name }) => name === SDK_CONTAINER)!;
  const onNode = (...args: string[]) => exec(`on-${pod.spec.nodeName}`, args);
  const tasks = await onNode('ctr', '--namespace=k8s.io', 'task', 'list');
  const [, pid] = new RegExp(`${containerID!.replace('containerd://', '')} +(\\d+)`).exec(tasks)!;
  const [, kibibytes] = /RssAnon:\s+(\d+)/.exec(await onNode('cat', `/proc/${pid}/status`))!;
  return (Number(kibibytes) * 1024) / 1e6;
}

/** These figures depend on the machine, so no test asserts them. */
export function printFigure(text: string): void {
  console.log(`${text} (load average ${loadavg()[0]!.toFixed(1)})`);
}
