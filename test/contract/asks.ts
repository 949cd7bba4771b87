// A sound request for each operation of the API, for a cluster that holds what is named here.

import type { Cluster, ScriptService } from '../e2e/cluster.ts';
import type { Ask } from './contract.ts';

export const service: ScriptService = {
  name: 'lines',
  script: "console.log('first line'); setInterval(() => {}, 1_000);",
};
const settingName = 'motd';
const routeName = 'old';
export const nodeName = 'node-1';

/** The files of a service, as far as a peer looks at them. */
export const archive = {
  content: 'hello',
  digest: 'sha256:2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824',
};
const ofArchive: Ask = { path: { digest: archive.digest } };

/** Apart from the service: preconditions go with one service alone. */
export const routes = {
  apiVersion: 'orion/v1',
  kind: 'Config',
  metadata: { name: 'routes' },
  spec: {
    services: [],
    routes: [{ name: routeName, host: 'old.example', redirect: 'https://example.org' }],
    // Its run stays pending, and so can be cancelled at any time.
    jobs: [{ name: 'task', path: '/', command: 'true', placement: { labels: { no: 'node' } } }],
    volumes: [{ name: 'unused' }],
    alerts: [{ name: 'backlog', metric: 'queue.ready', above: 100 }],
  },
};

const stored = { name: 'stored', image: 'db', mounts: [{ source: '/srv/db', target: '/data' }] };

/** A service and a job that can be bound; neither runs. */
export const withData = {
  ...routes,
  metadata: { name: 'data' },
  spec: { services: [{ ...stored, replicas: 0 }], jobs: [stored] },
};

/** A manifest of `owner` with the service, which uses the setting. */
export function manifestOf(cluster: Cluster, owner: string): object {
  const manifest = cluster.manifest(owner, [service]) as { spec: { services: object[] } };
  const env = { GREETING: `\${settings.${settingName}}` };
  return {
    ...manifest,
    spec: { services: manifest.spec.services.map((one) => Object.assign(one, { env })) },
  };
}

const named = (name: string): Ask => ({ path: { name } });

/** These name their objects in the body. The rebalance skips its move, since the service has no such replica. */
export const plansOf = ({
  node,
  volume,
  app,
}: Readonly<Record<'node' | 'volume' | 'app', string>>): Readonly<Record<string, Ask>> => ({
  'post /api/plans/drain': { body: { nodes: [node] } },
  'post /api/plans/move': { body: { volumes: [volume] } },
  'post /api/plans/protection': { body: { app } },
  'post /api/rebalance': { body: { moves: [{ service: service.name, index: 9, from: node, to: node }] } },
});

