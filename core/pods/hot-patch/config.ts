/** Parses and validates the pod template annotation that turns on the hot patch loader. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Container, PodSpec, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { type Fields, fieldsOf, isFields, itemsOf } from '../../util/plain-json.ts';

export const HOT_PATCH_CONFIG_ANNOTATION = 'holdfast.dev/hot-patch';

/** Linux signal numbers, which are the same on x86-64 and arm64. */
export const RELOAD_SIGNALS = { SIGHUP: 1, SIGUSR1: 10, SIGUSR2: 12 } as const;

type Reload = { signal: keyof typeof RELOAD_SIGNALS } | { url: string };

export type HotPatchConfig = Reload & {
  container: string;
  /** Absolute directories of the container's image, sorted and without a trailing slash. */
  paths: string[];
};

const KEYS = ['container', 'paths', 'signal', 'url'];
const MAX_PATHS = 16;
const PATH = /^\/[\w.+@/-]{1,255}$/;
/** The runtime, the kubelet or the loader mounts something at each of these. */
const RESERVED_PATHS = ['/proc', '/sys', '/dev', '/etc/hosts', '/var/run/secrets', '/run/secrets', '/.holdfast'];
const LOOPBACK_URL = /^http:\/\/(127\.0\.0\.1|localhost|\[::1\])(:[1-9]\d{0,4})?(\/[\w.~%/?&=+,:@-]{0,255})?$/;

class InvalidConfig extends Error {}

/** Undefined if the template has no annotation, or an invalid one. */
export function hotPatchConfigOf(template: PodTemplateSpec): HotPatchConfig | undefined {
  const config = tryParse(template);
  return typeof config === 'string' ? undefined : config;
}

/** Returns a message that names the invalid field, if there is one. */
export function validateHotPatch(template: PodTemplateSpec): string | undefined {
  const config = tryParse(template);
  if (typeof config !== 'string') return undefined;
  return `spec.template.metadata.annotations["${HOT_PATCH_CONFIG_ANNOTATION}"] is invalid: ${config}`;
}

/** Whether the annotation is on the workload instead of its pod template. */
export const isHotPatchMisplaced = ({ metadata, spec }: GameWorkload): boolean =>
  metadata.annotations?.[HOT_PATCH_CONFIG_ANNOTATION] !== undefined &&
  spec.template.metadata?.annotations?.[HOT_PATCH_CONFIG_ANNOTATION] === undefined;

function tryParse({ metadata, spec }: PodTemplateSpec): HotPatchConfig | string | undefined {
  const text = metadata?.annotations?.[HOT_PATCH_CONFIG_ANNOTATION];
  if (text === undefined) return undefined;
  try {
    return parseConfig(JSON.parse(text), spec);
  } catch (error) {
    // The parser's message quotes the text, whose url may hold a token.
    if (error instanceof SyntaxError) return `it is not JSON${/ at position \d+/.exec(error.message)?.[0] ?? ''}`;
    if (error instanceof InvalidConfig) return error.message;
    throw error;
  }
}

function parseConfig(value: unknown, spec: PodSpec): HotPatchConfig {
  if (!isFields(value)) throw new InvalidConfig('it must be a JSON object');
  const unknown = Object.keys(value).find((key) => !KEYS.includes(key));
  if (unknown !== undefined) throw new InvalidConfig(`${JSON.stringify(unknown)} is not one of ${KEYS.join(', ')}`);
  if (value.container === undefined) throw new InvalidConfig('container is required');
  const container = spec.containers.find(({ name }) => name === value.container);
  if (container === undefined)
    throw new InvalidConfig(`container ${JSON.stringify(value.container)} is not in spec.template.spec.containers`);
  return { container: container.name, paths: parsePaths(value.paths, container), ...parseReload(value, spec) };
}

const isWithin = (path: string, parent: string): boolean => `${path}/`.startsWith(`${parent}/`);

function parsePaths(value: unknown, container: Container): string[] {
  if (!Array.isArray(value) || value.length === 0 || value.length > MAX_PATHS)
    throw new InvalidConfig(`paths must be a list of 1 to ${MAX_PATHS} directories`);
  const mounts = itemsOf(container.volumeMounts).map((mount) => String(fieldsOf(mount).mountPath));
  const paths: string[] = [];
  for (const [index, item] of value.entries()) {
    const field = `paths[${index}] ${JSON.stringify(item)}`;
    const path = typeof item === 'string' ? item.replace(/\/$/, '') : '';
    if (!PATH.test(path) || /\/\.{0,2}(\/|$)/.test(path))
      throw new InvalidConfig(`${field} must be a normalized absolute path of up to 256 letters, digits and ._+@-/`);
    const overlap = [...RESERVED_PATHS, ...paths].find((other) => isWithin(path, other) || isWithin(other, path));
    if (overlap !== undefined) throw new InvalidConfig(`${field} overlaps ${overlap}`);
    const mount = mounts.find((mountPath) => isWithin(mountPath, path));
    if (mount !== undefined) throw new InvalidConfig(`${field} contains the volume mount ${mount}`);
    paths.push(path);
  }
  return paths.sort();
}

function parseReload({ signal, url }: Fields, spec: PodSpec): Reload {
  if ((signal === undefined) === (url === undefined)) throw new InvalidConfig('set exactly one of signal and url');
  if (signal === undefined) {
    if (typeof url === 'string' && LOOPBACK_URL.test(url)) return { url };
    throw new InvalidConfig('url must be an http URL on 127.0.0.1, localhost or [::1]');
  }
  if (typeof signal !== 'string' || !Object.hasOwn(RELOAD_SIGNALS, signal))
    throw new InvalidConfig(`signal must be one of ${Object.keys(RELOAD_SIGNALS).join(', ')}`);
  if (spec.hostPID === true || spec.shareProcessNamespace === false)
    throw new InvalidConfig('signal cannot be used with hostPID or shareProcessNamespace: false; use url');
  return { signal: signal as keyof typeof RELOAD_SIGNALS };
}
