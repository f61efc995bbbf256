/** The faults of a campaign as data: drawn from a seed, printed, and read again for a replay. */
import { nearestName } from '../../base/arguments/typos';
import { CommandError } from '../../base/failure';
import { SeededRandom, type Random } from '../../base/ports/random';
import { shuffled } from '../faults/table/victims';

/** One fault of a schedule. With the seed, its number decides its target and its size. */
export interface Step {
  readonly name: string;
  readonly number: number;
}

/** What a schedule needs to know of a fault. */
export interface Choice {
  readonly name: string;
  readonly group: string;
  /** Set for the faults behind the commonest bugs, which open a schedule. */
  readonly comesFirst?: boolean;
}

/** The faults that wait for a moment in the program's work. They find most bugs. */
export const AIMED = 'aimed';
/** The faults of a copy's process and of its link. All other groups are the cluster's. */
export const COPIES = 'copies';

/**
 * For each pass through the aimed faults, how many come from the copies' and from the cluster's.
 * The first pass has few, so that even a slow program meets all aimed faults in two minutes.
 */
const OTHERS_PER_PASS = { first: 1, later: 4 };

/** An endless schedule, in which each pass has every aimed fault once. */
export function* drawSteps(seed: string, choices: readonly Choice[]): Generator<Step, never> {
  const random = new SeededRandom(`${seed}/schedule`);
  const aimed = choices.filter(({ group }) => group === AIMED);
  const decks = [
    choices.filter(({ group }) => group === COPIES),
    choices.filter(({ group }) => group !== COPIES && group !== AIMED),
  ]
    .filter((deck) => deck.length > 0)
    .map((deck) => deal(deck, random));
  for (let number = 1; ;) {
    const length = number === 1 ? OTHERS_PER_PASS.first : OTHERS_PER_PASS.later;
    const others = decks.flatMap((deck) => Array.from({ length }, () => deck.next().value));
    const pass = shuffled([...aimed, ...others], random);
    const first = number === 1 ? pass.filter(({ comesFirst }) => comesFirst) : [];
    for (const { name } of [...first, ...pass.filter((each) => !first.includes(each))]) {
      yield { name, number: number++ };
    }
  }
}

/** Yields every choice once before any comes again. */
function* deal(choices: readonly Choice[], random: Random): Generator<Choice, never> {
  for (;;) yield* shuffled(choices, random);
}

/** The choices that a scenario names. If it only leaves some out, it starts from all. */
export function selectChoices<T extends Choice>(
  all: readonly T[],
  scenario: readonly string[],
): readonly T[] {
  const known = [...new Set(all.flatMap(({ name, group }) => [name, group]))];
  const wanted = scenario.filter((word) => !word.startsWith('-'));
  const unwanted = scenario.filter((word) => word.startsWith('-')).map((word) => word.slice(1));
  for (const word of [...wanted, ...unwanted]) requireKnown('fault or group', word, known);
  const isAmong = (words: readonly string[], { name, group }: T): boolean =>
    words.includes(name) || words.includes(group);
  const chosen = all.filter(
    (each) => (wanted.length === 0 || isAmong(wanted, each)) && !isAmong(unwanted, each),
  );
  if (chosen.length === 0) throw new CommandError('The scenario leaves no fault to inject.');
  return chosen;
}

/** `pause-holder:7`. */
export function formatStep({ name, number }: Step): string {
  return `${name}:${number}`;
}

/** Reads what {@link formatStep} wrote. A step without a number gets its position. */
export function parseSteps(words: readonly string[], all: readonly Choice[]): readonly Step[] {
  const names = all.map(({ name }) => name);
  return words.map((word, index) => {
    const [, name = word, number = index + 1] = /^(.*):(\d{1,9})$/.exec(word) ?? [];
    requireKnown('fault', name, names);
    return { name, number: Number(number) };
  });
}

/** Throws a `CommandError` that suggests the nearest of the known names. */
export function requireKnown(what: string, name: string, known: readonly string[]): void {
  if (known.includes(name)) return;
  const nearest = nearestName(name, known);
  const hint = nearest === undefined ? '' : ` Did you mean "${nearest}"?`;
  throw new CommandError(`Unknown ${what} "${name}".${hint} Available: ${known.join(', ')}.`);
}
