// The HTTP front of orion's proxy as a separate process, with one replica behind it.
//
// usage: node dist/bench/proxy-target.js, with {@link ProxyTargetOptions} in JSON on standard input.

import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { systemClock } from '../src/lib/clock.ts';
import { Prng } from '../src/lib/prng.ts';
import { certificateSecret } from '../src/model/security/own-secrets.ts';
import { Balancer } from '../src/proxy/balancer.ts';
import { Dialler } from '../src/proxy/dialler.ts';
import { HttpFront } from '../src/proxy/http/front.ts';
import { LocalNodes } from '../src/proxy/local-nodes.ts';
import { RelaySecurity } from '../src/proxy/relay-security.ts';
import { NetworkTable } from '../src/proxy/table.ts';
import { tcpPorts } from '../src/proxy/tcp-ports.ts';
import { TrafficCounter } from '../src/proxy/traffic-counter.ts';

export interface ProxyTargetOptions {
  readonly http: number;
  readonly https: number;
  readonly replica: number;
  /** Both PEM. */
  readonly chain: string;
  readonly privateKey: string;
}

const options = JSON.parse(await text(process.stdin)) as ProxyTargetOptions;
const table = new NetworkTable();
const local = new LocalNodes();
local.attach({
  type: 'attach',
  node: 'node',
  clusterId: '',
  directory: '/',
  isExposed: false,
  ports: { http: options.http, https: options.https, dns: 0 },
  version: '',
  program: '',
});
table.update('node', {
  version: { epoch: 0, term: 0, version: 0 },
  complete: true,
  rows: {
    'service/web': {
      ports: [{ name: 'http', protocol: 'tcp', port: options.replica }],
      replicas: [{ id: 'web-0-1', index: 0, revision: 1, node: 'node', ports: { http: options.replica } }],
    },
    'route/plain': { path: '/', service: 'web', tls: 'off' },
    'certificate/all': { hosts: ['localhost'], chain: options.chain },
  },
});
const security = new RelaySecurity();
const dialler = new Dialler({ table, local, security });
const random = new Prng(1);
const front = new HttpFront({
  table,
  backends: new Balancer({ table, local, dialler, clock: systemClock, random }),
  secrets: {
    get: (name) => (name === certificateSecret('all') ? Buffer.from(options.privateKey) : undefined),
    onChange: () => () => {},
  },
  observer: new TrafficCounter(() => systemClock.monotonicMs()),
  ports: tcpPorts(() => {}),
  log: () => {},
});
front.listen({ http: options.http, https: options.https, isExposed: false });
await once(process, 'SIGTERM');
process.exit(0);
