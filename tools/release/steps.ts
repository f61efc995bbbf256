/** The checks of a release, and which changes make each of them due again. */
import { readEffects } from '../test/affected';

/** One command of the checklist. */
export interface Step {
  readonly name: string;
  /** A line for the shell. `passedAt` is the commit of the result that is out of date, if any. */
  readonly command: (passedAt: string | undefined) => string;
  /** Whether changes of these files make a result of the step out of date. */
  readonly isAffectedBy: (changed: readonly string[]) => boolean;
}

const anyChange = (changed: readonly string[]): boolean => changed.length > 0;

/** The steps in their order. The benchmarks compare with `lastRelease`. */
export function releaseSteps(lastRelease: string): readonly Step[] {
  const step = (name: string, command: string, isAffectedBy: Step['isAffectedBy']): Step => ({
    name,
    command: () => command,
    isAffectedBy,
  });
  const affectedBy = readEffects();
  const changeOf =
    (...programs: readonly string[]): Step['isAffectedBy'] =>
    (changed) =>
      affectedBy(changed).some((file) => programs.includes(file));
  const productCode = changeOf('bin/keelson.ts');
  const installs = ['install', 'runners'].map(
    (name) => `cluster-test/end-to-end/package/${name}.long.test.ts`,
  );
  return [
    {
      name: 'mutants',
      command: (passedAt) => `npm run mutants${passedAt ? ` -- --since ${passedAt}` : ''}`,
      isAffectedBy: anyChange,
    },
    step('simulator', 'npm run sim -- --minutes=2', changeOf('cluster-test/simulator/main.ts')),
    step('faults', 'npm run cluster-test -- --minutes=3', productCode),
    step('install', `npm run test:long -- ${installs.join(' ')}`, changeOf(...installs)),
    step('bench-work', `npm run bench -- work --beside ${lastRelease}`, productCode),
    step('bench-builds', `npm run bench -- builds --beside ${lastRelease}`, productCode),
    // Last, because it takes longest and any fix makes it due again.
    step('full', '.ci/run full', anyChange),
  ];
}
