/**
 * `npm run diff:etcd`: sends random operations to a keelson store and a real etcd, and compares
 * every response. A difference is printed with a short list of steps that reproduces it. Every run
 * first calls each method of the API through a follower of each cluster.
 */
import { randomInt } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command, Option } from 'commander';
import { integerFrom } from '../../fault-injection/harness/number-flags';
import { etcdVersion, whyUnusable } from './etcd-oracle';
import { compareFollowers } from './follower-calls';
import { compareHttp } from './http/comparison';
import { SETUPS } from './http/members';
import { describe, runRound, runSteps, type RunOptions } from './run';
import type { Step } from './step';
import { compareTransactions } from './txn-comparison';

const FAILURES = join(process.cwd(), 'cluster-test', 'failures');

interface Flags {
  readonly etcd: string;
  readonly seed: string;
  readonly face: 'grpc' | 'wire' | 'follower';
  readonly operations: number;
  readonly from: number;
  readonly transactions?: true;
  readonly http?: true;
  readonly replay?: string;
}

function readFlags(): Flags {
  const count = integerFrom(0);
  return new Command('npm run diff:etcd --')
    .description('Send the same random operations to keelson and etcd, and compare the responses.')
    .option('--operations <n>', 'number of operations', count, 100_000)
    .addOption(
      new Option('--seed <seed>', 'seed of the operations').default(
        String(randomInt(1e9)),
        'random',
      ),
    )
    .option('--from <n>', 'skip this many operations, a multiple of 5000', count, 0)
    .option('--transactions', 'send only transactions, from a grammar of valid and invalid ones')
    .option('--http', 'send plain HTTP to the client, metrics and peer ports')
    .option('--replay <file>', 'run the steps that a failure has saved')
    .option('--etcd <path>', 'the etcd program', 'etcd')
    .addOption(
      new Option(
        '--face <protocol>',
        'wire is the native protocol; follower is gRPC to a follower of three',
      )
        .choices(['grpc', 'wire', 'follower'])
        .default('grpc'),
    )
    .parse()
    .opts<Flags>();
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function sayOutcomes(outcomes: ReadonlyMap<string, number>): void {
  for (const [outcome, count] of [...outcomes].sort()) {
    say(`${String(count).padStart(8)} ${outcome}`);
  }
}

async function main(): Promise<boolean> {
  const { etcd, seed, face, operations, from, replay, transactions, http } = readFlags();
  const reason = whyUnusable(etcd);
  if (reason !== undefined) throw new Error(`Cannot compare with etcd: ${reason}`);
  if (replay !== undefined) {
    const steps = JSON.parse(readFileSync(replay, 'utf8')) as readonly Step[];
    const { failure } = await runRound({ etcd, seed, face }, steps);
    say(failure === undefined ? 'no difference' : describe(failure.difference));
    return failure === undefined;
  }
  say(`etcd ${etcdVersion(etcd) ?? ''}, ${operations} operations, --seed=${seed} --face=${face}`);
  const onProgress = (done: number): void =>
    say(`${done} operations without an unexplained difference`);
  const options = { etcd, seed, face, operations, from, onProgress };
  if (http === true) return runHttp(options);
  return transactions === true ? runTransactions(options) : runOperations(options);
}

async function runHttp(options: RunOptions): Promise<boolean> {
  let count = 0;
  for (const setup of SETUPS) {
    const { sent, differences } = await compareHttp(setup, options);
    for (const difference of differences) say(difference);
    say(`${setup}: ${sent} requests, ${differences.length} kinds of unexplained difference`);
    count += differences.length;
  }
  return count === 0;
}

async function runTransactions(options: RunOptions): Promise<boolean> {
  const { difference, outcomes } = await compareTransactions(options);
  sayOutcomes(outcomes);
  say(difference === undefined ? 'no unexplained difference' : `FAILED ${difference}`);
  return difference === undefined;
}

async function runOperations(options: RunOptions): Promise<boolean> {
  const { etcd, seed } = options;
  const throughFollower = await compareFollowers(etcd);
  for (const difference of throughFollower) say(difference);
  say(`every method through a follower: ${throughFollower.length} differences`);
  const { complaints, outcomes, failing } = await runSteps(options);
  sayOutcomes(outcomes);
  for (const complaint of complaints) say(complaint);
  if (failing.length > 0) {
    mkdirSync(FAILURES, { recursive: true });
    const path = join(FAILURES, `etcd-${seed}.json`);
    writeFileSync(path, `[\n${failing.map((step) => JSON.stringify(step)).join(',\n')}\n]\n`);
    say(`${failing.length} steps that lead to a difference; --replay=${path} replays them:`);
    for (const step of failing) say(`  ${JSON.stringify(step)}`);
  }
  const isSound = complaints.length === 0 && throughFollower.length === 0;
  say(isSound ? 'no unexplained difference' : 'FAILED');
  return isSound;
}

main().then(
  (isSound) => (process.exitCode = isSound ? 0 : 1),
  (error: unknown) => {
    process.stderr.write(`${String(error instanceof Error ? error.stack : error)}\n`);
    process.exitCode = 1;
  },
);
