import t from 'tap';
import { startTestApi } from '../../test-support/test-api';

t.test('/statusz and /flagz are text, or an object if its kind is requested', async (t) => {
  const api = await startTestApi(t, { flags: { listen: '127.0.0.1:6443' } });
  const as = (kind: string) => ({
    accept: `application/json;g=config.k8s.io;v=v1beta1;as=${kind}`,
  });
  t.match((await api.get('/statusz', { accept: '*/*' })).text, /^Paths: \/flagz \/healthz /m);
  t.match((await api.get('/flagz', { accept: 'application/json, */*' })).text, /^listen=127/m);
  t.match((await api.get('/statusz', as('Statusz'))).json, {
    apiVersion: 'config.k8s.io/v1beta1',
    emulationVersion: '1.36',
    uptimeSeconds: 0,
  });
  t.match((await api.get('/flagz', as('Flagz'))).json, { flags: { listen: '127.0.0.1:6443' } });
  t.equal((await api.get('/flagz', as('Statusz'))).status, 406);
});
