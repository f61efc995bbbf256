import { register } from '../bundled/prom-client';
import t from 'tap';
import { MetricsRegistry } from '.';

t.test('counters and gauges are exposed with their labels, escaped', (t) => {
  const registry = new MetricsRegistry();
  const requests = registry.counter({
    name: 'requests_total',
    help: 'Requests.',
    labelNames: ['verb', 'code'],
  });
  requests.increment(['get', '200']);
  requests.increment(['get', '200'], 2);
  requests.increment(['a"\\\n', '404']);
  const total = registry.counter({ name: 'total', help: 'Kept elsewhere.' });
  total.set([], 5);
  t.throws(() => total.set([], 4), /decrease a counter/);
  const open = registry.gauge({ name: 'open', help: 'Open.' });
  open.onExpose((gauge) => gauge.set([], 7));
  t.equal(requests.value(['get', '200']), 3);
  t.equal(
    registry.expose(),
    '# HELP requests_total Requests.\n# TYPE requests_total counter\n' +
      'requests_total{verb="get",code="200"} 3\n' +
      'requests_total{verb="a\\"\\\\\\n",code="404"} 1\n' +
      '# HELP total Kept elsewhere.\n# TYPE total counter\ntotal 5\n' +
      '# HELP open Open.\n# TYPE open gauge\nopen 7\n',
  );
  t.end();
});

t.test('a histogram counts at and below each bound, and once more beyond the last', (t) => {
  const registry = new MetricsRegistry();
  const seconds = registry.histogram({
    name: 'seconds',
    help: 'S.',
    labelNames: ['op'],
    buckets: [0.1, 1],
  });
  for (const value of [0.1, 0.11, 1, 5]) seconds.observe(['get'], value);
  const text = registry.expose();
  t.match(text, 'seconds_bucket{op="get",le="0.1"} 1\n');
  t.match(text, 'seconds_bucket{op="get",le="1"} 3\n');
  t.match(text, 'seconds_bucket{op="get",le="+Inf"} 4\n');
  t.match(text, 'seconds_sum{op="get"} 6.21\n');
  t.match(text, 'seconds_count{op="get"} 4\n');
  t.equal(seconds.count(['get']), 4);
  t.end();
});

t.test('a wrong number of labels and a name declared twice are bugs', (t) => {
  const registry = new MetricsRegistry();
  const counter = registry.counter({ name: 'c', help: 'c' });
  t.throws(() => counter.increment(['x']), /Invalid number of arguments/);
  t.throws(() => registry.counter({ name: 'c', help: 'c' }), /already been registered/);
  t.end();
});

t.test('a bound series rejects invalid values, and restarts after its removal', (t) => {
  const registry = new MetricsRegistry();
  const counter = registry.counter({ name: 'c', help: 'C.', labelNames: ['a'] }).series(['1']);
  const histogram = registry.histogram({ name: 'h', help: 'H.', buckets: [1] }).series();
  t.throws(() => counter.increment(-1), /decrease a counter/);
  t.throws(() => histogram.observe(NaN), /not a valid number/);
  for (let life = 0; life < 2; life++) {
    for (const value of [1, 2]) {
      counter.increment(value);
      histogram.observe(value);
    }
    t.same([counter.value, histogram.counts, histogram.sum], [3, [1, 1], 3]);
    registry.removeSeries(() => true);
  }
  t.end();
});

t.test('synchronous reads agree with what prom-client serves', async (t) => {
  const registry = new MetricsRegistry();
  const labelNames = ['z', 'a'];
  const counter = registry.counter({ name: 'c', help: 'a\\b\nc', labelNames }).series(['"', '2']);
  counter.increment(3);
  registry.gauge({ name: 'g', help: 'G.' }).onExpose((gauge) => gauge.set([], 7));
  registry.gauge({ name: 'unset', help: '' });
  const histogram = registry.histogram({ name: 'h', help: 'H.', labelNames, buckets: [0.5, 2] });
  for (const value of [0.5, 1, 1, 9]) histogram.series(['1', '2']).observe(value);
  const { counts, sum, count } = histogram.series(['1', '2']);
  t.same([counter.value, counts, sum, count], [3, [1, 2, 1], 11.5, 4]);
  const scraped = await registry.scrape();
  const normalized = scraped.replaceAll('\n\n', '\n').replace(/\{(le=".*?"),(.*)\}/g, '{$2,$1}');
  t.equal(registry.expose(), normalized);
  t.notMatch(scraped, /^unset /m);
  t.same(register.getMetricsAsArray(), [], 'the global registry stays empty');
});
