/** Runs all mutants in parallel. A killer that fails on the unmodified sources does not count. */
import { inParallel } from '../../base/async/in-parallel';
import { nameOf, run } from './kill';
import type { Killer, Mutant } from './mutant';
import { Workshop } from './workshop';

/** The totals of a mutation run. */
export interface Toll {
  readonly killed: number;
  readonly survived: number;
  /** Killers that fail on the unmodified sources. */
  readonly unfit: number;
}

const SOUND_SECONDS_MAX = 3_600;
/** A mutant hangs if it takes this much longer than the sound sources did on the same machine. */
const HANG = { factor: 4, extraSeconds: 60 } as const;

/** Runs the killers of each mutant, and passes a result line per mutant to `say`. */
export async function kill(
  mutants: readonly Mutant[],
  { jobs }: { readonly jobs: number },
  say: (line: string) => void,
): Promise<Toll> {
  const workshop = new Workshop(process.cwd(), mutants);
  try {
    const stale = workshop.findStaleUses(mutants);
    if (stale.length > 0) throw new Error(`Change the mutants with the code:\n${stale.join('\n')}`);
    const sound = workshop.build();
    const killers = new Map<string, Killer>();
    for (const each of mutants.flatMap((mutant) => mutant.killers)) killers.set(nameOf(each), each);
    const unfit = new Set<string>();
    const limits = new Map<string, number>();
    await inParallel([...killers.values()], jobs, async (killer) => {
      const { isKilled, seconds, what } = await run(sound, killer, SOUND_SECONDS_MAX);
      limits.set(nameOf(killer), HANG.factor * seconds + HANG.extraSeconds);
      if (!isKilled) return;
      unfit.add(nameOf(killer));
      say(`UNFIT    ${nameOf(killer)} fails without any mutant, so it kills nobody: ${what}`);
    });
    say(`${killers.size - unfit.size} suites pass on the sound sources; ${mutants.length} mutants`);
    let survived = 0;
    await inParallel(mutants, jobs, async (mutant) => {
      const fit = mutant.killers.filter((killer) => !unfit.has(nameOf(killer)));
      if (!(await killOne(workshop, { ...mutant, killers: fit }, limits, say))) survived += 1;
    });
    say(`${mutants.length - survived} killed, ${survived} survived, ${unfit.size} suites unfit`);
    return { killed: mutants.length - survived, survived, unfit: unfit.size };
  } finally {
    workshop.close();
  }
}

async function killOne(
  workshop: Workshop,
  mutant: Mutant,
  limits: ReadonlyMap<string, number>,
  say: (line: string) => void,
): Promise<boolean> {
  const { name, rule } = mutant;
  const place = workshop.break(mutant);
  let spent = 0;
  try {
    for (const killer of mutant.killers) {
      const limitSeconds = limits.get(nameOf(killer)) ?? SOUND_SECONDS_MAX;
      const { isKilled, seconds, what } = await run(place, killer, limitSeconds);
      spent += seconds;
      if (isKilled) {
        const time = `${spent.toFixed(1)} s`.padStart(8);
        say(`killed   ${time}  ${name} (${rule}) by ${nameOf(killer)}: ${what}`);
        return true;
      }
    }
    const tried = mutant.killers.map(nameOf).join(', ');
    say(`SURVIVED ${`${spent.toFixed(1)} s`.padStart(8)}  ${name} (${rule}): ${tried}`);
    return false;
  } finally {
    workshop.discard(place);
  }
}
