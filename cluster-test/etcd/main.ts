/**
 * `npm run diff:etcd`: random operations to a keelson store and to a real etcd, every answer
 * compared. `--operations=N` (100,000), `--seed=S`, `--etcd=PATH`, `--face=wire` for keelson's own
 * wire in place of gRPC; `--from=N` goes on behind the first N, a multiple of 5,000. A difference
 * is printed with a short list of steps that leads to it; `--replay=FILE` takes such a list again.
 * `--face=follower` sends them to a follower of three replicas. Every run first calls each method
 * of the API through a follower of each cluster.
 */
import { randomInt } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { installNativeCrc32 } from '../../base/node';
import { etcdVersion, whyUnusable } from './etcd-oracle';
import { compareFollowers } from './follower-calls';
import { describe, runRound, runSteps } from './run';
import type { Step } from './step';

const FAILURES = join(process.cwd(), 'cluster-test', 'failures');

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

async function main(): Promise<boolean> {
  installNativeCrc32();
  const given = new Map(
    process.argv.slice(2).map((each): [string, string] => {
      const [name = '', value = ''] = each.replace(/^--/, '').split('=');
      return [name, value];
    }),
  );
  const etcd = given.get('etcd') ?? 'etcd';
  const seed = given.get('seed') ?? String(randomInt(1e9));
  const face = (['wire', 'follower'] as const).find((each) => each === given.get('face')) ?? 'grpc';
  const operations = Number(given.get('operations') ?? 100_000);
  const reason = whyUnusable(etcd);
  if (reason !== undefined) throw new Error(`Cannot compare with etcd: ${reason}`);
  const replay = given.get('replay');
  if (replay !== undefined) {
    const steps = JSON.parse(readFileSync(replay, 'utf8')) as readonly Step[];
    const { failure } = await runRound({ etcd, seed, face }, steps);
    say(failure === undefined ? 'no difference' : describe(failure.difference));
    return failure === undefined;
  }
  say(`etcd ${etcdVersion(etcd) ?? ''}, ${operations} operations, --seed=${seed} --face=${face}`);
  const throughFollower = await compareFollowers(etcd);
  for (const difference of throughFollower) say(difference);
  say(`every method through a follower: ${throughFollower.length} differences`);
  const { complaints, outcomes, failing } = await runSteps({
    etcd,
    seed,
    face,
    operations,
    from: Number(given.get('from') ?? 0),
    onProgress: (done) => say(`${done} operations without an unexplained difference`),
  });
  for (const [outcome, count] of [...outcomes].sort())
    say(`${String(count).padStart(8)} ${outcome}`);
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
