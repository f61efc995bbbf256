/** What a test holds of faults, over any way to reach the place where they are installed. */
import {
  checkArgument,
  checkFields,
  DURATION,
  isOptions,
  OBJECT,
  rejectExtra,
  type Rule,
} from '../arguments/check-fields';

export interface WaitOptions {
  /** In real time, even under fake timers; 4000 by default. */
  readonly timeoutMs?: number;
}

/** A fault with its counts. */
export interface FaultReport<Spec, Request> {
  readonly id: string;
  readonly spec: Spec;
  readonly fired: number;
  /** Oldest first. */
  readonly held: readonly Request[];
}

/** What a wait for a fault asks. */
export interface FaultGoal {
  readonly fired?: number | undefined;
  readonly held?: number | undefined;
  readonly timeoutMs?: number | undefined;
}

type AnyReport = FaultReport<unknown, { readonly id: number }>;

/** What a held request offers. */
export interface Releasable {
  /** Lets this request proceed. */
  release(): Promise<void>;
}

/** An installed fault. */
export interface FaultHandle<Status, Held> {
  readonly id: string;
  status(): Promise<Status>;
  /** How often it has fired so far. */
  fired(): Promise<number>;
  /** Waits until it has fired `times` times in total, once by default. */
  waitUntilFired(times?: number, options?: WaitOptions): Promise<void>;
  /** Waits until it holds a request, and returns the oldest. */
  held(options?: WaitOptions): Promise<Held>;
  /** Lets all held requests proceed, and returns their number. The fault stays installed. */
  release(): Promise<number>;
  /** Ends the fault: what it holds or delays proceeds. Its counts stay readable. */
  remove(): Promise<void>;
}

/** Adds, lists and removes faults. */
export interface FaultsHandle<Spec, Status, Fault> {
  /** The fault is in effect, also on open watches, when this resolves. */
  add(spec: Spec): Promise<Fault>;
  list(): Promise<Status[]>;
  /** Removes all faults, and returns their final counts. */
  clear(): Promise<Status[]>;
}

/** The calls behind the handles. Arguments and results are plain data. */
export interface FaultCalls<Spec, Status> {
  add(spec: Spec): Promise<Status>;
  list(): Promise<Status[]>;
  clear(): Promise<Status[]>;
  status(id: string): Promise<Status>;
  wait(id: string, goal: FaultGoal): Promise<Status>;
  release(id: string, request?: number): Promise<number>;
  remove(id: string): Promise<Status>;
}

type HandleOf<Status extends AnyReport> = FaultHandle<Status, Status['held'][number] & Releasable>;

const COUNT: Rule = { expected: 'an integer', accepts: Number.isInteger };
/** Checks `match`. A RegExp or Map would be sent as `{}`, which matches every request. */
const MATCH: Rule = {
  expected: 'an object of fields to match',
  accepts: (value) => value === undefined || isOptions(value),
};

/** Validates the options of a wait. */
export function checkWaitOptions(method: string, options: WaitOptions = {}): WaitOptions {
  return checkFields(method, options, { timeoutMs: DURATION });
}

/** The handle that users know as `name`. `callsFor` gets the name of the called method. */
export function faultsHandle<Spec extends { readonly match?: object }, Status extends AnyReport>(
  name: string,
  callsFor: (method: string) => FaultCalls<Spec, Status>,
): FaultsHandle<Spec, Status, HandleOf<Status>> {
  return {
    add: async (spec) => {
      checkArgument(`${name}.add`, 'spec', spec, OBJECT);
      checkArgument(`${name}.add`, 'match', spec.match, MATCH);
      return faultHandle(callsFor, (await callsFor(`${name}.add`).add(spec)).id);
    },
    list: async () => callsFor(`${name}.list`).list(),
    clear: async (...extra: unknown[]) => {
      rejectExtra(`${name}.clear`, extra, 'It removes all faults. For one, call fault.remove().');
      return callsFor(`${name}.clear`).clear();
    },
  };
}

function faultHandle<Status extends AnyReport>(
  callsFor: (method: string) => FaultCalls<never, Status>,
  id: string,
): HandleOf<Status> {
  let finalStatus: Status | undefined;
  const status = async (method: string): Promise<Status> =>
    finalStatus ?? callsFor(method).status(id);
  const wait = (method: string, goal: FaultGoal, options?: WaitOptions): Promise<Status> => {
    const checked = checkWaitOptions(method, options);
    return callsFor(method).wait(id, { ...checked, ...goal });
  };
  const release = async (request?: number): Promise<number> =>
    callsFor('release').release(id, request);
  return {
    id,
    status: () => status('status'),
    fired: async () => (await status('fired')).fired,
    waitUntilFired: async (times = 1, options) => {
      checkArgument('waitUntilFired', 'times', times, COUNT);
      await wait('waitUntilFired', { fired: times }, options);
    },
    held: async (options) => {
      const { held } = await wait('held', { held: 1 }, options);
      const request = held[0] as Status['held'][number];
      return { ...request, release: () => release(request.id).then(() => undefined) };
    },
    release: () => release(),
    remove: async () => {
      finalStatus ??= await callsFor('remove').remove(id);
    },
  };
}
