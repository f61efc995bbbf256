/**
 * Sends generated transactions to keelson and etcd, and compares the whole responses, inner headers
 * included, and all pairs after each write. Leases and compactions change between the cases.
 */
import { SeededRandom, type Random } from '../../../base/ports/random';
import type { Revision } from '../../../store';
import { KV, Lease, toJson, type Given, type Method } from '../../../store/etcd/proto';
import { ALL_KEYS, EtcdCaller } from '../../../store/test-support/etcd-member';
import { etcdVersion, startOracle } from './etcd-oracle';
import { startGrpcSubject, type RunOptions } from './run';
import { askExplained, type Reply } from './txn-differences';
import { drawTxnCase, LEASE_IDS, type Surroundings } from './txn-grammar';

/** Each round has fresh stores, so that a run can resume near a failure. */
const ROUND_CASES = 5_000;

/** The result of a run. */
export interface TxnReport {
  /** The first unexplained difference. */
  readonly difference: string | undefined;
  /** Counts by outcome and by known difference, to show the coverage of a run. */
  readonly outcomes: ReadonlyMap<string, number>;
}

/** Compares `operations` transactions, and stops at the first unexplained difference. */
export async function compareTransactions(options: RunOptions): Promise<TxnReport> {
  const { etcd: command, seed, face, operations, from = 0, onProgress } = options;
  const version = etcdVersion(command) ?? '';
  const outcomes = new Map<string, number>();
  for (let done = from; done < operations; done += ROUND_CASES) {
    const length = Math.min(ROUND_CASES, operations - done);
    const random = new SeededRandom(`${seed}/${done}`);
    const etcd = await startOracle(command);
    const keelson = await startGrpcSubject(face, random.fork('store'));
    const round = new Round({ keelson: keelson.address, etcd: etcd.address }, version, outcomes);
    try {
      for (let at = 0; at < length; at++) await round.take(random);
    } catch (error) {
      if (!(error instanceof Mismatch)) throw error;
      return { difference: `in the round --from=${done}: ${error.message}`, outcomes };
    } finally {
      round.close();
      await keelson.close();
      await etcd.close();
    }
    onProgress?.(done + length);
  }
  return { difference: undefined, outcomes };
}

class Mismatch extends Error {}

class Round {
  readonly #keelson: EtcdCaller;
  readonly #etcd: EtcdCaller;
  readonly #version: string;
  readonly #outcomes: Map<string, number>;
  #around: Surroundings = { revision: 1, compactRevision: 0, pairs: [] };

  constructor(
    addresses: { readonly keelson: string; readonly etcd: string },
    version: string,
    outcomes: Map<string, number>,
  ) {
    this.#keelson = new EtcdCaller(addresses.keelson);
    this.#etcd = new EtcdCaller(addresses.etcd);
    this.#version = version;
    this.#outcomes = outcomes;
  }

  async take(random: Random): Promise<void> {
    await this.#disturb(random);
    const request = drawTxnCase(random, this.#around);
    const ours = await ask(this.#keelson, KV.txn, request);
    const { keelson, etcd, known } = await askExplained(request, ours, {
      keelson: (other) => ask(this.#keelson, KV.txn, other),
      etcd: (other) => ask(this.#etcd, KV.txn, other),
      pairs: this.#around.pairs,
      version: this.#version,
    });
    requireSame(KV.txn, request, keelson, etcd);
    const hasWritten = (ours.revision ?? 0) > this.#around.revision;
    const outcome = ours.revision === undefined ? ours.text : hasWritten ? 'wrote' : 'read';
    for (const name of [outcome, ...known.map((each) => `known difference: ${each}`)]) {
      this.#outcomes.set(name, (this.#outcomes.get(name) ?? 0) + 1);
    }
    if (hasWritten) await this.#compareState();
  }

  close(): void {
    this.#keelson.close();
    this.#etcd.close();
  }

  async #disturb(random: Random): Promise<void> {
    const choice = random.below(100);
    const leaseId = random.pick(LEASE_IDS);
    if (choice < 5) await this.#askBoth(Lease.grant, { leaseId, ttl: 100_000 });
    else if (choice === 5) {
      await this.#askBoth(Lease.revoke, { leaseId });
      await this.#compareState();
    } else if (choice === 6) {
      const revision = Math.max(1, this.#around.revision - random.below(20)) as Revision;
      const reply = await this.#askBoth(KV.compact, { revision, physical: true });
      if (reply.revision === undefined) return;
      this.#around = { ...this.#around, compactRevision: revision };
    }
  }

  async #compareState(): Promise<void> {
    const { revision = 0, response } = await this.#askBoth(KV.range, ALL_KEYS);
    this.#around = { ...this.#around, revision, pairs: response?.kvs ?? [] };
  }

  async #askBoth<Request extends object, Response extends Headed>(
    method: Method<'unary', Request, Response>,
    request: Given<Request>,
  ): Promise<Reply & { readonly response?: Response }> {
    const [keelson, etcd] = await Promise.all([
      ask(this.#keelson, method, request),
      ask(this.#etcd, method, request),
    ]);
    requireSame(method, request, keelson, etcd);
    return keelson;
  }
}

interface Headed {
  readonly header?: { readonly revision: Revision } | undefined;
}

/** The outer header's IDs and term must differ, so only their presence is shown. */
async function ask<Request extends object, Response extends Headed>(
  caller: EtcdCaller,
  method: Method<'unary', Request, Response>,
  request: Given<Request>,
): Promise<Reply & { readonly response?: Response }> {
  try {
    const response = await caller.ask(method, request);
    const revision = response.header?.revision ?? 0;
    const json = toJson(method.response, response as Given<Response>);
    const header = { revision, fields: Object.keys(json['header'] ?? {}) };
    return { text: JSON.stringify({ ...json, header }), revision, response };
  } catch (error) {
    const { code, details } = error as { readonly code?: number; readonly details?: string };
    if (code === undefined || details === undefined) throw error;
    return { text: `refused ${code}: ${details}` };
  }
}

function requireSame<Request extends object, Response extends object>(
  method: Method<'unary', Request, Response>,
  request: Given<Request>,
  keelson: Reply,
  etcd: Reply,
): void {
  if (keelson.text === etcd.text) return;
  const sent = `${method.path} ${JSON.stringify(toJson(method.request, request))}`;
  throw new Mismatch(`${sent}\n  keelson ${keelson.text}\n  etcd    ${etcd.text}`);
}
