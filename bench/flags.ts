/** The flags of all benchmarks, and the checks of their values. */
import { parseArgs } from 'node:util';

const FLAGS = {
  only: { type: 'string' },
  skip: { type: 'string' },
  'dry-run': { type: 'boolean', default: false },
  rows: { type: 'string', default: '' },
  seconds: { type: 'string' },
  tries: { type: 'string', default: '20' },
  rounds: { type: 'string', default: '5' },
  gib: { type: 'string' },
  'value-bytes': { type: 'string', default: '8000' },
  members: { type: 'string' },
  sizes: { type: 'string', default: '0,0.2,2,8' },
  dir: { type: 'string' },
  nodes: { type: 'string', default: '5000' },
  pods: { type: 'string', default: '15000' },
  events: { type: 'string' },
  failover: { type: 'boolean', default: false },
  share: { type: 'string' },
  beside: { type: 'string', multiple: true },
  'in-flight': { type: 'string', default: '1' },
  functions: { type: 'boolean', default: false },
  growth: { type: 'boolean', default: false },
  help: { type: 'boolean', short: 'h', default: false },
} as const;

const NUMBERS = [
  'seconds',
  'tries',
  'rounds',
  'gib',
  'value-bytes',
  'members',
  'in-flight',
  'nodes',
  'pods',
  'events',
  'share',
] as const;

/** The values of the flags, as they were typed. */
export type Flags = ReturnType<typeof parseArgs<{ options: typeof FLAGS }>>['values'];

/** A mistake in the arguments. */
export class UsageError extends Error {}

/** Splits the arguments, and throws for an unknown flag or a number that is not above 0. */
export function parseFlags(args: readonly string[]): {
  readonly names: readonly string[];
  readonly flags: Flags;
} {
  const { positionals, values } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: FLAGS,
  });
  const flag = NUMBERS.find((each) => values[each] !== undefined && !(Number(values[each]) > 0));
  if (flag !== undefined) {
    throw new UsageError(`Invalid --${flag} ${String(values[flag])}: a number above 0 is needed`);
  }
  return { names: positionals, flags: values };
}

/** The parts that `--only` names, or all without it. Throws if one is unknown. */
export function partsOf<Name extends string>(
  known: Readonly<Record<Name, unknown>>,
  { only }: Flags,
): readonly Name[] {
  const parts = only?.split(',') ?? Object.keys(known);
  const unknown = parts.find((part) => !Object.hasOwn(known, part));
  if (unknown === undefined) return parts as Name[];
  throw new UsageError(`Invalid --only ${unknown}: the parts are ${Object.keys(known).join(', ')}`);
}
