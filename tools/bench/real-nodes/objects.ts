/** The DDNet servers of the `real-nodes` part. Both contenders have the same container and budget. */
import { API_VERSION } from '../../../crds/api.ts';
import { ddnetImage } from '../../devstack/games/images.ts';
import type { Contender } from '../contenders.ts';
import { buildService, NAMESPACE } from '../workloads.ts';
import type { Change } from './changes.ts';

export const NAME = 'ddnet';
export const GAME_PORT = 8303;
/** What a server browser sends, in Latin-1. */
export const GAME_QUERY = `${'\xff'.repeat(10)}gie3\x01`;

/** Applies to every row. */
export interface Variant {
  hasProbe: boolean;
  /** The GameDeployment has `spec.players`. */
  countsPlayers: boolean;
}

export type Setup = Change & Variant;

export interface Version {
  image: number;
  settings: number;
}

/** A server's answer has its name, and so shows which settings it has read. */
export const serverNameOf = ({ settings }: Version): string => `settings-${settings}`;

export const budgetOf = (servers: number): number => Math.max(1, Math.floor(servers / 4));

/** A readiness probe with this period would keep starting processes in every pod. */
const QUERY_PROBE = { exec: { command: ['players'] }, periodSeconds: 1, timeoutSeconds: 10, failureThreshold: 60 };

/** Without it, a Deployment loses the requests that kube-proxy still sends to a deleted pod. */
const DRAIN = { preStop: { sleep: { seconds: 2 } } };

function buildPodSpec({ image }: Version, configMap: string, moreFields: object): object {
  const game = {
    name: 'game',
    image: ddnetImage(image).name,
    command: ['DDNet-Server', '-f', '/settings/server.cfg', `sv_register 0; sv_port ${GAME_PORT}`],
    ports: [{ name: 'game', containerPort: GAME_PORT, protocol: 'UDP' }],
    volumeMounts: [{ name: 'settings', mountPath: '/settings' }],
    ...moreFields,
  };
  return { containers: [game], volumes: [{ name: 'settings', configMap: { name: configMap } }] };
}

/** The ConfigMap and the workload. A Deployment gets a new ConfigMap for new settings, as Kustomize generates it. */
export function buildManifests(contender: Contender, setup: Setup, version: Version): object {
  const { servers, hasService, hasConfig, hasProbe, countsPlayers } = setup;
  const configMap = contender === 'native' ? `${NAME}-${version.settings}` : NAME;
  const data = { 'server.cfg': `sv_name ${serverNameOf(version)}\n` };
  const labels = { app: NAME };
  const moreFields = {
    ...(hasProbe && { startupProbe: QUERY_PROBE }),
    ...(hasService && contender === 'native' && { lifecycle: DRAIN }),
  };
  const template = { metadata: { labels }, spec: buildPodSpec(version, configMap, moreFields) };
  const common = { replicas: servers, selector: { matchLabels: labels }, template };
  const budget = { maxUnavailable: budgetOf(servers), maxSurge: 0 };
  const inPlace = {
    updateStrategy: { type: 'InplaceUpdate', ...budget },
    ...(countsPlayers && { players: { protocol: 'Teeworlds', port: 'game' } }),
    ...(hasConfig && { config: [{ configMap, reload: false }] }),
  };
  const workload =
    contender === 'native'
      ? { apiVersion: 'apps/v1', kind: 'Deployment', spec: { ...common, strategy: { rollingUpdate: budget } } }
      : { apiVersion: API_VERSION, kind: 'GameDeployment', spec: { ...common, ...inPlace } };
  const items = [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: configMap, namespace: NAMESPACE }, data },
    ...(hasService ? [buildService(NAME, { port: GAME_PORT, protocol: 'UDP' })] : []),
    { ...workload, metadata: { name: NAME, namespace: NAMESPACE } },
  ];
  return { apiVersion: 'v1', kind: 'List', items };
}
