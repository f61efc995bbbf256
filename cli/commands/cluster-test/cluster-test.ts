/** `keelson cluster-test` with keelson's own clients: its flags and the exit code. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { CommandError } from '../../../base/failure';
import { packageRoot } from '../../../base/node/package-info';
import { renderTable } from '../../../base/table';
import { CATALOGUE, faultsOf } from '../../../cluster-test/fault-injection/faults/catalogue';
import type { Fault } from '../../../cluster-test/fault-injection/faults/fault';
import type { TestClusterOptions } from '../../../cluster-test/fault-injection/harness/test-cluster';
import type { WorkloadsOptions } from '../../../cluster-test/fault-injection/load';
import { runCampaign } from '../../../cluster-test/fault-injection/power/campaign';
import { selectTrials } from '../../../cluster-test/fault-injection/power/plan';
import { SCENES } from '../../../cluster-test/fault-injection/power/scenes';
import { SUBJECTS } from '../../../cluster-test/fault-injection/power/subjects';
import { runClusterTest } from '../../../cluster-test/fault-injection/run/cluster-test';
import { OWN_FAULTS } from '../../../testing/campaign/faults/table';
import { reportFailure } from '../../output/failure';
import { interruption, seedOf } from './run-control';

const STOPPING = 'stopping: healing faults, then checking the history so far';

export interface ClusterTestFlags extends Pick<TestClusterOptions, 'replicas' | 'profile'> {
  readonly minutes: number;
  readonly seed?: string;
  readonly scenario?: string;
  readonly apiservers: number;
  readonly load: number;
  readonly workload?: WorkloadsOptions['workload'];
  readonly directory: string;
  readonly powerCuts?: number;
  readonly jobs?: number;
  readonly build?: string;
}

/** Runs the test. The exit code is 1 if a guarantee was violated, or if the test could not run. */
export async function runClusterTestCommand(flags: ClusterTestFlags): Promise<void> {
  const { replicas, profile, minutes, load, apiservers, scenario, directory } = flags;
  const seed = seedOf(flags);
  if ((flags.build ?? flags.jobs) !== undefined) {
    throw new CommandError('--build and --jobs require --power-cuts.');
  }
  const faults = selectFaults(scenario, replicas);
  const run = runClusterTest({
    replicas,
    profile,
    minutes,
    load,
    workload: flags.workload ?? 'mixed',
    seed,
    faults,
    apiServers: apiservers,
    directory: resolve(directory),
    // eslint-disable-next-line keelson/no-raw-output -- it redraws, and shows only its own data
    out: process.stdout,
    signal: interruption(STOPPING),
  });
  const isKept = await run.catch(reportFailure);
  // Clients that were given up may still wait for something.
  process.exit(isKept === true ? 0 : 1);
}

/** Runs a campaign of power cuts on clusters of these sizes. The exit code is 1 if one failed. */
export async function runPowerCutsCommand(
  flags: ClusterTestFlags,
  cuts: number,
  sizes: readonly number[],
): Promise<void> {
  const seed = seedOf(flags);
  const trials = selectTrials(flags.scenario?.split(',') ?? [], sizes);
  if (trials.length === 0) {
    throw new CommandError(
      `No subject and phase match --scenario "${flags.scenario ?? ''}". See \`keelson ` +
        'cluster-test --help`.',
    );
  }
  const build = resolve(flags.build ?? packageRoot());
  if (!existsSync(resolve(build, 'dist/bin/keelson.js'))) {
    throw new CommandError(`Invalid --build: ${build} is not a built keelson package.`);
  }
  const directory = resolve(flags.directory);
  const run = runCampaign({
    seed,
    cuts,
    jobs: flags.jobs ?? 2,
    trials,
    build,
    directory,
    // eslint-disable-next-line keelson/no-raw-output -- it redraws, and shows only its own data
    out: process.stdout,
    signal: interruption(STOPPING),
  });
  process.exit((await run.catch(reportFailure)) === true ? 0 : 1);
}

/** A single replica gets only the faults that it can survive. */
function selectFaults(scenario: string | undefined, replicas: number): readonly Fault[] {
  const named = scenario === undefined ? CATALOGUE : faultsOf(scenario);
  if (named === undefined) {
    throw new CommandError(
      `Unknown fault or group in --scenario "${scenario ?? ''}". See \`keelson cluster-test ` +
        '--help`.',
    );
  }
  const faults = named.filter(({ needsPeers }) => replicas > 1 || needsPeers !== true);
  const names = scenario?.split(',') ?? [];
  const isNamedLeftOut = named.some(
    (fault) => !faults.includes(fault) && names.includes(fault.name),
  );
  if (faults.length > 0 && !isNamedLeftOut) return faults;
  throw new CommandError(
    `--replicas must be 3, 5 or 7 for --scenario "${scenario ?? ''}": a fault in it needs peers.`,
  );
}

/** All faults with a line each, for `--help`. */
export function describeCatalogue(): string {
  const rows = CATALOGUE.map(({ group, name, summary, needsPeers }) => {
    return [`  ${group}`, needsPeers === true ? `${name} *` : name, summary];
  });
  return (
    'Faults by group (* not with --replicas 1):\n' +
    `${renderTable(rows)}\n` +
    "One seed in three lowers the store's internal thresholds, so that little data takes the paths\n" +
    'of a large store. A seed that begins with "tiny." always does, and one with "default." never.\n\n' +
    'With --power-cuts, clusters have 3 and 1 members unless --replicas is set, and --scenario takes:\n' +
    `  subjects  ${SUBJECTS.map(({ name }) => name).join(', ')}\n` +
    `  phases    ${SCENES.map(({ name }) => name).join(', ')}\n\n` +
    'Exits with 1 if a guarantee was violated. Ctrl-C stops early and checks the history so ' +
    'far.\n\n' +
    'With a command, --scenario takes these faults and groups, and those that `inject` of\n' +
    'startCluster knows. A name with - in front is left out, as in --scenario=-disks.\n' +
    `${renderTable(OWN_FAULTS.map(({ group, name, summary }) => [`  ${group}`, name, summary]))}\n` +
    'Then it exits with 1 if the check failed or there is a finding, and with 2 without a verdict.'
  );
}
