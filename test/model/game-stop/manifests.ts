/** The workload, revisions and HookTemplates of a draw. */
import { withContents } from '../../../core/config-maps/template.ts';
import { revisionOf } from '../../../core/pods/predicates.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { HookTemplate } from '../../../crds/hook-template.ts';
import type { Pod, PodSpec, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { measureContent } from '../../../kubernetes/config-maps.ts';
import { aWorkload } from '../../support/fixtures/pods.ts';
import type { Draw } from './draw.ts';

const action = (name: string) => ({ name, provider: { exec: { command: [name], timeoutSeconds: 60 } } });
const DEADLINE = {
  name: 'deadline',
  interval: '4s',
  count: 5,
  successfulLimit: 1,
  exhaustedResult: 'Successful',
  successCondition: 'result == 0',
  provider: { players: {} },
};

export const HOOK_TEMPLATES = Object.fromEntries(
  Object.entries({
    timed: { activeDeadlineSeconds: 20, metrics: [action('save')] },
    kick: { policy: 'Ordered', metrics: [action('kick'), action('save')] },
    deadline: { policy: 'Ordered', metrics: [action('announce'), DEADLINE, action('save')] },
    told: { metrics: [{ name: 'save', provider: { exec: { command: ['{{ args.Cause }}', '{{ args.Replicas }}'] } } }] },
    poll: { metrics: [{ ...DEADLINE, count: undefined, exhaustedResult: undefined }] },
    reopen: { metrics: [action('reopen')] },
  }).map(([name, spec]) => [name, { kind: 'HookTemplate', metadata: { name }, spec } as HookTemplate]),
);

export const SETTINGS = ['easy', 'hard'].map((value) => ({ metadata: { name: value }, data: { value } }));

/** What each revision changes. A new variable needs a new pod. */
const EDITS: Record<string, { game?: number; side?: number; settings?: number; variable?: string }> = {
  r1: {},
  r2: { game: 2 },
  r3: { side: 2 },
  r4: { game: 3, side: 3 },
  r5: { settings: 1 },
  r6: { variable: 'new' },
};

/** An update in steps relabels a pod before it replaces the game's image. */
export function runsImageOf(pod: Pod): boolean {
  const { image = '' } = pod.spec.containers.find(({ name }) => name === 'game')!;
  return /\d+/.exec(image.replace('sha256', ''))?.[0] === String(EDITS[revisionOf(pod)]?.game ?? 1);
}

export const hasOneServer = ({ volume }: Draw): boolean =>
  volume === 'claim' || volume === 'hostPath' || volume === 'readOnly';

/** Long enough for every quick save. */
export const GRACE_SECONDS = 12;

/** A claim template replaces the volume of the same name. */
function withWorld({ volume, sigterm, takeovers }: Draw, spec: PodSpec, isLast: boolean): PodSpec {
  const source =
    volume === 'hostPath'
      ? { hostPath: { path: '/srv/world' } }
      : { persistentVolumeClaim: { claimName: takeovers && isLast ? 'second-world' : 'world' } };
  const mount = { name: 'data', mountPath: '/data', readOnly: volume === 'readOnly' };
  const { terminationGracePeriodSeconds: _, volumes, containers, ...rest } = spec;
  return {
    ...rest,
    ...((sigterm !== 'slow' || volume === 'readOnly') && { terminationGracePeriodSeconds: GRACE_SECONDS }),
    volumes: [...(volumes as object[]), { name: 'data', ...source }],
    containers: containers.map((each) =>
      each.name === 'game' ? { ...each, volumeMounts: [...(each.volumeMounts as object[]), mount] } : each,
    ),
  };
}

export const QUERY_PORT = 7001;

/** The containers that have the host port, and that answer the query. */
export const rolesOf = ({ sidecar, ports }: Draw) => ({
  exposed: sidecar !== 'none' && ports === 'relay' ? 'side' : 'game',
  queried: sidecar !== 'none' && ports === 'exporter' ? 'side' : 'game',
});

function buildTemplate(
  draw: Draw,
  { game = 1, side = 1, settings = 0, variable = '' },
  app = 'lobby',
): PodTemplateSpec {
  const { exposed, queried } = rolesOf(draw);
  const portsOf = (name: string) => [
    ...(name === exposed ? [{ name: 'play', containerPort: 7000 }] : []),
    ...(name === queried ? [{ name: 'query', containerPort: QUERY_PORT }] : []),
  ];
  const probe = draw.probe !== 'none' && { readinessProbe: { tcpSocket: { port: 7000 } } };
  const lifecycle = { preStop: { sleep: { seconds: draw.preStop === 'longest' ? 6 : 4 } } };
  const sleeps = (draw.preStop ?? 'none') !== 'none';
  const main = {
    ...probe,
    ...(sleeps && { lifecycle }),
    name: 'game',
    image: `game:${game}`,
    ports: portsOf('game'),
    env: [{ name: 'MODE', value: variable }],
    volumeMounts: [{ name: 'settings' }],
  };
  const restartPolicy = draw.faults.includes('sidecarExit') ? 'Never' : undefined;
  const helper = {
    ...probe,
    ...(sleeps && draw.preStop !== 'game' && { lifecycle }),
    name: 'side',
    image: `side:${side}`,
    ports: portsOf('side'),
    restartPolicy,
  };
  const containers = { none: [main], first: [helper, main], last: [main, helper] }[draw.sidecar];
  const volumes = [{ name: 'settings', configMap: { name: 'settings' } }];
  const tolerations = [{ operator: 'Exists', tolerationSeconds: 300 }];
  const spec = {
    terminationGracePeriodSeconds: sleeps ? 6 : 1,
    containers,
    volumes,
    ...(draw.removal === 'taint' && { tolerations }),
  };
  const template = { metadata: { labels: { app } }, spec: draw.volume ? withWorld(draw, spec, variable !== '') : spec };
  const content = { configMap: 'settings', reload: draw.config === 'reload', ...measureContent(SETTINGS[settings]!) };
  return draw.config === 'none' ? template : withContents(template, [content]);
}

export const buildRevisions = (draw: Draw, app?: string) =>
  Object.entries(EDITS).map(([name, edit], number) => ({ name, number, template: buildTemplate(draw, edit, app) }));

export const minReadyOf = ({ kind, minReady }: Draw) => (kind === 'GameStatefulSet' ? 0 : minReady);

/** The field is valid only with something that tells whether the match is over. */
export const claimSecondsOf = ({ claimSeconds, players, preDelete, causes }: Draw) =>
  players === 'none' && (preDelete === 'none' || causes !== 'all') ? undefined : claimSeconds;

export const MAX_WAIT_SECONDS = 30;
/** `maxUnavailable` and `maxSurge` together. */
export const BATCH_SIZE = 2;

export const pathOf = ({ query }: Draw, revision: string) =>
  query === 'moves' && ['r2', 'r4'].includes(revision) ? '/online' : '/players';

const CAUSES = {
  all: undefined,
  scaleIn: ['ScaleIn'],
  notUpdate: ['ScaleIn', 'Replacement', 'Eviction', 'Restart', 'WorkloadDeletion'],
};

export function buildWorkload(draw: Draw, name = 'lobby'): GameWorkload {
  const hookOf = (templateName: string) => (templateName === 'none' ? undefined : { hook: { templateName } });
  const budget = { maxUnavailable: BATCH_SIZE - draw.surge, maxSurge: draw.surge };
  const players = {
    protocol: draw.ports === 'game' ? 'Minecraft' : 'HTTP',
    port: 'query',
    path: pathOf(draw, 'r1'),
    ...(draw.maxWait && { maxWaitSeconds: MAX_WAIT_SECONDS }),
    leaveServices: draw.leaveServices && draw.kind !== 'fleet' && draw.gate !== 'disabled',
    ...(draw.players === 'named' && { containers: ['game'] }),
  };
  const isSet = draw.kind === 'GameStatefulSet';
  const spec: object = {
    replicas: hasOneServer(draw) ? 1 : 3,
    selector: { matchLabels: { app: name } },
    ...(!isSet && { minReadySeconds: draw.minReady }),
    template: buildTemplate(draw, {}, name),
    updateStrategy: {
      type: draw.strategy,
      ...(draw.oldVersionsReadWorlds && { oldVersionsReadWorlds: true }),
      inPlaceUpdateStrategy: { policy: draw.policy, gracePeriodSeconds: draw.gate === 'grace' ? 4 : 0 },
      ...(isSet ? { rollingUpdate: budget } : budget),
    },
    disableReadinessGate: draw.gate === 'disabled',
    preDeleteUpdateStrategy:
      draw.preDelete === 'none' ? undefined : { ...hookOf(draw.preDelete), causes: CAUSES[draw.causes] },
    preInplaceUpdateStrategy: hookOf(draw.preUpdate),
    postInplaceUpdateStrategy: hookOf(draw.postUpdate ? 'reopen' : 'none'),
    ...(draw.players !== 'none' && { players }),
    ...(draw.ports !== 'internal' && { hostPorts: [{ name: 'play', from: 7000, to: 7099 }] }),
    ...(draw.kind === 'fleet' && {
      fleet: {
        maxPods: hasOneServer(draw) ? 1 : 6,
        claimsPerPod: draw.claimsPerPod,
        claimSeconds: claimSecondsOf(draw),
      },
    }),
    ...(isSet && { serviceName: 'lobby', podManagementPolicy: draw.surge ? 'Parallel' : 'OrderedReady' }),
    ...(draw.volume === 'templates' && { volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }] }),
  };
  const { metadata, ...rest } = aWorkload(spec);
  return {
    ...rest,
    metadata: { ...metadata, name },
    kind: isSet ? 'GameStatefulSet' : 'GameDeployment',
  } as GameWorkload;
}
