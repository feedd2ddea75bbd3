/** Finds the containers that read something new, although their own specs are equal in two revisions. */
import type { Container, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { findConfigUse } from '../../config-maps/references.ts';
import { type Content, isImplicit, slotsOf } from '../../config-maps/template.ts';
import { type Fields, fieldsOf, itemsOf } from '../../util/plain-json.ts';
import { runningContainers } from '../containers.ts';

export interface InputChanges {
  /** The containers that must restart, each with what differs for it. */
  restarts?: Record<string, string>;
  /** The containers whose files change under the running process. */
  reloads?: string[];
  /** The slots of the ConfigMaps whose content differs. */
  slots?: number[];
}

/** The value that a variable gets from the downward API, as far as the template decides it. */
function readDownward({ metadata, spec }: PodTemplateSpec, variable: Fields): unknown {
  const { fieldRef, resourceFieldRef } = fieldsOf(variable.valueFrom);
  const [, map, key = ''] =
    /^metadata\.(labels|annotations)\['(.+)'\]$/.exec(String(fieldsOf(fieldRef).fieldPath)) ?? [];
  if (map !== undefined) return fieldsOf(metadata?.[map])[key] ?? '';
  const { containerName, resource } = fieldsOf(resourceFieldRef);
  const [list = '', name = ''] = String(resource).split('.');
  const resources = fieldsOf(runningContainers(spec).find((other) => other.name === containerName)?.resources);
  return fieldsOf(resources[list])[name] ?? fieldsOf(resources.limits)[name];
}

function findChangedVariable(from: PodTemplateSpec, to: PodTemplateSpec, { env }: Container): string | undefined {
  const changed = itemsOf(env)
    .map(fieldsOf)
    .find((variable) => readDownward(from, variable) !== readDownward(to, variable));
  return changed && `the variable ${String(changed.name)}`;
}

/** Takes normalized templates with the same containers and slots. Returns what differs if that needs a new pod. */
export function diffInputs(from: PodTemplateSpec, to: PodTemplateSpec, request?: string): InputChanges | string {
  const [before, after] = [slotsOf(from), slotsOf(to)];
  const slots = [...after.keys()].filter(
    (slot) => before.has(slot) && before.get(slot)?.hash !== after.get(slot)?.hash,
  );
  const changed = slots.map((slot) => after.get(slot)!);
  const running = runningContainers(to.spec);
  const useOf = (container: Container, { configMap }: Content) => findConfigUse(to.spec, container, configMap);
  const usedBy = (container: Container): Content[] => changed.filter((content) => useOf(container, content));
  const mayReload = (content: Content) => {
    const old = before.get(slots[changed.indexOf(content)]!);
    // A generated name is how Kustomize asks for a restart.
    const isRenamed = isImplicit(content) && old?.configMap !== content.configMap;
    // Otherwise an abort would only reload what its rollout has restarted for.
    return content.reload && old?.reload && !isRenamed;
  };
  const findCause = (container: Container): string | undefined => {
    const atStart = usedBy(container).find(
      (content) => !(mayReload(content) && useOf(container, content) === 'files' && running.includes(container)),
    );
    return atStart ? `ConfigMap ${atStart.configMap}` : findChangedVariable(from, to, container);
  };
  const init = to.spec.initContainers?.find((container) => !running.includes(container) && findCause(container));
  if (init !== undefined) return `${findCause(init)} of init container ${init.name}`;
  const restarts = running.flatMap((container) => {
    const cause = findCause(container) ?? request;
    return cause === undefined ? [] : [[container.name, cause] as const];
  });
  const reloads = running.filter((container) => usedBy(container).length > 0 && !(findCause(container) ?? request));
  return {
    ...(restarts.length > 0 && { restarts: Object.fromEntries(restarts) }),
    ...(reloads.length > 0 && { reloads: reloads.map(({ name }) => name) }),
    ...(changed.length > 0 && { slots }),
  };
}
