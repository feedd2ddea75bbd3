/**
 * The SDK captures a stack trace for every workflow promise, for the `__stack_trace` query. That takes half the CPU
 * time of a workflow task, and has no off switch. The SDK gets the traces from `new Error()` without arguments, so only
 * that call loses its stack here. `Error.stackTraceLimit = 0` would also strip real errors, and a patch to the SDK would
 * need redoing for every version.
 *
 * As a result, "Stack Trace" in the Temporal UI is empty; the workflow's current details show what it waits for. If the
 * SDK changes how it captures traces, the cost returns but nothing breaks.
 */

/** Wraps `Error` so that `new Error()` without arguments captures no stack. Other errors are unaffected. */
export const withoutPromiseStacks = (errors: ErrorConstructor): ErrorConstructor =>
  new Proxy(errors, {
    construct(target, args: unknown[], newTarget: NewableFunction): object {
      const isStackCapture = args.length === 0 && newTarget.prototype === target.prototype;
      return isStackCapture ? Object.create(target.prototype) : (Reflect.construct(target, args, newTarget) as object);
    },
  });
