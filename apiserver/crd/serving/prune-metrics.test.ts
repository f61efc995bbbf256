import t from 'tap';
import { CONTROLLER_NAMES } from '../../controllers';
import { startTestApi, type TestApi } from '../../test-support/test-api';

const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const DEFINITION = `${DEFINITIONS}/widgets.example.com`;
const WIDGETS = '/apis/example.com/v1/namespaces/default/widgets';
const WIDGET = { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'a' } };

async function define(api: TestApi) {
  const schema = { openAPIV3Schema: { type: 'object' } };
  await api.post(DEFINITIONS, {
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: 'Widget' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
  await api.until(async () => (await api.get(WIDGETS)).status === 200);
}

t.test('the metrics of a CRD are removed with it', async (t) => {
  const api = await startTestApi(t, { controllers: CONTROLLER_NAMES });
  await define(api);
  const scrape = async () => (await api.get('/metrics')).text;
  await api.post(WIDGETS, WIDGET);
  await api.delete(DEFINITION);
  await api.untilGone(DEFINITION);
  const left = (await scrape()).match(/^.*(widgets|example\.com).*$/gm) ?? [];
  t.same(
    left.filter((line) => !/^apiserver_longrunning_requests.* 0$/.test(line)),
    [],
  );
  t.match(await scrape(), /request_total{verb="CREATE".*"customresourcedefinitions".* 1\n/);
  await define(api);
  await api.post(WIDGETS, WIDGET);
  t.match(await scrape(), /request_total{verb="CREATE".*"widgets".* 1\n/, 'counted from zero');
});
