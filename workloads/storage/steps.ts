/**
 * The binder plans one write at a time, and each write causes the next reconcile. So any state that
 * a crash or a conflict leaves behind is one that the plans handle anyway.
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../../apiserver/controllers';
import type { Notice } from '../notices';

/** The next thing to do for a claim or a volume. */
export type Step =
  | { readonly kind: 'none' }
  /** Nothing can be done until something else changes. */
  | { readonly kind: 'wait'; readonly notice: Notice }
  | {
      readonly kind: 'update' | 'updateStatus' | 'delete';
      readonly object: PersistentVolume | PersistentVolumeClaim;
      readonly notice?: Notice;
    };

/** The object is settled. */
export const NONE: Step = { kind: 'none' };
