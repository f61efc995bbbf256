/** Bugs in what members of two releases tell each other, and in the writes of a full store. */
import { test, type Mutant } from './mutant';

const RELEASE = 'raft/transport/peer-release.ts';
const WRITES = 'store/replica/proposals/client-writes.ts';
const EXEMPTION = 'apiserver/storage/quota-exemption.ts';

const KILLERS = {
  [RELEASE]: 'raft/transport/peer-release',
  [WRITES]: 'store/replica/proposals/client-writes',
  [EXEMPTION]: 'apiserver/full-store',
} as const;

type Change = readonly [file: keyof typeof KILLERS, old: string, next: string];

function mutant(name: string, rule: string, [file, old, next]: Change): Mutant {
  const killers = [test(KILLERS[file])];
  return { name: `format: ${name}`, rule, patches: [{ file, old, new: next }], killers };
}

/** The release check and the quota exemption. */
export const FORMAT_MUTANTS: readonly Mutant[] = [
  mutant('a peer without a run passes', 'N13', [RELEASE, '&& expectsRun', '&& false']),
  mutant('every transport expects a run', 'N13', [RELEASE, ' && expectsRun', '']),
  mutant('any release number passes', 'N13', [RELEASE, 'isCompatibleRelease(number)', 'true']),
  mutant('the exemption is logged without an alarm', 'S59', [WRITES, ' && this.#isFull()', '']),
  mutant('a large request gets no mark', 'S25', [WRITES, 'isLargeTxn(body.txn)', 'false']),
  mutant('a step of a deletion may add any amount', 'S59', [EXEMPTION, '= 4 * 1024', '= Infinity']),
  mutant('small steps add up without limit', 'S59', [EXEMPTION, '= 16 * 1024', '= Infinity']),
];
