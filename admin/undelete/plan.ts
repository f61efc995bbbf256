/**
 * Judges each key, and keeps a copy of the writes. So exactly the confirmed writes are applied,
 * even if their history is compacted meanwhile.
 */
import { utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { CommandError } from '../../base/failure';
import type { Kv } from '../../store';
import type { StoreTuning } from '../../store/tuning';
import type { SpillFile } from '../../base/node/disk/spill-file';
import { Parents, type AbsentParent } from './absent-parents';
import { batchesOf } from './batches';
import { CrdVersions } from './crd-versions';
import { EncryptionKeys, type KeyTrust } from './encryption-keys';
import type { Judgement, Skip, Write } from './judge';
import {
  isClaim,
  isEvent,
  isParent,
  isService,
  isTerminating,
  metadataOf,
  parentOf,
  placeOf,
  stageOf,
  type Place,
  type Scope,
} from './kubernetes';
import { goneOwners } from './owners';
import { PlannedWrites } from './planned-writes';
import { ServiceAddresses } from './service-addresses';
import type { Version } from './versions';

/** What else the user must know of a key that is written. */
export type Remark =
  'older' | 'leased' | 'late' | 'service' | 'encrypted' | 'ownerElsewhere' | 'ownerGone';
/** What is planned for a key. The last two revoke its `create` or `overwrite`. */
export type Verdict =
  'create' | 'overwrite' | Skip | 'keyUnknown' | Remark | 'versionGone' | 'addressTaken';

export interface PlanOptions {
  readonly kv: Pick<Kv, 'get' | 'list'>;
  readonly scope: Scope;
  readonly needsParent: boolean;
  readonly keyTrust: KeyTrust;
  readonly tuning?: StoreTuning | undefined;
  readonly judge: (old: Version) => Promise<Judgement>;
  /** `isLoss`: the user will lack something that they asked for. */
  readonly report: (verdict: Verdict, key: Uint8Array, isLoss?: boolean) => void;
}

/** The writes by stage, each in the order in which its keys were created. */
export interface Plan {
  readonly count: number;
  readonly hasOwners: boolean;
  readonly crdVersions: Pick<CrdVersions, 'removed' | 'unlisted'>;
  readonly encryptionKeys: Pick<EncryptionKeys, 'unknown' | 'needed' | 'unconfirmed'>;
  readonly absentParents: readonly AbsentParent[];
  /** A further `check` takes more Services out of the writes. */
  readonly services: Pick<ServiceAddresses, 'check' | 'conflicts' | 'isUnchecked'>;
  readonly stages: readonly number[];
  writes(stage: number): AsyncIterable<Write>;
}

/** Each planned object's owners by uid, with the place of those that are planned too. */
type Owners = Map<string, Place | undefined>;

/** Compares `versions` with the store, and changes nothing. The caller closes the file. */
export async function makePlan(
  versions: AsyncIterable<Version>,
  file: SpillFile,
  options: PlanOptions,
): Promise<Plan> {
  const { scope, report } = options;
  const planned = new PlannedWrites(file);
  const owners: Owners = new Map();
  const crdVersions = new CrdVersions(scope);
  const services = new ServiceAddresses(scope);
  const encryptionKeys = new EncryptionKeys(options.kv, scope, options.keyTrust);
  let lacksParent = options.needsParent;
  let count = 0;
  for await (const batch of batchesOf(versions, options.tuning)) {
    const judged = batch.map(async (each) => [each, await options.judge(each)] as const);
    for (const [{ key, createRevision, modRevision, isLate }, judgement] of await Promise.all(
      judged,
    )) {
      if ('skip' in judgement) {
        report(judgement.skip, key, judgement.isLoss);
        continue;
      }
      const { write, isOlder } = judgement;
      lacksParent &&= !isParent(scope, write);
      if (!(await encryptionKeys.admit(write, modRevision))) {
        report('keyUnknown', key, true);
        continue;
      }
      report(write.modRevision === 0 ? 'create' : 'overwrite', key);
      if (isOlder) report('older', key);
      if (write.leaseId !== NO_ID && !isEvent(scope, key)) report('leased', key);
      if (isLate === true) report('late', key, true);
      for (const uid of metadataOf(scope, write)?.ownerUids ?? []) owners.set(uid, undefined);
      crdVersions.add(write);
      services.add(write, createRevision);
      // Claims come first, or the API server would replace those of a Service that is back.
      planned.add(write, isClaim(scope, key) ? 0 : createRevision);
      count += 1;
    }
  }
  if (lacksParent) {
    throw new CommandError(
      `${parentOf(scope)?.title} does not exist, and no version from before its deletion was ` +
        'found. Check the name, or pass an earlier --since or --revision, or a --backup.',
    );
  }
  await crdVersions.check(options.kv);
  for await (const write of crdVersions.removed.length > 0 ? planned.inOrder() : []) {
    if (!crdVersions.isRemoved(write)) continue;
    report('versionGone', write.key, true);
    count -= 1;
  }
  for (const key of await services.check(options.kv)) {
    report('addressTaken', key, true);
    count -= 1;
  }
  async function* writes(stage?: number): AsyncGenerator<Write> {
    for await (const write of planned.inOrder()) {
      if (crdVersions.isRemoved(write) || services.isSkipped(write.key)) continue;
      if (stage === undefined || stageOf(placeOf(scope, write), owners) === stage) yield write;
    }
  }
  if (owners.size > 0) await placeOwners(writes, owners, options);
  const found = await inspectWrites(writes(), owners, options);
  const hasOwners = owners.size > 0;
  return { ...found, count, hasOwners, crdVersions, encryptionKeys, services, writes };
}

/** Finds the stages and the absent parents of the final writes, and reports the last remarks. */
async function inspectWrites(
  writes: AsyncIterable<Write>,
  owners: Owners,
  { kv, scope, report }: PlanOptions,
): Promise<Pick<Plan, 'stages' | 'absentParents'>> {
  const stages = new Set<number>();
  const parents = new Parents(scope);
  for await (const write of writes) {
    parents.add(write);
    stages.add(stageOf(placeOf(scope, write), owners));
    if (metadataOf(scope, write)?.isEncrypted === true) report('encrypted', write.key);
    if (isService(scope, write.key)) report('service', write.key);
  }
  return { stages: [...stages].sort((a, b) => a - b), absentParents: await parents.absent(kv) };
}

/** Finds the owners among the writes, and reports the dependents of the others. */
async function placeOwners(
  writes: () => AsyncIterable<Write>,
  owners: Owners,
  { kv, scope, report }: PlanOptions,
): Promise<void> {
  const names = new Map<string, string>();
  const encrypted = new Set<string>();
  for await (const write of writes()) {
    const { uid = '', stage, ownerUids } = placeOf(scope, write);
    if (owners.has(uid)) owners.set(uid, { stage, ownerUids });
    const object = metadataOf(scope, write);
    ownerUids.forEach((owner, i) => names.set(owner, object?.ownerNames[i] ?? ''));
    if (object?.isEncrypted) encrypted.add(Buffer.from(write.key).toString().replace(/.*\//s, ''));
  }
  const unseen = [...names].filter(([uid, name]) => !owners.get(uid) && !encrypted.has(name));
  const gone = await goneOwners(kv, scope, new Map(unseen));
  for await (const write of writes()) {
    const { ownerUids } = placeOf(scope, write);
    if (ownerUids.every((uid) => owners.get(uid))) continue;
    if (ownerUids.every((uid) => gone.has(uid))) report('ownerGone', write.key, true);
    else report('ownerElsewhere', write.key);
  }
}

/** Whether the scope has a parent that does not exist. Throws if that is terminating. */
export async function isParentAbsent(kv: Pick<Kv, 'get'>, scope: Scope): Promise<boolean> {
  const parent = parentOf(scope);
  if (parent === undefined) return false;
  const { keyValue } = await kv.get(utf8(parent.key));
  if (keyValue === undefined || !isTerminating(scope, keyValue)) return !keyValue;
  throw new CommandError(
    `${parent.title} is still terminating, so its controller would delete the ` +
      'objects again. Wait until it is gone, or remove the finalizers that hold it.',
  );
}
