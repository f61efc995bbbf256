/** What the parts of an expression are turned into: functions from a frame to a value. */
import type { Node } from '../syntax';
import { EvaluationError, noSuchOverload, type CelValue } from '../values';
import type { Meter } from './meter';

/** The values of names. */
export type Scope = ReadonlyMap<string, CelValue>;

/** The state of one evaluation. */
export interface Frame {
  readonly scope: Scope;
  /** The variables of the enclosing macros, from the outermost. */
  readonly locals: CelValue[];
  readonly meter: Meter;
}

/** Computes a value; throws an {@link EvaluationError} or `CostExceeded`. */
export type Step = (frame: Frame) => CelValue;

/** A part of an expression that is ready to run. */
export interface Plan {
  readonly run: Step;
  /** Set if the value is known beforehand. It then costs nothing. */
  readonly constant?: CelValue;
  /**
   * Set for what cel-go calls an attribute: a name, a selection or a conditional. This runs it
   * without its own unit of cost, which is not charged inside of another attribute.
   */
  readonly resolve?: Step;
}

/** Plans a part, inside of macros with these further variables. */
export type PlanPart = (node: Node, variables?: readonly string[]) => Plan;

/** An attribute that costs one unit. */
export function attribute(resolve: Step): Plan {
  const run: Step = (frame) => {
    frame.meter.charge(1);
    return resolve(frame);
  };
  return { run, resolve };
}

/** Runs a step that must give a bool. */
export function truthOf(step: Step, frame: Frame): boolean {
  frame.meter.spend(0.5);
  const value = step(frame);
  if (typeof value === 'boolean') return value;
  throw noSuchOverload();
}

/** The work of throwing and catching an error. */
const ERROR_WORK = 60;

/** As {@link truthOf}, but returns the error, which another operand may make irrelevant. */
export function attempt(step: Step, frame: Frame): boolean | EvaluationError {
  try {
    return truthOf(step, frame);
  } catch (error) {
    if (!(error instanceof EvaluationError)) throw error;
    frame.meter.spend(ERROR_WORK);
    return error;
  }
}
