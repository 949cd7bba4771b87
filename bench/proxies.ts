// The proxies that `npm run bench -- proxy` compares. Each has one worker, keeps its connections to the replica, and writes no access log.

import { type ChildProcess, execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { builtPath } from '../src/platform/helper-programs.ts';
import { proxyNodeFlags } from '../src/protocol/agent/proxy-link.ts';
import { freePorts } from '../test/e2e/ports.ts';
import { projectRoot } from '../test/e2e/program.ts';
import { selfSigned } from '../test/proxy/http/self-signed.ts';
import { killChild, startChild } from './child.ts';
import { type ProxyTargetOptions, startOrionProxy } from './proxy-target.ts';

export interface ProxyTarget {
  readonly name: string;
  readonly pid: number;
  readonly http: number;
  readonly https: number;
}

const children: ChildProcess[] = [];

/** Answers its process id. */
function start(file: string, args: readonly string[], input = ''): number {
  const child = startChild(file, args);
  children.push(child);
  child.stdin?.end(input);
  return child.pid ?? 0;
}

export async function stopProxies(): Promise<void> {
  for (const child of children) await killChild(child);
}

const directory = mkdtempSync(join(tmpdir(), 'orion-bench-proxy-'));
process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
const file = (name: string, text: string): string => {
  const path = join(directory, name);
  writeFileSync(path, text);
  return path;
};

/** Makes clients offer only X25519. Proxies otherwise choose different groups, and P-384 costs several times as much. */
export function fixKeyExchange(): void {
  process.env['OPENSSL_CONF'] = file(
    'openssl.cnf',
    'openssl_conf = init\n[init]\nssl_conf = ssl\n[ssl]\nsystem_default = tls\n[tls]\nGroups = X25519\n',
  );
}

const nginxHead = `daemon off; master_process off; worker_processes 1; worker_rlimit_nofile 20000; error_log /dev/null;
pid ${directory}/PID; events { worker_connections 10000; }`;
const nginxPaths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
  .map((name) => `${name}_temp_path ${directory}/${name};`)
  .join(' ');

/** Answers `/small` with 100 bytes, and `/large` with 100 kB. */
export async function startReplica(port: number): Promise<void> {
  file('large', 'x'.repeat(100_000));
  file('small', 'x'.repeat(100));
  const text = `${nginxHead.replace('PID', 'replica.pid')}
http { ${nginxPaths} access_log off; sendfile on; tcp_nodelay on; keepalive_requests 1000000000; open_file_cache max=10;
  server { listen 127.0.0.1:${port} backlog=4096; root ${directory}; } }`;
  start('nginx', ['-c', file('replica.conf', text), '-e', '/dev/null']);
  await accepts(port);
}

/** Each of `names` is a known proxy, or the directory of another build. */
export async function startProxies(replica: number, names: readonly string[]): Promise<ProxyTarget[]> {
  const { chain, privateKey } = selfSigned('localhost');
  const key = file('key.pem', privateKey);
  const cert = file('cert.pem', chain);
  const targets: ProxyTarget[] = [];
  for (const name of names) {
    const [http = 0, https = 0] = await freePorts(2);
    const setup = { http, https, replica, cert, key };
    const build = name === 'orion' ? projectRoot : name;
    const pid = known[name]?.(setup) ?? (await startOrionProxy(build, directory, optionsOf(setup)));
    await accepts(http);
    await accepts(https);
    targets.push({ name, pid, http, https });
  }
  return targets;
}

interface Setup {
  readonly http: number;
  readonly https: number;
  readonly replica: number;
  /** Files. */
  readonly cert: string;
  readonly key: string;
}

const optionsOf = ({ cert, key, ...ports }: Setup): ProxyTargetOptions => ({
  ...ports,
  chain: readFileSync(cert, 'utf8'),
  privateKey: readFileSync(key, 'utf8'),
});

const known: Readonly<Record<string, (setup: Setup) => number>> = {
  undici: (setup) =>
    start(
      process.execPath,
      [...proxyNodeFlags, builtPath('bench/undici-target.js')],
      JSON.stringify(optionsOf(setup)),
    ),
  nginx,
  haproxy,
  caddy,
};

function nginx({ http, https, replica, cert, key }: Setup): number {
  const text = `${nginxHead.replace('PID', 'proxy.pid')}
http { ${nginxPaths} access_log off; keepalive_requests 1000000000;
  upstream web { server 127.0.0.1:${replica}; keepalive 512; keepalive_requests 1000000000; }
  server { listen 127.0.0.1:${http} backlog=4096; listen 127.0.0.1:${https} ssl backlog=4096;
    ssl_certificate ${cert}; ssl_certificate_key ${key};
    location / { proxy_pass http://web; proxy_http_version 1.1; proxy_set_header Connection "";
      proxy_set_header Host $host; proxy_set_header X-Forwarded-For $remote_addr; } } }`;
  return start('nginx', ['-c', file('proxy.conf', text), '-e', '/dev/null']);
}

function haproxy({ http, https, replica, cert, key }: Setup): number {
  const pem = execFileSync('cat', [cert, key], { encoding: 'utf8' });
  const text = `global
  nbthread 1
  maxconn 8000
defaults
  mode http
  timeout connect 5s
  timeout client 60s
  timeout server 60s
  http-reuse always
frontend web
  bind 127.0.0.1:${http} backlog 4096
  bind 127.0.0.1:${https} backlog 4096 ssl crt ${file('both.pem', pem)}
  option forwardfor
  default_backend replicas
backend replicas
  server replica 127.0.0.1:${replica}
`;
  return start('haproxy', ['-db', '-f', file('haproxy.cfg', text)]);
}

function caddy({ http, https, replica, cert, key }: Setup): number {
  const text = `{
  admin off
  auto_https off
  log { 
    output discard 
  }
}
http://:${http} {
  reverse_proxy 127.0.0.1:${replica} {
    transport http {
      keepalive_idle_conns_per_host 512
    }
  }
}
https://localhost:${https} {
  tls ${cert} ${key}
  reverse_proxy 127.0.0.1:${replica} {
    transport http {
      keepalive_idle_conns_per_host 512
    }
  }
}
`;
  const config = file('Caddyfile', text);
  const environment = ['GOMAXPROCS=1', `HOME=${directory}`, `XDG_DATA_HOME=${directory}`];
  return start('env', [...environment, 'caddy', 'run', '--adapter', 'caddyfile', '--config', config]);
}

/** Resolves when something accepts connections at `port`. */
async function accepts(port: number): Promise<void> {
  for (let tries = 0; tries < 200; tries += 1) {
    const isOpen = await new Promise<boolean>((resolve) => {
      const socket = connect(port, '127.0.0.1');
      socket.once('connect', () => resolve(true)).once('error', () => resolve(false));
      socket.once('connect', () => socket.destroy());
    });
    if (isOpen) return;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error(`nothing listens at ${port}`);
}
