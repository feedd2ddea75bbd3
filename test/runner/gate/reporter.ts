/** Adds each file's result to the gate's record as soon as the file ends, and prints the progress. */
import { relative } from 'node:path';
import type { Reporter, TestModule, Vitest } from 'vitest/node';
import { tallyFile } from '../tally.ts';
import { addFailure, describeProgress, digestOf, readRecord, writeRecord } from './record.ts';

export default class GateReporter implements Reporter {
  readonly #path = process.env.TEST_GATE_RECORD!;
  readonly #record = readRecord(this.#path)!;
  /** Read before the file runs, so that an edit in the meantime does not count as tested. */
  readonly #digests = new Map<string, string>();
  #vitest!: Vitest;

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestModuleQueued({ moduleId, relativeModuleId }: TestModule): void {
    this.#digests.set(moduleId, digestOf(relativeModuleId));
  }

  onTestModuleEnd(module: TestModule): void {
    const name = module.relativeModuleId;
    const assertionResults = [...module.children.allTests()].map((test) => {
      const { state, errors } = test.result();
      return {
        fullName: test.fullName,
        status: state,
        failureMessages: errors?.map((each) => each.stack ?? each.message),
      };
    });
    // A file whose tests all lack a prerequisite is reported as skipped.
    const status = module.state() === 'skipped' ? 'passed' : module.state();
    const [error] = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
    const { collectDuration, duration } = module.diagnostic();
    this.#record.files[name] = {
      ...tallyFile({ name, status, message: error?.message, assertionResults }),
      commit: process.env.TEST_GATE_COMMIT!,
      digest: this.#digests.get(module.moduleId)!,
      seconds: Math.round((collectDuration + duration) / 1_000),
    };
    this.#save();
    if (!module.project.name.startsWith('unit')) console.log(`== gate: ${describeProgress(this.#record)}`);
  }

  onTestRunEnd(): void {
    this.#save();
  }

  /** Vitest fails no file for an unhandled error, so a continued gate would forget it. */
  #save(): void {
    for (const error of this.#vitest.state.getUnhandledErrors() as { VITEST_TEST_PATH?: string; message?: string }[]) {
      const path = relative(this.#vitest.config.root, error.VITEST_TEST_PATH ?? '');
      addFailure(this.#record, path, `${path}: unhandled error: ${error.message}`);
    }
    writeRecord(this.#path, this.#record);
  }
}
