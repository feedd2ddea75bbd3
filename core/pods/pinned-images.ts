/**
 * The kubelet restarts a container only for a new image reference. A pin is another reference to the image that runs:
 * `game:7-restart-1@sha256:…`. The runtime goes by the digest alone, so a tag that has moved changes nothing.
 */
import type { Container, Pod } from '../../crds/kubernetes.ts';
import { parseObject } from '../util/plain-json.ts';
import { runningContainers } from './containers.ts';

/** On a pod: JSON with the reference that each pin stands for. */
export const PINS_ANNOTATION = 'holdfast.dev/pinned-images';

/** Leaves room for the suffix within a tag's 128 characters. */
const MAX_TAG_LENGTH = 100;

export function splitImage(image: string): { name: string; tag?: string } {
  const [named = ''] = image.split('@');
  const colon = named.lastIndexOf(':');
  return colon > named.lastIndexOf('/')
    ? { name: named.slice(0, colon), tag: named.slice(colon + 1) }
    : { name: named };
}

/** No pin is used twice in a row or in turns: the kubelet could miss the change in between, and it backs off by reference. */
export function nextPin(image: string, digest: string): string {
  const { name, tag = 'latest' } = splitImage(image);
  const [, base = tag, count = '0'] = /^(.+)-restart-(\d{1,9})$/.exec(tag) ?? [];
  return `${name}:${base.slice(0, MAX_TAG_LENGTH)}-restart-${Number(count) + 1}@${digest}`;
}

/** The reference that the container had before its first pin. */
export function unpin({ metadata }: { metadata?: { annotations?: Record<string, string> } }, image: string): string {
  const original = parseObject(metadata?.annotations?.[PINS_ANNOTATION])?.[image];
  return typeof original === 'string' ? original : image;
}

/** The containers whose pin has lost its digest to an admission policy. No registry has the tag that is left. */
export function listBrokenPins({ metadata, spec }: Pod): string[] {
  const annotation = metadata.annotations?.[PINS_ANNOTATION];
  if (annotation === undefined) return [];
  const tags = Object.keys(parseObject(annotation) ?? {}).flatMap((pin) => splitImage(pin).tag ?? []);
  return runningContainers(spec)
    .filter(({ image = '' }) => !image.includes('@') && tags.includes(splitImage(image).tag ?? ''))
    .map(({ name }) => name);
}

/** Makes the pod comparable with a template. */
export function withoutPins(pod: Pod): Pod {
  if (pod.metadata.annotations?.[PINS_ANNOTATION] === undefined) return pod;
  const restore = (container: Container): Container => ({ ...container, image: unpin(pod, container.image ?? '') });
  const { containers, initContainers } = pod.spec;
  return {
    ...pod,
    spec: { ...pod.spec, containers: containers.map(restore), initContainers: initContainers?.map(restore) },
  };
}

/** For a patch. Each entry has a pinned reference and its original. */
export const buildPinsAnnotation = (originals: string[][]): Record<string, string> => ({
  [PINS_ANNOTATION]: JSON.stringify(Object.fromEntries(originals)),
});
