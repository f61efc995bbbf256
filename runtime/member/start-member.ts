/**
 * The one sequence in which every member starts, and in whose reverse it stops:
 *
 *   1. take the directory     it stays locked until the last step of the stop
 *   2. obey `rejected`        the verdict of its peers at an earlier start
 *   3. first start            a member without data asks its peers who it is (S68)
 *   4. open                   its files and its ports, unless the directory is lost first (S70)
 *   5. admit                  until then, a first start that fails takes its files back
 *
 * `start-store-member.ts` adds what all forms of the store share. A form wires its own parts
 * around steps 4 and 5.
 */
import { join } from 'node:path';
import { requireSync } from '../../base/node/disk/denial';
import type { HeldDirectory } from '../../base/node/disk/held-directory';
import type { Network } from '../../base/ports/network';
import { requireNotRejected } from '../../raft/service/rejected-file';
import { writePrivateFile } from '../../setup/data-dir/data-directory';
import { prepareUndo } from '../../setup/data-dir/undo-first-start';
import {
  checkWithPeers,
  type JudgedMember,
  type PeerVerdict,
} from '../../raft/identity/peer-verdict';
import { WatchedNetwork } from '../../raft/identity/watched-network';
import { startService, type Defer, type ServiceContext } from '../service';
import { takeDirectory, type DirectoryClaim, type TakenDirectory } from './take-directory';

/** What a form tells the sequence before it begins. */
export interface MemberForm extends DirectoryClaim {
  /** Whose files a failed first start takes back. Undefined leaves them. */
  readonly undoes: Parameters<typeof prepareUndo>[1] | undefined;
  /** Step 3, if the member needs it. What it stores stays, because peers may count on it. */
  readonly firstStart?: ((taken: TakenDirectory) => Promise<void>) | undefined;
}

/** What a form wires its parts to. */
export interface MemberSite extends TakenDirectory {
  readonly defer: Defer;
  /** Rejects soon after the directory is lost. The member must then stop. */
  readonly lost: Promise<never>;
  /** Step 4. The member must use the network that `open` gets. */
  readonly open: <Member>(
    network: Network,
    open: (network: Network) => Promise<Member>,
    close: (member: Member) => Promise<void>,
  ) => Promise<OpenedMember<Member>>;
}

type JudgedFacts = Omit<JudgedMember, 'directory' | 'writeFile' | 'network' | 'clock'>;

/** A member that listens. */
export interface OpenedMember<Member> {
  readonly member: Member;
  /** Judges it by its peers' answers, as the libraries do before they serve (R66). */
  readonly checkWithPeers: (member: JudgedFacts) => PeerVerdict;
  /** Step 5. Call it before a client can get a response. */
  readonly admit: () => void;
}

/** A member that has started. */
export interface StartedMember {
  /** The loss of its directory if there is one, and otherwise the error with the user's paths. */
  readonly explain: (error: unknown) => unknown;
  /** Stops it, and releases all that the start has taken. May be called twice. */
  readonly close: () => Promise<void>;
}

/** Runs the sequence. A start that fails leaves no lock, port, thread or timer. */
export async function startMember<Service extends object>(
  form: MemberForm,
  context: Pick<ServiceContext, 'clock' | 'logger'>,
  assemble: (site: MemberSite) => Promise<Service>,
): Promise<Service & StartedMember> {
  requireSync();
  let held: HeldDirectory | undefined;
  const explain = (error: unknown): unknown => held?.explain(error) ?? error;
  const fail = (error: unknown): never => {
    throw explain(error);
  };
  const service = await startService(context.logger, async (defer) => {
    const taken = await takeDirectory(form, context.clock, defer);
    ({ held } = taken);
    await requireNotRejected({ disk: taken.disk, directory: held.path });
    await form.firstStart?.(taken);
    return assemble(siteOf(form, taken, context, defer));
  }).catch(fail);
  return { ...service, explain, close: () => service.close().catch(fail) };
}

function siteOf(
  { undoes }: MemberForm,
  { held, disk }: TakenDirectory,
  context: Pick<ServiceContext, 'clock' | 'logger'>,
  defer: Defer,
): MemberSite {
  let undo = undoes && prepareUndo(held, undoes);
  let peers: WatchedNetwork | undefined;
  defer(() => {
    // A peer that has seen this log would reject the next one (R66).
    if (peers?.mayHaveMetPeer !== true) undo?.();
  });
  disk.prepareWriter();
  const lost = held.whenLost(context.clock);
  const writeFile = (name: string, text: string): void =>
    writePrivateFile(join(held.path, name), text);
  const open: MemberSite['open'] = async (given, openMember, close) => {
    const network = (peers = new WatchedNetwork(given));
    const opening = openMember(network);
    const member = await Promise.race([opening, lost]).catch((error: unknown) => {
      // An opening cannot be interrupted, so a member that opens after the loss is closed then.
      opening.then(close).catch(() => undefined);
      throw error;
    });
    defer(() => close(member));
    held.confirm();
    defer(disk.waitForDescriptors(context));
    const own = { directory: held.path, writeFile, network, clock: context.clock };
    return {
      member,
      checkWithPeers: (facts) => checkWithPeers({ ...facts, ...own }),
      admit: () => (undo = undefined),
    };
  };
  return { held, disk, defer, lost, open };
}
