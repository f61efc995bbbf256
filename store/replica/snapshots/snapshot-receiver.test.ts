/** A received snapshot that was discarded is never the one that is installed (R43). */
import t from 'tap';
import { hashOf, snapshotWorld } from '../../test-support/snapshot-member';

t.test('a snapshot that is sent again replaces its discarded copy', async (t) => {
  const { source, away } = await snapshotWorld('again', 150);
  const snapshot = await source.applier.snapshot();
  const sink = await away.applier.receive(snapshot.id, snapshot.meta, snapshot.header);
  t.ok(away.state.isReceiving);
  for (let piece = await snapshot.next(700); piece; piece = await snapshot.next(700)) {
    await sink.write(piece);
  }
  await sink.finish();
  snapshot.close();
  await sink.abort();
  await away.install(await source.send(away));
  t.equal(await hashOf(away), await hashOf(source));
});

t.test('a member no longer counts as receiving once the transfer is aborted', async (t) => {
  const { source, away } = await snapshotWorld('aborted', 150);
  const snapshot = await source.applier.snapshot();
  const sink = await away.applier.receive(snapshot.id, snapshot.meta, snapshot.header);
  snapshot.close();
  await sink.abort();
  t.notOk(away.state.isReceiving);
});
