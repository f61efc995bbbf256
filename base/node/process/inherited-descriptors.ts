/**
 * Node.js marks only its low descriptors close-on-exec. One that a shell opened as `200>lock` would
 * pass to each child, which then holds the lock, or keeps a pipe from ending.
 */
import { closeSync, openSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { isLevelDescriptor, isLevelLoaded } from './level-descriptors';

const O_CLOEXEC = 0o2000000;

let inherited: readonly number[] | undefined;

/** The descriptors from the parent. They are as old as the process, so they are looked up once. */
export function inheritedDescriptors(): readonly number[] {
  const isNoStoreFile = (each: number): boolean => !isLevelLoaded() || !isLevelDescriptor(each);
  // The second look at the flags drops a number that LevelDB has given up since the first.
  inherited ??= findInherited().filter(isNoStoreFile).filter(isInheritable);
  return inherited;
}

/** Calls `start` with a `stdio` for `spawn` that has /dev/null in their place, except for `kept`. */
export function withoutInherited<Stream, Child>(
  stdio: readonly Stream[],
  start: (stdio: (Stream | number | 'ignore')[]) => Child,
  kept: readonly number[] = [],
): Child {
  const covered = inheritedDescriptors().filter(
    (each) => each >= stdio.length && !kept.includes(each),
  );
  if (covered.length === 0) return start([...stdio]);
  const nothing = openSync('/dev/null', 'r');
  try {
    const length = Math.max(...covered) + 1;
    const filler = (at: number): number | 'ignore' => (covered.includes(at) ? nothing : 'ignore');
    return start(Array.from({ length }, (_, at) => stdio[at] ?? filler(at)));
  } finally {
    closeSync(nothing);
  }
}

/**
 * Whether `execve` may close a descriptor from the parent, such as an IPC channel or a shell's
 * `<(command)`. Call it before opening any: Node.js itself has only event queues, /dev/null and
 * pipes of which it holds both ends.
 */
export function execWouldCloseDescriptors(): boolean {
  const kept = [0, 1, 2, ...findInherited()];
  const targets = read(() => readdirSync('/proc/self/fd'))
    ?.filter((each) => !kept.includes(Number(each)))
    .flatMap((each) => read(() => readlinkSync(`/proc/self/fd/${each}`)) ?? []);
  const isOwn = (target: string, _: number, all: readonly string[]): boolean =>
    target.startsWith('pipe:')
      ? all.indexOf(target) !== all.lastIndexOf(target)
      : target === '/dev/null' || target.startsWith('anon_inode:');
  return targets?.every(isOwn) !== true;
}

/** Finds the descriptors that a child would inherit. Needs Linux's /proc; macOS passes none on. */
function findInherited(): readonly number[] {
  return (read(() => readdirSync('/proc/self/fdinfo')) ?? []).map(Number).filter(isInheritable);
}

function isInheritable(descriptor: number): boolean {
  const info = read(() => readFileSync(`/proc/self/fdinfo/${descriptor}`, 'latin1'));
  const flags = /^flags:\s*(\d+)/m.exec(info ?? '')?.[1];
  return flags !== undefined && (parseInt(flags, 8) & O_CLOEXEC) === 0;
}

function read<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch {
    // A list of descriptors has its own too, which is closed by now.
    return undefined;
  }
}
