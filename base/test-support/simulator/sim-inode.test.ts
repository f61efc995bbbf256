import t from 'tap';
import { Inode } from './sim-inode';

t.test('the last write includes the one before if a power cut lost its first sector', (t) => {
  const lastWriteAfterCut = (...kept: boolean[]) => {
    const inode = new Inode();
    inode.write(0, new Uint8Array(512).fill(1));
    inode.sync();
    inode.write(512, new Uint8Array(1024).fill(2));
    inode.powerCut(() => kept.shift()!);
    return inode.lastWrite;
  };
  t.same(lastWriteAfterCut(true, false), { from: 512, to: 1536 });
  t.same(lastWriteAfterCut(false, true), { from: 0, to: 1536 });
  t.same(lastWriteAfterCut(false, false), { from: 0, to: 1536 });
  t.end();
});