/** By the operation's name. `manifest` is one of `service`; `joiner` waits to be added. */
export function soundAsks(facts: {
  readonly manifest: object;
  readonly joiner: { readonly id: string; readonly api: string; readonly raft: string };
}): Readonly<Record<string, Ask>> {
  const { manifest, joiner } = facts;
  return {
    'get /api/services/{name}': named(service.name),
    'delete /api/services/{name}': named(service.name),
    'post /api/services/{name}/scale': { ...named(service.name), body: { replicas: 1 } },
    'get /api/services/{name}/logs': named(service.name),
    'get /api/services/{name}/revisions': named(service.name),
    'get /api/services/{name}/usage': named(service.name),
    'post /api/services/{name}/undo': { ...named(service.name), body: { revision: 1 } },
    'post /api/services/{name}/move': { ...named(service.name), body: { index: 0, node: nodeName } },
    'post /api/services/{name}/unbind': { ...named(service.name), body: { node: nodeName } },
    'post /api/jobs/{name}/unbind': { ...named('task'), body: { node: nodeName } },
    'post /api/services/{name}/restart': { ...named(service.name), body: {} },
    'post /api/services/{name}/stop': { ...named(service.name), body: {} },
    'post /api/services/{name}/start': { ...named(service.name), body: {} },
    'post /api/services/{name}/rollout': { ...named(service.name), body: { action: 'pause' } },
    ...Object.fromEntries(
      ['stop', 'start', 'restart', 'protect', 'undo'].map((verb) => [
        `post /api/apps/{name}/${verb}`,
        { ...named('data'), body: {} },
      ]),
    ),
    'delete /api/apps/{name}': named('data'),
    'get /api/apps/{name}': named('contract'),
    'get /api/apps/{name}/ejection': named('contract'),
    'get /api/apps/{name}/logs': named('contract'),
    'get /api/watch': { headOfStreams: true },
    'get /api/nodes/{name}': named(nodeName),
    'delete /api/nodes/{name}': named(nodeName),
    'get /api/nodes/{name}/loss': named(nodeName),
    'get /api/nodes/{name}/usage': named(nodeName),
    'post /api/nodes/{name}/cordon': named(nodeName),
    'post /api/nodes/{name}/uncordon': named(nodeName),
    'post /api/nodes/{name}/trust': named(nodeName),
    'post /api/nodes/{name}/untrust': named(nodeName),
    'post /api/nodes/{name}/witness': named(nodeName),
    'post /api/nodes/{name}/unwitness': named(nodeName),
    'post /api/nodes/{name}/drain': { ...named(nodeName), body: { deadlineSeconds: 600 } },
    'post /api/nodes/{name}/labels': { ...named(nodeName), body: { labels: { rack: 'a' } } },
    ...plansOf({ node: nodeName, volume: 'unused', app: 'contract' }),
    'get /api/settings/{name}': named(settingName),
    'put /api/settings/{name}': { ...named(settingName), body: { data: 'good morning' } },
    'delete /api/settings/{name}': named(settingName),
    'get /api/jobs/{name}': named('task'),
    'delete /api/jobs/{name}': named('task'),
    'post /api/jobs/{name}/run': { ...named('task'), body: { env: { A: 'b' }, args: ['c'] } },
    'get /api/jobs/{name}/logs': named('task'),
    'get /api/runs/{name}': named('task-1'),
    'delete /api/runs/{name}': named('task-1'),
    'get /api/runs/{name}/logs': named('task-1'),
    'get /api/routes/{name}': named(routeName),
    'delete /api/routes/{name}': named(routeName),
    'get /api/volumes/{name}': named('unused'),
    'delete /api/volumes/{name}': named('unused'),
    'get /api/alerts/{name}': named('backlog'),
    'delete /api/alerts/{name}': named('backlog'),
    'post /api/silences': { body: { alert: 'backlog', forSeconds: 86_400 } },
    'get /api/silences/{name}': named('backlog'),
    'delete /api/silences/{name}': named('backlog'),
    'put /api/repositories/{name}': { ...named('shop'), body: { url: 'file:///nonexistent/shop.git' } },
    'get /api/repositories/{name}': named('shop'),
    'delete /api/repositories/{name}': named('shop'),
    'post /api/repositories/{name}/pause': named('shop'),
    'post /api/repositories/{name}/resume': named('shop'),
    'post /api/repositories/{name}/retry': named('shop'),
    'post /api/repositories/{name}/plan': { ...named('shop'), body: { url: 'file:///nonexistent/shop.git' } },
    'post /api/repositories/{name}/sync': named('shop'),
    'get /api/archives/{digest}': ofArchive,
    'get /api/archives/{digest}/content': ofArchive,
    'put /api/archives/{digest}/content': {
      ...ofArchive,
      query: `bytes=${archive.content.length}`,
      headers: { 'content-type': 'application/octet-stream' },
      body: archive.content,
    },
    'post /api/archives/{digest}/copies': { ...ofArchive, query: `bytes=${archive.content.length}` },
    'post /api/archives/{digest}/fetch': { ...ofArchive, query: `bytes=${archive.content.length}` },
    'post /api/images': { body: pushOf(archive.content.length) },
    'get /api/images/{name}': named('shop-1'),
    'delete /api/images/{name}': named('shop-1'),
    'post /api/apply': { body: manifest },
    'post /api/deploy': { body: { manifests: JSON.stringify(manifest) } },
    'post /api/cluster/peers': { body: { ...joiner, as: 'learner' } },
    'delete /api/cluster/peers/{id}': { path: { id: joiner.id } },
    'post /api/cluster/peers/{id}/promote': { path: { id: joiner.id } },
    'post /api/cluster/pause': { body: { seconds: 1 } },
    'post /api/cluster/transfer': { body: {} },
  };
}

/** An image that consists of `archive`. */
export const pushOf = (bytes: number, reference = 'shop:1'): object => ({
  reference,
  image: { arch: 'x64', config: { digest: archive.digest, bytes }, layers: [] },
});
