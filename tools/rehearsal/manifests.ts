/**
 * The manifests of a user who has read the first example of each guide, and no warning. They are read from the guides
 * and examples where those run as they are, so that a change to an example reaches the rehearsal.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { RELEASE_LABEL } from '../../core/well-known-keys.ts';
import { API_VERSION, COMPUTE_API_VERSION, HOLDFAST_API_VERSION } from '../../crds/api.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import { DEPLOYMENT_LABEL } from '../../crds/gateway.ts';
import { LATEST_RELEASE } from '../../test/replay/releases.ts';
import { ROOT } from '../../test/support/commands.ts';
import { GAME_PORTS } from '../devstack/arena/client.ts';
import { gameImage } from '../devstack/arena/image.ts';
import { ddnetImage, FREEZES_AFTER_SECONDS } from '../devstack/games/images.ts';
import { shopImage } from '../devstack/gateway/shop.ts';
import { BUSYBOX_IMAGE } from '../devstack/real-nodes/node-config.ts';
import { REPOSITORY } from '../devstack/vm/backups.ts';

export const FLEET = 'arena-match';
export const DDNET = 'ddnet';
export const GUARDED = 'guarded';
export const GUARDED_PORTS = { game: 8303, console: 8304 } as const;
export const SHOP = 'shop';
export const LOBBY = 'lobby';
export const RACE = 'race';
export const RELEASE = 'shards';
/** The first is the Release's test stage. */
export const SHARDS = ['shard-1', 'shard-2', 'shard-3'] as const;
export const BACKED_UP = { tier: 'db' } as const;

const GUARDED_PASSWORD = { name: GUARDED, key: 'password' } as const;

/** Environment variables, from a ConfigMap in `spec.config`. */
export type Settings = Record<string, string>;

type Manifest = { kind: string };

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const parse = (text: string): Manifest[] => parseAllDocuments(text).map((document) => document.toJS());
const readFirstExample = (page: string): Manifest[] =>
  parse(/```yaml\n(.*?)```/s.exec(read(`docs/${page}.md`))?.[1] ?? '');

/** Version 1 may be shipped before the upgrade, and today's examples can use fields that the latest release lacks. */
const readExample = (path: string, version: number): string =>
  version === 1
    ? execFileSync('git', ['show', `${LATEST_RELEASE.commit}:examples/${path}`], { cwd: ROOT, encoding: 'utf8' })
    : read(`examples/${path}`);

export const readVmAuthorRole = (): object[] => readFirstExample('security');

export function buildFleet(version: number, settings?: Settings): object[] {
  const text = readExample('arena/fleet.yaml', version).replace(gameImage(1), gameImage(version));
  return parse(text).flatMap((each) =>
    settings && each.kind === 'GameDeployment' ? withSettings(each as GameDeployment, settings) : [each],
  );
}

function withSettings(original: GameDeployment, data: Settings): object[] {
  const workload = structuredClone(original);
  const { name } = workload.metadata;
  workload.spec.config = [{ configMap: name }];
  for (const container of workload.spec.template.spec.containers) container.envFrom = [{ configMapRef: { name } }];
  return [{ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data }, workload];
}

export function buildDdnet(version: number): object[] {
  const text = readExample('ddnet/gamedeployment.yaml', version).replace(ddnetImage(1).name, ddnetImage(version).name);
  return parse(text);
}

/** What a game's own chart renders: one server on a volume, and nothing that names Holdfast. */
export function buildGuarded(version: number): object[] {
  const [metadata, labels] = [{ name: GUARDED }, { app: GUARDED }];
  const game = {
    name: 'game',
    image: ddnetImage(version).name,
    args: [`ec_bindaddr 0.0.0.0; ec_port ${GUARDED_PORTS.console}; ec_password $(PASSWORD)`],
    env: [{ name: 'PASSWORD', valueFrom: { secretKeyRef: GUARDED_PASSWORD } }],
    // The image's home folder.
    volumeMounts: [{ name: 'data', mountPath: '/dev/shm' }],
  };
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: GUARDED } }];
  const template = { metadata: { labels }, spec: { securityContext: { fsGroup: 1000 }, containers: [game], volumes } };
  const spec = { replicas: 1, strategy: { type: 'Recreate' }, selector: { matchLabels: labels }, template };
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  return [
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec },
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec: claim },
    { apiVersion: 'v1', kind: 'Secret', metadata, stringData: { [GUARDED_PASSWORD.key]: 'open-sesame' } },
  ];
}

/** The guide's guard and hook, for DDNet. It has no world to save, so its list of bans stands in for one. */
export function buildGuard(): object[] {
  const metadata = { name: GUARDED };
  const rcon = {
    protocol: 'Teeworlds',
    port: GUARDED_PORTS.console,
    passwordSecretRef: GUARDED_PASSWORD,
    command: 'say A restart is due.; bans_save bans.cfg',
  };
  const metrics = [{ name: 'save', successCondition: 'result contains "saved banlist"', provider: { rcon } }];
  const spec = {
    selector: { matchLabels: { app: GUARDED } },
    players: { protocol: 'Teeworlds', port: GUARDED_PORTS.game },
    preDeleteHook: { templateName: GUARDED },
  };
  return [
    { apiVersion: API_VERSION, kind: 'HookTemplate', metadata, spec: { metrics } },
    { apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata, spec },
  ];
}

