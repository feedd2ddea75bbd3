/** Ctrl-C handling for commands that start servers. */

/** Aborts on the first signal, for a clean shutdown. A second signal exits, and the watchdog kills the servers. */
export function abortOnInterrupt(): AbortSignal {
  const controller = new AbortController();
  const onSignal = (name: NodeJS.Signals) => {
    if (controller.signal.aborted) process.exit(1);
    controller.abort(new Error(`${name}: stopping`));
  };
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, onSignal);
  return controller.signal;
}
