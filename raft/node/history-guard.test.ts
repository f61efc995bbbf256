/** Goal: a split that shows late still changes nothing (R72). Method: a scripted core. */
import t from 'tap';
import { nullLogger } from '../../base/ports/logger';
import { Lineage } from '../core/lineage';
import { HistoryGuard, isSplitError } from './history-guard';
import { SnapshotInstaller } from './snapshot-install';

function historyWith(id?: string) {
  const starts = id === undefined ? [] : [{ term: 2, index: 1, previousTerm: 0, id }];
  return { term: 2, isLeader: false, commitIndex: 0, commitTerm: 0, starts };
}

function scripted() {
  const events: string[] = [];
  const log = { history: historyWith() };
  const core = {
    history: () => log.history,
    status: () => ({ term: 2, commitIndex: 0 }),
    termAt: () => undefined,
    lostStateShownBy: () => undefined,
    step: () => events.push('step'),
  };
  const transport = { peers: () => [], exclude: () => events.push('exclude') };
  const onFailure = (error: unknown) => events.push(isSplitError(error) ? 'stop' : String(error));
  const append = { syncCommit: () => Promise.resolve(events.push('syncCommit')) };
  const options = { transport, wal: { lineage: new Lineage([]) } };
  const guard = new HistoryGuard({ options, core, append, onFailure } as never);
  const parts = { core, guard, onFailure, onProgress: () => undefined, logger: nullLogger };
  const offer = { from: 'b', term: 2, meta: { index: 9, term: 2 }, history: historyWith('x') };
  return { events, log, installer: new SnapshotInstaller(parts as never), offer: offer as never };
}

t.test('a snapshot of another history is refused, and the commit index is stored', async (t) => {
  const { events, log, installer, offer } = scripted();
  log.history = historyWith('y');
  t.has(await installer.judge(offer), { kind: 'refused' });
  t.same(events, ['syncCommit', 'stop', 'exclude']);
});

t.test('a snapshot is not installed if the log has diverged during its transfer', async (t) => {
  const { events, log, installer, offer } = scripted();
  t.has(await installer.judge(offer), { kind: 'wanted' });
  log.history = historyWith('y');
  installer.complete(offer, {} as never);
  t.same(events, ['syncCommit', 'stop', 'exclude']);
});
