/**
 * etcdctl works with keelson and prints what it would with etcd. The same commands run in order
 * against an empty store of each kind, and every output is compared.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { SeededRandom } from '../../../base/ports/random';
import { startOracle, whyUnusable } from './etcd-oracle';
import { ETCDCTL_CASES, NOT_COMPARED, type EtcdctlCase } from './etcdctl-cases';
import { compared } from './etcdctl-differences';
import { startServedStore } from './keelson-store';

const DEADLINE_MS = 120_000;
/** The defaults are two and five seconds. */
const TIMEOUTS = ['--dial-timeout=60s', '--command-timeout=60s'] as const;

t.setTimeout(300_000);

/** Returns the output and exit code. A command that does not exit is stopped after `lines`. */
function etcdctl(
  args: readonly string[],
  { input = '', lines }: Pick<EtcdctlCase, 'input' | 'lines'> = {},
): Promise<string> {
  return new Promise((resolve) => {
    const child = spawn('etcdctl', args, { env: { ...process.env, ETCDCTL_API: '3' } });
    let output = '';
    let isStopped = false;
    const stop = (): void => {
      isStopped = true;
      child.kill('SIGTERM');
    };
    const deadline = setTimeout(() => {
      output += 'NO END';
      stop();
    }, DEADLINE_MS);
    const take = (chunk: Buffer): void => {
      output += chunk.toString();
      if (lines !== undefined && output.split('\n').length > lines) stop();
    };
    child.stdout.on('data', take);
    child.stderr.on('data', take);
    child.stdin.on('error', () => undefined);
    child.stdin.end(input);
    child.on('close', (code) => {
      clearTimeout(deadline);
      // Lines printed before the signal arrived depend on timing.
      const shown = output.split('\n').slice(0, lines).join('\n');
      resolve(`${shown}\nexit ${isStopped ? 'stopped' : String(code)}`);
    });
  });
}

/** Runs all cases against one server, and returns their outputs. */
async function runCases(address: string, file: string): Promise<readonly string[]> {
  const kept = new Map([['file', file]]);
  const outputs: string[] = [];
  for (const each of ETCDCTL_CASES) {
    const args = each.args.map((word) =>
      word.replace(/\$(\w+)/, (_, name: string) => kept.get(name) ?? ''),
    );
    // Use a URL, which etcdctl 3.4 copies into a header where it is not valid.
    const output = await etcdctl(['--endpoints', `http://${address}`, ...TIMEOUTS, ...args], each);
    if (each.keep !== undefined) kept.set(each.keep[0], each.keep[1].exec(output)?.[1] ?? '');
    outputs.push(output);
  }
  return outputs;
}

t.test(
  'etcdctl prints the same output for keelson and etcd',
  { skip: whyUnusable('etcd') ?? false },
  async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'keelson-ctl-'));
    const etcd = await startOracle('etcd');
    const keelson = await startServedStore(new SeededRandom('etcdctl'));
    t.teardown(async () => {
      await keelson.close();
      await etcd.close();
      rmSync(directory, { recursive: true, force: true });
    });
    const [ours, theirs] = await Promise.all([
      runCases(keelson.address, join(directory, 'ours')),
      runCases(etcd.address, join(directory, 'theirs')),
    ]);
    ETCDCTL_CASES.forEach(({ args }, index) => {
      t.equal(compared(ours[index]!), compared(theirs[index]!), args.join(' '));
    });
  },
);

t.test(
  'every etcdctl command is compared, or has a reason not to be',
  { skip: whyUnusable('etcd') ?? false },
  async (t) => {
    const help = await etcdctl(['--help']);
    const [, listed = ''] = /COMMANDS:\n([^]*?)\n\n/.exec(help) ?? [];
    const commands = listed.split('\n').map((line) => line.trim().split('\t')[0] ?? '');
    t.ok(commands.length > 40);
    const run = ETCDCTL_CASES.map(({ args }) => `${args.join(' ')} `);
    const missing = commands.filter(
      (command) =>
        command !== 'help' &&
        !run.some((each) => each.startsWith(`${command} `)) &&
        !Object.keys(NOT_COMPARED).some(
          (name) => command === name || command.startsWith(`${name} `),
        ),
    );
    t.same(missing, []);
  },
);
