/** Starts what one run needs: a cluster, the copies with their links, and the user's tasks. */
import { appendFileSync, cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../../base/failure';
import type { Clock } from '../../../base/ports/clock';
import { connectStore } from '../../../runtime/library/store/connect-store';
import { DATA_DIR_VARIABLE } from '../../../setup/settings/cluster-settings';
import type { StoreClient } from '../../../store/client';
import type { Cluster, StoreCluster } from '../../cluster/cluster';
import { startCluster } from '../../cluster/start-cluster';
import { withoutOtherClusters } from '../../command/environment';
import type { Plan } from '../options';
import { ApiTraffic } from '../traffic/api-traffic';
import { StoreTraffic } from '../traffic/store-traffic';
import type { Traffic } from '../traffic/traffic';
import { Copies } from './copies';
import { DeadLocks } from './leases';
import { Programs } from './programs';
import { Tasks } from './tasks';
import { Timeline } from './timeline';

export interface StageOptions {
  readonly plan: Plan;
  /** A folder that does not exist yet. */
  readonly directory: string;
  readonly clock: Clock;
  /** Gets the timeline, without the programs' output. */
  readonly log: (line: string) => void;
  readonly signal: AbortSignal;
}

/** The running parts. Disposing of it ends all processes, and leaves the logs in the folder. */
export interface Stage extends AsyncDisposable {
  readonly cluster: StoreCluster | Cluster;
  readonly store: StoreClient;
  readonly copies: Copies;
  readonly tasks: Tasks;
  readonly sides: readonly Traffic[];
  readonly deadLocks: DeadLocks;
  readonly timeline: Timeline;
  /** Aborts if the campaign is interrupted, or a copy cannot be started again. */
  readonly signal: AbortSignal;
}

/** Runs the setup, but does not start the copies. */
export async function openStage(options: StageOptions): Promise<Stage> {
  const { plan, directory, clock } = options;
  await using parts = new AsyncDisposableStack();
  const broken = new AbortController();
  const signal = AbortSignal.any([options.signal, broken.signal]);
  const cluster: StoreCluster | Cluster = parts.use(
    await startCluster({ ...plan.cluster, signal }),
  );
  mkdirSync(directory, { recursive: true });
  parts.defer(() => {
    cpSync(join(cluster.dataDir, 'logs'), join(directory, 'cluster'), { recursive: true });
  });
  const names = Array.from({ length: plan.copies }, (_, index) => `copy-${index + 1}`);
  const own = await cluster.link({ name: 'test', tls: plan.tls });
  const links = await Promise.all(names.map((name) => cluster.link({ name, tls: plan.tls })));
  const store = cluster.connect();
  const usersStore = parts.adopt(connectStore(own.store), (client) => client.close());
  const timeline = openTimeline(options);
  const env = {
    ...withoutOtherClusters(process.env),
    // Without an API server, a client must not fall back to the user's own cluster.
    KUBECONFIG: join(directory, 'no-kubeconfig'),
    [DATA_DIR_VARIABLE]: cluster.dataDir,
    ...plan.env,
  };
  const programs = new Programs({ cwd: plan.cwd, env, directory, timeline });
  const context = { cluster: cluster as never, store: usersStore, directory };
  const tasks = new Tasks({
    context,
    env: own.env,
    programs,
    timeline,
    clock,
    interrupted: signal,
  });
  const deadLocks = new DeadLocks(cluster, store, timeline);
  const copies = new Copies({
    command: plan.command,
    links,
    programs,
    timeline,
    clock,
    onEnd: (name) => deadLocks.noteEnd(name),
    onError: (error) => broken.abort(error),
  });
  parts.defer(() => copies.close());
  const failure = plan.setup && (await tasks.run('setup', plan.setup, signal));
  signal.throwIfAborted();
  if (failure !== undefined) throw new CommandError(`The setup failed:\n${failure}`);
  const sides = [
    new StoreTraffic(cluster, store),
    ...('apiservers' in cluster ? [new ApiTraffic(cluster)] : []),
  ];
  const owned = parts.move();
  const dispose = (): Promise<void> => owned.disposeAsync();
  const stage = { cluster, store, copies, tasks, sides, deadLocks, timeline, signal };
  return { ...stage, [Symbol.asyncDispose]: dispose };
}

function openTimeline({ directory, clock, log }: StageOptions): Timeline {
  const write = (line: string, isOutput: boolean): void => {
    appendFileSync(join(directory, 'timeline.log'), `${line}\n`);
    if (!isOutput) log(line);
  };
  return new Timeline({ clock, write });
}
