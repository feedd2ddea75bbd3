/**
 * Renders the Job spec of a hook. Arguments are substituted only in `command`, `args`, `env` values and the names of
 * claims, so they cannot alter the rest of the Job.
 */
import type { JobProvider } from '../../crds/provider.ts';
import { fieldsOf, isFields } from '../util/plain-json.ts';
import type { Syntax } from './places/place.ts';
import { containerText, objectName } from './places/text.ts';
import { templateRenderer } from './template.ts';

type JobSpec = JobProvider['spec'];
type Container = JobSpec['template']['spec']['containers'][number];

/** @throws TemplateError */
export function renderJobSpec(spec: JobSpec, args: ReadonlyMap<string, string>): JobSpec {
  const render = templateRenderer(args);
  return mapJobTexts(spec, (_path, text, syntax) => render(text, syntax));
}

/** Applies `transform` to every string that may contain arguments. Paths are relative to `spec`. */
export function mapJobTexts(spec: JobSpec, transform: Transform): JobSpec {
  const pod = spec.template.spec;
  const { containers, initContainers, volumes } = pod;
  return {
    ...spec,
    template: {
      ...spec.template,
      spec: {
        restartPolicy: 'Never',
        ...pod,
        containers: mapContainers(containers, 'containers', transform),
        // The CRD does not check this list. The API server rejects the Job if it is malformed.
        ...(Array.isArray(initContainers) &&
          initContainers.every(isFields) && {
            initContainers: mapContainers(initContainers, 'initContainers', transform),
          }),
        ...(Array.isArray(volumes) && { volumes: volumes.map((each, index) => mapVolume(each, index, transform)) }),
      },
    },
  };
}

type Transform = (path: string, text: string, syntax: Syntax) => string;

function mapVolume(volume: unknown, index: number, transform: Transform): unknown {
  const claim = fieldsOf(fieldsOf(volume).persistentVolumeClaim);
  if (typeof claim.claimName !== 'string') return volume;
  const path = `template.spec.volumes[${index}].persistentVolumeClaim.claimName`;
  const claimName = transform(path, claim.claimName, objectName);
  return { ...fieldsOf(volume), persistentVolumeClaim: { ...claim, claimName } };
}

function mapContainers(containers: Container[], field: string, transform: Transform): Container[] {
  return containers.map((container, index) => mapContainer(container, `template.spec.${field}[${index}]`, transform));
}

function mapContainer(container: Container, path: string, transform: Transform): Container {
  const { command, args, env } = container;
  const mapped = { ...container };
  if (Array.isArray(command)) mapped.command = mapTexts(command, `${path}.command`, transform);
  if (Array.isArray(args)) mapped.args = mapTexts(args, `${path}.args`, transform);
  if (Array.isArray(env))
    mapped.env = env.map((entry, index) => mapEnvVar(entry, `${path}.env[${index}].value`, transform));
  return mapped;
}

function mapTexts(texts: unknown[], path: string, transform: Transform): unknown[] {
  return texts.map((text, index) =>
    typeof text === 'string' ? transform(`${path}[${index}]`, text, containerText) : text,
  );
}

function mapEnvVar(entry: unknown, path: string, transform: Transform): unknown {
  if (typeof entry !== 'object' || entry === null || !('value' in entry)) return entry;
  return typeof entry.value === 'string' ? { ...entry, value: transform(path, entry.value, containerText) } : entry;
}
