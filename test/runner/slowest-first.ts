/** Long test files start first, so that none is left for the end. CPU-bound files alternate with those that mostly wait. */
import { BaseSequencer, type TestSpecification } from 'vitest/node';

const SLOWEST_FIRST = [
  /chaos\/.*\.full/,
  /game-deployment\.test/,
  /workers\/(controller|stuck-workflows)|hooks\/(hook-run|job-)/,
  /e2e\/(helm-install|vm\/|cloud-init)/,
  /chaos\/(outages|kills)|cli\/holdfast/,
  /other-tools/,
  /demo|first-canary|write-paused|reflector/,
  /game-stateful-set/,
  /bcs-migration|cli\/|install\/|e2e\/|chaos\/|compute-node\/|vm-(agent|network)\//,
];

const rank = ({ moduleId }: TestSpecification): number => {
  const index = SLOWEST_FIRST.findIndex((pattern) => pattern.test(moduleId));
  return index < 0 ? SLOWEST_FIRST.length : index;
};

export class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    return sorted.sort((left, right) => rank(left) - rank(right));
  }
}
