// A running cluster against its own OpenAPI document: every operation, each of its statuses, and every error code is seen
// at least once; what was not is named.

import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { limits } from '../../src/lib/limits.ts';
import type { Event, Node } from '../../src/model/objects.ts';
import type { AuditResponse } from '../../src/protocol/api/operations.ts';
import { servingLimits } from '../../src/server/api/limits.ts';
import type { OpenApiDocument } from '../../src/server/api/spec/openapi.ts';
import { Cluster } from '../e2e/cluster.ts';
import { request } from '../e2e/http.ts';
import type { Peer } from '../e2e/peer.ts';
import { largeManifest } from '../e2e/services.ts';
import { commitFiles } from '../git/commit-files.ts';
import { journey } from '../journey.ts';
import { gone, whileAged } from './aged.ts';
import {
  archive,
  manifestOf,
  plansOf,
  pushOf,
  nodeName,
  routes,
  service,
  soundAsks,
  withData,
} from './asks.ts';
import { type Ask, Contract, lockedTags } from './contract.ts';
import { connections, exchange } from './raw.ts';
import { slowWatcher } from './slow-watcher.ts';
import { untilRefused, whileOthersSleep } from './strikes.ts';
import { parseAnswer, send } from './wire.ts';

/** Longer than a leader takes a silent peer for one that answers. */
const missedMs = 2_000;

const putSetting = 'put /api/settings/{name}';
const follow = 'put /api/repositories/{name}';
const deploy = 'post /api/deploy';
/** These read before they write, so they submit nothing without a quorum. */
const undos = ['post /api/apps/{name}/undo', 'post /api/services/{name}/undo'];
const rebalance = 'post /api/rebalance';
const upload = 'put /api/archives/{digest}/content';
const add = 'post /api/cluster/peers';
const promote = 'post /api/cluster/peers/{id}/promote';
const remove = 'delete /api/cluster/peers/{id}';
const pause = 'post /api/cluster/pause';
const transfer = 'post /api/cluster/transfer';

let cluster: Cluster;
let contract: Contract;
let joiner: Peer;
let sound: Readonly<Record<string, Ask>>;

/** A peer that answers now, and does not lead. */
const anyApi = async (): Promise<string> => (await cluster.followers())[0]!.api;

beforeAll(async () => {
  cluster = await Cluster.start();
  joiner = await cluster.addPeer();
  const { body } = await request<OpenApiDocument>(`${await anyApi()}/api/openapi.json`);
  // Tunnels are no requests: test/e2e/tunnels.test.ts. test/triggers checks queues and hooks against the document,
  // test/api the work on the data of volumes, test/volumes the backups, test/apps the updates,
  // test/e2e the releases and upgrades, test/models the usage of models, and test/hosts the shared address, links and takeovers.
  const elsewhere = new Set([
    'tunnels',
    'queues',
    'hooks',
    'addresses',
    'releases',
    'upgrades',
    'links',
    'modelusages',
    'backups',
    'updates',
    'takeovers',
    ...lockedTags,
  ]);
  contract = new Contract(
    body,
    (tag, path) =>
      !elsewhere.has(tag) &&
      !/^\/api\/(volumes\/{name}|apps\/{name}\/volumes)\//.test(path) &&
      !/\/((add|remove|accept)-disk|survey|compose-data|convert|paths)$/.test(path),
  );
  const { id, api, raft } = joiner;
  sound = soundAsks({ manifest: manifestOf(cluster, 'contract'), joiner: { id, api, raft } });
});

afterAll(() => cluster.stop());

