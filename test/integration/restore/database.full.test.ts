/** Restores a dump of Temporal's PostgreSQL database, while Kubernetes keeps what has happened since. */
import { realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFailed, onTestFinished, test } from 'vitest';
import { hookRuns } from '../../../kubernetes/resource-types.ts';
import { POSTGRES_USER } from '../../../tools/devstack/postgres.ts';
import { run } from '../../../tools/devstack/run.ts';
import { POSTGRES_PREREQUISITE } from '../../../tools/devstack/temporal-postgres.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { type ControlPlane, startControlPlane } from '../compute-node/fixture.ts';
import { aMember, aRelease, listOf, readImages, ringStage, serveCheck, untilRelease } from '../release/fixture.ts';
import { Canary, KINDS, type Kind, recordImages } from './canary.ts';

const PAUSE = [{ partition: 1 }, { pause: {} }];
/** The second pause begins just before the dump, and ends by itself. */
const TIMED = [...PAUSE, { pause: { duration: 30 } }, { hook: { templateName: 'check' } }];
const RINGS = ['a', 'b', 'c'];

let cluster: ControlPlane;

const all = <T>(items: readonly T[], act: (item: T) => Promise<unknown>) => Promise.all(items.map(act));
const signal = (workflowId: string, name: string) => cluster.temporal.workflow.getHandle(workflowId).signal(name);
const tell = (apps: Canary[], name: string) => all(apps, (app) => signal(app.rolloutId, name));
const stopController = () => cluster.controllers.at(-1)!.stop();

function postgres(program: string, ...args: string[]) {
  const { stack } = cluster;
  const port = stack.process('temporal').spec.env?.DB_PORT;
  const connection = ['--host=127.0.0.1', `--port=${port}`, `--username=${POSTGRES_USER}`];
  return run(join(dirname(realpathSync(stack.binaries.postgres)), program), [...connection, ...args]);
}

const DATABASES = ['temporal', 'temporal_visibility'];
const fileOf = (database: string) => join(cluster.stack.dir, `${database}.dump`);
const dump = () => all(DATABASES, (each) => postgres('pg_dump', '--format=custom', `--file=${fileOf(each)}`, each));

async function restore() {
  await cluster.stack.process('temporal').stop();
  await all(DATABASES, (each) => postgres('pg_restore', '--clean', '--create', '--dbname=postgres', fileOf(each)));
  await cluster.stack.process('temporal').start();
}

/** The objects are named after what happens to them between the dump and its restore. */
class Scenario {
  readonly name: string;
  readonly aborted: Canary[];
  readonly paused: Canary[];
  readonly finished: Canary[];
  readonly advanced: Canary[];
  /** Its rollout both begins and is aborted. */
  readonly edited: Canary;
  /** It finishes one rollout, and pauses in the next. */
  readonly twice: Canary;
  /** It gets its image while it has no pods, and so without a rollout. */
  readonly emptied: Canary;
  readonly stoppedVm: string;
  readonly rebootedVm: string;

  constructor(name: string) {
    const canaries = (label: string, steps: object[], kinds: Kind[] = ['GameDeployment']) =>
      kinds.map((kind) => new Canary(cluster.client, kind, 'default', `${name}-${label}`, steps));
    this.name = name;
    this.aborted = canaries('aborted', TIMED, KINDS);
    this.paused = canaries('paused', TIMED, ['GameDeployment', 'Deployment']);
    this.finished = canaries('finished', TIMED, ['GameStatefulSet', 'Deployment']);
    this.advanced = canaries('advanced', [...PAUSE, { pause: {} }], ['GameDeployment', 'Deployment']);
    this.edited = canaries('edited', PAUSE)[0]!;
    this.twice = canaries('twice', PAUSE)[0]!;
    this.emptied = canaries('emptied', PAUSE)[0]!;
    this.stoppedVm = `${name}-stopped`;
    this.rebootedVm = `${name}-rebooted`;
  }

  applyRelease(version: string) {
    const stages = RINGS.map((ring) => ringStage(`${this.name}-${ring}`, ring === 'c' ? {} : { pause: {} }));
    const members = stages.map(({ name }) => aMember(name, { release: this.name, ring: name, version }));
    return cluster.apply(listOf([aRelease(this.name, version, stages), ...members]));
  }

  releaseIsPausedAt = (ring: string) => untilRelease(cluster, this.name, 'PausedByStage', `${this.name}-${ring}`);
}

/** Ends with the controller stopped, so that two signals are still waiting in the dump. */
async function prepareDump(scenario: Scenario) {
  const { name, aborted, paused, finished, advanced, edited, twice, emptied, stoppedVm, rebootedVm } = scenario;
  const timed = [...aborted, ...paused, ...finished];
  await cluster.apply(await serveCheck(() => true));
  await scenario.applyRelease('1');
  await all([stoppedVm, rebootedVm], (vm) => cluster.createVm(vm));
  await all([...timed, ...advanced, edited, twice, emptied], (app) => app.create());
  await all([stoppedVm, rebootedVm], (vm) => cluster.whenStatus(vm, { phase: 'Running' }));
  await untilRelease(cluster, name, 'ReleaseCompleted');
  await scenario.applyRelease('2');
  await all([...timed, ...advanced], (app) => app.setImage(2).then(() => app.isAtStep(1)));
  await scenario.releaseIsPausedAt('a');
  await tell(timed, 'resume');
  await all(timed, (app) => app.isAtStep(2));
  await stopController();
  await signal(`release/default/${name}`, 'resume');
  await cluster.workflow(rebootedVm).signal('restart');
}

