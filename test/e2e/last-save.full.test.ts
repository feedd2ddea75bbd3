/** A save that can run, runs: with the chart's defaults, a real kubelet and a developer's token. */
import { expect, test } from 'vitest';
import { DEFAULT_BUSYBOX_IMAGE } from '../../core/pods/busybox.ts';
import { playerStateOf } from '../../core/pods/player-state.ts';
import { isReady } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import type { Commands } from '../support/commands.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { createDeveloper, useGames } from './games/fixture.ts';

const API_VERSION = 'tkex.tencent.com/v1alpha1';
const selector = { matchLabels: { app: 'world' } };
const players = { protocol: 'HTTP', port: 8080 };
const metadata = { name: 'world' };

/** The game has one thread, so it answers nothing while it saves. */
const aGame = (saveSeconds: number, count: number) => `
trap 'echo SIGTERM >> /data/log; exit' TERM; mkdir -p /www/cgi-bin; cd /www; echo ${count} > players
cat > cgi-bin/save <<'END'
#!/bin/sh
echo saving >> /data/log; kill -STOP $(cat /www/pid); sleep ${saveSeconds}
echo saved >> /data/log; kill -CONT $(cat /www/pid); printf '\\r\\n{}'
END
chmod +x cgi-bin/save; httpd -f -p 8080 & echo $! > pid; sleep 99999 & wait $!`;

async function prepare({ apply }: Commands, script: string) {
  const web = { url: 'http://{{ args.PodIP }}:8080/cgi-bin/save', timeoutSeconds: 120 };
  const metrics = [{ name: 'save', provider: { web } }];
  await apply({ apiVersion: API_VERSION, kind: 'HookTemplate', metadata: { name: 'save' }, spec: { metrics } });
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  await apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data' }, spec: claim });
  const game = {
    ...{ name: 'game', image: DEFAULT_BUSYBOX_IMAGE, command: ['sh', '-c', script], ports: [{ containerPort: 8080 }] },
    readinessProbe: { httpGet: { path: '/players', port: 8080 }, periodSeconds: 2 },
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
  return { metadata: { labels: selector.matchLabels }, spec: { volumes, containers: [game] } };
}

const waitForServer = ({ get }: Commands, state: string, former?: Pod): Promise<Pod> =>
  eventually(`a server is ${state}`, async () =>
    ((await get('pods', '--selector=!holdfast.dev/prewarm')).items as Pod[]).find(
      (pod) => pod.metadata.uid !== former?.metadata.uid && isReady(pod) && playerStateOf(pod) === state,
    ),
  );

const readLog = async ({ kubectl }: Commands, pod: Pod): Promise<string[]> =>
  (await kubectl('exec', pod.metadata.name, '--', 'cat', '/data/log')).trim().split('\n');

describeWith(REAL_NODE_PREREQUISITES, 'the save before a stop', () => {
  const games = useGames([], 1, { execHooks: undefined });

  test.concurrent('is not interrupted, although it blocks the probe for longer than a hung game gets', async (context) => {
    const developer = await createDeveloper(games, context);
    const template = await prepare(developer, aGame(90, 0));
    const guard = { selector, players, preDeleteHook: { templateName: 'save' } };
    await developer.apply({ apiVersion: 'holdfast.dev/v1alpha1', kind: 'PlayerGuard', metadata, spec: guard });
    const spec = { strategy: { type: 'Recreate' }, selector, template };
    await developer.apply({ apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec });
    const pod = await waitForServer(developer, 'empty');
    await developer.kubectl('rollout', 'restart', 'deployment/world');
    const log = await readLog(developer, await waitForServer(developer, 'empty', pod));
    expect(log).toEqual(['saving', 'saved', 'SIGTERM']);
  });

  test.concurrent('runs once more for --force, and not for --skip-hook', async (context) => {
    const developer = await createDeveloper(games, context);
    const template = await prepare(developer, aGame(0, 1));
    const hook = { hook: { templateName: 'save' } };
    const spec = { replicas: 1, serviceName: 'world', selector, players, preDeleteUpdateStrategy: hook, template };
    await developer.apply({ apiVersion: API_VERSION, kind: 'GameStatefulSet', metadata, spec });
    const first = await waitForServer(developer, 'occupied');
    await developer.holdfast('restart', '--pod', 'world-0');
    const page = () => developer.holdfast('get', 'gsts/world');
    await eventually('the server waits', page, { until: (text) => /world-0 .*Waiting/.test(text) });
    await developer.holdfast('restart', '--pod', 'world-0', '--force');
    const second = await waitForServer(developer, 'occupied', first);
    await developer.holdfast('restart', '--pod', 'world-0', '--skip-hook');
    const log = await readLog(developer, await waitForServer(developer, 'occupied', second));
    expect(log).toEqual(['saving', 'saved', 'saving', 'saved', 'SIGTERM', 'SIGTERM']);
  });
});
