/**
 * Binder and resizer plan one write at a time, and each write causes the next reconcile. So any
 * state that a crash or a conflict leaves behind is one that the plans handle anyway.
 */
import {
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PERSISTENT_VOLUMES as VOLUMES,
  type ControllerContext,
  type Kind,
  type PersistentVolume,
  type PersistentVolumeClaim,
} from '../../apiserver/controllers';
import { announce, announceOnce, type Notice } from '../notices';

type Subject = PersistentVolume | PersistentVolumeClaim;

/** The next thing to do for a claim or a volume. */
export type Step =
  | { readonly kind: 'none' }
  /** Nothing can be done until something else changes. */
  | { readonly kind: 'wait'; readonly notice: Notice }
  | {
      readonly kind: 'update' | 'updateStatus' | 'delete';
      readonly object: Subject;
      readonly notice?: Notice | undefined;
    };

/** The object is settled. */
export const NONE: Step = { kind: 'none' };

/** Returns the function that takes a step, and records its Event as this component's. */
export function stepRunner(
  context: ControllerContext,
  component: string,
): (subject: Subject, step: Step) => Promise<void> {
  const { client } = context;
  const events = context.recorder(component);
  return async (subject, step) => {
    if (step.kind === 'none') return;
    if (step.kind === 'wait') return announceOnce(client, events, subject, step.notice);
    const { object, notice } = step;
    const kind: Kind<Subject> = object.kind === VOLUMES.kind ? VOLUMES : CLAIMS;
    const preconditions = { resourceVersion: object.metadata.resourceVersion };
    if (step.kind === 'delete') await client.delete(kind, object, { preconditions });
    else await client[step.kind](kind, object);
    if (notice !== undefined) announce(events, subject, notice);
  };
}