journey('a cluster gives every response of its document', (step) => {
  step(
    'whatever the operation: a foreign host, an unknown parameter, a body too large or of another type',
    async () => {
      const api = await anyApi();
      for (const name of contract.answering(403)) {
        await contract.expect(api, name, '403 FORBIDDEN', { headers: { host: 'evil.example' } });
      }
      for (const name of contract.answering(400)) {
        await contract.expect(api, name, '400 MALFORMED', { query: 'nonsense=1' });
      }
      for (const name of contract.answering(415)) {
        const headers = { 'content-type': 'text/plain' };
        await contract.expect(api, name, '415 UNSUPPORTED_MEDIA_TYPE', { headers, body: 'x' });
      }
      for (const name of contract.answering(413)) {
        const headers = { 'content-length': String(limits.bodyBytesMax + 1) };
        await contract.expect(api, name, '413 TOO_LARGE', { headers, body: {}, bodyStaysAway: true });
      }
    },
  );

  step(
    'clients that are slow or too old, say too much in their headers, or have too many connections',
    async () => {
      const api = await anyApi();
      const patienceMs = 2 * servingLimits.headerReadMs; // longer than a peer waits for the head of a request
      const slow = contract.answering(408).map(async (name) => {
        const text = await exchange(api, `${name.toUpperCase()} HTTP/1.1\r\nhost: `, { patienceMs });
        return { name, text };
      });
      for (const name of contract.answering(431)) {
        const headers = { 'x-large': 'x'.repeat(servingLimits.headerBytesMax) };
        await contract.expect(api, name, '431 HEADERS_TOO_LARGE', { headers });
        await contract.expect(api, name, '409 LEVEL_TOO_LOW', { headers: { 'user-agent': 'orion/0.4.0' } });
      }
      const at = { cluster, contract, api };
      const greedy = await connections(api, servingLimits.connectionsPerClientMax, '127.0.0.2');
      await untilRefused(at, '127.0.0.2', '429 RATE_LIMITED');
      const timedOut = await Promise.all(slow); // Their end would free connections.
      const rest = servingLimits.connectionsMax - servingLimits.connectionsPerClientMax;
      const others = await connections(api, rest, '127.0.0.3');
      await untilRefused(at, '127.0.0.4', '503 BUSY');
      for (const socket of [...greedy, ...others]) socket.destroy();
      // Last, because validating all at once blocks this process, and would make its other requests slow, too.
      for (const { name, text } of timedOut)
        expect(contract.judge(name, parseAnswer(text))).toBe('408 TIMEOUT');
    },
  );

  step('what is not there: paths, methods, objects', async () => {
    const api = await anyApi();
    expect(contract.note(await send(api, { method: 'GET', target: '/nowhere' })).status).toBe(404);
    expect(contract.note(await send(api, { method: 'PATCH', target: '/api/cluster' })).status).toBe(405);
    const ofAbsent = { ...sound, ...plansOf({ node: 'absent', volume: 'absent', app: 'absent' }) };
    for (const name of contract.answering(404)) {
      if (name === putSetting) continue; // it makes what is not there
      const ask = { ...ofAbsent[name], path: { name: 'absent', id: 'absent', digest: archive.digest } };
      const body = name.endsWith('/transfer') ? { to: 'absent' } : ask.body;
      await contract.expect(api, name, '404 NOT_FOUND', { ...ask, body });
    }
    const again = { ...sound[putSetting], headers: { 'idempotency-key': 'put' } };
    await contract.expect(api, putSetting, '201', again);
    await contract.expect(api, 'delete /api/settings/{name}', '204', sound['delete /api/settings/{name}']);
    await contract.expect(api, putSetting, '201', again); // it was done, and is answered as it was then
    for (const name of contract.refusing('INVALID')) {
      if (name === upload) continue; // it takes no text
      await contract.expect(api, name, '422 INVALID', { ...sound[name], body: { nonsense: true } });
    }
  });

  step('files of services come in pieces, and are there for others', async () => {
    const api = await anyApi();
    const { digest, content } = archive;
    const ask = sound[upload]!;
    const source = { digest, bytes: content.length };
    const manifest = {
      ...routes,
      metadata: { name: 'files' },
      spec: { services: [{ name: 'files', runtime: 'node', entry: 'a.js', source }] },
    };
    await contract.expect(api, 'post /api/apply', '409 MISSING_ARCHIVE', { body: manifest });
    await contract.expect(api, deploy, '409 MISSING_ARCHIVE', {
      body: { manifests: JSON.stringify(manifest) },
    });
    const push = 'post /api/images';
    await contract.expect(api, push, '409 MISSING_ARCHIVE', sound[push]);
    await contract.expect(api, upload, '409 CONFLICT', { ...ask, query: `${ask.query}&offset=1` });
    await contract.expect(api, upload, '422 INVALID', { ...ask, body: 'other' });
    await contract.expect(api, upload, '200', { ...ask, body: content.slice(0, 2) });
    await contract.expect(api, upload, '200', {
      ...ask,
      query: `${ask.query}&offset=2`,
      body: content.slice(2),
    });
    for (const name of ['post /api/archives/{digest}/copies', 'post /api/archives/{digest}/fetch']) {
      await contract.expect(api, name, '200', sound[name]);
    }
    const download = 'get /api/archives/{digest}/content';
    expect((await contract.expect(api, download, '200', sound[download])).text).toBe(content);
    await contract.expect(api, push, '422 INVALID', { body: pushOf(content.length + 1) });
    for (const outcome of ['201', '200']) await contract.expect(api, push, outcome, sound[push]);
    // This one is never deleted, so later pushes need no other peer for the archive.
    await contract.expect(api, push, '201', { body: pushOf(content.length, 'kept') });
  });

  step('a follower has the leader plan a repository', async ({ onTestFinished }) => {
    const api = await anyApi();
    const plan = 'post /api/repositories/{name}/plan';
    const url = mkdtempSync(join(tmpdir(), 'orion-repository-'));
    onTestFinished(() => rmSync(url, { recursive: true }));
    chmodSync(url, 0o755); // a root agent runs git as another user
    commitFiles(url, { 'compose.yaml': 'services: { web: { image: web } }' });
    await cluster.until('a node with git is connected', () =>
      contract.expect(api, plan, '200', { ...sound[plan], body: { url } }),
    );
    await contract.expect(api, plan, '422 INVALID', sound[plan]);
    await contract.expect(api, plan, '409 CONFLICT', { ...sound[plan], body: { url, token: 'a' } }); // it is insecure
  });

  step('objects come and change', async () => {
    const api = await anyApi();
    const ask = (name: string, outcome: string, more: Ask = {}): ReturnType<Contract['expect']> =>
      contract.expect(api, name, outcome, { ...sound[name], ...more });
    await ask('put /api/settings/{name}', '201');
    await ask('put /api/settings/{name}', '200');
    await ask('post /api/apply', '200', { query: 'dryRun=true' });
    await ask('post /api/apply', '202');
    await ask(deploy, '200', { query: 'dryRun=true' });
    await ask(deploy, '202');
    await ask(deploy, '409 CONFLICT', {
      body: { manifests: JSON.stringify(manifestOf(cluster, 'contract')), isNew: true },
    });
    const reserved = { kind: 'setting', name: 'orion-mounts', data: '/' };
    await ask(deploy, '422 INVALID', { body: { manifests: JSON.stringify(routes), values: [reserved] } });
    await ask('post /api/apply', '202', { body: routes });
    await ask('post /api/apply', '409 CONFLICT', {
      body: { ...routes, spec: { secrets: [{ name: 'key', random: 32 }] } },
    }); // it is insecure
    await ask('post /api/jobs/{name}/run', '201');
    await ask('delete /api/runs/{name}', '200');
    for (const collection of ['jobs', 'runs', 'apps']) await ask(`get /api/${collection}/{name}/logs`, '200');
    await ask('post /api/apply', '409 CONFLICT', { body: manifestOf(cluster, 'another') });
    await ask('delete /api/settings/{name}', '409 CONFLICT');
    await ask('post /api/services/{name}/undo', '409 CONFLICT', { body: {} });
    for (const outcome of ['201', '200']) await ask('post /api/silences', outcome);
    await ask(follow, '201');
    await ask(follow, '200');
    await ask('post /api/repositories/{name}/sync', '202');
    for (const verb of ['retry', 'resume', 'pause'])
      await ask(`post /api/repositories/{name}/${verb}`, '200');
    await ask('post /api/repositories/{name}/sync', '409 CONFLICT');
    await ask('post /api/repositories/{name}/retry', '409 CONFLICT', { query: 'accept=none' });
    for (const name of contract.answering(412)) {
      await ask(name, '412 PRECONDITION_FAILED', { headers: { 'if-match': '"1"' } });
    }
    await ask('post /api/apply', '202', { body: withData });
    for (const collection of ['services', 'jobs']) {
      const unbind = `post /api/${collection}/{name}/unbind`;
      await ask(unbind, '409 CONFLICT');
      await ask(unbind, '200', { path: { name: 'stored' } });
      await ask(`delete /api/${collection}/{name}`, '204', { path: { name: 'stored' } });
    }
    await ask('post /api/apply', '202', { body: withData });
    const services = withData.spec.services.map((one) => Object.assign({}, one, { image: 'db:2' }));
    await ask('post /api/apply', '202', { body: { ...withData, spec: { ...withData.spec, services } } });
    const ofApp = ['undo', 'stop', 'start', 'restart', 'protect'].map(
      (verb) => `post /api/apps/{name}/${verb}`,
    );
    const bodies: Readonly<Record<string, unknown>> = {
      'post /api/apps/{name}/undo': { keepData: true },
      'post /api/apps/{name}/stop': { eject: true },
      [rebalance]: sound[rebalance]!.body,
    };
    const unversioned = [...ofApp, 'delete /api/apps/{name}', rebalance, 'delete /api/rebalance'];
    for (const name of unversioned) {
      const headers = { 'idempotency-key': 'app', 'content-type': 'application/json' };
      const body = JSON.stringify(bodies[name] ?? {});
      await ask(name, name.endsWith('/rebalance') ? '204' : '202', { headers, body });
      await ask(name, '422 IDEMPOTENCY_MISMATCH', { headers, body: `${body} ` });
    }
    for (const plan of ['drain', 'move', 'protection']) await ask(`post /api/plans/${plan}`, '200');
    const conversion = {
      node: 'absent',
      volumes: [{ volume: 'new', source: { kind: 'path', path: '/srv' } }],
    };
    await ask('post /api/plans/protection', '409 CONFLICT', { body: { app: 'contract', conversion } });
    await ask('post /api/services/{name}/scale', '200');
    await ask('post /api/services/{name}/stop', '200');
    await ask('post /api/services/{name}/restart', '409 CONFLICT');
    await ask('post /api/services/{name}/start', '200');
    await ask('post /api/services/{name}/restart', '200');
    await ask('post /api/services/{name}/rollout', '200');
    await ask('post /api/services/{name}/rollout', '409 CONFLICT', { body: { action: 'promote' } }); // it has no canary
    await ask('post /api/services/{name}/rollout', '200');
    await ask('post /api/services/{name}/undo', '200');
    for (const change of ['cordon', 'drain', 'uncordon', 'labels', 'untrust', 'trust', 'unwitness']) {
      await ask(`post /api/nodes/{name}/${change}`, '200');
    }
    await ask('post /api/nodes/{name}/witness', '409 CONFLICT');
    await ask('delete /api/nodes/{name}', '409 CONFLICT');
    for (const name of contract.refusing('IDEMPOTENCY_MISMATCH')) {
      if (unversioned.includes(name)) continue;
      const key = { 'idempotency-key': 'one' };
      await ask(name, '412 PRECONDITION_FAILED', { headers: { ...key, 'if-match': '"1"' } });
      await ask(name, '422 IDEMPOTENCY_MISMATCH', { headers: { ...key, 'if-match': '"2"' } });
    }
    const [assignment] = await cluster.untilRuns(service.name, 1);
    await untilAnswered(api, 'post /api/services/{name}/move', 200); // it is on that node already
    const known = { headers: { 'if-none-match': '*' } };
    for (const name of contract.answering(304)) {
      // Other reads of these have the live status, which has no version.
      if (/volumes|repositories/.test(name)) await ask(name, '304', { ...known, query: 'consistency=stale' });
      else if (!/assignments\/|events\//.test(name)) await ask(name, '304', known);
    }
    await untilAnswered(api, 'get /api/nodes/{name}/usage', 200);
    const path = { name: assignment!.metadata.name };
    await ask('get /api/assignments/{name}', '200', { path });
    await ask('get /api/assignments/{name}', '304', { path, ...known });
    const audit = await ask('get /api/audit', '200', { query: 'limit=1' });
    const { id } = (JSON.parse(audit.text) as AuditResponse).items[0]!;
    await ask('get /api/operations/{id}', '200', { path: { id } });
    await cluster.until('an event tells of it', async () => {
      const [event] = await cluster.list<Event>('events');
      if (event === undefined) return false;
      await ask('get /api/events/{name}', '200', { path: { name: event.metadata.name } });
      await ask('get /api/events/{name}', '304', { path: { name: event.metadata.name }, ...known });
      return true;
    });
    await cluster.until('its line is there', async () => {
      const { text } = await ask('get /api/services/{name}/logs', '200');
      return text.includes('first line');
    });
    const script = `import { createServer } from 'node:http';
    createServer(({ url }, response) => response.writeHead(url === '/metrics' ? 200 : 404).end('a 1\\n'))
      .listen(process.env.PORT, '127.0.0.1');`;
    for (const [scraped, status] of [
      ['/metrics', 200],
      ['/absent', 502],
    ] as const) {
      const more = { metrics: { port: 'http', path: scraped } };
      await ask('post /api/apply', '202', {
        body: cluster.manifest('scraped', [{ name: 'scraped', script, ports: ['http'], more }]),
      });
      await cluster.until(`a scrape returns ${status}`, async () => {
        const [replica] = await cluster.running('scraped');
        const scrape = await contract.ask(api, 'get /api/assignments/{name}/metrics', {
          path: { name: replica!.metadata.name },
        });
        return scrape.status === status;
      });
    }
    await cluster.agents[0]!.kill();
  });

  step(
    'what changed so long ago, or so much, that it is not kept; a watcher that did not read hears so',
    async () => {
      const api = await anyApi();
      const watcher = await slowWatcher(api);
      // The peer keeps the reason for ten seconds only, so it is read before the slow writes below.
      await cluster.until('the peer has given up the watcher', () =>
        cluster.peers.some((peer) => peer.log().includes('disconnected a slow watcher')),
      );
      expect(JSON.parse(contract.note(await watcher.end()).text)).toMatchObject({ code: 'SLOW_WATCHER' });
      const names = ['large-a', 'large-b', 'large-c'];
      for (const name of names) {
        // A peer that cannot read a large body within the time of its request answers BUSY, and has applied nothing.
        const { status } = await cluster.until('the peer has time for a large manifest', async () => {
          const answer = await contract.ask(api, 'post /api/apply', { body: largeManifest(name) });
          return !answer.text.includes('"code":"BUSY"') && answer;
        });
        expect(status).toBe(202);
      }
      const nothing = names.map((name) => Object.assign(largeManifest(name), { spec: { services: [] } }));
      await contract.expect(api, 'post /api/apply', '202', { body: nothing, query: 'prune=true' });
      for (const name of contract.refusing('EXPIRED')) {
        const query = name.endsWith('/watch') ? 'from=1' : 'at=1';
        await contract.expect(api, name, '410 EXPIRED', { ...sound[name], query });
      }
    },
  );

  step('whatever can be read is read, on every peer', async () => {
    const reading = contract.operations.filter(
      ({ name }) =>
        name.startsWith('get ') &&
        !/assignments\/|events\/|operations\/|logs|backup|content|nodes\/.*usage/.test(name),
    );
    for (const { api } of cluster.peers.filter((peer) => peer.running)) {
      for (const { name } of reading) await contract.expect(api, name, '200', sound[name]);
    }
  });

  step('a backup is whole, and the next one at the same time is busy', async () => {
    const api = await anyApi();
    const data = 'x'.repeat(limits.settingBytesMax);
    for (let i = 0; i < 20; i += 1) {
      await request(`${api}/api/settings/large-${i}`, { method: 'PUT', body: { data } });
    }
    const slow = await fetch(`${api}/api/backup`);
    await contract.expect(api, 'get /api/backup', '503 BUSY');
    await slow.body?.cancel();
    await cluster.until('it is free again', async () => {
      const { status } = await contract.ask(api, 'get /api/backup');
      return status === 200;
    });
  });

  step('members come, change and go', async () => {
    const api = await anyApi();
    const body = sound[add]!.body as object;
    await contract.expect(api, add, '409 ALREADY_MEMBER', { body: { ...body, id: 'peer-1' } });
    await contract.expect(api, add, '409 CONFLICT', sound[add]); // nobody listens there yet
    await startJoiner();
    await contract.expect(api, add, '202', sound[add]);
    joiner.pause();
    await contract.expect(api, 'put /api/settings/{name}', '200', sound['put /api/settings/{name}']);
    await contract.expect(api, promote, '409 LAGGING', sound[promote]);
    joiner.resume();
    await untilAnswered(api, promote, 200);
    await contract.expect(api, promote, '409 ALREADY_MEMBER', sound[promote]);
    await contract.expect(api, remove, '200', sound[remove]);
    await contract.expect(api, add, '409 REMOVED', sound[add]);
    await joiner.kill();
    rmSync(joiner.dataDir, { recursive: true });
    await contract.expect(api, transfer, '409 CONFLICT', { body: { to: (await cluster.leader()).id } });
    await contract.expect(api, transfer, '200', sound[transfer]);
  });

  step('a node that is down is forgotten, and what was made is deleted', async () => {
    const api = await anyApi();
    await cluster.until('the node is down', async () => {
      const { status, body } = await request<Node>(`${api}/api/nodes/${nodeName}`);
      return status === 200 && body.status.state === 'down';
    });
    for (const name of contract.answering(204).filter((one) => one !== rebalance))
      await contract.expect(api, name, '204', sound[name]);
  });

  step('a key of so long ago that nobody knows any more whether it was used', async () => {
    const headers = { 'idempotency-key': 'rv:1:random' };
    await whileAged(async (api) => {
      await contract.expect(api, upload, '200', sound[upload]);
      for (const name of contract.refusing('IDEMPOTENCY_EXPIRED'))
        await contract.expect(api, name, '409 IDEMPOTENCY_EXPIRED', { ...sound[name], headers });
      // It was done, the setting is gone since, and nobody knows any more what it was.
      const again = { path: { name: gone.name }, body: gone.body, headers: { 'idempotency-key': gone.key } };
      await contract.expect(api, putSetting, '404 NOT_FOUND', again);
    });
  });

  step('while the other peers sleep nobody knows what becomes of a write', async () => {
    const writes = contract.answering(504).filter((name) => !name.includes('/api/cluster'));
    await whileOthersSleep(cluster, ({ api }) =>
      Promise.all(
        writes.map((name) =>
          contract.expect(
            api,
            name,
            undos.includes(name) ? '503 NO_LEADER' : '504 OUTCOME_UNKNOWN',
            sound[name],
          ),
        ),
      ),
    );
    await whileOthersSleep(cluster, ({ api }) =>
      contract.expect(api, transfer, '504 OUTCOME_UNKNOWN', sound[transfer]),
    );
    await startJoiner();
    const asksToAdd = ({ api }: Peer): Promise<unknown> =>
      contract.expect(api, add, '504 OUTCOME_UNKNOWN', sound[add]);
    await whileOthersSleep(cluster, asksToAdd, joiner);
    await untilAnswered(await anyApi(), add, 202, 409); // it came, or comes now
    await cluster.until('the learner has caught up', () => whileOthersSleep(cluster, promoteInVain));
    await whileOthersSleep(cluster, ({ api }) =>
      contract.expect(api, remove, '504 OUTCOME_UNKNOWN', sound[remove]),
    );
    await untilAnswered(await anyApi(), remove, 200, 404);
    await joiner.kill();
  });

  step('without a majority every peer says so, and does nothing', async () => {
    const leader = await cluster.leader();
    const [first, second] = (await cluster.followers()) as [Peer, Peer];
    await first.kill();
    await cluster.until('the leader misses it', async () => {
      const { peers } = await cluster.clusterView(leader);
      const { lastContactMs = null } = peers.find(({ id }) => id === first.id) ?? {};
      return lastContactMs === null || lastContactMs > missedMs;
    });
    await contract.expect(leader.api, remove, '409 QUORUM_AT_RISK', { path: { id: second.id } });
    await second.kill();
    await untilAnswered(leader.api, 'get /readyz', 503);
    const names = contract.answering(503).filter((name) => name !== 'get /metrics');
    await Promise.all(names.map((name) => contract.ask(leader.api, name, sound[name])));
    first.start();
    second.start();
    await cluster.ready();
    expect(contract.answering(503).length).toBeGreaterThan(10);
  });

  step('the leader pauses, and returns by itself', async () => {
    const paused = await cluster.until('the leader pauses', async () => {
      const { api } = await cluster.leader();
      return (await contract.ask(api, pause, sound[pause])).status === 202 && api;
    });
    await untilAnswered(paused, 'get /api/settings', 200);
    await cluster.ready();
  });

  step('the last voter stays', async () => {
    const leader = await cluster.leader();
    for (const { id } of await cluster.followers()) {
      await contract.expect(leader.api, remove, '200', { path: { id } });
    }
    await contract.expect(leader.api, remove, '409 LAST_VOTER', { path: { id: leader.id } });
    await untilAnswered(leader.api, pause, 409);
  });

  step('every answer was one of the document, and everything in it was answered', () => {
    expect(contract.failures).toEqual([]);
    // A bug (test/api/errors.test.ts), a locked cluster (locked.test.ts), and one
    // without room for files (test/archives).
    const elsewhere = [
      'INTERNAL',
      'LOCKED',
      'CLUSTER_UNREACHABLE',
      'STORE_FULL',
      'UNAUTHENTICATED',
      'CHOICE_REQUIRED',
    ] as const;
    // An undo needs a quorum that is lost between a read and a write.
    // An ejection needs a secret that the peer cannot decrypt, and a witness a second node.
    const rare = new Set([
      ...undos.map((name) => `${name} 504`),
      'get /api/apps/{name}/ejection 409',
      'post /api/nodes/{name}/witness 200',
    ]);
    expect(contract.missing(elsewhere).filter((place) => !rare.has(place))).toEqual([]);
  });
});

/** It waits to be added. */
/** False while the learner lacks service files, which only this request reveals. */
async function promoteInVain(leader: Peer): Promise<boolean> {
  let isLagging = false;
  const promoted = contract.ask(leader.api, promote, sound[promote]).then((answer) => {
    isLagging = answer.text.includes('"code":"LAGGING"');
    return answer.status;
  });
  await cluster.until('the promotion is refused, or in the log', async () => {
    const { peers } = await cluster.clusterView(leader);
    return isLagging || peers.some(({ id, voter }) => id === joiner.id && voter);
  });
  if (isLagging) return false;
  await contract.expect(leader.api, remove, '409 CHANGE_IN_PROGRESS', sound[remove]);
  expect(await promoted).toBe(504);
  return true;
}

async function startJoiner(): Promise<void> {
  joiner.start();
  await untilAnswered(joiner.api, 'get /readyz', 503);
}

/** Asks for what `name` does until it is answered with one of `statuses`. */
async function untilAnswered(api: string, name: string, ...statuses: readonly number[]): Promise<void> {
  await cluster.until(`${name} is answered with ${statuses.join(' or ')}`, async () => {
    const { status, text } = await contract.ask(api, name, sound[name]);
    if (statuses.includes(status)) return true;
    throw new Error(`${status} ${text}`);
  });
}
