/**
 * The settings of V8 for keelson's own processes. Most limit garbage. A replica has
 * about 30 MiB of live objects, but V8 sizes its heap for the machine: under load, it grows the
 * young generation to 64 MiB, and the old one to four times what is live.
 *
 * A running process cannot set a maximum size, but V8 reads its growth factors each time it grows.
 * They change only under load, because any V8 flag invalidates the code caches that a start uses.
 */
import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import type { ResourceLimits } from 'node:worker_threads';
import { isMemoryScarce } from '../base/node/process/memory-limit';

const MIB = 1024 * 1024;
const IS_NODE = !('Bun' in globalThis || 'Deno' in globalThis);
/** A later V8 may have dropped a flag, and Node.js does not start with one that V8 lacks. */
const HAS_KNOWN_FLAGS = IS_NODE && process.versions.v8.startsWith('14.');
/**
 * Buffers start a full collection when they and the heap have grown by the heap's factor, instead
 * of after every 64 MiB. That halves the full collections under writes of large values.
 */
const BUFFERS_COUNT_AS_HEAP = '--external-memory-accounted-in-global-limit';
/** V8 caps that growth by the heap's maximum, so a smaller heap would collect as often or more. */
const BUFFERS_HEAP_BYTES_MIN = 512 * MIB;
/** Both generations together. Node.js counts 96 MiB for the young one. */
const SMALL_HEAP_BYTES = 288 * MIB;
/** A semi-space doubles until it has this size, so it usually ends at 16 MiB. */
const SEMI_SPACE_BYTES = 12 * MIB;
/** For a replica. Half of this would save another 10 MiB, for 4 % more CPU under puts. */
const OLD_GROWTH_PERCENT = 100;
/** A large API server's heap is mostly caches and watches, which leave little garbage. */
const API_GROWTH = [
  { fromBytes: 384 * MIB, percent: 50 },
  { fromBytes: 192 * MIB, percent: 100 },
] as const;

/**
 * Heap limits of a replica in a worker thread. The young generation counts as three semi-spaces,
 * and V8 at most doubles an old generation whose limit is below 2 GiB. The program's V8 flags win.
 */
const THREAD_LIMITS = { maxYoungGenerationSizeMb: 48, maxOldGenerationSizeMb: 2_000 };

/**
 * Under load, V8 takes some objects of a request for long-lived and allocates them in the old
 * generation, from where they keep the rest alive.
 */
export const API_SERVER_FLAGS: readonly string[] = HAS_KNOWN_FLAGS
  ? ['--no-allocation-site-pretenuring']
  : [];

/**
 * The flags of a supervised replica. V8 has four background threads on any machine. On few cores,
 * the garbage collections of several replicas keep the leader's main thread from its heartbeats.
 */
export function replicaFlags(cores: number, given = givenFlags()): readonly string[] {
  if (!IS_NODE || cores > 4 || /v8[-_]pool[-_]size/.test(given)) return [];
  return [`--v8-pool-size=${Math.max(1, cores - 1)}`];
}

/**
 * The limits of a replica's thread. They replace those of Node.js, so there are none if the program
 * has a smaller heap, as on a small machine or in a container.
 */
export function replicaThreadLimits(): ResourceLimits {
  const limitMb = THREAD_LIMITS.maxYoungGenerationSizeMb + THREAD_LIMITS.maxOldGenerationSizeMb;
  return getHeapStatistics().heap_size_limit < limitMb * MIB ? {} : THREAD_LIMITS;
}

/** Sets up a replica's process. Call it before the first asynchronous file call starts libuv's pool. */
export function tuneReplicaProcess(): void {
  // LevelDB's reads share the pool with everything else that is asynchronous (R91).
  process.env['UV_THREADPOOL_SIZE'] ??= '16';
  limitHeapGrowth();
}

/**
 * Applies a replica's limits to this process, which must not be a user's program. A generation
 * that the user has sized with a flag of Node.js is left alone. Where memory is scarce, both stay
 * smaller; Node.js itself fits the heap's maximum to a container.
 */
export function limitHeapGrowth(): void {
  const limitsYoung = mayLimitYoung();
  const limitsOld = mayLimitOld();
  const isScarce = isMemoryScarce();
  const countsBuffers = !isScarce && getHeapStatistics().heap_size_limit >= BUFFERS_HEAP_BYTES_MIN;
  const scale = isScarce ? 0.5 : 1;
  let wasGrown = false;
  new PerformanceObserver(() => {
    // V8 shrinks the semi-space of an idle process, and it must then be able to grow again.
    const isGrown = semiSpaceBytes() >= scale * SEMI_SPACE_BYTES;
    if (isGrown === wasGrown) return;
    wasGrown = isGrown;
    if (limitsYoung) setFlagsFromString(`--semi-space-growth-factor=${isGrown ? 1 : 2}`);
    if (limitsOld) setFlagsFromString(`--heap-growing-percent=${scale * OLD_GROWTH_PERCENT}`);
    if (limitsOld && HAS_KNOWN_FLAGS && countsBuffers) setFlagsFromString(BUFFERS_COUNT_AS_HEAP);
  }).observe({ type: 'gc' });
}

/**
 * Applies an API server's limit to this process: the larger the old generation, the less it may
 * grow. A small one and the young one keep V8's sizes, since limits there lower the rate.
 */
export function limitApiServerHeap(): void {
  if (!mayLimitOld()) return;
  // With 0, V8 chooses.
  let current = 0;
  new PerformanceObserver(() => {
    // Garbage counts too: the setting must be in force before the full collection that reads it.
    const bytes = getHeapStatistics().used_heap_size;
    const percent = API_GROWTH.find(({ fromBytes }) => bytes >= fromBytes)?.percent ?? 0;
    if (percent !== current) setFlagsFromString(`--heap-growing-percent=${percent}`);
    current = percent;
  }).observe({ type: 'gc' });
}

/**
 * Stops the young generation's growth if the heap is small, in a process that is not a user's
 * program. Once the old generation has less room than two semi-spaces, V8 starts a full collection
 * as soon as the last has ended. With `--max-old-space-size=64` that began at 32 MiB of objects.
 */
export function fitYoungToHeap(): void {
  const isSmall = getHeapStatistics().heap_size_limit < SMALL_HEAP_BYTES;
  if (IS_NODE && isSmall && mayLimitYoung()) setFlagsFromString('--semi-space-growth-factor=1');
}

/**
 * Has V8's first optimizing compiler take a function after 150 calls, in a server that has started.
 * By default it waits for 500 calls without a new type, and most of a write's code runs only once
 * for each write. The first thousand writes then take a tenth to a third more CPU time.
 */
export function optimizeEarly(): void {
  if (!HAS_KNOWN_FLAGS || /invocation/.test(givenFlags())) return;
  setFlagsFromString('--invocation-count-for-maglev=150');
  setFlagsFromString('--minimum-invocations-after-ic-update=100');
}

function mayLimitOld(): boolean {
  return !/heap[-_]growing/.test(givenFlags());
}

function mayLimitYoung(): boolean {
  return !/semi[-_]space|new[-_]space|max[-_]heap[-_]size/.test(givenFlags());
}

function givenFlags(): string {
  return [...process.execArgv, process.env['NODE_OPTIONS'] ?? ''].join(' ');
}

/** The current capacity of one of the young generation's two halves. */
export function semiSpaceBytes(): number {
  const space = getHeapSpaceStatistics().find((each) => each.space_name === 'new_space');
  return space === undefined ? 0 : space.space_used_size + space.space_available_size;
}
