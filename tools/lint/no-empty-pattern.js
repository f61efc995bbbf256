// An ESLint rule. In a pattern, tap accepts any array for `[]` and any object for `{}`, so an
// assertion that expects either to be empty cannot fail.

/** The assertions whose second argument is such a pattern. `matchOnly` compares lengths and keys. */
const PATTERN_ASSERTION = /^((not)?(match|has)(Strict)?|resolveMatch|rejects|throws)$/i;

/** The expressions that `node` is built from, following variables to their initial values. */
function partsOf(node, sourceCode) {
  switch (node.type) {
    case 'ArrayExpression':
      return node.elements;
    case 'ObjectExpression':
      return node.properties.map((property) => property.value ?? property);
    case 'ConditionalExpression':
      return [node.consequent, node.alternate];
    case 'TSAsExpression':
    case 'TSSatisfiesExpression':
      return [node.expression];
    case 'SpreadElement':
      // Spreading something empty adds nothing to the pattern.
      return partsOf(node.argument, sourceCode).filter((part) => !isEmpty(part));
    case 'Identifier': {
      const { references } = sourceCode.getScope(node);
      const declared = references.find((each) => each.identifier === node)?.resolved?.defs[0]?.node;
      // An empty initial value is filled before the assertion.
      return declared?.id?.type === 'Identifier' && !isEmpty(declared.init) ? [declared.init] : [];
    }
    default:
      return [];
  }
}

function isEmpty(node) {
  const isCollection = /^(Map|Set|Uint8Array)$/.test(node?.callee?.name ?? '');
  return (isCollection ? node.arguments : (node?.elements ?? node?.properties))?.length === 0;
}

module.exports = {
  meta: {
    type: 'problem',
    messages: {
      empty:
        'An empty pattern matches any content. Use t.strictSame, { length: 0 } for an empty ' +
        'array, or Object for any object.',
    },
  },
  create(context) {
    const seen = new Set();
    const inspect = (node) => {
      if (!node || seen.has(node)) return;
      seen.add(node);
      if (isEmpty(node)) context.report({ node, messageId: 'empty' });
      else partsOf(node, context.sourceCode).forEach(inspect);
    };
    return {
      CallExpression({ callee, arguments: [, pattern] }) {
        if (PATTERN_ASSERTION.test(callee.property?.name ?? '')) inspect(pattern);
      },
    };
  },
};
