/**
 * The SDK captures a stack trace for every workflow promise, for the `__stack_trace` query. That takes half the CPU
 * time of a workflow task (docs/adr/0023). It gets the traces from `new Error()` without arguments.
 */

/** Wraps `Error` so that `new Error()` without arguments captures no stack. Other errors are unaffected. */
export const withoutPromiseStacks = (errors: ErrorConstructor): ErrorConstructor =>
  new Proxy(errors, {
    construct(target, args: unknown[], newTarget: NewableFunction): object {
      const isStackCapture = args.length === 0 && newTarget.prototype === target.prototype;
      return isStackCapture ? Object.create(target.prototype) : (Reflect.construct(target, args, newTarget) as object);
    },
  });
