/** Prewarms a Deployment's new images with an ImageLoader, on the nodes of its pods, before the first new pod. */
import { API_VERSION, IMAGE_LOADER } from '../../crds/api.ts';
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import type { ImageLoader, ImageLoaderSpec } from '../../crds/image-loader.ts';
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import { parsePrewarmSettings } from '../prewarm/settings.ts';
import { boundCommand } from '../rollout/command-text.ts';
import { controllerReferenceTo } from '../util/ownership.ts';
import { isActive } from './replica-sets.ts';
import type { Problem } from './types.ts';

const imagesOf = ({ spec }: PodTemplateSpec): string[] =>
  [...(spec.initContainers ?? []), ...spec.containers].flatMap(({ image }) => image ?? []);

/** Returns the ImageLoader that the target needs. It has the target's name. */
export function buildImageLoader(
  deployment: Deployment,
  target: ReplicaSet,
  stable: ReplicaSet,
): ImageLoader | undefined {
  const settings = parsePrewarmSettings(deployment);
  const present = imagesOf(stable.spec.template);
  const images = [...new Set(imagesOf(target.spec.template))].filter((image) => !present.includes(image));
  if (isActive(target) || !isActive(stable) || images.length === 0 || typeof settings === 'string') return undefined;
  const { imagePullSecrets, tolerations, serviceAccountName } = target.spec.template.spec as Partial<ImageLoaderSpec>;
  const { name, namespace } = target.metadata;
  return {
    apiVersion: API_VERSION,
    kind: IMAGE_LOADER.kind,
    metadata: { name, namespace, ownerReferences: [controllerReferenceTo(deployment)] },
    spec: {
      images,
      imagePullSecrets,
      serviceAccountName,
      tolerations,
      imagePullPolicy: 'IfNotPresent',
      podSelector: deployment.spec.selector,
      parallelism: settings.parallelism,
      jobTimeout: settings.timeoutSeconds,
      backoffLimit: settings.attempts - 1,
    },
  };
}

/** Returns why the rollout still waits for the loader, which is undefined until it has been created. */
export function findPrewarmHold(deployment: Deployment, loader: ImageLoader | undefined): Problem | undefined {
  const { reason = 'Prewarming', message } = loader?.status?.conditions?.[0] ?? {};
  if (reason === 'Prewarming') return { reason, message: 'Nodes are pulling the new images' };
  const settings = parsePrewarmSettings(deployment);
  if (reason !== 'PrewarmFailed' || (typeof settings === 'object' && settings.onFailure === 'continue'))
    return undefined;
  // The loader is named after the new ReplicaSet.
  const retry = boundCommand('retry', deployment, { revision: loader?.metadata.name });
  const remedy = `change the template, or fix the cause and run \`${retry}\``;
  return { reason, message: `${message}; ${remedy}` };
}
