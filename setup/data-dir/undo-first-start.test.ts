import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { HeldDirectory } from '../../base/node/disk/held-directory';
import { prepareUndo } from './undo-first-start';

/** The entries of a directory that had `before`, once a start that created `wal` is undone. */
function afterUndo(t: Test, kind: 'store' | 'raft', before: string): string[] {
  const directory = t.testdir({ [before]: 'kept' });
  const held = HeldDirectory.hold(directory);
  const undo = prepareUndo(held, kind);
  mkdirSync(join(directory, 'wal'));
  undo();
  held.close();
  return readdirSync(directory).sort();
}

t.test('it removes only what the start has created', (t) => {
  t.same(afterUndo(t, 'store', 'notes.txt'), ['notes.txt']);
  t.end();
});

for (const [kind, name] of [
  ['store', 'member.json'],
  ['raft', 'snapshot'],
  // On macOS, the removal of the lower-case name would delete these.
  ['store', 'State'],
  ['raft', 'Snapshot'],
] as const) {
  t.test(`it removes nothing from a directory that had ${name}`, (t) => {
    t.same(afterUndo(t, kind, name), [name, 'wal']);
    t.end();
  });
}
