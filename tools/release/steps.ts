/** The checks of a release, and which changes make each of them due again. */
import { areasNeededBy, homeOf, type Area } from '../test/areas';

/** One command of the checklist. */
export interface Step {
  readonly name: string;
  /** A line for the shell. `passedAt` is the commit of the result that is out of date, if any. */
  readonly command: (passedAt: string | undefined) => string;
  /** Whether changes of these files make a result of the step out of date. */
  readonly isAffectedBy: (changed: readonly string[]) => boolean;
}

const anyChange = (changed: readonly string[]): boolean => changed.length > 0;

/** A change of a test repeats the test steps of its area, but no benchmark. */
function changeOf(areas: readonly Area[], { withTests }: { readonly withTests: boolean }) {
  return (changed: readonly string[]): boolean =>
    [...areasNeededBy(changed), ...(withTests ? changed.map(homeOf) : [])].some((area) =>
      areas.includes(area),
    );
}

/** The steps in their order. The benchmarks compare with `lastRelease`. */
export function releaseSteps(lastRelease: string): readonly Step[] {
  const step = (name: string, command: string, isAffectedBy: Step['isAffectedBy']): Step => ({
    name,
    command: () => command,
    isAffectedBy,
  });
  const storeCode = changeOf(['raft', 'store'], { withTests: false });
  const serverCode = changeOf(['raft', 'store', 'apiserver'], { withTests: false });
  const installs = ['install', 'runners'].map((name) => `cluster-test/end-to-end/package/${name}`);
  const atFullSize = (files: readonly string[]): string =>
    `npm run test:long -- ${files.map((file) => `${file}.long.test.ts`).join(' ')}`;
  return [
    {
      name: 'mutants',
      command: (passedAt) => `npm run mutants${passedAt ? ` -- --since ${passedAt}` : ''}`,
      isAffectedBy: anyChange,
    },
    step('simulator', 'npm run sim -- --minutes=2', storeCode),
    step('faults', 'npm run cluster-test -- --minutes=3', serverCode),
    step(
      'install',
      atFullSize(installs),
      changeOf(['docs', 'library', 'testing'], { withTests: true }),
    ),
    step('bench-work', `npm run bench -- work --beside ${lastRelease}`, serverCode),
    step('bench-builds', `npm run bench -- builds --beside ${lastRelease}`, serverCode),
    // Last, because it takes longest and any fix makes it due again.
    step('full', '.ci/run full', anyChange),
  ];
}
