/** Runs etcd's programs from PATH and reports their failures. */
import { delimiter, resolve } from 'node:path';
import { CommandError } from '../../../base/failure';
import { startGuarded, type GuardedProgram, type ProgramResult } from './guarded';

const NOT_FOUND = 127;

/** Starts a program without the `ETCD*` variables, which may configure a real cluster. */
export function startProgram(command: readonly string[], cwd: string): GuardedProgram {
  const variables = Object.entries(process.env).filter(
    ([name]) => !name.startsWith('ETCD') || name === 'ETCD_UNSUPPORTED_ARCH',
  );
  const folders = process.env['PATH']?.split(delimiter).map((folder) => resolve(folder));
  const env = { ...Object.fromEntries(variables), PATH: folders?.join(delimiter) };
  return startGuarded(command, { cwd, env });
}

/** Runs a program that must succeed, and returns its output. */
export async function runProgram(command: readonly string[], cwd: string): Promise<string> {
  const result = await startProgram(command, cwd).exited;
  if (result.exitCode !== 0) throw programFailure(command.slice(0, 3).join(' '), result);
  return result.stdout;
}

/** Checks for etcd and returns its snapshot tool: 3.4 has only etcdctl, and 3.6 needs etcdutl. */
export async function findSnapshotTool(cwd: string): Promise<string> {
  const exists = async (...command: string[]): Promise<boolean> =>
    (await startProgram(command, cwd).exited).exitCode !== NOT_FOUND;
  if (!(await exists('etcd', '--version'))) throw missing('etcd');
  if (await exists('etcdutl', 'version')) return 'etcdutl';
  const { stdout } = await startProgram(['etcdctl', 'version'], cwd).exited;
  if (/version: 3\.[45]\./.test(stdout)) return 'etcdctl';
  throw missing('etcdutl (etcdctl for etcd 3.4)');
}

/** An error with the log line that most likely names the cause. */
export function programFailure(name: string, { exitCode, stderr }: ProgramResult): CommandError {
  const lines = stderr.trim().split('\n');
  const cause = lines.find((line) => /^(panic|Error):|"(fatal|panic)"/.test(line)) ?? lines.at(-1);
  return new CommandError(
    `Cannot read the etcd snapshot: ${name} exited with code ${String(exitCode)}. Check that it ` +
      `is at least as new as the etcd that saved the snapshot. Its output: ${cause ?? ''}`,
  );
}

function missing(program: string): CommandError {
  return new CommandError(
    `Restoring an etcd snapshot needs ${program} on PATH. Install etcd 3.4 or newer, at least ` +
      'the version that saved the snapshot.',
  );
}
