/** What CEL's `authorizer` passes to the server's authorizer, and gets from it. */
import t from 'tap';
import type { AuthorizationAttributes } from '../../auth';
import { admissionScope, compileExpression, Evaluator, ExpressionError } from '../../cel';
import { featureGatesOf } from '../../features';
import { authorizerFor, withAccessChecks } from './access-checks';
import type { AdmissionRequest } from './request';

t.test('a check has its selectors, and shows the failure of a webhook', async (t) => {
  const asked: AuthorizationAttributes[] = [];
  const authorize = (attributes: AuthorizationAttributes) => {
    asked.push(attributes);
    return Promise.resolve({ isAllowed: false, reason: '', failure: 'down' });
  };
  const request = { attributes: {}, parts: { authorizer: { authorize } } };
  const scope = new Map([['authorizer', authorizerFor(request as unknown as AdmissionRequest)]]);
  const text =
    "authorizer.group('').resource('pods').fieldSelector('a=b').labelSelector('c')" +
    ".check('list').error()";
  const gates = featureGatesOf({});
  const compiled = compileExpression(text, admissionScope({ hasParams: false }), 'unchanged', {
    gates,
  });
  if (compiled instanceof ExpressionError) throw compiled;
  t.equal(await withAccessChecks(() => new Evaluator(1e6).evaluate(compiled, scope)), 'down');
  t.same(
    asked.map(({ selectors }) => selectors),
    [{ fieldSelector: { rawSelector: 'a=b' }, labelSelector: { rawSelector: 'c' } }],
  );
});
