// Lint rules: strict types everywhere, clock and chance only where they are made (see
// docs/internals/ARCHITECTURE.md). What lint cannot see is in tools/tidy/tidy.test.ts.
const tseslint = require('typescript-eslint');
const noBlockingFileCall = require('./tools/lint/no-blocking-file-call');
const noEmptyPattern = require('./tools/lint/no-empty-pattern');
const noRawOutput = require('./tools/lint/no-raw-output');

const restrictedGlobals = [
  'Date',
  'performance',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'queueMicrotask',
  'process',
].map((name) => ({ name, message: 'Inject it: Clock, Random, Logger of base/ (layers 0 to 8).' }));

const literalSpread = {
  selector: [
    'ObjectExpression > SpreadElement > ObjectExpression',
    ':not(ObjectExpression) > SpreadElement > ArrayExpression',
    'SpreadElement > TSAsExpression[typeAnnotation.typeName.name="const"] > ' +
      ':matches(ObjectExpression, ArrayExpression)',
  ].join(),
  message:
    'Write the items out. Spreading a literal only defeats the formatter and hides excess properties.',
};

const packedDeclaration = {
  selector: ['ArrayExpression.init', 'TSAsExpression.init > ArrayExpression']
    .map(
      (value) => `VariableDeclarator[id.type="ArrayPattern"] > ${value}:not(:has(> SpreadElement))`,
    )
    .join(),
  message: 'Give each name its own declaration, beside its value.',
};

// A block that sets `no-restricted-syntax` replaces the list, so each repeats these entries.
const restrictedSyntax = [literalSpread, packedDeclaration];

