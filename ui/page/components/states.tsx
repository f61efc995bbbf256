/** The loading, failed and empty states. */
import type { ComponentChildren, VNode } from 'preact';
import type { Live } from '../data/use-live';

/** Renders nothing once the data is there. The frame explains a lost connection. */
export function LoadState({ live: { value, error } }: { live: Live<unknown> }): VNode | null {
  if (error !== undefined && !error.isDisconnect) {
    return (
      <p role="alert" class="notice bad">
        {error.message}
        {error.isTemporary && <span class="muted"> Retrying…</span>}
      </p>
    );
  }
  if (value !== undefined) return null;
  return <p class="empty loading">{error ? 'Waiting for a connection…' : 'Loading…'}</p>;
}

/** Stands in for a list without items. */
export function Empty({ title, children }: { title: string; children: ComponentChildren }): VNode {
  return (
    <p class="empty">
      <strong>{title}</strong>
      {children}
    </p>
  );
}
