/** A Prometheus with the configuration that the Prometheus Operator would derive from the chart's objects. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { readAdminToken } from '../../../tools/devstack/metrics.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import { respondsOk } from '../../../tools/devstack/servers.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { commandsFor } from '../../support/commands.ts';
import { renderChart } from '../install/render-chart.ts';

export interface ChartPrometheus {
  url: string;
  /** Replaces the pods behind the metrics Service. */
  scrape(controllerUrls: string[]): void;
}

/** It stops with the stack. */
export async function startChartPrometheus(stack: Devstack): Promise<ChartPrometheus> {
  const values = { serviceMonitor: { enabled: true, interval: '1s' }, prometheusRule: { enabled: true } };
  const objects = await renderChart(commandsFor(stack.env), values);
  const { name: service, namespace } = objects['Service/holdfast-metrics'].metadata;
  const [{ port: endpoint, interval, honorLabels, scheme, tlsConfig }] =
    objects['ServiceMonitor/holdfast'].spec.endpoints;
  const address = `127.0.0.1:${(await findPorts(['web'])).web}`;
  const pathOf = (name: string) => join(stack.dir, `chart-prometheus-${name}`);
  const scrape = (controllerUrls: string[]) => {
    const groups = controllerUrls.map((each, index) => ({
      targets: [new URL(each).host],
      labels: { namespace, service, endpoint, pod: `holdfast-${index}`, container: 'controller' },
    }));
    writeFileSync(pathOf('targets.json'), JSON.stringify(groups));
  };
  const configuration = {
    global: { scrape_interval: interval, evaluation_interval: interval },
    rule_files: [pathOf('rules.yaml')],
    scrape_configs: [
      {
        job_name: service,
        honor_labels: honorLabels,
        scheme,
        tls_config: { insecure_skip_verify: tlsConfig.insecureSkipVerify },
        authorization: { credentials: readAdminToken(stack) },
        file_sd_configs: [{ files: [pathOf('targets.json')] }],
      },
      // Another program, whose `process_*` metrics no panel may show.
      { job_name: 'prometheus', static_configs: [{ targets: [address] }] },
    ],
  };
  scrape([]);
  writeFileSync(pathOf('rules.yaml'), stringify(objects['PrometheusRule/holdfast'].spec));
  writeFileSync(pathOf('config.yaml'), stringify(configuration));
  await stack.startProcess({
    name: 'chart-prometheus',
    command: stack.binaries.prometheus,
    args: [
      `--config.file=${pathOf('config.yaml')}`,
      `--storage.tsdb.path=${pathOf('data')}`,
      `--web.listen-address=${address}`,
    ],
    isReady: () => respondsOk(`http://${address}/-/ready`),
  });
  return { url: `http://${address}`, scrape };
}
