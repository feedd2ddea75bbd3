/** For workers that run or replay the product's workflows. The SDK logs an error for each use of a sink that is not registered. */
import type { InjectedSinks } from '@temporalio/worker';
import type { SignalSinks } from '../../workflows/ignored-signals.ts';
import type { RunSinks } from '../../workflows/interceptors.ts';
import type { WaveSinks } from '../../workflows/workload/waves.ts';

const noOp = { fn: () => undefined };

export const NO_OP_SINKS: InjectedSinks<RunSinks & SignalSinks & WaveSinks> = {
  runs: { tookTask: noOp, mustBeReplaced: noOp, gaveUpReplay: noOp },
  signals: { ignored: noOp },
  waves: { interrupt: noOp },
};
