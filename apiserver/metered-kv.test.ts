/** Measuring how long the store has been silent, which times out stalled requests (K41). */
import t from 'tap';
import { utf8 } from '../base/encoding/bytes';
import { MetricsRegistry } from '../base/metrics';
import type { GetResult } from '../store/index';
import { MeteredKv } from './metered-kv';
import { ManualClock } from '../base/test-support/manual-clock';
import { ModelKv } from './storage/test-support/model-kv';

const KEY = utf8('/registry/pods/ns/a');

/** A store that never responds to point reads. */
class SilentKv extends ModelKv {
  override get(): Promise<GetResult> {
    return new Promise(() => undefined);
  }
}

t.test('silence is the time without a store response while requests are pending', async (t) => {
  const clock = new ManualClock();
  const parts = { clock, metrics: new MetricsRegistry(), keyPrefix: '/registry', definitions: [] };
  const kv = new MeteredKv(new SilentKv({ clock }), parts);
  clock.advance(5_000);
  t.equal(kv.silentMs, 0, 'nobody waits');
  void kv.get(KEY);
  clock.advance(3_000);
  t.equal(kv.silentMs, 3_000);
  await kv.currentRevision();
  t.equal(kv.silentMs, 0, 'another call was answered');
  clock.advance(2_000);
  const watch = kv.watch({ start: KEY, end: undefined });
  t.equal(kv.silentMs, 2_000);
  await watch.requestProgress();
  t.equal(kv.silentMs, 0, 'so was a read by way of the watch cache');
  watch.close();
});
