/** Bugs in `startRaftNode`. */
import { test, type Mutant, type Patch } from './mutant';

function embedded(name: string, rule: string, patch: Patch): Mutant {
  const killers = [test('raft/embedded/embedded')];
  return { name: `embedded: ${name}`, rule, patches: [patch], killers };
}

/** `--only=embedded` selects them. */
export const EMBEDDED_MUTANTS: readonly Mutant[] = [
  embedded('a command is applied in a later term than it was offered in', 'S26', {
    file: 'raft/embedded/program-machine.ts',
    old: `if (fence !== term) {`,
    new: `if (false) {`,
  }),
  embedded("a command of an earlier start resolves today's proposal", 'S26', {
    file: 'raft/embedded/program-machine.ts',
    old: ` && incarnation === identity.incarnation;`,
    new: `;`,
  }),
  embedded('the log is released beyond the snapshot file', 'R40', {
    file: 'raft/embedded/program-machine.ts',
    old: `    return this.#durable.index;`,
    new: `    return this.#applied.index;`,
  }),
  embedded('a read is served without a quorum', 'R81', {
    file: 'raft/embedded/embedded-member.ts',
    old: `    await this.#parts.reads.confirm();\n    return query();`,
    new: `    return query();`,
  }),
];
