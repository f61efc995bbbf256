/** A live list, newest first, that pauses when it is scrolled, clicked or focused. */
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import type { Feed } from '../../model/feed';
import { formatCount, plural } from '../../model/format';
import type { Hold } from '../data/use-hold';
import { useKept } from '../data/use-kept';

/** A running feed renders only this many rows, which bounds the cost of an update. */
const PAGE_ROWS = 50;

interface FeedPaneProps<T> {
  readonly feed: Feed<T>;
  readonly hold: Hold;
  readonly empty: VNode;
  readonly children: (entries: Feed<T>['entries']) => ComponentChildren;
}

/** The scrolling part of a view. */
export function FeedPane<T>({ feed, hold, empty, children }: FeedPaneProps<T>): VNode {
  const [limit, setLimit] = useKept('feed rows', PAGE_ROWS);
  useLayoutEffect(() => {
    if (!hold.isPaused) setLimit(PAGE_ROWS);
  }, [hold.isPaused]);
  const { entries, total } = feed;
  if (total === 0) return empty;
  const evicted = total - entries.length;
  return (
    <div class="pane feed" ref={hold.pane} onScroll={hold.onScroll}>
      <div onPointerMove={hold.onPointerMove} onPointerDown={hold.pause} onFocusIn={hold.pause}>
        {children(entries.slice(0, limit))}
        <p class="list-end">
          {entries.length > limit ? (
            <button data-row onClick={() => setLimit(limit + 2 * PAGE_ROWS)}>
              Show older ({formatCount(entries.length - limit)})
            </button>
          ) : (
            evicted > 0 && `This page no longer keeps ${plural(evicted, 'older row')}.`
          )}
        </p>
      </div>
    </div>
  );
}

interface Progress {
  readonly feed: Feed<unknown>;
  readonly skipped: number;
}

interface PauseProps {
  readonly hold: Hold;
  readonly latest?: Progress | undefined;
  readonly shown?: Progress | undefined;
}

/** The pause button, with the number of rows that are waiting or were skipped. */
export function PauseControl({ hold, latest, shown }: PauseProps): VNode {
  const waiting = (latest?.feed.total ?? 0) - (shown?.feed.total ?? 0);
  const skipped = latest?.skipped ?? 0;
  return (
    <span class="pause-control">
      {skipped > 0 && (
        <span class="badge warn" title="They arrived faster than this page reads them">
          {formatCount(skipped)} skipped
        </span>
      )}
      {waiting > 0 && <span class="badge info">{formatCount(waiting)} new</span>}
      <button
        class={hold.isPaused ? 'primary' : ''}
        aria-keyshortcuts="p"
        onClick={hold.isPaused ? hold.resume : hold.pause}
      >
        {hold.isPaused ? 'Resume' : 'Pause'}
      </button>
    </span>
  );
}
