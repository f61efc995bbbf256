/** A valid file of each kind that the API server reads, with kube-apiserver 1.34's verdicts. */
import type { JsonObject } from '../../../../apiserver/machinery/object';

/** What a server does with a file at its start. */
export type Verdict = 'fails' | 'warns' | 'silent';

/** A kind of file. */
export interface ConfigFile {
  readonly flag: string;
  /** What else kube-apiserver needs to read the file. */
  readonly otherFlags?: readonly string[];
  readonly content: JsonObject;
  /** For a field that is unknown, repeated or in the wrong case. */
  readonly verdict: Verdict;
  /** Matches the fields that the file is invalid without, as it is if their case is wrong. */
  readonly required?: RegExp;
}

const AUDIT_POLICY = {
  apiVersion: 'audit.k8s.io/v1',
  kind: 'Policy',
  metadata: { name: 'policy' },
  omitStages: ['RequestReceived'],
  rules: [{ level: 'Metadata', verbs: ['get'], resources: [{ group: '', resources: ['pods'] }] }],
};

const AUTHENTICATION = {
  apiVersion: 'apiserver.config.k8s.io/v1',
  kind: 'AuthenticationConfiguration',
  jwt: [
    {
      issuer: { url: 'https://127.0.0.1:1', audiences: ['kubernetes'] },
      claimValidationRules: [{ claim: 'team', requiredValue: 'a' }],
      claimMappings: {
        username: { claim: 'sub', prefix: '' },
        groups: { expression: 'claims.groups' },
        uid: { claim: 'sub' },
        extra: [{ key: 'example.com/team', valueExpression: 'claims.team' }],
      },
      userValidationRules: [{ expression: 'true' }],
    },
  ],
  anonymous: { enabled: true, conditions: [{ path: '/readyz' }] },
};

const KEYS = { keys: [{ name: 'key', secret: Buffer.alloc(32).toString('base64') }] };
const ENCRYPTION = {
  apiVersion: 'apiserver.config.k8s.io/v1',
  kind: 'EncryptionConfiguration',
  resources: [{ resources: ['secrets'], providers: [{ aesgcm: KEYS }, { identity: {} }] }],
};

const KUBECONFIG = {
  apiVersion: 'v1',
  kind: 'Config',
  preferences: { colors: true },
  'current-context': 'hook',
  clusters: [
    { name: 'hook', cluster: { server: 'https://127.0.0.1:1', 'tls-server-name': 'hook' } },
  ],
  users: [{ name: 'api', user: { token: 'secret' } }],
  contexts: [{ name: 'hook', context: { cluster: 'hook', user: 'api' } }],
};
const KUBECONFIG_REQUIRED =
  /^(current-context|clusters|contexts)$|^c.*\.(name|cluster|server|context)$/;

/** The files in YAML. */
export const CONFIG_FILES: readonly ConfigFile[] = [
  {
    flag: 'audit-policy-file',
    otherFlags: ['--audit-log-path=audit.log'],
    content: AUDIT_POLICY,
    verdict: 'warns',
    required: /^rules$|\.level$/,
  },
  { flag: 'authentication-config', content: AUTHENTICATION, verdict: 'fails' },
  { flag: 'encryption-provider-config', content: ENCRYPTION, verdict: 'fails' },
  {
    flag: 'authentication-token-webhook-config-file',
    content: KUBECONFIG,
    verdict: 'silent',
    required: KUBECONFIG_REQUIRED,
  },
  {
    flag: 'authorization-webhook-config-file',
    otherFlags: ['--authorization-mode=Webhook'],
    content: KUBECONFIG,
    verdict: 'silent',
    required: KUBECONFIG_REQUIRED,
  },
];
