/** A workload whose game reads one ConfigMap, beside a helper that does not. */
import { COPY_LABEL } from '../../../core/config-maps/copies.ts';
import { listConfigMapNames } from '../../../core/config-maps/references.ts';
import { isActive, isReady } from '../../../core/pods/predicates.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { API_VERSION } from '../../../crds/api.ts';
import type { Condition, ConfigMap, Pod } from '../../../crds/kubernetes.ts';
import type { Commands } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';

export const IN_PLACE = { type: 'InplaceUpdate', maxUnavailable: 1, maxSurge: 0 };
export const CANARY = { canary: { steps: [{ partition: 1 }, { pause: {} }] } };

/** Each has a namespace of its own, unless `namespace` says otherwise. */
export function aWorld(
  cluster: Commands,
  name: string,
  spec: object,
  { kind = 'GameDeployment', namespace = name } = {},
) {
  const [metadata, labels, target] = [{ name, namespace }, { app: name }, `${kind.toLowerCase()}/${name}`];
  const kubectl = (...args: string[]) => cluster.kubectl(...args, `--namespace=${namespace}`);
  const get = (...args: string[]) => cluster.get(...args, `--namespace=${namespace}`);
  const pods = async (): Promise<Pod[]> => (await get('pods', `--selector=app=${name}`)).items.filter(isActive);
  const copies = async (): Promise<ConfigMap[]> => (await get('configmaps', `--selector=${COPY_LABEL}`)).items;
  const configMap = (RULES: string) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { RULES } });
  const setRules = (rules: string) => cluster.exec('kubectl', ['apply', '--server-side', '-f', '-'], configMap(rules));
  const until = (reason: string) =>
    eventually(`${target} has the reason ${reason}`, async () => {
      const ready = findCondition<Condition>((await get(target)).status?.conditions, 'Ready');
      return ready?.reason === reason ? ready : undefined;
    });
  const workload = (image = 'game:1', changes = {}) => {
    const game = { name: 'game', image, volumeMounts: [{ name: 'rules', mountPath: '/rules' }] };
    const pod = {
      containers: [game, { name: 'helper', image: 'helper:1' }],
      volumes: [{ name: 'rules', configMap: { name } }],
    };
    const base = { replicas: 2, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } };
    return {
      apiVersion: API_VERSION,
      kind,
      metadata,
      spec: { ...base, config: [{ configMap: name }], ...spec, ...changes },
    };
  };
  const apply = (image?: string, changes?: object) => cluster.apply(workload(image, changes));
  return {
    ...{ target, kubectl, get, pods, copies, configMap, workload, setRules, until, apply },
    /** On the server's side, kubectl parses no schema between the objects, which takes long on a busy machine. */
    applyTogether: (...items: object[]) => cluster.applyAs('kubectl', { apiVersion: 'v1', kind: 'List', items }),
    holdfast: (verb: string, ...args: string[]) => cluster.holdfast(verb, target, ...args, `--namespace=${namespace}`),
    async create(): Promise<Pod[]> {
      if (namespace === name) await cluster.kubectl('create', 'namespace', name);
      await setRules('old');
      await apply();
      await until('AllPodsAvailable');
      return await pods();
    },
    /** What each ready pod reads, sorted. */
    async rules(): Promise<string[]> {
      const names = (await pods())
        .filter(isReady)
        .map((pod) => listConfigMapNames(pod.spec).find((used) => used !== 'kube-root-ca.crt'));
      const all = await copies();
      return names.map((used) => all.find((copy) => copy.metadata.name === used)?.data?.RULES ?? 'no copy').sort();
    },
    restarts: async () =>
      (await pods()).map(({ status }) => String(status?.containerStatuses?.map((each) => each.restartCount))).sort(),
  };
}

export const uidsOf = (pods: Pod[]) => pods.map(({ metadata }) => metadata.uid);
