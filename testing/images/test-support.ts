/** Runs shell scripts as containers, at either level. */
import { once, EventEmitter } from 'node:events';
import type { Test } from 'tap';
import { withTimeout } from '../../base/test-support/wait';
import type { ContainerLaunch, ContainerMount, PodIdentity, VolumeFile } from '../../workloads';
import { describeCaller, type CallerOptions } from './environment';
import { loadImages } from './images';
import { findBubblewrap } from './isolated/isolated-pod';
import type { Sandbox } from './sandbox';

export type Level = 'isolated' | 'shared';

export const LEVELS: readonly Level[] = ['isolated', 'shared'];

let trial: Promise<string | undefined> | undefined;

/** Like `t.test`, but skips the `isolated` level with the reason where it does not work. */
export function testAt(t: Test, level: Level, name: string, body: (t: Test) => Promise<void>) {
  void t.test(`${name} (${level})`, async (t) => {
    trial ??= findBubblewrap(describeCaller({})).then(() => undefined, String);
    const reason = level === 'isolated' ? await trial : undefined;
    if (reason === undefined) await body(t);
    else t.pass(name, { skip: reason });
  });
}

interface RuntimeOptions extends CallerOptions {
  readonly images?: Record<string, string | readonly string[]>;
  readonly imageArchives?: readonly string[];
  readonly apiAddress?: string;
}

/** The images `sh` and `node` are mapped to those programs. */
export async function openRuntime(t: Test, imageLevel: Level, options: RuntimeOptions = {}) {
  const images = { sh: 'sh', node: [process.execPath], ...options.images };
  const loaded = await loadImages({ ...options, images, imageLevel }, options);
  const runtime = loaded.open(() => options.apiAddress ?? '127.0.0.1:1');
  t.teardown(() => runtime.close());
  const openPod = (name = 'web', more: Partial<PodIdentity> = {}) =>
    runtime.openPod({ namespace: 'shop', name, uid: name, replicaOf: undefined, ...more });
  return { runtime, openPod };
}

export async function start(pod: Sandbox, launch: Partial<ContainerLaunch>) {
  const events = new EventEmitter();
  let output = '';
  const container = await pod.start({
    name: 'main',
    image: 'sh',
    command: [],
    args: [],
    env: {},
    mounts: [],
    ports: [],
    workingDir: undefined,
    onOutput: (chunk) => events.emit('output', (output += Buffer.from(chunk).toString())),
    ...launch,
  });
  const ended = container.exited.then((code) => ({ code, output: output.trim() }));
  /** Resolves with the first match in the output. */
  const printed = async (pattern: RegExp) => {
    const what = (): string => `the container prints ${String(pattern)}; it printed: ${output}`;
    while (!pattern.test(output)) {
      const result = await withTimeout(Promise.race([once(events, 'output'), ended]), what);
      if ('code' in result && !pattern.test(output)) throw new Error(`Exited before ${what()}`);
    }
    return pattern.exec(output)?.[0] ?? '';
  };
  return { ...container, ended, printed };
}

/** Resolves with the output of a script. */
export async function run(pod: Sandbox, script: string, launch: Partial<ContainerLaunch> = {}) {
  const container = await start(pod, { command: ['/bin/sh', '-c', script], ...launch });
  return (await container.ended).output;
}

export function mount(volume: string, mountPath: string, subPath?: string): ContainerMount {
  return { volume, mountPath, subPath, isReadOnly: false };
}

export function files(texts: Record<string, string>): readonly VolumeFile[] {
  return Object.entries(texts).map(([path, text]) => ({
    path,
    content: Buffer.from(text),
    mode: 0o644,
  }));
}
