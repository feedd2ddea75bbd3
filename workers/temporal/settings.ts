/** Where Temporal is, without loading its client. As in the Temporal CLI, flags take precedence over TEMPORAL_* and the file. */
import type { TLSConfig } from '@temporalio/client';
import { type ClientConnectConfig, loadClientConnectConfig } from '@temporalio/envconfig';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';

export interface TemporalSettings {
  options: ClientConnectConfig['connectionOptions'] & { address: string };
  address: string;
  namespace: string;
}

export interface TemporalSource {
  temporalAddress?: string;
  temporalNamespace?: string;
  /** Ignore the TEMPORAL_* variables and the configuration file. */
  ignoresEnvironment?: boolean;
  builtIn?: { getTls(): TLSConfig };
}

const DEFAULT_ADDRESS = '127.0.0.1:7233';
const EMPTY_CONFIG: ClientConnectConfig = { connectionOptions: {} };

/** @throws UserFacingError if the configuration cannot be read. */
export function readTemporalOptions(target: TemporalSource): TemporalSettings {
  try {
    const { connectionOptions, namespace } = target.ignoresEnvironment ? EMPTY_CONFIG : loadClientConnectConfig();
    const address = target.temporalAddress ?? connectionOptions.address ?? DEFAULT_ADDRESS;
    return {
      options: { ...connectionOptions, address, ...(target.builtIn && { tls: target.builtIn.getTls() }) },
      address,
      namespace: target.temporalNamespace ?? namespace ?? 'default',
    };
  } catch (cause) {
    throw new UserFacingError(`The configuration of Temporal cannot be read: ${formatErrorLine(cause)}`, {
      cause,
      exitCode: 2,
    });
  }
}
