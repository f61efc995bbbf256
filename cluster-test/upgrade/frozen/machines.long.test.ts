/** The frozen directories of `keelson init` and `keelson serve`. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { expectObjects } from './check-up';
import { administer, BUNDLES, renewCertificates, tokenIn, withApi } from './forms/machines';
import { testForm } from './test-form';

t.setTimeout(28 * 60_000);

testForm(t, BUNDLES, async (t, opening) => {
  const { folder } = opening;
  await renewCertificates(opening);
  await withApi(opening, async (kubectl) => {
    await expectObjects(t, kubectl, folder);
    const token = readFileSync(tokenIn(folder), 'utf8');
    const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenReview', spec: { token } };
    const args = ['create', '-f', '-', '-ojsonpath={.status.user.username}'];
    const user = await kubectl.ok(args, JSON.stringify(review));
    t.equal(user, 'system:serviceaccount:default:frozen', 'the token is still on record');
    await t.resolves(administer(opening, 'certs', 'check'), 'the machines have the new files');
  });
});
