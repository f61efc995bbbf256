// An ESLint rule. A synchronous call on a volume that hangs freezes the whole process, so code that
// runs while a member serves may make one only in the member's own directory.

/** Those of `node:fs` and `base/files/durable.ts`, and programs that are waited for. */
const BLOCKING = new RegExp(
  '^(access|appendFile|[fl]?(chmod|chown|stat|utimes)|close|copyFile|cp|exec|execFile|exists|' +
    'f(data)?sync|f?truncate|glob|(sym|un)?link|makeDirectory|mkdir|mkdtemp|move|open|opendir|' +
    'read(dir|File|link|v)?|realpath|rename|replaceFile|rm|rmdir|spawn|statfs|syncDirectory|' +
    'write(File|v)?)Sync$',
);
/** Helpers that block on a path which the user has chosen. */
const HELPERS = new Set([
  'isExecutable',
  'loadConfigFile',
  'readPem',
  'readTlsFiles',
  'systemAuthorities',
  'writeKubeconfig',
]);

module.exports = {
  meta: {
    type: 'problem',
    messages: {
      blocking:
        '{{name}} freezes the process if its volume hangs. Use node:fs/promises, or readSideFile ' +
        'of base/node/disk/side-files.ts. If this runs only before the process serves, disable the ' +
        'rule for the line and say so.',
    },
  },
  create(context) {
    return {
      Identifier(node) {
        const { name, parent } = node;
        if (!BLOCKING.test(name) && !HELPERS.has(name)) return;
        // Its uses are reported, unless another name hides them.
        const isImport = parent.type === 'ImportSpecifier' && parent.local.name === name;
        if (isImport || parent.type === 'FunctionDeclaration') return;
        context.report({ node, messageId: 'blocking', data: { name } });
      },
    };
  },
};
