/**
 * Draws the plan of a seed. Each seed leaves some kinds of step out and makes others common, since
 * an even mix seldom goes deep: compactions would keep every history short, for example.
 */
import { SeededRandom, type Random } from '../../../base/ports/random';
import { NO_LEASE, type Command } from '../model/plain';
import { choose, LEASES, Requests, type Shape } from './draw-requests';
import type { Copy, Flip, Plan, Settings, Step } from './plan';

const KIB = 1024;
const MINUTE_MS = 60_000;
/** Values of this size fill several of LevelDB's tables, which have at least 1 MiB. */
const LARGE_VALUE_BYTES = 40 * KIB;

/** Follows a start, before the work that it has left for later is done. */
const CRASH_SOON: readonly Step[] = [
  { kind: 'flush', isAwaited: true },
  { kind: 'restart', isKilled: true },
];

type Choice = readonly [weight: number, draw: () => Step];

export function drawPlan(seed: string): Plan {
  const random = new SeededRandom(`storage ${seed}`);
  const hasFaults = random.below(2) === 0;
  // A start reads all tables of a small state, and so leaves no damage for later.
  const largeShare = hasFaults ? 0.4 : 0.1;
  const shape: Shape = {
    keyCount: random.pick([12, 40, 120, 240]),
    valueBytesMax:
      random.unit() < largeShare ? LARGE_VALUE_BYTES : random.pick([8, 100, 100, KIB, 4 * KIB]),
    hasBinaryKeys: random.below(2) === 0,
  };
  const requests = new Requests(random.fork('requests'), shape);
  const chores = [
    ...swarmed(random, choreChoices(random, requests)),
    ...swarmed(random, hasFaults ? faultChoices(random, requests) : []),
  ];
  const all = [...requestChoices(random, requests), ...chores];
  const commands = [
    ...LEASES.map((leaseId): Command => ({ kind: 'leaseGrant', leaseId, ttlSeconds: 60 })),
    ...Array.from({ length: 4 }, () => requests.tableChange()),
    ...Array.from({ length: 8 }, () => requests.fill(NO_LEASE)),
  ];
  const length = shape.valueBytesMax === LARGE_VALUE_BYTES ? 45 : 70;
  const steps: Step[] = [{ kind: 'write', commands, isAwaited: true }];
  while (steps.length <= length) {
    const { kind } = steps.at(-1) as Step;
    // A chore or fault often meets the next one, before its effects have passed.
    const isPaired = !['write', 'read', 'watch'].includes(kind) && random.below(3) === 0;
    // Only a start reads the small tables and the stored index.
    const isCrashLoop = (kind === 'restart' || kind === 'revert') && random.below(4) === 0;
    steps.push(...(isCrashLoop ? CRASH_SOON : [choose(random, isPaired ? chores : all)]));
  }
  return { seed, settings: drawSettings(random.fork('settings'), shape), steps };
}

function drawSettings(random: Random, { keyCount, valueBytesMax }: Shape): Settings {
  const dataBytes = keyCount * (100 + valueBytesMax);
  return {
    isSoleVoter: random.below(2) === 0,
    undeleteKeptMs: random.pick([0, 3_000, 30 * MINUTE_MS, 30 * MINUTE_MS]),
    ...(random.below(4) === 0 && { quotaBytes: dataBytes * random.pick([3, 6, 12]) }),
    ...(random.below(8) === 0 && { indexBytes: keyCount * random.pick([1, 4]) * KIB }),
    stallShare: random.pick([0, 0.05, 0.3]),
    verifyMsMax: random.pick([0, 300, 3_000]),
    clockStepMsMax: random.pick([0, 0.3, 2]),
  };
}

function swarmed(random: Random, choices: readonly Choice[]): Choice[] {
  return choices.map(([weight, draw]) => [weight * random.pick([0, 1, 1, 3]), draw]);
}

function requestChoices(random: Random, requests: Requests): Choice[] {
  const isAwaited = (): boolean => random.below(3) > 0;
  const some = <T>(make: () => T): T[] => Array.from({ length: 1 + random.below(6) }, make);
  const write = (commands: Command[]): Step => ({
    kind: 'write',
    commands,
    isAwaited: isAwaited(),
  });
  return [
    [30, () => write(some(() => requests.command()))],
    [30, () => ({ kind: 'read', reads: some(() => requests.read()), isAwaited: isAwaited() })],
    [3, () => ({ kind: 'watch', watch: requests.watch() })],
    ...swarmed(random, [
      [2, () => write(requests.churn())],
      [3, () => write([requests.compaction()])],
    ]),
  ];
}

function choreChoices(random: Random, requests: Requests): Choice[] {
  const isSo = (): boolean => random.below(2) === 0;
  const copy = (): Copy => ({
    pieceBytes: random.pick([700, 8 * KIB, 256 * KIB]),
    writes: Array.from({ length: random.below(8) }, () =>
      random.below(8) === 0 ? requests.compaction() : requests.command(),
    ),
  });
  const restart = (isKilled: boolean): Step => ({
    kind: 'restart',
    isKilled,
    ...(isSo() && { tuningSeed: String(random.below(1e6)) }),
  });
  const transfer = (asFiles: boolean): Step => ({
    kind: 'transfer',
    asFiles,
    isReceiverNew: isSo(),
    isReceiverTight: random.below(8) === 0,
    ...copy(),
  });
  return [
    [3, () => ({ kind: 'flush', isAwaited: isSo() })],
    [3, () => ({ kind: 'wait', ms: random.pick([100, 1_000, 5_000, 20 * MINUTE_MS]) })],
    [2, () => ({ kind: 'rest' })],
    [1, () => ({ kind: 'erase', isAwaited: isSo(), isDiskFull: random.below(4) === 0 })],
    [1.5, () => restart(false)],
    [1.5, () => restart(true)],
    [0.8, () => transfer(true)],
    [0.5, () => transfer(false)],
    [0.5, () => ({ kind: 'backup', ...copy() })],
    [0.4, () => ({ kind: 'backup', bump: random.pick([0, 0, 1, 50]), ...copy() })],
  ];
}

function faultChoices(random: Random, requests: Requests): Choice[] {
  const isSo = (): boolean => random.below(2) === 0;
  const ms = (): number => random.pick([200, 1_000, 2_000]);
  const flip = (isCut: boolean): Flip => ({
    tableShare: random.unit(),
    isBySize: random.below(3) > 0,
    offsetShare: random.unit(),
    bit: random.below(8),
    isCut,
  });
  return [
    [2.5, () => ({ kind: 'restart', isKilled: isSo(), flip: flip(random.below(5) === 0) })],
    [1, () => ({ kind: 'flip', flip: flip(false) })],
    [
      2.5,
      () => ({
        kind: 'revert',
        writes: isSo() ? [] : [requests.command(), requests.tableChange(), requests.compaction()],
        isRead: random.below(3) === 0,
        namespaceShare: random.unit(),
        recordShare: random.unit(),
        count: random.pick([1, 1, 3, 30]),
      }),
    ],
    [
      2,
      () => ({
        kind: 'fullDisk',
        roomBytes: random.pick([-1_000, -1_000, 2, 16, 200, 3_000]) * KIB,
        isSudden: random.below(3) === 0,
        ms: ms(),
      }),
    ],
    [2, () => ({ kind: 'fewDescriptors', spare: random.below(4), ms: ms() })],
  ];
}
