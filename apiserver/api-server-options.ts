/** The parts and settings that are injected into an API server. */
import type { Scheduler, SliceClock } from '../base/async/scheduler';
import type { Clock } from '../base/ports/clock';
import type { HttpsClient } from '../base/ports/https-client';
import type { Logger } from '../base/ports/logger';
import type { MetricsRegistry } from '../base/metrics';
import type { Random } from '../base/ports/random';
import type { Kv } from '../store/index';
import type { AdmissionParts, AdmissionPlugin } from './admission';
import type { FrontProxy } from './aggregation';
import type { Authenticator, Authorizer, ServiceAccountTokens } from './auth';
import type { BootstrapStep } from './bootstrap';
import type { CacherLimits } from './cacher';
import type { ControlOptions } from './control';
import type { ControllerName, Leadership, WhenPopulated } from './controllers';
import type { FeatureGates, FeatureSettings } from './features';
import type { AuditLog } from './http';
import type { ApiServerLimits } from './limits';
import type { GroupResource } from './machinery/object';
import type { Authorities } from './registry';
import type { Encryption, Storage } from './storage';
import type { ProcessPods, ServiceResolver, WebhookClient } from './webhook';
import type { Workloads } from './workloads';

/** The server's facilities that injected parts (RBAC, admission plugins) may use. */
export interface ApiServerParts {
  /** A clock with the cluster's wall time and real timers. */
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: MetricsRegistry;
  /** Runs in slices all work whose cost grows with the number of objects. */
  readonly scheduler: Scheduler;
  readonly gates: FeatureGates;
  /** The objects of a built-in resource, through the watch cache; fails for an unknown one. */
  readonly storageOf: (resource: GroupResource) => Storage;
  /**
   * Runs a loop from when the storages are ready until the server closes. The controllers start,
   * and the server becomes ready, only after `whenLoaded`.
   */
  readonly runBeside: (loop: Loop, whenLoaded?: Promise<void>) => void;
  readonly services: ServiceResolver;
  /** Undefined unless some containers run as local processes. */
  readonly processPods: ProcessPods | undefined;
  readonly webhooks: WebhookClient;
}

/** A task that runs until the signal aborts. Its failure stops the server. */
export type Loop = (signal: AbortSignal) => Promise<void>;

export interface ApiServerOptions extends FeatureSettings {
  readonly kv: Kv;
  /** If true, a request first waits for a bounded amount of the work that earlier writes caused. */
  readonly isStoreInMemory?: boolean;
  readonly clock: Clock;
  /**
   * The cluster's time, for timestamps, token expiry and controllers; `clock` by default. Timeouts
   * and watches always follow `clock`. The store must time its leases with this one too.
   */
  readonly clusterClock?: Clock | undefined;
  /** Times the slices of long work; `clock` by default. A test that moves `clock` needs another. */
  readonly sliceClock?: SliceClock | undefined;
  readonly random: Random;
  readonly logger: Logger;
  /** Reads a generated file of `dist/api/` by name: `resources.json`, `schemas.json`. */
  readonly readApiFile: (name: string) => string;
  /** Tried in order; the first that recognizes the credential decides (K67). */
  readonly authenticators: (parts: ApiServerParts) => readonly Authenticator[];
  /** Whether a request without a credential is `system:anonymous` (default) or 401. */
  readonly allowAnonymous?: boolean;
  readonly authorizer: (parts: ApiServerParts) => Authorizer;
  /** Signs service account tokens (K68). */
  readonly serviceAccountTokens: ServiceAccountTokens;
  /** In admission's order (K74). */
  readonly admissionPlugins: (parts: AdmissionParts) => readonly AdmissionPlugin[];
  /** Which routes under `/keelson/v1/` are served besides the read-only ones. */
  readonly control?: ControlOptions | undefined;
  readonly limits?: Partial<ApiServerLimits>;
  /** Whether FlowSchemas and PriorityLevelConfigurations have an effect; true by default. */
  readonly enablePriorityAndFairness?: boolean | undefined;
  /**
   * Lifts the default limits on concurrent requests, for a test whose client does not retry a 429.
   * Those in `limits`, and priority levels that were created or changed, still apply.
   */
  readonly withoutDefaultRequestLimits?: boolean | undefined;
  readonly cacheLimits?: Partial<CacherLimits>;
  /** Applies `cacheLimits.historyLoadMs` only to built-in kinds; a custom resource gets 0. */
  readonly withoutCustomResourceHistory?: boolean | undefined;
  /** Key prefix of all objects (K76); `/registry` by default. */
  readonly keyPrefix?: string;
  /** Names this server among those that share the store; `apiserver` by default. */
  readonly name?: string;
  /** What `/flagz` shows, by the name of the flag. It must hold no secret. */
  readonly flags?: Readonly<Record<string, string>>;
  /** The CAs to publish in the cluster's ConfigMaps; none by default. */
  readonly authorities?: Authorities;
  /** How aggregated API servers recognize this server; by default it presents no certificate. */
  readonly frontProxy?: FrontProxy;
  /** Omits the ServiceAccount `default` and `kube-root-ca.crt`, as a lone kube-apiserver does. */
  readonly emptyNamespaces?: boolean | undefined;
  /** Which controllers this server runs when it is elected for them; all by default (K87). */
  readonly controllers?: readonly ControllerName[];
  /** The simulated controllers, scheduler and kubelet that run too; none by default. */
  readonly workloads?: Workloads | undefined;
  /** Replaces the controllers' leader election, for a server that has its store to itself. */
  readonly leadership?: Leadership;
  /** Lets the controllers ignore a resource until it has an object. */
  readonly whenPopulated?: WhenPopulated;
  /** What `start` creates, for a store that already has the rest; everything by default. */
  readonly bootstrap?: readonly BootstrapStep[];
  /** The CIDR of Services, or two with a comma for dual stack; `10.96.0.0/12` by default. */
  readonly serviceClusterIpRange?: string | undefined;
  /** The node ports of Services; `30000-32767` by default. */
  readonly serviceNodePortRange?: string | undefined;
  /** Calls webhooks, aggregated API servers and Pods. The caller closes it. */
  readonly https: HttpsClient;
  /** Above 1, admission configurations are acknowledged once all servers enforce them. */
  readonly apiserverCount?: number | undefined;
  /** Where Services run, each as `NAMESPACE/NAME=HOST:PORT`. */
  readonly serviceAddress?: readonly string[] | undefined;
  /** Skips admission webhooks that have no process behind them, with a warning. */
  readonly skipSimulatedWebhooks?: boolean | undefined;
  /** Serve reads without a watch cache, straight from the store; false by default. */
  readonly withoutCache?: boolean;
  /** Encrypts the configured resources before they are stored (K78). */
  readonly encryption?: Encryption;
  /**
   * A built-in object that cannot be decoded fails the requests that read it (K81). If the cause is
   * a missing encryption key, it also fails `/readyz`, and with `report` also `start`. With
   * `reject` every such object fails both, and with `allow` none does.
   */
  readonly undecodable?: 'reject' | 'report' | 'allow' | undefined;
  /** The audit log, with its policy of which requests to record. */
  readonly auditLog?: AuditLog;
}
