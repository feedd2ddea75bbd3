/** The ports that a container's probes and lifecycle handlers call. Each is a number or the name of a port. */
import type { Container } from '../../crds/kubernetes.ts';
import { type Fields, fieldsOf, mapField, mapObject } from '../util/plain-json.ts';

const PROBES = ['startupProbe', 'readinessProbe', 'livenessProbe'];
const HANDLERS = ['postStart', 'preStop'];
const ACTIONS = ['httpGet', 'tcpSocket', 'grpc'];

const mapEach = (keys: string[], change: (fields: Fields) => Fields) => (fields: Fields) =>
  keys.reduce((result, key) => mapField(result, key, mapObject(change)), fields);

export function mapProbedPorts(container: Container, change: (port: unknown) => unknown): Container {
  const mapActions = mapEach(ACTIONS, (action) => mapField(action, 'port', change));
  const withProbes = mapEach(PROBES, mapActions)(container);
  return mapEach(['lifecycle'], mapEach(HANDLERS, mapActions))(withProbes) as Container;
}

export const listProbedPorts = (container: Container): unknown[] =>
  [...PROBES.map((key) => container[key]), ...HANDLERS.map((key) => fieldsOf(container.lifecycle)[key])].flatMap(
    (handler) => ACTIONS.flatMap((key) => fieldsOf(fieldsOf(handler)[key]).port ?? []),
  );
