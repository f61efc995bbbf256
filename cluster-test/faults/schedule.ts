/** Which faults a run will have, as data: drawn from a seed, printed, and so replayed. */
import { SeededRandom, type Random } from '../../base/ports/random';
import type { Fault } from './fault';

/** A fault to come. Whom it hits is decided when it begins: nobody knows now who will lead then. */
export interface PlannedFault {
  /** Its place in the schedule, from 1. */
  readonly number: number;
  readonly fault: Fault;
  /** Since the start of the run; it waits longer if another one must be over first. */
  readonly atMs: number;
  /** From its begin until it is healed. */
  readonly forMs: number;
}

/** What a schedule is drawn from. */
export interface ScheduleOptions {
  readonly seed: string;
  readonly totalMs: number;
  readonly faults: readonly Fault[];
}

/** Load alone comes first and last. */
const CALM_MS = 3_000;
const REST_MS = 8_000;
/** Of a fault's time, at most this part of a run. */
const SHARE_MAX = 1 / 4;
/** So often the next fault does not wait for the one before. */
const OVERLAPS = 0.35;

/** Draws faults one after the other: each kind once before any comes again. */
export function drawSchedule({ seed, totalMs, faults }: ScheduleOptions): readonly PlannedFault[] {
  const random = new SeededRandom(`${seed}/schedule`);
  const planned: PlannedFault[] = [];
  let left: Fault[] = [];
  let atMs = CALM_MS;
  while (atMs < totalMs - REST_MS) {
    if (left.length === 0) left = [...faults];
    const fault = left.splice(random.below(left.length), 1)[0] as Fault;
    const forMs = Math.min(draw(fault.lastsMs, random), totalMs * SHARE_MAX);
    planned.push({ number: planned.length + 1, fault, atMs, forMs });
    const isOverlapping = random.unit() < OVERLAPS;
    const restMs = 1_000 + random.below(3_000);
    atMs += isOverlapping ? restMs / 2 : forMs + restMs;
  }
  return planned;
}

/** Short times as often as long ones: half of 100 ms to 10 s are below 1 s. */
function draw([least, most]: readonly [number, number], random: Random): number {
  return Math.round(least * (most / least) ** random.unit());
}

/** One line for people. */
export function describePlanned({ number, fault, atMs, forMs }: PlannedFault): string {
  const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;
  const lasts = forMs > 1 ? ` for ${seconds(forMs)}` : '';
  return `${String(number).padStart(4)}  ${seconds(atMs).padStart(8)}  ${fault.name}${lasts}`;
}
