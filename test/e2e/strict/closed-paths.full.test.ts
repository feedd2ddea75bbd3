/** Closed network paths. These tests break and finally uninstall Holdfast, so they have a cluster of their own. */
import { expect, test } from 'vitest';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { findPathCondition } from '../../../core/workload/status/leader-conditions.ts';
import { IN_USE_BUDGET } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { Player } from '../../../tools/devstack/arena/client.ts';
import { gameWorkload } from '../../../tools/devstack/arena/workload.ts';
import { BUSYBOX_IMAGE } from '../../../tools/devstack/real-nodes/node-config.ts';
import { VM_PREREQUISITES } from '../../../tools/devstack/vm/operator.ts';
import { commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { SYSTEM, useChart } from '../chart.ts';

const EXCLUDED_PORTS = 'traffic.sidecar.istio.io/excludeInboundPorts';
/** Echoes on port 7000, and counts those connections. It has no readiness probe. */
const SERVER = `
  trap exit TERM
  mkdir /www/cgi-bin; cd /www/cgi-bin
  printf '%s\\n' '#!/bin/sh' 'printf "Content-Type: text/plain\\r\\n\\r\\n"' 'netstat -tn | grep -c ":7000 .*ESTABLISHED"' >count
  chmod +x count; httpd -p 8080 -h /www
  nc -ll -p 7000 -e cat & wait`;

const server = (replicas: number, podAnnotations = {}) =>
  gameWorkload('hall', {
    podAnnotations,
    spec: {
      replicas,
      players: { protocol: 'HTTP', port: 8080, path: '/cgi-bin/count' },
      updateStrategy: { type: 'RollingUpdate', maxUnavailable: 1, maxSurge: 0 },
    },
    container: {
      image: BUSYBOX_IMAGE,
      command: ['sh', '-c', SERVER],
      ports: [{ containerPort: 7000 }, { containerPort: 8080 }],
      readinessProbe: undefined,
      volumeMounts: [{ name: 'www', mountPath: '/www' }],
    },
    podSpec: { volumes: [{ name: 'www', emptyDir: {} }] },
  });

describeWith(VM_PREREQUISITES, 'closed paths', () => {
  const cluster = useChart(1, { replicas: 1, vm: { enabled: false } }, { strict: true });

  async function open(namespace: string, workload: object) {
    await cluster.stack.strict().configure(namespace, {});
    const inNamespace = `--namespace=${namespace}`;
    const { apply } = commandsFor(cluster.stack.env, namespace);
    const pods = async (): Promise<Pod[]> => (await cluster.get('pods', inNamespace)).items;
    const condition = async () => findPathCondition(await cluster.get('gamedeployment/hall', inNamespace));
    await apply(workload);
    await eventually('the servers answer', pods, {
      until: (all) => all.length > 0 && all.every((pod) => playerStateOf(pod) === 'empty'),
    });
    return {
      ...{ apply, pods, condition, inNamespace },
      untilClosed: (reason: string) => eventually(reason, condition, { until: (found) => found?.reason === reason }),
      untilOpen: () => eventually('the path is open', async () => (await condition()) === undefined),
      remove: () => cluster.kubectl('delete', 'namespace', namespace, '--wait=false'),
      async join({ metadata, status }: Pod) {
        const player = await Player.connect(cluster.stack, status!.podIP!);
        expect(await player.send(metadata.name)).toBe(metadata.name);
        return player;
      },
    };
  }

  const listBudgets = async () =>
    (await cluster.get('pdb', '--all-namespaces', `--field-selector=metadata.name=${IN_USE_BUDGET}`)).items;
  const diagnose = async (check: string) =>
    JSON.parse((await cluster.tryHoldfast('doctor', '--output=json')).stdout).findings.filter(
      (finding: { check: string }) => finding.check === check,
    );

  test.concurrent('a mesh that refuses the query is named, and an abort keeps the player of the new server', async () => {
    const game = await open('mesh', server(2, { [EXCLUDED_PORTS]: '7000' }));
    await cluster.stack.strict().configure('mesh', { proxy: 'last', mtls: true });
    await game.apply(server(2, { [EXCLUDED_PORTS]: '7000', version: '2' }));
    const { message } = (await game.untilClosed('GameUnreachable'))!;
    expect(message).toMatch(new RegExp(`container istio-proxy .* Add 8080 to the annotation ${EXCLUDED_PORTS}`));
    expect(await diagnose('paths')).toContainEqual(expect.objectContaining({ status: 'warning', fix: message }));

    const updated = (await game.pods()).find(({ metadata }) => metadata.annotations?.version === '2')!;
    const player = await game.join(updated);
    const { stdout, stderr } = await cluster.tryHoldfast('abort', 'gd/hall', game.inNamespace);
    expect(stdout + stderr).toContain(`the players of pod ${updated.metadata.name} cannot be seen`);
    const findWait = async () => (await cluster.get('hookruns', game.inNamespace)).items[0];
    await eventually('the abort waits for the server', findWait);
    expect(await player.send('still here')).toBe('still here');
    await game.remove();
  });

  test.concurrent('a policy that admits only the controller is named, until it admits the namespace', async () => {
    const game = await open('policy', server(1));
    const admit = (podSelector: object) => {
      const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': 'holdfast-system' } };
      const spec = { podSelector: {}, ingress: [{ from: [{ namespaceSelector, podSelector }] }] };
      const metadata = { name: 'holdfast', namespace: 'default' };
      return game.apply({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec });
    };
    await admit({ matchLabels: { 'app.kubernetes.io/component': 'controller' } });
    await game.untilClosed('AdmissionCannotReachGame');
    await admit({});
    await game.untilOpen();
    await game.remove();
  });

  test('behind a new firewall a drain fails and keeps the player, and a person can still delete a server', async () => {
    const game = await open('firewall', server(2));
    const [occupied, empty] = (await game.pods()) as [Pod, Pod];
    const player = await game.join(occupied);
    await eventually('the player counts', async () =>
      (await game.pods()).some((pod) => playerStateOf(pod) === 'occupied'),
    );
    const unblock = await cluster.stack.strict().blockControlPlane(10_250);
    const drain = cluster.kubectl('drain', 'real-1', '--pod-selector=app=hall', '--delete-emptydir-data').catch(String);

    expect((await game.untilClosed('WebhookUnreachable'))?.message).toMatch(/A firewall .* admission\.hostNetwork/);
    expect(await diagnose('webhook-call')).toMatchObject([
      { status: 'problem', fix: expect.stringMatching(/^A firewall/) },
    ]);
    expect(await drain).toContain('failed calling webhook');
    expect(await player.send('still here')).toBe('still here');

    await cluster.kubectl(
      'annotate',
      'pod',
      empty.metadata.name,
      game.inNamespace,
      'holdfast.dev/allow-removal-without-hook=true',
    );
    await cluster.kubectl('delete', 'pod', empty.metadata.name, game.inNamespace);
    await Promise.all([unblock(), cluster.kubectl('uncordon', 'real-1')]);
    await game.untilOpen();
    player.close();
    await expect.poll(listBudgets).toEqual([]);
    await game.remove();
  });

  test('a proxy in front of the admission server is named, and uninstalling removes the budgets', async () => {
    const game = await open('proxy', server(1));
    await game.join((await game.pods())[0]!);
    await cluster.stack.strict().configure('holdfast-system', { proxy: 'native', mtls: true });
    const patch = { spec: { template: { metadata: { annotations: { [EXCLUDED_PORTS]: '10251' } } } } };
    await cluster.kubectl('patch', 'deployment/holdfast-admission', SYSTEM, '--patch', JSON.stringify(patch));
    await expect
      .poll(async () => (await game.condition())?.message)
      .toMatch(new RegExp(`container istio-proxy .* Add 10250 to the annotation ${EXCLUDED_PORTS}`));
    await expect.poll(listBudgets).not.toEqual([]);
    await cluster.helm(['uninstall', 'holdfast', SYSTEM]);
    await expect.poll(listBudgets).toEqual([]);
  });
});
