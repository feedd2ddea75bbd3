/** The policy that `holdfast install` adds for `spec.hostPorts`. Every request is a dry run. */
import { useSharedOperator } from '../../support/shared-operator.ts';
import { testHostPortPolicy } from './host-port-policy.ts';

const cluster = useSharedOperator('gamedeployments');

testHostPortPolicy(() => cluster.stack, cluster.namespace);
