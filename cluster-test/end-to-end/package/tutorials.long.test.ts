/**
 * Follows the two tutorials with the commands, code and output on their pages. The part in Go needs
 * a compiler and downloads, so only its fix is compared with its source.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import t, { type Test } from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { run } from '../../launch/kubectl';
import { eventually, KEELSON, keelson } from '../../launch/process-cluster';
import { bundleKubernetesClient } from './kubernetes-client';

const TIMEOUT_MS = 600_000;
/** The project gets its packages from this checkout, so npm has nothing to do. */
const PRELUDE = 'npm() { :; }; npx() { shift; "$NODE" "$KEELSON" "$@"; }';

const read = (...path: string[]) => fs.readFileSync(join(...path), 'utf8');

function blocksOf(page: string, language: string): string[] {
  const blocks = [...read(packageRoot(), page).matchAll(/^```(\w*)\n([^]*?)^```/gm)];
  return blocks.filter((block) => block[1] === language).map((block) => block[2]!);
}

/** The commands of a transcript, each with its prompt's name and the lines shown after it. */
function stepsOf(transcript: string) {
  return transcript.split(/^(?=\w*\$ )/m).map((step) => {
    const [line = '', ...shown] = step.trimEnd().split('\n');
    const [terminal = '', command = ''] = line.split('$ ');
    return { terminal, command, shown };
  });
}

function patched(source: string, diff: string): string {
  const before = diff.replace(/^\+.*\n|^./gm, '');
  const after = diff.replace(/^-.*\n|^./gm, '');
  assert(source.includes(before), `The source lacks:\n${before}`);
  return source.replace(before, () => after);
}

function newProject(t: Test): string {
  const project = fs.mkdtempSync(join(tmpdir(), 'keelson-tutorial-'));
  t.teardown(async () => {
    const dataDir = join(project, '.keelson');
    if (fs.existsSync(join(dataDir, 'up.json'))) await keelson(['down', '--data-dir', dataDir]);
    fs.rmSync(project, { recursive: true, force: true });
  });
  fs.mkdirSync(join(project, 'node_modules'));
  fs.symlinkSync(packageRoot(), join(project, 'node_modules', 'keelson'));
  return project;
}

function shell(cwd: string, script: string) {
  const env = { NODE: process.execPath, KEELSON };
  return run('bash', ['-ec', `${PRELUDE}\n${script}`], { cwd, env, ms: TIMEOUT_MS });
}

/** Starts a `node` command that keeps running while the reader uses other terminals. */
function startProgram(t: Test, cwd: string, command: string) {
  const args = command.split(' ').slice(1);
  const child = spawn(process.execPath, args, { cwd, stdio: ['pipe', 'pipe', 'inherit'] });
  t.teardown(() => child.kill());
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return { stdin: child.stdin, lines, exit: once(child, 'exit') };
}

t.test('the search finds the bug of the operator, and none after the fix', async (t) => {
  const page = 'docs/kubernetes/tutorial.md';
  const [setUp, search, again] = blocksOf(page, 'console').map(stepsOf);
  const [fix, fixInGo] = blocksOf(page, 'diff');
  const script = [...setUp!.map(({ command }) => command), 'pwd'].join('\n');
  const project = newProject(t);
  await bundleKubernetesClient(packageRoot(), project);
  const folder = (await shell(project, script)).stdout.trim();
  t.strictSame(blocksOf(page, 'yaml'), [read(folder, 'scenario.yaml')]);

  const found = await shell(folder, search![0]!.command);
  t.equal(found.exitCode, 1, 'a finding', { ...found });
  for (const line of search![0]!.shown) t.match(found.stdout, line);

  fs.writeFileSync(join(folder, 'operator.mjs'), patched(read(folder, 'operator.mjs'), fix!));
  const fixed = await shell(folder, again![0]!.command);
  t.equal(fixed.exitCode, 0, 'no finding', { ...fixed });
  t.notMatch(patched(read(folder, '../explore-go/main.go'), fixInGo!), 'The bug:');
});

t.test('the lock survives a killed leader, and its fence rejects a late write', async (t) => {
  const page = 'docs/store/tutorial.md';
  const project = newProject(t);
  fs.writeFileSync(join(project, 'report.mjs'), blocksOf(page, 'js')[0]!);
  const programs = new Map<string, ReturnType<typeof startProgram>>();
  let printed = '';
  const leaderPid = () => {
    const leader = /^(replica-\d) +leader/m.exec(printed)![1]!;
    return new RegExp(`${leader} .* process (\\d+)`).exec(printed)![1]!;
  };

  for (const { terminal, command, shown } of blocksOf(page, 'console').flatMap(stepsOf)) {
    if (terminal === 'admin') {
      const result = await eventually(command, async () => {
        const attempt = await shell(project, command.replace('PID', leaderPid));
        // A loaded machine can cause an election, during which there is no leader to show.
        return command.endsWith('status') && attempt.exitCode !== 0 ? undefined : attempt;
      });
      assert.equal(result.exitCode, 0, `${command}: ${result.stderr}`);
      for (const line of shown) t.match(result.stdout, line);
      printed += result.stdout;
      continue;
    }
    const program = programs.getOrInsertComputed(terminal, () => startProgram(t, project, command));
    if (command === '# press Enter') program.stdin.write('\n');
    for (const line of shown) t.equal((await program.lines.next()).value, line, line);
    if (command === '# press Enter') t.strictSame(await program.exit, [0, null]);
  }
  t.equal(programs.size, 2);
});
