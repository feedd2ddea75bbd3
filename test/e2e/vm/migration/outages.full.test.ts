/** Something that a live migration needs is unavailable, at each of its points. Select cases with -t. */

import { describe } from 'vitest';
import { VM_PREREQUISITES } from '../../../../devstack/vm/operator.ts';
import { describeWith } from '../../../support/prerequisites.ts';
import { ERASE_AT_ONCE, useVmFixture } from '../fixture.ts';
import { testInDoubt } from './in-doubt.suite.ts';
import { testFault } from './matrix.ts';
import { CONTROLLER_KILLED, NETWORK_CUT, serverHangs, TARGET_FULL, TARGET_HANGS } from './outages.ts';

describeWith(VM_PREREQUISITES, 'a live migration', () => {
  const fixture = useVmFixture({ realNodes: 2, ...ERASE_AT_ONCE });
  const servers = [CONTROLLER_KILLED, serverHangs('temporal'), serverHangs('kube-apiserver')];
  for (const fault of [NETWORK_CUT, TARGET_HANGS, TARGET_FULL, ...servers]) testFault(fixture, fault);
  describe('in doubt', () => testInDoubt(fixture));
});
