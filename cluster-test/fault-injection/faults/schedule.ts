/** The faults of a run as data, drawn from a seed, so that they can be printed and replayed. */
import { SeededRandom } from '../../../base/ports/random';
import { drawBetween } from '../harness/draw-between';
import type { Fault } from './fault';

/** A scheduled fault. Its target is chosen when it starts, since roles are unknown until then. */
export interface PlannedFault {
  /** The fault's place in the schedule, from 1. */
  readonly number: number;
  readonly fault: Fault;
  /** Start time from the beginning of the run; later if it has to wait for another fault. */
  readonly atMs: number;
  /** Time from injection to healing. */
  readonly forMs: number;
}

/** What a schedule is drawn from. */
export interface ScheduleOptions {
  readonly seed: string;
  readonly totalMs: number;
  readonly faults: readonly Fault[];
}

/** Fault-free periods at the start and the end of a run. */
const CALM_MS = 3_000;
const REST_MS = 8_000;
/** The maximum duration of a fault, as a fraction of the run. */
const SHARE_MAX = 1 / 4;
/** The probability that a fault overlaps the previous one. */
const OVERLAPS = 0.35;
/** The probability of an overlap after a `pressure` fault, which does most harm with others. */
const OVERLAPS_PRESSURE = 0.8;

/** Draws a schedule in which every kind of fault occurs once before any repeats. */
export function drawSchedule({ seed, totalMs, faults }: ScheduleOptions): readonly PlannedFault[] {
  const random = new SeededRandom(`${seed}/schedule`);
  const planned: PlannedFault[] = [];
  let left: Fault[] = [];
  let atMs = CALM_MS;
  while (atMs < totalMs - REST_MS) {
    if (left.length === 0) left = [...faults];
    const fault = left.splice(random.below(left.length), 1)[0] as Fault;
    const forMs = Math.min(drawBetween(fault.lastsMs, random), totalMs * SHARE_MAX);
    planned.push({ number: planned.length + 1, fault, atMs, forMs });
    const isPressure = fault.group === 'pressure';
    const isOverlapping = random.unit() < (isPressure ? OVERLAPS_PRESSURE : OVERLAPS);
    const restMs = 1_000 + random.below(3_000);
    // Pressure takes seconds to build up.
    const overlapsAfterMs = isPressure
      ? Math.round(forMs * (0.2 + 0.6 * random.unit()))
      : restMs / 2;
    atMs += isOverlapping ? overlapsAfterMs : forMs + restMs;
  }
  return planned;
}

/** Formats a scheduled fault as one line. */
export function describePlanned({ number, fault, atMs, forMs }: PlannedFault): string {
  const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;
  const lasts = forMs > 1 ? ` for ${seconds(forMs)}` : '';
  return `${String(number).padStart(4)}  ${seconds(atMs).padStart(8)}  ${fault.name}${lasts}`;
}
