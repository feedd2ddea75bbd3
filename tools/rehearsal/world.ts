/** Sets up what the events act on: Holdfast, the workloads, and the clients that keep them under load. */
import { join } from 'node:path';
import { publishMeteredGame } from '../../test/support/metered-game.ts';
import { connectToChartAllocator } from '../devstack/arena/allocator.ts';
import type { Log } from '../devstack/build.ts';
import { startTraefik } from '../devstack/gateway/traefik.ts';
import { visit } from '../devstack/gateway/visitors.ts';
import { type S3Server, startS3 } from '../devstack/s3.ts';
import type { Devstack } from '../devstack/stack.ts';
import { BUCKET_PATH, backupManifest, repositoryManifest, secretManifest } from '../devstack/vm/backups.ts';
import { waitFor } from '../devstack/wait.ts';
import { type Applications, addGuard, prepareApplications, VERSIONS } from './applications.ts';
import { DdnetPlayers } from './clients/ddnet-players.ts';
import { Guests } from './clients/guests.ts';
import { Matches } from './clients/matches.ts';
import { startPatchClaims } from './clients/patch-claims.ts';
import { Players } from './clients/players.ts';
import { accessLogFlags, Requests } from './clients/requests.ts';
import { type Cluster, grantRoles, prepareCluster } from './cluster.ts';
import { Ledger } from './harm.ts';
import { installCheckout, installLatestRelease, publishHoldfast } from './installation.ts';
import { BACKUP_SCHEDULE, DDNET, FLEET, GUARDED, SHARDS } from './manifests.ts';
import { Observer } from './observer.ts';
import { publishPrometheus } from './prometheus.ts';

export interface World extends Cluster {
  applications: Applications;
  s3: S3Server;
  guests: Guests;
  matches: Matches;
  ddnetPlayers: DdnetPlayers;
  guardedPlayers: DdnetPlayers;
  requests: Requests;
  ledger: Ledger;
  observer: Observer;
  log: Log;
  /** Aborts when the rehearsal ends early. */
  signal: AbortSignal;
}

export interface WorldOptions {
  /** Installs the latest release instead of this checkout. */
  isBeforeUpgrade: boolean;
  log: Log;
  signal: AbortSignal;
  /** Gets what must be stopped at the end, in the order in which it was started. */
  onStarted(part: { stop(): Promise<void> }): void;
}

export async function createWorld(stack: Devstack, options: WorldOptions): Promise<World> {
  const { isBeforeUpgrade, log, signal, onStarted } = options;
  const cluster = await prepareCluster(stack);
  const accessLog = join(stack.dir, 'logs', 'access.jsonl');
  log('publishing the images; the first run builds them, which takes several minutes');
  const s3 = await startS3({ dir: join(stack.dir, 's3'), log, signal });
  onStarted(s3);
  const [applications, url] = await Promise.all([
    prepareApplications(cluster),
    startTraefik(stack, accessLogFlags(accessLog)),
    publishHoldfast(cluster, log, signal),
    publishPrometheus(cluster, log),
    publishMeteredGame(stack),
  ]);

  log(`installing ${isBeforeUpgrade ? 'the latest release of Holdfast' : 'Holdfast'}`);
  await (isBeforeUpgrade ? installLatestRelease(cluster, log, signal) : installCheckout(cluster));
  await grantRoles(cluster);

  log('starting the workloads and the VMs');
  const ledger = new Ledger();
  const guests = new Guests(cluster, ledger);
  onStarted(guests);
  await Promise.all([guests.start(), startApplications(applications, url)]);
  await addGuard(cluster);
  log('taking the first backup');
  await startBackups(cluster, s3, guests);

  await guests.watchUptime();
  const patchClaims = isBeforeUpgrade ? await startPatchClaims(stack) : undefined;
  if (patchClaims !== undefined) onStarted(patchClaims);
  const matchmaker = patchClaims ?? (await connectToChartAllocator(stack, FLEET));
  const matches = new Matches(stack, matchmaker, applications.fleet, ledger);
  const requests = new Requests(url, accessLog, applications.shop, ledger);
  const ddnetPlayers = new DdnetPlayers(cluster, DDNET, applications.ddnet, ledger);
  const guardedPlayers = new DdnetPlayers(cluster, GUARDED, applications.guarded, ledger);
  const clients = [
    matches,
    ddnetPlayers,
    guardedPlayers,
    ...SHARDS.map((shard) => new Players(stack, shard, applications.shards, ledger)),
    requests,
  ];
  const observer = new Observer(cluster, [...clients, guests]);
  for (const part of [...clients, observer]) onStarted(part);
  const players = { ddnetPlayers, guardedPlayers };
  return { ...cluster, ...players, applications, s3, guests, matches, requests, ledger, observer, log, signal };
}

async function startApplications(applications: Applications, url: string): Promise<void> {
  const deploy = Object.values(applications).map((each) => each.deploy(VERSIONS.first, '--wait', '--timeout=10m'));
  await Promise.all(deploy);
  await waitFor(async () => (await visit(url)).error === undefined, { what: 'the first response of the shop' });
}

async function startBackups({ stack, developer }: Cluster, s3: S3Server, { db }: Guests): Promise<void> {
  const urlOf = await s3.expose(stack);
  const items = [secretManifest(s3), repositoryManifest(urlOf(BUCKET_PATH)), backupManifest('first', db.name)];
  await developer.apply({ apiVersion: 'v1', kind: 'List', items });
  await developer.waitFor('computenodebackup/first', 'Ready');
  await developer.apply(BACKUP_SCHEDULE);
}
