/** Logging as JSON lines on standard output, for the controller and the Temporal SDK. */
import type { LogLevel, Logger as TemporalLogger } from '@temporalio/worker';
import { type Logger, pino } from 'pino';

export function createLog(level: string, bindings: Record<string, string>): Logger {
  return pino({ level, base: bindings, timestamp: pino.stdTimeFunctions.isoTime });
}

const LEVELS = { TRACE: 'trace', DEBUG: 'debug', INFO: 'info', WARN: 'warn', ERROR: 'error' } as const;
/** The SDK logs this when a worker starts. It is expected, because each worker serves only some task types. */
const EXPECTED_STARTUP_MESSAGE = /^No (workflows|Nexus services|activities) registered/;

/** Adapts `log` for the Temporal SDK. If `minLevel` is `warn`, info messages are logged at debug level. */
export function temporalLogger(log: Logger, minLevel: 'info' | 'warn' = 'info'): TemporalLogger {
  const write = (level: LogLevel, message: string, meta?: object) => {
    const isMinor = EXPECTED_STARTUP_MESSAGE.test(message) || (minLevel === 'warn' && level === 'INFO');
    log[isMinor ? 'debug' : LEVELS[level]]({ ...meta }, message);
  };
  const atLevel = (level: LogLevel) => (message: string, meta?: object) => write(level, message, meta);
  const levels = {
    trace: atLevel('TRACE'),
    debug: atLevel('DEBUG'),
    info: atLevel('INFO'),
    warn: atLevel('WARN'),
    error: atLevel('ERROR'),
  };
  return { ...levels, log: write };
}
