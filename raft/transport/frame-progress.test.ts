/** Which received bytes show that a frame is on its way (N8). */
import t from 'tap';
import type { Link } from '../../base/ports/network';
import { FrameProgress } from './frame-progress';

t.test('only bytes without a whole frame count, once, and on one link', (t) => {
  const progress = new FrameProgress();
  const link = { receivedBytes: 0 };
  const after = (bytes: number): boolean => {
    link.receivedBytes += bytes;
    return progress.hasAdvanced(link as Link);
  };
  t.same([after(10), after(10), after(0)], [false, true, false]);
  progress.onFrame();
  t.same([after(10), after(10)], [false, true]);
  t.notOk(progress.hasAdvanced({ receivedBytes: 1_000 } as Link));
  t.notOk(progress.hasAdvanced(undefined));
  t.end();
});
