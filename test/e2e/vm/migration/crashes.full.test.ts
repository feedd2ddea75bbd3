/** A process or a pod ends at each point of a live migration, and faults strike a migration with a reboot. Select cases with -t. */

import { describe } from 'vitest';
import { VM_PREREQUISITES } from '../../../../devstack/vm/operator.ts';
import { describeWith } from '../../../support/prerequisites.ts';
import { ERASE_AT_ONCE, useVmFixture } from '../fixture.ts';
import * as crashes from './crashes.ts';
import { testFault } from './matrix.ts';
import { testFaultsWithReboot } from './restart.suite.ts';

describeWith(VM_PREREQUISITES, 'a migration', () => {
  const fixture = useVmFixture({ realNodes: 2, ...ERASE_AT_ONCE });
  describe('that is live', () => {
    for (const fault of Object.values(crashes)) testFault(fixture, fault);
  });
  describe('with a reboot', () => testFaultsWithReboot(fixture));
});
