import { expect, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aWorld, CANARY } from '../config-maps/world.ts';

const cluster = useSharedOperator('gamedeployments,pods');

test('a resume that was meant for one revision does not ship the next', async () => {
  const lobby = aWorld(cluster, 'lobby', { updateStrategy: CANARY, config: [] }, cluster);
  await lobby.create();
  const readStatus = async () => (await lobby.get(lobby.target)).status;
  await lobby.apply('game:2');
  await lobby.until('PausedByCanaryPauseStep');
  await lobby.apply('game:3');
  await expect.poll(readStatus).toMatchObject({ canary: { followsUnapproved: true }, commands: { step: 1 } });
  const { updateRevision } = await readStatus();
  await expect(lobby.holdfast('resume')).rejects.toThrow(`--revision ${updateRevision} --step 1`);
  await lobby.holdfast('resume', `--revision=${updateRevision}`, '--step=1');
  await expect.poll(readStatus).toMatchObject({ currentRevision: updateRevision });
});
