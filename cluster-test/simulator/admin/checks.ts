/**
 * Tracks which volume belongs to which founding, and checks that none changes another. It goes by
 * the Raft messages that members have exchanged, and never by their log IDs or their own verdicts.
 */
import type { LinkHandler } from '../../../base/ports/network';
import type { MachineView, ProcessView, Site } from './site';
import type { Volume } from './volume';

/** Joins the foundings of two members once both have accepted a peer link. */
export function observeLink(
  dialler: ProcessView,
  target: MachineView | undefined,
  handler: LinkHandler,
): LinkHandler {
  let listener: ProcessView | undefined;
  let frames = 0;
  let isClosed = false;
  return {
    ...handler,
    onOpen: () => {
      listener = target?.running;
      handler.onOpen?.();
    },
    onFrame: (frame) => {
      // The first is the listener's hello. The dialler closes the link if it rejects that.
      const isAccepted = ++frames === 2 && !isClosed;
      if (isAccepted && listener) join(dialler.machine.site, dialler.volume, listener.volume);
      handler.onFrame(frame);
    },
    onClose: (reason) => {
      isClosed = true;
      handler.onClose(reason);
    },
  };
}

function join({ complaints }: Site, a: Volume, b: Volume): void {
  if (a.founding === b.founding) return;
  const details = { one: namesOf(a), other: namesOf(b) };
  if (a.settings !== b.settings) complaints.add('no member changes a foreign cluster', details);
  else if (a.isEstablished && b.isEstablished) complaints.add('two foundings never merge', details);
  const all = new Set([...a.founding, ...b.founding]);
  const ids = new Set([...all].map(({ identity }) => identity?.memberId));
  if (ids.size < all.size) {
    complaints.add("two disks under a founder's name never serve in one founding", details);
  }
  for (const each of all) each.founding = all;
}

/** Records how far the member is, and its members. Those of the neighbour must never change. */
export async function observe({ machine, replica, volume }: ProcessView): Promise<void> {
  if (replica === undefined) return;
  const { appliedIndex } = replica.figures();
  if (appliedIndex <= volume.appliedIndex) return;
  volume.appliedIndex = appliedIndex;
  volume.members = (await replica.membership.memberList()).members;
  const { plan, complaints } = machine.site;
  if (volume.settings !== plan.neighbour) return;
  const [actual, listed] = [volume, plan.neighbour].map(({ members }) =>
    members.map(({ memberId, name }) => `${name} ${memberId}`).sort(),
  );
  if (actual?.join() === listed?.join()) return;
  complaints.add('no member changes a foreign cluster', { actual, listed });
}

/** Only its own founding may dismiss a member, and only after removing it. */
export async function checkDismissal(site: Site, volume: Volume): Promise<void> {
  for (const { running } of site.machines) if (running) await observe(running);
  const { memberId } = volume.identity ?? {};
  const isMember = volume.currentMembers.some((each) => each.memberId === memberId);
  if (!volume.isEstablished || !isMember) return;
  site.complaints.add('no member is dismissed by another founding', { volume: volume.name });
}

/** Called before each change of a volume. */
export function checkChange({ complaints }: Site, volume: Volume, change: string): void {
  if (volume.lockedBy?.isAlive === true) return;
  complaints.add('a member writes only where it holds the lock', { volume: volume.name, change });
}

/** Called when a volume gets a founder's ID. */
export function checkFounder(site: Site, volume: Volume): void {
  site.count('founded', volume.name);
  if (volume.hasStartedWithoutBackups) return;
  site.complaints.add('no empty cluster is founded beside backups', { volume: volume.name });
}

function namesOf({ founding }: Volume): string[] {
  return [...founding].map(({ name, identity }) => `${name} of ${identity?.name}`);
}
