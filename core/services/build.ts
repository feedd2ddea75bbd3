/** Builds a server's Service from `spec.serviceTemplate`, and the patch that brings an existing one up to date. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Service } from '../../crds/gateway.ts';
import type { ServiceTemplate } from '../../crds/service-template.ts';
import { pruneProtectionFor } from '../argocd/prune-protection.ts';
import { isGameStatefulSet } from '../kinds.ts';
import {
  APPLIED_ANNOTATION,
  appliedOf,
  PORT_RANGE_LABEL,
  SERVICE_KIND_LABEL,
  SERVICE_WORKLOAD_LABEL,
} from '../pods/own-service.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { type Fields, fieldsOf, itemsOf } from '../util/plain-json.ts';
import { INSTANCE_ID_LABEL, POD_NAME_LABEL } from '../well-known-keys.ts';
import { listRangeNumbers, type Numbers } from './ports.ts';

export function buildService(
  workload: GameWorkload,
  template: ServiceTemplate,
  name: string,
  numbers: Numbers,
): Service {
  const identity: Record<string, string> = isGameStatefulSet(workload)
    ? { [POD_NAME_LABEL]: name }
    : { [INSTANCE_ID_LABEL]: name.slice(name.lastIndexOf('-') + 1) };
  const labels = {
    ...template.metadata?.labels,
    [SERVICE_KIND_LABEL]: workload.kind,
    [SERVICE_WORKLOAD_LABEL]: workload.metadata.name,
    ...(template.portRange && { [PORT_RANGE_LABEL]: 'true' }),
  };
  const annotations = { ...template.metadata?.annotations, ...pruneProtectionFor(template.metadata?.annotations) };
  const spec = {
    ...template.spec,
    ports: template.spec.ports.map((each) => ({ targetPort: each.port, ...each, port: numbers.get(each.port)! })),
    selector: { ...workload.spec.selector.matchLabels, ...identity },
    // No other pod could take the players of one that is unready or terminating.
    publishNotReadyAddresses: true,
  };
  const applied = { [APPLIED_ANNOTATION]: canonicalJson({ name, labels, annotations, spec }) };
  const metadata = {
    name,
    namespace: workload.metadata.namespace,
    labels,
    annotations: { ...annotations, ...applied },
  };
  return { apiVersion: 'v1', kind: 'Service', metadata, spec };
}

const replacing = (before: unknown, after: object | undefined): Fields => ({
  ...Object.fromEntries(Object.keys(fieldsOf(before)).map((key) => [key, null])),
  ...after,
});

/**
 * Compares the records, and not the fields, so nothing that a webhook or a cloud's controller changes is fought over. The
 * exceptions are the selector and the numbers from a range, which could send players to another server. The API server keeps the node ports by name.
 */
export function buildPatch(live: Service, wanted: Service): Fields | undefined {
  const { metadata, spec } = wanted;
  const isCurrent = live.metadata.annotations?.[APPLIED_ANNOTATION] === metadata.annotations?.[APPLIED_ANNOTATION];
  const selects = canonicalJson(live.spec?.selector) === canonicalJson(spec?.selector);
  const hasNumbers = listRangeNumbers(wanted).every((port) => listRangeNumbers(live).includes(port));
  if (isCurrent && selects && hasNumbers) return undefined;
  const before = appliedOf(live);
  return {
    metadata: {
      labels: replacing(before.labels, metadata.labels),
      annotations: replacing(before.annotations, metadata.annotations),
    },
    spec: { ...replacing(before.spec, spec), selector: replacing(live.spec?.selector, spec?.selector) },
  };
}

/** Only labels and further ports are known to keep the connections. A cloud may replace its balancer for an annotation. */
export function mayDisconnect(live: Service, wanted: Service): boolean {
  const [before, after] = [live, wanted].map(appliedOf);
  const settingsOf = ({ annotations, spec }: Fields = {}): string =>
    canonicalJson([annotations, { ...fieldsOf(spec), ports: [] }]);
  const portsOf = ({ spec }: Fields = {}): Set<string> =>
    new Set(itemsOf(fieldsOf(spec).ports).map((port) => canonicalJson(port)));
  return settingsOf(before) !== settingsOf(after) || !portsOf(before).isSubsetOf(portsOf(after));
}
