// The metrics of the cluster, the field `metrics` and discovery, on a real state.

import { expect, test } from 'vitest';
import { targetGroups } from '../../src/features/metrics/discovery.ts';
import { exposition } from '../../src/features/metrics/exposition.ts';
import { nodeMetrics } from '../../src/features/metrics/node-metrics.ts';
import { replicaMetrics, serviceMetrics } from '../../src/features/metrics/workload-metrics.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests, renderManifests } from '../../src/model/manifest/manifest.ts';
import { Lab } from '../state/lab.ts';

function applying(fields: object): CommandBody {
  const services = [{ name: 'web', path: '/srv', entry: 'main.js', ports: [{ name: 'http' }], ...fields }];
  const text = JSON.stringify({
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'shop' },
    spec: { services },
  });
  const manifests = parseManifests(renderManifests(parseManifests(text, 'json')), 'json');
  return { kind: 'manifest.apply', manifests, prune: false };
}

const scraped = { metrics: { port: 'http' } };

function placed(fields: object = {}): { readonly lab: Lab; readonly replica: string } {
  const lab = new Lab();
  const gpus = [{ id: 'g', vendor: 'nvidia', model: 'A "B"\\\n', memory: 0 } as const];
  lab.register('a', { facts: { arch: 'x64', gpus, disks: [], runtimes: [] } });
  lab.run(applying(fields));
  return { lab, replica: lab.place('web', 0, 'a') };
}

const targets = (lab: Lab): readonly unknown[] => targetGroups(lab.state, 'peer:6060', false);

test('adding `metrics` lists the running replicas without a new revision', () => {
  const { lab, replica } = placed();
  lab.report(replica, 'running');
  expect(targets(lab)).toEqual([]);
  lab.run(applying(scraped));
  expect(lab.service('web')).toMatchObject({
    spec: { metrics: { path: '/metrics' } },
    status: { revision: 1 },
  });
  expect(targets(lab)).toMatchObject([
    { targets: ['peer:6060'], labels: { instance: replica, service: 'web', node: 'a' } },
  ]);
});

test('a replica is listed from its first start, through crashes, while it has the port', () => {
  const { lab, replica } = placed(scraped);
  expect(lab.assignment(replica).spec.workload).not.toHaveProperty('metrics');
  expect(targets(lab)).toHaveLength(0);
  lab.report(replica, 'failed', { reason: 'CRASHED' });
  expect(targets(lab)).toHaveLength(1);
  lab.run(applying({ ports: [{ name: 'admin' }], metrics: { port: 'admin' } }));
  expect(targets(lab)).toHaveLength(0);
});

test.each([
  [{ metrics: { port: 'admin' } }, 'no TCP port of this name: it has http'],
  [{ ...scraped, ports: [{ name: 'http', protocol: 'udp' }] }, 'no TCP port of this name'],
  [{ metrics: { port: 'http', path: 'metrics' } }, 'expected a URL path'],
  [{ metrics: { port: 'http', path: '/a\r\nb' } }, 'expected a URL path'],
])('%j is rejected', (fields, message) => {
  expect(() => applying(fields)).toThrow(
    expect.objectContaining({
      issues: [expect.objectContaining({ message: expect.stringContaining(message) })],
    }),
  );
});

test('labels are escaped, and unknown values are absent', () => {
  const used = {
    node: 'a',
    cpu: 1.5,
    memory: 7,
    gpus: [{ id: 'g', celsius: 61 }],
    capacity: { cpu: 4, memory: 9 },
  };
  const text = exposition(nodeMetrics(placed().lab.state, [used], { diskOf: () => undefined }));
  expect(text).toContain('\norion_node_cpu_used_cores{node="a"} 1.5\n');
  expect(text).toContain(String.raw`orion_gpu_temperature_celsius{node="a",gpu="g",model="A \"B\"\\\n"} 61`);
  expect(text).not.toMatch(/^orion_(node_disk|gpu_memory|gpu_busy)/m);
});

test('a lost replica has no series, and its service is unavailable', () => {
  const { lab, replica } = placed();
  const text = (): string => exposition([...serviceMetrics(lab.state), ...replicaMetrics(lab.state, [])]);
  lab.report(replica, 'running');
  expect(text()).toContain('orion_service_available{service="web"} 1');
  expect(text()).toContain(`orion_replica_ready{service="web",replica="${replica}",node="a"} 1`);
  lab.nodeState('a', 'down');
  expect(text()).toContain('orion_service_available{service="web"} 0');
  expect(text()).not.toContain(replica);
});

test('the buckets of a histogram are cumulative', () => {
  const samples = [{ labels: {}, counts: [2, 3], sum: 9 }];
  expect(exposition([{ name: 'h', help: 'Help.', kind: 'histogram', bounds: [0.5], samples }])).toContain(
    'h_bucket{le="0.5"} 2\nh_bucket{le="+Inf"} 5\nh_sum 9\nh_count 5\n',
  );
});
