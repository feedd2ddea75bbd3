/** A game whose second version converts its world, and whose files only its own user can read. */
import { DEFAULT_BUSYBOX_IMAGE } from '../../../core/pods/busybox.ts';
import { API_VERSION } from '../../../crds/api.ts';
import { REPOSITORY } from '../vm/backups.ts';

/**
 * What players build stays in memory until SIGTERM. The last save lists the checksum of every file, and the next server says
 * whether it has found exactly those. Version 1 cannot read the format of version 2, and would start a new world.
 */
const GAME = `umask 077; cd /data
sums() { find . -type f ! -name sums | sort | xargs -r sha256sum; }
save() { cat /dev/shm/memory >> built; sums > sums; exit 0; }
trap save TERM
if [ ! -e format ]; then state=new; elif [ $(cat format) -gt $VERSION ]; then state=unreadable
elif sums | cmp -s - sums; then state=intact; else state=damaged; fi
if [ $state = new ]; then mkdir region; for n in $(seq $REGIONS); do head -c $BYTES /dev/urandom > region/$n; done; fi
if [ $VERSION = 2 ] && [ $(cat format) = 1 ]; then for file in region/*; do mv $file $file.v2; done; echo > upgraded; fi
echo $VERSION > format; touch built /dev/shm/memory
echo "$VERSION $state" > /dev/shm/loaded; echo 0 > /dev/shm/players; httpd -p 8080 -h /dev/shm
sleep 99999 & wait`;

export const PLAYERS = { protocol: 'HTTP', port: 8080 };
export const SELECTOR = { matchLabels: { app: 'world' } };
const OWN_USER = { runAsNonRoot: true, runAsUser: 4321, runAsGroup: 4321, fsGroup: 4321 };

interface Options {
  regions?: number;
  bytes?: number;
  user?: object;
}

export function podSpec(version: number, { regions = 4, bytes = 65_536, user = OWN_USER }: Options = {}): object {
  const variables = { VERSION: version, REGIONS: regions, BYTES: bytes };
  const game = {
    ...{ name: 'game', image: DEFAULT_BUSYBOX_IMAGE, command: ['sh', '-c', GAME], ports: [{ containerPort: 8080 }] },
    env: Object.entries(variables).map(([name, value]) => ({ name, value: String(value) })),
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
  };
  const securityContext = {
    ...user,
    fsGroupChangePolicy: 'OnRootMismatch',
    seccompProfile: { type: 'RuntimeDefault' },
  };
  return { securityContext, containers: [game] };
}

export function gameStatefulSet(pod: object, fields: object = {}): object {
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const spec = {
    ...{ replicas: 1, serviceName: 'world', selector: SELECTOR, players: PLAYERS, backupOnStop: REPOSITORY },
    template: { metadata: { labels: SELECTOR.matchLabels }, spec: pod },
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
    ...fields,
  };
  return { apiVersion: API_VERSION, kind: 'GameStatefulSet', metadata: { name: 'world' }, spec };
}
