/** A real Prometheus on the folder that a cluster has written. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { parse, stringify } from 'yaml';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { eventually } from '../../launch/process-cluster';
import type { Workspace } from '../../launch/workspace';
import { shippedRules } from './shipped';

/** The labels of a series. */
export type Labels = Readonly<Record<string, string>>;

const POLL_MS = 250;

interface Configuration {
  readonly rule_files: readonly string[];
  readonly scrape_configs: readonly object[];
}

/** Evaluates the shipped rules, and beside them copies that fire without the wait of `for`. */
export class Prometheus {
  /** The alerts that {@link expectAlerts} has seen firing. */
  readonly fired = new Set<string>();
  readonly #address: string;

  private constructor(address: string) {
    this.#address = address;
  }

  /** `jobs` are added to those of the folder's configuration. */
  static async start(
    workspace: Workspace,
    folder: string,
    jobs: readonly object[],
  ): Promise<Prometheus> {
    const hurried = shippedRules().map((rule) => ({
      ...rule,
      for: '0s',
      labels: { hurried: 'yes' },
    }));
    const rules = join(workspace.directory, 'hurried.yaml');
    writeFileSync(rules, stringify({ groups: [{ name: 'hurried', rules: hurried }] }));
    const written = parse(readFileSync(join(folder, 'prometheus.yaml'), 'utf8')) as Configuration;
    const configuration = {
      global: { scrape_interval: '2s', evaluation_interval: '1s' },
      rule_files: [...written.rule_files, rules],
      scrape_configs: [...written.scrape_configs, ...jobs],
    };
    const file = join(folder, 'test.yaml');
    writeFileSync(file, stringify(configuration));
    const prometheus = new Prometheus(await reserveAddress());
    const flags = [`--config.file=${file}`, `--web.listen-address=${prometheus.#address}`];
    await workspace
      .run('prometheus', [...flags, '--storage.tsdb.path=tsdb'])
      .ready(() => prometheus.query('1 * up'));
    return prometheus;
  }

  /** The series of an instant query. */
  async query(query: string): Promise<readonly Labels[]> {
    const url = `http://${this.#address}/api/v1/query?${new URLSearchParams({ query }).toString()}`;
    const response = await fetch(url);
    if (!response.ok) throw new Error(`${query}: ${await response.text()}`);
    const { data } = (await response.json()) as { data: { result: { metric: Labels }[] } };
    return data.result.map(({ metric }) => metric);
  }

  /** Waits until `query` has exactly these series, each as `describe` shows it. */
  async expect(
    query: string,
    describe: (labels: Labels) => string,
    wanted: readonly string[],
  ): Promise<void> {
    let found: readonly string[] = [];
    await eventually(
      () => `${query} gives [${wanted.join()}]; it gave [${found.join()}]`,
      async () => {
        await setTimeout(POLL_MS);
        found = (await this.query(query)).map(describe).sort();
        return isDeepStrictEqual(found, wanted.toSorted());
      },
    );
  }

  /** Waits until exactly these hurried alerts fire, each as `NAME` or `NAME INSTANCE`. */
  async expectAlerts(selector: string, wanted: readonly string[]): Promise<void> {
    const query = `ALERTS{hurried="yes", alertstate="firing", ${selector}}`;
    const describe = ({ alertname = '', instance = '' }: Labels): string =>
      `${alertname} ${instance}`.trim();
    await this.expect(query, describe, wanted);
    for (const alert of wanted) this.fired.add(alert.replace(/ .*/, ''));
  }
}