async function moveOn(scenario: Scenario) {
  const { aborted, paused, finished, advanced, edited, twice, emptied, stoppedVm, rebootedVm } = scenario;
  await Promise.all([
    tell(aborted, 'abort'),
    tell(paused, 'pause'),
    tell(finished, 'promote'),
    tell(advanced, 'resume'),
  ]);
  await cluster.workflow(stoppedVm).signal('stop');
  await cluster.startController();
  await all([edited, twice], (app) => app.setImage(2).then(() => app.isAtStep(1)));
  await Promise.all([tell([edited], 'abort'), tell([twice], 'resume')]);
  await twice.isDone('2 2');
  await twice.setImage(3).then(() => twice.isAtStep(1));
  await emptied.scale(0).then(() => emptied.isDone(''));
  await emptied.setImage(2).then(() => emptied.has('ScaledToZero'));
  await tell([emptied], 'promote').then(() => emptied.isDone(''));
  await emptied.scale(2).then(() => emptied.isDone('2 2'));
  await all([...aborted, edited], (app) => app.isAborted('1 1'));
  await all(paused, (app) => app.has('PausedByUser'));
  await all(finished, (app) => app.isDone('2 2'));
  await all(advanced, (app) => app.isAtStep(2));
  await scenario.releaseIsPausedAt('b');
  await cluster.whenStatus(stoppedVm, { phase: 'Stopped' });
  // Without pods, a new workflow could take the template for a first one.
  await edited.scale(0).then(() => edited.isAborted(''));
  await cluster.whenStatus(rebootedVm, { phase: 'Running', bootCount: 2 });
}

async function expectRolloutsToHold({ aborted, paused, finished, advanced, edited, twice, emptied }: Scenario) {
  await all([...finished, emptied], (app) => app.deletePod());
  // A Deployment without a rollout has no workflow to rebuild.
  const games = finished.filter(({ kind }) => kind !== 'Deployment');
  await all([...aborted, ...paused, ...games, ...advanced, edited, twice, emptied], (app) => app.wasRebuilt());
  await all([...aborted, edited], (app) => app.scale(3).then(() => app.isAborted('1 1 1')));
  await all(paused, async (app) => {
    const query = () => cluster.temporal.workflow.getHandle(app.rolloutId);
    await eventually('it runs again', async () => (await query().describe()).status.name === 'RUNNING');
    expect(await query().query('state')).toMatchObject({ view: { pause: { reason: 'PausedByUser' } } });
    await app.runs('1 2');
  });
  await all([...finished, emptied], (app) => app.isDone('2 2'));
  await all(advanced, (app) => app.isAtStep(2));
  await twice.scale(3);
  await cluster.holdfast('abort', twice.target);
  await twice.isAborted('2 2 2');
}

/** A controller that kept running has the lost state in its cache, so it also ends the workflows of VMs and Releases. */
const CASES = [
  { name: 'restarted', forVm: 'CommandRefused', forRelease: 'SignalIgnored' },
  { name: 'running', forVm: 'WorkflowRebuilt', forRelease: 'WorkflowRebuilt' },
];

describeWith([POSTGRES_PREREQUISITE], 'a restored database', () => {
  beforeAll(async () => {
    const flags = ['--deployments=opt-in'];
    cluster = await startControlPlane({ postgres: true, flags, install: flags });
  });
  afterAll(() => cluster?.stop());

  test.each(CASES)('undoes and repeats nothing, with a $name controller', async ({ name, forVm, forRelease }) => {
    onTestFailed(() => console.log(cluster.controllers.at(-1)?.tail(80)));
    const scenario = new Scenario(name);
    const { aborted, finished, advanced, edited, twice, emptied, stoppedVm, rebootedVm } = scenario;
    await prepareDump(scenario);
    await dump();
    await moveOn(scenario);

    const watch = new AbortController();
    onTestFinished(() => watch.abort());
    const images = recordImages(cluster.client, 'default', watch.signal);
    if (name === 'restarted') await stopController();
    await restore();
    if (name === 'restarted') await cluster.startController();

    await expectRolloutsToHold(scenario);
    for (const event of [await cluster.whenEvent(rebootedVm, forVm), await cluster.whenEvent(name, forRelease)])
      expect(event).toMatchObject({ message: expect.stringContaining("of Temporal's database") });
    await scenario.releaseIsPausedAt('b');
    await cluster.whenStatus(stoppedVm, { phase: 'Stopped', bootCount: 1 });
    const unwanted = [
      ...[...aborted, edited, { name: `${name}-c` }].map((app) => `${app.name}=game:2`),
      ...[...finished, twice, emptied].map((app) => `${app.name}=game:1`),
    ];
    expect(unwanted.filter((each) => images.has(each))).toEqual([]);
    expect(images).toContain(`${twice.name}=game:3`);
    expect((await cluster.client.list(hookRuns)).items.map(({ metadata }) => metadata.name)).toEqual([]);

    // New commands work.
    await eventually('start is sent', () => signal(`computenode/default/${stoppedVm}`, 'start').then(() => true));
    await cluster.holdfast('resume', `release/${name}`);
    await all(advanced, (app) => cluster.holdfast('resume', app.target).then(() => app.isDone('2 2')));
    await untilRelease(cluster, name, 'ReleaseCompleted');
    expect(await readImages(cluster)).toMatchObject({ [`${name}-c`]: 'game:2' });
    await all([stoppedVm, rebootedVm], (vm) => cluster.whenStatus(vm, { phase: 'Running', bootCount: 2 }));
  });
});