export function buildShop(version: number): object[] {
  const texts = ['deployment', 'hooktemplates', 'route'].map((name) => readExample(`traffic/${name}.yaml`, version));
  const budget = {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: SHOP, labels: { [DEPLOYMENT_LABEL]: SHOP } },
    spec: { maxUnavailable: 1, selector: { matchLabels: { app: SHOP } } },
  };
  return [...texts.flatMap((text) => parse(text.replace(shopImage('1'), shopImage(String(version))))), budget];
}

/** The guide's Release, with a pause of seconds and no maintenance window. */
export function buildShards(version: number): object[] {
  const stages = [
    {
      name: 'test',
      selector: { matchLabels: { ring: 'test' } },
      hook: { templateName: 'logins' },
      pause: { duration: '5s' },
      onFailure: 'abort',
    },
    { name: 'rest', maxConcurrent: 20 },
  ];
  const web = { url: `http://${SHARDS[0]}.default.svc:${GAME_PORTS.admin}/status` };
  return [
    ...readFirstExample('reference/stopping-a-game'),
    {
      apiVersion: API_VERSION,
      kind: 'HookTemplate',
      metadata: { name: 'logins' },
      spec: { metrics: [{ name: 'status', provider: { web } }] },
    },
    {
      apiVersion: HOLDFAST_API_VERSION,
      kind: 'Release',
      metadata: { name: RELEASE },
      spec: { version: String(version), stages },
    },
    ...SHARDS.flatMap((name) => buildShard(name, version)),
  ];
}

function buildShard(name: string, version: number): object[] {
  const labels = { app: name };
  const readinessProbe = { httpGet: { path: '/ready', port: GAME_PORTS.admin }, periodSeconds: 2 };
  const workload = {
    apiVersion: API_VERSION,
    kind: 'GameStatefulSet',
    metadata: {
      name,
      labels: { [RELEASE_LABEL]: RELEASE, ring: name === SHARDS[0] ? 'test' : 'live' },
      annotations: { 'holdfast.dev/version': String(version) },
    },
    spec: {
      serviceName: name,
      replicas: 1,
      selector: { matchLabels: labels },
      updateStrategy: { type: 'RollingUpdate' },
      preDeleteUpdateStrategy: { hook: { templateName: 'drain-players' } },
      template: {
        metadata: { labels },
        spec: { containers: [{ name: 'game', image: gameImage(version), readinessProbe }] },
      },
    },
  };
  const ports = Object.entries(GAME_PORTS).map(([portName, port]) => ({ name: portName, port }));
  return [workload, { apiVersion: 'v1', kind: 'Service', metadata: { name }, spec: { selector: labels, ports } }];
}

/** It has no clients, so its pods can be lost without harm. */
export function buildLobby(version: number, replicas: number): object {
  const labels = { app: LOBBY };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'game', image: gameImage(version) }] } };
  const spec = { replicas, selector: { matchLabels: labels }, updateStrategy: { type: 'RollingUpdate' }, template };
  return { apiVersion: API_VERSION, kind: 'GameDeployment', metadata: { name: LOBBY }, spec };
}

/** A pod's containers share this folder, and it outlasts their restarts. So the sidecar keeps crashing once the file exists. */
export const SIDECAR_CRASH_FILE = '/dev/shm/crash';

/** DDNet servers with a sidecar, a canary of one server, and a progress deadline that aborts. */
export function buildRace(version: number | 'frozen', hasProbe: boolean): object {
  const labels = { app: RACE };
  const ports = [{ name: 'game', containerPort: 8303, protocol: 'UDP' }];
  const readinessProbe = { exec: { command: ['players'] }, periodSeconds: 3, timeoutSeconds: 6 };
  const script = `trap exit TERM; until [ -e ${SIDECAR_CRASH_FILE} ]; do sleep 1; done; exit 1`;
  const containers = [
    { name: 'game', image: ddnetImage(version).name, ports, ...(hasProbe && { readinessProbe }) },
    { name: 'sidecar', image: BUSYBOX_IMAGE, command: ['sh', '-c', script] },
  ];
  // The pause ends by itself after the freeze, and before the next regular query. So the canary still looks healthy.
  const steps = [{ partition: 3 }, { pause: { duration: FREEZES_AFTER_SECONDS + 3 } }];
  const spec = {
    replicas: 4,
    players: { protocol: 'Teeworlds', port: 'game' },
    hostPorts: [{ name: 'game', from: 8400, to: 8499 }],
    progressDeadlineSeconds: 45,
    // The broken sidecar and the frozen canary take two slots. Without a third, the budget alone would stop the rollout.
    updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 3, canary: { progressDeadlineAbort: true, steps } },
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers } },
  };
  return { apiVersion: API_VERSION, kind: 'GameDeployment', metadata: { name: RACE }, spec };
}

/** Minutes stand for nights. */
export const BACKUP_MINUTES = 3;

export const BACKUP_SCHEDULE: object = {
  apiVersion: COMPUTE_API_VERSION,
  kind: 'ComputeBackupSchedule',
  metadata: { name: 'nightly' },
  spec: {
    repository: REPOSITORY,
    selector: { matchLabels: BACKED_UP },
    cron: `*/${BACKUP_MINUTES} * * * *`,
    keep: { daily: 7, weekly: 4 },
  },
};
