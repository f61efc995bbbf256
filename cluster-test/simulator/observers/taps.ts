/**
 * Hooks through which the observers see applied batches, sent messages and started Raft nodes. They
 * wrap methods of the product's classes for the length of a run, so the product needs no changes.
 */
import { PeerTransport, RaftNode, type Message } from '../../../raft';
import { OverlayEngine, type KvEngine } from '../../../store/engine';
import { StateStore, type BatchResult, type StateEntry } from '../../../store/state';
import type { SeenConfiguration } from '../../fault-injection/check/configuration-observer';
import { checkEveryStep } from '../../../raft/test-support/check-every-step';

/** Receives each event synchronously. Must not throw. */
export interface TapSink {
  opened(engine: KvEngine, state: StateStore): void;
  /** The batch has just become visible. */
  applied(engine: KvEngine, state: StateStore, batch: AppliedBatch): void;
  /** Called before the messages are sent. */
  sent(messages: readonly Message[]): void;
  running(node: RaftNode): void;
}

/** The input and outcome of one apply. */
export interface AppliedBatch {
  readonly entries: readonly StateEntry[];
  readonly outcome: BatchResult;
  /** The configuration after it. */
  readonly confState: SeenConfiguration;
}

/** Installs the hooks, and returns a function that removes them. */
export function installTaps(sink: TapSink): () => void {
  checkEveryStep();
  const undo = [tapStates(sink), tapTransport(sink), tapNodes(sink)];
  return () => {
    for (const each of undo) each();
  };
}

function tapStates(sink: TapSink): () => void {
  // eslint-disable-next-line @typescript-eslint/unbound-method -- called with its `this` below
  const { open } = StateStore;
  // eslint-disable-next-line @typescript-eslint/unbound-method -- called with its `this` below
  const { apply } = StateStore.prototype;
  const pending = new WeakMap<StateStore, StateEntry[]>();
  StateStore.open = async (options, built) => {
    const engine = options.engine instanceof OverlayEngine ? options.engine.base : options.engine;
    const opened: { state?: StateStore } = {};
    const state = await open.call(
      StateStore,
      {
        ...options,
        onApplied: (outcome) => {
          const { state: own } = opened;
          if (own !== undefined) {
            const entries = pending.get(own)?.splice(0, outcome.results.length) ?? [];
            sink.applied(engine, own, { entries, outcome, confState: own.applied().confState });
          }
          options.onApplied?.(outcome);
        },
      },
      built,
    );
    opened.state = state;
    pending.set(state, []);
    sink.opened(engine, state);
    return state;
  };
  StateStore.prototype.apply = function (this: StateStore, entries, confState) {
    pending.get(this)?.push(...entries);
    return apply.call(this, entries, confState);
  };
  return () => {
    StateStore.open = open;
    StateStore.prototype.apply = apply;
  };
}

function tapTransport(sink: TapSink): () => void {
  // eslint-disable-next-line @typescript-eslint/unbound-method -- called with its `this` below
  const { send } = PeerTransport.prototype;
  PeerTransport.prototype.send = function (this: PeerTransport, messages) {
    sink.sent(messages);
    send.call(this, messages);
  };
  return () => {
    PeerTransport.prototype.send = send;
  };
}

function tapNodes(sink: TapSink): () => void {
  // eslint-disable-next-line @typescript-eslint/unbound-method -- called with its `this` below
  const { run } = RaftNode.prototype;
  RaftNode.prototype.run = function (this: RaftNode, signal) {
    sink.running(this);
    return run.call(this, signal);
  };
  return () => {
    RaftNode.prototype.run = run;
  };
}