module.exports = tseslint.config(
  { ignores: ['dist/', '**/generated/', 'node_modules/', '.tap/', '.cache/'] },
  ...tseslint.configs.strictTypeChecked,
  {
    languageOptions: {
      parserOptions: {
        // For the whole tree, this is faster than `projectService`.
        project: ['./tsconfig.json', './ui/page/tsconfig.json'],
        tsconfigRootDir: __dirname,
      },
    },
    plugins: {
      keelson: {
        rules: {
          'no-blocking-file-call': noBlockingFileCall,
          'no-empty-pattern': noEmptyPattern,
          'no-raw-output': noRawOutput,
        },
      },
    },
    linterOptions: { reportUnusedDisableDirectives: 'error' },
    rules: {
      '@typescript-eslint/switch-exhaustiveness-check': [
        'error',
        { considerDefaultExhaustiveForUnions: true },
      ],
      '@typescript-eslint/consistent-type-imports': [
        'error',
        { fixStyle: 'inline-type-imports', disallowTypeAnnotations: false },
      ],
      // A `using` declaration acts at the end of its block, and a loop may only drive its iterator.
      '@typescript-eslint/no-unused-vars': [
        'error',
        { ignoreUsingDeclarations: true, varsIgnorePattern: '^_step$' },
      ],
      '@typescript-eslint/return-await': ['error', 'in-try-catch'],
      '@typescript-eslint/no-confusing-void-expression': ['error', { ignoreArrowShorthand: true }],
      '@typescript-eslint/restrict-template-expressions': [
        'error',
        { allowNumber: true, allowBoolean: true },
      ],
      // An annotation documents a declaration, even where it could be inferred.
      '@typescript-eslint/no-unnecessary-type-annotations': 'off',
      // Slow, and `erasableSyntaxOnly` rules out enums.
      '@typescript-eslint/no-unsafe-enum-assignment': 'off',
      // A bounds check that noUncheckedIndexedAccess cannot see is written `as T`.
      '@typescript-eslint/no-non-null-assertion': 'error',
      '@typescript-eslint/no-unnecessary-condition': [
        'error',
        { allowConstantLoopConditions: true },
      ],
      'keelson/no-empty-pattern': 'error',
      'max-lines': ['error', { max: 400, skipBlankLines: false, skipComments: false }],
      'max-lines-per-function': ['error', { max: 70 }],
      'no-restricted-globals': ['error', ...restrictedGlobals],
      'no-restricted-properties': [
        'error',
        { object: 'Math', property: 'random', message: 'Inject a Random (base/ports/random.ts).' },
      ],
      'no-restricted-syntax': ['error', ...restrictedSyntax],
    },
  },
  {
    files: [
      'base/node/**',
      'base/test-support/**',
      'bin/**',
      'cli/**',
      '{setup,runtime,admin,supervisor}/**',
      'backup/!(file|state|damaged)/**',
      'bench/**',
      'cluster-test/**',
      'examples/**',
      'testing/**',
      'tools/**',
      'ui/{page,server}/**',
      '**/*.test.ts',
    ],
    rules: { 'no-restricted-globals': 'off' },
  },
  {
    // What a command does is loaded when it runs, and `require` is what the bundler follows.
    files: [
      '{admin,backup,bin,cli,examples,runtime,setup,supervisor,testing,tools}/**',
      'ui/server/**',
    ],
    rules: { '@typescript-eslint/no-require-imports': 'off' },
  },
  {
    // Rule S61: a file or directory that was not synced may be gone after a power cut.
    files: [
      '{admin,apiserver,backup,base,cli,raft,runtime,setup,store,supervisor,workloads}/**',
      'testing/{memory,manifests}/**',
      'ui/server/**',
    ],
    ignores: [
      '**/*.test.ts',
      '**/test-support{.ts,/**}',
      'base/files/durable.ts',
      'base/node/disk/real-disk.ts',
      // Locks, caches, logs, reports and the list of running processes need not survive.
      'base/node/real-machine.ts',
      'base/node/{compiled-code,disk/{directory-lock,file-lock,spill-file}}.ts',
      'cli/commands/{explore/explore,up/detach}.ts',
      '{base/node/log/audit-file,setup/connect/up-file,supervisor/children/child-process}.ts',
      'runtime/library/store/shared/{lock-owners,shared-directory}.ts',
    ],
    rules: {
      'no-restricted-imports': [
        'error',
        {
          patterns: [
            {
              regex: '^(node:)?fs(/promises)?$',
              importNamePattern:
                '^(default|promises|createWriteStream|(appendFile|copyFile|cp|link|mkdir|rename|symlink|writeFile)(Sync)?)$',
              allowTypeImports: true,
              message: 'Use base/files/durable.ts or a Disk.',
            },
          ],
        },
      ],
      'no-restricted-syntax': [
        'error',
        ...restrictedSyntax,
        {
          selector: 'CallExpression[callee.name=/^open(Sync)?$/][arguments.1.value=/^[wa]/]',
          message: 'Use base/files/durable.ts or a Disk.',
        },
      ],
    },
  },
  {
    // Backups, certificates and logs may lie on a volume that hangs, and must not freeze a member.
    files: [
      '{apiserver,backup,base,raft,runtime,setup,store,supervisor,workloads}/**',
      'testing/memory/**',
      'ui/server/**',
    ],
    ignores: [
      '**/*.test.ts',
      '**/test-support{.ts,/**}',
      // The member's or supervisor's own directory, without which it cannot serve anyway.
      'base/files/**',
      'base/node/real-machine.ts',
      'base/node/disk/{directory-lock,disk-worker,file-lock,free-bytes,held-directory,inline-writer,keep-owner}.ts',
      '{setup/data-dir,runtime/library/store/shared}/**',
      'setup/monitoring/folder.ts',
      '{setup/connect/up-file,supervisor/{up-members,children/child-process}}.ts',
      'store/engine/level/verification/unverified-links.ts',
      // The kernel's files, and keelson's own installation.
      'base/node/process/{inherited-descriptors,level-descriptors,memory-limit,open-files-limit,process-metrics}.ts',
      'base/node/{api-files,compiled-code,package-info,process/{child-process,is-executable}}.ts',
      // A path that has just been denied, so its volume responds.
      'base/node/disk/denial.ts',
      // Steps that end before the process serves.
      'runtime/apiserver/{check-options,front-proxy,last-version,oidc-flags}.ts',
      '{supervisor/{replica-ports,separate-copy},setup/machines/check-bundle}.ts',
      'runtime/etcd/member/{certificates,new-cluster,peer-access}.ts',
      'runtime/library/{raft/{options,raft-directory},store/member/{launch-member,open-member,plan}}.ts',
      'runtime/{malloc-tuning,replica/reused-bundle}.ts',
      'testing/memory/memory-cluster.ts',
      // Commands, whose process has no member. An embedded member saves its own snapshots.
      'backup/{offline,repair,restore}/**',
      'backup/read/{backup-{identity,kind,versions},gzipped-backup,indexed-backup,ordered-backups}.ts',
      'backup/save/!(library-snapshot|snapshot-target).ts',
      'backup/etcd/{convert,etcd-file-check,takeover}.ts',
      'base/node/disk/spill-file.ts',
      'setup/{kubeconfig/exec-plugin,machines/admin-directory,pki/rotation-files}.ts',
      'supervisor/stop-cluster.ts',
    ],
    rules: { 'keelson/no-blocking-file-call': 'error' },
  },
  {
    // A child that Node.js starts inherits the files of every store that is open in the process.
    files: [
      '{admin,apiserver,backup,base,bin,cli,raft,runtime,setup,store,supervisor,testing,workloads}/**',
      'ui/server/**',
    ],
    ignores: [
      '**/*.test.ts',
      '**/test-support{.ts,/**}',
      'base/node/process/{child-process,inheritance,open-files-limit}.ts',
    ],
    rules: {
      'no-restricted-modules': ['error', 'child_process', 'node:child_process'],
      '@typescript-eslint/no-restricted-imports': [
        'error',
        {
          patterns: [
            {
              regex: '^(node:)?(child_process|cluster)$',
              allowTypeImports: true,
              message: 'Use base/node/process/child-process.ts.',
            },
            {
              regex: '^(node:)?worker_threads$',
              importNames: ['Worker'],
              allowTypeImports: true,
              message: 'Use base/node/process/inheritance.ts.',
            },
          ],
        },
      ],
    },
  },
  {
    files: ['cli/**'],
    ignores: [
      '**/*.test.ts',
      '**/test-support{.ts,/**}',
      'cli/output/{print,progress-line,server-output}.ts',
      // It only listens for the streams' errors.
      'cli/early-end.ts',
    ],
    rules: { 'keelson/no-raw-output': 'error' },
  },
  {
    files: ['ui/{model,page}/**'],
    rules: {
      'no-restricted-syntax': [
        'error',
        ...restrictedSyntax,
        {
          selector: '[name=/^(dangerouslySetInner|inner|outer|insertAdjacent)HTML$/]',
          message: 'The page shows untrusted data: render it as text.',
        },
      ],
    },
  },
  {
    // Wiring only constructs parts and connects them, and reads best in one piece.
    files: [
      'raft/embedded/join-parts.ts',
      'store/replica/{join-parts,assemble-store}.ts',
      'runtime/replica/start-replica.ts',
    ],
    rules: { 'max-lines': 'off', 'max-lines-per-function': 'off' },
  },
  {
    files: ['**/*.test.ts', '**/conformance.ts', '**/conformance/**', '**/*-conformance.ts'],
    rules: {
      'max-lines-per-function': 'off',
      '@typescript-eslint/no-floating-promises': 'off',
      '@typescript-eslint/no-non-null-assertion': 'off',
      // Tests pass wrong arguments and stand-ins on purpose.
      '@typescript-eslint/no-unsafe-never': 'off',
      '@typescript-eslint/no-unsafe-class-instance-assignment': 'off',
    },
  },
  {
    // Outside the TypeScript project: configuration, and fixtures with dependencies of their own.
    files: ['**/*.{js,mjs}'],
    extends: [tseslint.configs.disableTypeChecked],
    rules: { '@typescript-eslint/no-require-imports': 'off' },
  },
);
