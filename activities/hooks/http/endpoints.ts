/** Ports of single hosts that hooks may not call, such as Temporal's. Other ports of those hosts stay reachable. */

export interface Endpoint {
  /** A name, an address without brackets, or `*` for every host. */
  host: string;
  port: number;
}

/** Stands for the endpoints of the Temporal server that the controller connects to. */
export const TEMPORAL_KEYWORD = 'temporal';
export type EndpointRule = Endpoint | typeof TEMPORAL_KEYWORD;

/** Temporal's default ports: gRPC, the HTTP API, and the development server's UI. The last two can send signals too. */
const TEMPORAL_PORTS: readonly number[] = [7233, 7243, 8233];

/** Parses `host:port`, `[address]:port`, `*:port` or `temporal`. Returns undefined for anything else. */
export function parseEndpointRule(text: string): EndpointRule | undefined {
  if (text === TEMPORAL_KEYWORD) return text;
  const [, address, name, digits] = /^(?:\[([\da-f:.]+)\]|(\*|[\w.-]+)):(\d{1,5})$/i.exec(text) ?? [];
  const [host, port] = [address ?? name, Number(digits)];
  return host !== undefined && port >= 1 && port <= 65_535 ? { host: host.toLowerCase(), port } : undefined;
}

/** `temporalAddress` is `host` or `host:port`. */
export function expandEndpointRules(rules: readonly EndpointRule[], temporalAddress: string): Endpoint[] {
  const [, host = '', port] = /^(?:\w+:\/+)?\[?(.*?)\]?(?::(\d+))?$/.exec(temporalAddress.toLowerCase()) ?? [];
  const ports = new Set(port === undefined ? TEMPORAL_PORTS : [Number(port), ...TEMPORAL_PORTS]);
  return rules.flatMap((rule) => (rule === TEMPORAL_KEYWORD ? [...ports].map((each) => ({ host, port: each })) : rule));
}
