/** A preload that makes a process's wall clock wrong by the milliseconds in the file `CLOCK_ERROR_FILE`, which may change. */
import { readFileSync } from 'node:fs';

const readErrorMs = (): number => Number(readFileSync(process.env.CLOCK_ERROR_FILE!, 'utf8'));
let errorMs = readErrorMs();
setInterval(() => (errorMs = readErrorMs()), 100).unref();

const trueNow = Date.now;
Date.now = () => trueNow() + errorMs;
globalThis.Date = new Proxy(Date, {
  construct: (target, args, newTarget) => Reflect.construct(target, args.length === 0 ? [Date.now()] : args, newTarget),
});
