/** Runs one killer on a copy of the build. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import type { Killer } from './mutant';

/** The result of running a killer. */
export interface Verdict {
  readonly isKilled: boolean;
  readonly seconds: number;
  /** The first thing that failed. */
  readonly what: string;
}

/** A killer's name in the report. */
export function nameOf(killer: Killer): string {
  if (killer.kind === 'test') return killer.file;
  if (killer.kind === 'cluster') return `cluster-test, ${killer.faults}`;
  return `${killer.kind}, ${killer.seeds} seeds`;
}

/** Runs one killer on a copy. A failing exit or a timeout counts as a kill. */
export async function run(place: string, killer: Killer, limitSeconds: number): Promise<Verdict> {
  const [script, ...flags] = commandOf(killer);
  const startMs = performance.now();
  const child = spawn(process.execPath, [join(place, 'dist', script), ...flags], {
    cwd: place,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, TAP_BAIL: '1', TAP_TIMEOUT: '0' },
  });
  let text = '';
  const take = (part: string): void => {
    text = `${text}${part}`.slice(-200_000);
  };
  child.stdout.setEncoding('utf8').on('data', take);
  child.stderr.setEncoding('utf8').on('data', take);
  const timer = setTimeout(() => child.kill('SIGKILL'), limitSeconds * 1_000);
  const code = await new Promise<number | null>((resolve) => child.on('close', resolve));
  clearTimeout(timer);
  const seconds = (performance.now() - startMs) / 1_000;
  if (child.killed) return { isKilled: true, seconds, what: 'timeout' };
  return { isKilled: code !== 0, seconds, what: code === 0 ? '' : firstFailure(text) };
}

function commandOf(killer: Killer): readonly [script: string, ...flags: string[]] {
  if (killer.kind === 'test')
    return ['tools/test/start.js', join('dist', killer.file.replace(/ts$/, 'js'))];
  if (killer.kind === 'sim') {
    const flags = ['--seed=mutant.', '--jobs=1', '--bail', `--seeds=${killer.seeds}`];
    return ['cluster-test/simulator/main.js', ...flags];
  }
  if (killer.kind === 'storage') {
    const flags = ['--seed=0', '--shrink-seconds=0', `--seeds=${killer.seeds}`];
    return ['cluster-test/storage/main.js', ...flags];
  }
  const faults = ['--scenario', killer.faults, '--seed', 'mutant'];
  return ['bin/keelson.js', 'cluster-test', '--minutes', '1', '--directory', 'report', ...faults];
}

function firstFailure(text: string): string {
  const broken = /^(?:BROKEN| *\[cause\]): (.*)$/m.exec(text)?.[1];
  if (broken !== undefined) return broken.slice(0, 110);
  const failed = /^ *not ok \d+ - (?!.*\{$)(.*?)(?: # time.*)?$/m.exec(text)?.[1];
  const seed = /^FAILED (seed \S+).*\n *(.*?)[:{]/m.exec(text);
  const found = failed ?? (seed === null ? undefined : `${seed[1]}: ${seed[2]}`);
  return (found ?? text.trim().split('\n').at(-1) ?? '').slice(0, 110);
}
