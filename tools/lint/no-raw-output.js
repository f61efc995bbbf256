// An ESLint rule. Text that bypasses cli/output reaches the terminal with its escape sequences.

const RAW_OUTPUT = [
  'MemberExpression[object.name="process"][property.name=/^std(out|err)$/]',
  'MemberExpression[object.name="process"][property.value=/^std(out|err)$/]',
  'VariableDeclarator[init.name="process"] Property[key.name=/^std(out|err)$/]',
  'ImportDeclaration[source.value=/^(node:)?(process|console)$/]',
  'MemberExpression[object.name="console"]',
  'CallExpression[callee.name=/^write(File)?(Sync)?$/] > Literal:first-child[raw=/^[12]$/]',
  // A `LineWriter` to stderr serves a logger, which escapes.
  'Property[key.name="fd"][value.value=1]',
].join();

module.exports = {
  meta: {
    type: 'problem',
    messages: { raw: "Print through cli/output/print.ts, which escapes users' text." },
  },
  create: (context) => ({ [RAW_OUTPUT]: (node) => context.report({ node, messageId: 'raw' }) }),
};
