import t from 'tap';
import { Inode } from './sim-inode';

t.test('a write that a power cut has lost proves nothing about the one before', (t) => {
  const lastWriteAfterCut = (...kept: boolean[]) => {
    const inode = new Inode();
    inode.write(0, new Uint8Array(512).fill(1));
    inode.sync();
    inode.write(512, new Uint8Array(1024).fill(2));
    inode.powerCut(() => kept.shift()!);
    return inode.lastWrite;
  };
  t.same(lastWriteAfterCut(true, true), { from: 512, to: 1536 });
  t.same(lastWriteAfterCut(false, true), { from: 0, to: 512 });
  t.same(lastWriteAfterCut(false, false), { from: 0, to: 512 });
  t.end();
});
