/** The options and the result of `runCampaign`. See docs/fault-tests.md. */
import type { StoreClient } from '../../store/client';
import type { Cluster, StoreCluster } from '../cluster/cluster';
import type { ClusterOptions } from '../cluster/options';

/** What a callback of a campaign gets. */
export interface CampaignContext<Handle = Cluster> {
  readonly cluster: Handle;
  /** A client of the store. No fault is aimed at it, but it meets those of the cluster. */
  readonly store: StoreClient;
  /** A new folder for each run. It has the output of each copy, as `copy-1.log` and so on. */
  readonly directory: string;
  /** From 0, the round without faults. */
  readonly round: number;
  /** Aborts when the campaign no longer waits for this call. */
  readonly signal: AbortSignal;
}

/** A callback that throws if it fails, or a program and its arguments. No shell is involved. */
export type CampaignTask<Handle = Cluster> =
  ((context: CampaignContext<Handle>) => unknown) | readonly string[];

/** Options of `runCampaign`. Most are named after the flags of `keelson cluster-test`. */
export interface CampaignOptions<Handle extends StoreCluster = Cluster> {
  /** The program under test and its arguments. No shell is involved. */
  readonly command: readonly string[];
  /** How many copies of it run at once; 3 by default. */
  readonly copies?: number;
  /** Runs once, before the copies start. */
  readonly setup?: CampaignTask<Handle>;
  /** Gives the copies work. It runs again and again during the faults, and never during a check. */
  readonly load?: CampaignTask<Handle>;
  /** Runs after each round of faults, and is repeated until it passes or `settleMs` is over. */
  readonly check?: CampaignTask<Handle>;
  /** How long the copies have to recover before a failing check counts; 30,000 by default. */
  readonly settleMs?: number;
  /** No fault starts after this time; 2 by default. */
  readonly minutes?: number;
  /** Decides the order and the details of the faults; random by default. */
  readonly seed?: string;
  /** Names of faults and groups to draw from, or with a `-` in front to leave out. */
  readonly scenario?: readonly string[];
  /** Injects just these faults, as a failed campaign prints them. */
  readonly replay?: readonly string[];
  /** Kinds of findings that do not fail the campaign. */
  readonly allowFindings?: readonly string[];
  /** No run that shrinks a failure starts after this time; 5 by default, and 0 for none. */
  readonly shrinkMinutes?: number;
  /** The options of `startCluster`. */
  readonly cluster?: Omit<ClusterOptions, 'dataDir' | 'signal'>;
  /** With false, the links of the copies and commands serve the store without TLS. */
  readonly tls?: boolean;
  /** The working directory of the commands; that of this process by default. */
  readonly cwd?: string | URL;
  /** Added to the environment of the commands. */
  readonly env?: Readonly<Record<string, string>>;
  /** Where the logs of a failed campaign stay; `keelson-cluster-test` by default. */
  readonly directory?: string;
  /** Receives the progress and the report, line by line. */
  readonly log?: (line: string) => void;
  /** Ends the campaign, which then rejects with the reason, or with a failure that it has found. */
  readonly signal?: AbortSignal | undefined;
}

/** Why a campaign failed. */
export interface CampaignFailure {
  /** `check`, or the kind of a finding. */
  readonly kind: string;
  readonly message: string;
  /** The time from the start of the copies until it was known. */
  readonly afterMs: number;
  /** The fewest faults that were seen to cause it, for the option `replay`. */
  readonly replay: readonly string[];
  /** The folder with the logs. */
  readonly directory: string;
}

/** What a campaign did. The error of one that failed has it as `result`. */
export interface CampaignResult {
  readonly seed: string;
  /** The faults that took effect, in order. */
  readonly faults: readonly string[];
  /** The rounds with faults. */
  readonly rounds: number;
  readonly failure?: CampaignFailure;
}
