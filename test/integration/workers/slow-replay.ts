/** A workflow with a history of ten steps, each of which calls a sink, on replay too. */
import { condition, defineSignal, proxySinks, type Sinks, setHandler, sleep } from '@temporalio/workflow';

interface CpuSinks extends Sinks {
  cpu: { use(step: number): void };
}

export const STEP_COUNT = 10;

export async function slowReplay(): Promise<string> {
  let mayFinish = false;
  setHandler(defineSignal('finish'), () => {
    mayFinish = true;
  });
  for (let step = 1; step <= STEP_COUNT; step++) {
    await sleep(1);
    proxySinks<CpuSinks>().cpu.use(step);
  }
  await condition(() => mayFinish);
  return 'finished';
}
