/**
 * Goal: whoever has etcdctl can use it with keelson, and sees what etcd would have said. Method:
 * the same commands, one after the other, to an empty store of each kind; every output compared.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { SeededRandom } from '../../base/ports/random';
import { startOracle, whyUnusable } from './etcd-oracle';
import { ETCDCTL_CASES, NOT_COMPARED, type EtcdctlCase } from './etcdctl-cases';
import { compared } from './etcdctl-differences';
import { startServedStore } from './keelson-store';

const DEADLINE_MS = 120_000;
/** Its own are two and five seconds. */
const PATIENCE = ['--dial-timeout=60s', '--command-timeout=60s'] as const;

t.setTimeout(300_000);

/** Exit code and everything printed; what goes on for ever is stopped after its lines. */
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
      // What it printed until the signal reached it is chance.
      const shown = output.split('\n').slice(0, lines).join('\n');
      resolve(`${shown}\nexit ${isStopped ? 'stopped' : String(code)}`);
    });
  });
}

/** All outputs of one server. */
async function runCases(address: string, file: string): Promise<readonly string[]> {
  const kept = new Map([['file', file]]);
  const outputs: string[] = [];
  for (const each of ETCDCTL_CASES) {
    const args = each.args.map((word) =>
      word.replace(/\$(\w+)/, (_, name: string) => kept.get(name) ?? ''),
    );
    // Given as a URL, which etcdctl 3.4 puts into a header that does not admit one.
    const output = await etcdctl(['--endpoints', `http://${address}`, ...PATIENCE, ...args], each);
    if (each.keep !== undefined) kept.set(each.keep[0], each.keep[1].exec(output)?.[1] ?? '');
    outputs.push(output);
  }
  return outputs;
}

t.test(
  'etcdctl prints the same of keelson and etcd',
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
  'every command of etcdctl is compared, or has a reason',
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
