/** Checks that Flux's controllers have the feature gates of docs/guides/flux.md. */
import { itemsOf } from '../../core/util/plain-json.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { deployments } from '../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, orOk, warning } from './findings.ts';

const COMPONENT_LABEL = 'app.kubernetes.io/component';
const FLAG = '--feature-gates';

/** The first versions that know all their gates. Flux exits on an unknown one. */
const MINIMUM_VERSIONS: Record<string, string> = { 'kustomize-controller': '1.7', 'helm-controller': '1.5.2' };

const GATES = [
  {
    name: 'CancelHealthCheckOnNewRevision',
    controllers: ['kustomize-controller', 'helm-controller'],
    consequence: 'while it waits for a rollout, it applies no revert',
  },
  {
    name: 'DefaultToRetryOnFailure',
    controllers: ['helm-controller'],
    consequence: 'a pause that outlasts the timeout of a HelmRelease fails it for good, or rolls it back',
  },
];

/** A cluster without Flux has no finding. */
export async function checkFlux({ client }: DoctorContext): Promise<Finding[]> {
  const labelSelector = `app.kubernetes.io/part-of=flux,${COMPONENT_LABEL} in (kustomize-controller,helm-controller)`;
  const { items } = await client.list(deployments, { labelSelector });
  if (items.length === 0) return [];
  return orOk(items.flatMap(judgeFluxController), 'Flux applies a revert while it waits for a rollout');
}

export function judgeFluxController({ metadata, spec }: Deployment): Finding[] {
  const enabled = readGates(spec.template.spec.containers.flatMap(({ args }) => itemsOf(args).map(String)));
  const component = metadata.labels?.[COMPONENT_LABEL] ?? '';
  return GATES.filter(({ name, controllers }) => controllers.includes(component) && !enabled.get(name)).map(
    ({ name, consequence }) =>
      warning(
        `deployment/${metadata.name} -n ${metadata.namespace} lacks the feature gate ${name}: ${consequence}`,
        `Add ${FLAG}=${name}=true to its arguments, with a patch in Flux's own kustomization.yaml. ` +
          `That needs ${component} ${MINIMUM_VERSIONS[component]} or newer: an older one may exit on the gate.`,
      ),
  );
}

/** The flag can be repeated, and the last value of a gate counts. */
function readGates(args: string[]): Map<string, boolean> {
  const lists = args.flatMap((arg, index) => {
    if (args[index - 1] === FLAG) return arg;
    return arg.startsWith(`${FLAG}=`) ? arg.slice(FLAG.length + 1) : [];
  });
  const pairs = lists.flatMap((list) => list.split(',')).map((pair) => pair.split('=').map((part) => part.trim()));
  return new Map(pairs.map(([name = '', value = '']) => [name, /^(?:1|t|true)$/i.test(value)]));
}
