// The rig of the journeys: a secure cluster on three machines, each with a peer and an agent, and a laptop on their network.
// Commands and requests come from the laptop, with an administrator's token.

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { checkServerIdentity } from 'node:tls';
import { present } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';
import type { Assignment, Node } from '../../src/model/objects.ts';
import { isReady } from '../../src/model/services/replica.ts';
import { TestEngine } from '../agent/containers/engine.ts';
import type { Outcome } from '../cli/terminal.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { killHard } from '../e2e/leftovers.ts';
import { tokenFor } from '../e2e/locked.ts';
import { mainFile } from '../e2e/program.ts';
import { timeoutWithin, until } from '../e2e/until.ts';
import type { Box } from '../hosts/box.ts';
import { startCluster } from '../hosts/cluster.ts';
import { Hosts } from '../hosts/hosts.ts';

const commandMs = 60_000;
/** Longer than the 5 s for which a proxy holds a request while no replica is ready. */
const requestMs = 8_000;

interface RequestOptions {
  readonly method?: string;
  /** Sent as JSON. */
  readonly body?: object;
  readonly headers?: Readonly<Record<string, string>>;
  /** The machine that gets it. Default: the host of the URL. */
  readonly via?: Box;
  readonly timeoutMs?: number;
}

interface Response {
  readonly status: number;
  readonly body: string;
}

export class Site {
  /** The Podman of each node, by its name. */
  readonly engines = new Map<string, TestEngine>();
  readonly #lost = new Set<Box>();
  /** The CAs that the laptop trusts. */
  readonly #trusted: string[] = [];
  #hosts: Hosts | undefined;
  #cluster: Cluster | undefined;
  #token = '';
  readonly #nodeNames: readonly string[];

  /** Of fewer than three machines, only the first has a peer. */
  constructor(machines = 3) {
    this.#nodeNames = Array.from({ length: machines }, (_, at) => `pi-${at + 1}`);
  }

  /** Resolves when every node is ready. Call `close` even if it fails. */
  async start({ hasPodman }: { readonly hasPodman: boolean }): Promise<void> {
    this.#hosts = await Hosts.start([...this.#nodeNames, 'laptop'], { ownHostsFiles: true });
    for (const { name, inside, prefix } of this.nodes) {
      // The sockets, locks and secret files of a machine disappear with it.
      for (const path of ['/run', '/dev/shm']) inside.do('mount', '-t', 'tmpfs', 'tmpfs', path);
      if (hasPodman) this.engines.set(name, await TestEngine.start(prefix));
    }
    await startCluster(this.#hosts, {
      isSecure: true,
      peers: this.#peerBoxes,
      nodes: this.nodes,
      variablesOf: ({ name }) => [
        'ORION_NAMES=',
        ...(hasPodman ? [`CONTAINER_HOST=unix://${this.engine(name).socket}`] : []),
      ],
      prepare: (cluster) => (this.#cluster = cluster),
    });
    await this.cluster.atHighestLevel();
    this.#token = await tokenFor(this.cluster, 'ann');
    this.#trusted.push(...present(this.cluster.security, 'the cluster is secure').authorities);
  }

  get cluster(): Cluster {
    return present(this.#cluster, 'the cluster has started');
  }

  get laptop(): Box {
    return this.machine('laptop');
  }

  /** Those that have power. */
  get nodes(): readonly Box[] {
    return this.#nodeNames.map((name) => this.machine(name)).filter((box) => !this.#lost.has(box));
  }

  get #peerBoxes(): readonly Box[] {
    const names = this.#nodeNames;
    return (names.length < 3 ? names.slice(0, 1) : names).map((name) => this.machine(name));
  }

  machine(name = ''): Box {
    return present(this.#hosts, 'the machines have started').box(name);
  }

  engine(node: string): TestEngine {
    return present(this.engines.get(node), `${node} has Podman`);
  }

  /** The variables with which a program on the laptop finds the cluster. */
  get login(): Readonly<Record<string, string>> {
    const peers = this.#peerBoxes.map(({ address }) => `https://${address}:6060`);
    return { ORION_PEERS: peers.join(','), ORION_TOKEN: this.#token };
  }

  /** Writes a file to the laptop's working directory. */
  write(name: string, content: string): void {
    writeFileSync(join(this.laptop.directory, name), content);
  }

  /** Runs a command on the laptop. Throws only if it does not exit in time. */
  attempt(command: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<Outcome> {
    const variables = Object.entries({ ...this.login, ...env }).map((pair) => pair.join('='));
    const [program = '', ...args] = [...this.laptop.prefix, ...variables, ...command];
    const timeout = timeoutWithin(commandMs);
    return new Promise((resolve, reject) => {
      const options = { cwd: this.laptop.directory, timeout, killSignal: 'SIGKILL' } as const;
      const child = execFile(program, args, options, (_, stdout, stderr) => {
        if (child.exitCode !== null) resolve({ exitCode: child.exitCode, stdout, stderr });
        else reject(new Error(`${command.join(' ')} did not exit in ${timeout} ms: ${stderr}${stdout}`));
      });
    });
  }

  /** Resolves with its standard output. Throws unless it succeeds. */
  async run(...command: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await this.attempt(command);
    if (exitCode !== 0) throw new Error(`${command.join(' ')} exited with ${exitCode}: ${stderr}${stdout}`);
    return stdout;
  }

  orion(...args: readonly string[]): Promise<string> {
    return this.run(process.execPath, mainFile, ...args);
  }

  /** Applies a manifest with this `spec`, and waits for its rollouts. */
  apply(name: string, spec: object): Promise<string> {
    this.write(`${name}.json`, manifestOf(name, spec));
    return this.orion('apply', '-f', `${name}.json`, '--wait');
  }

  /** One HTTPS request over a new connection, without retries. It verifies the certificate. */
  async request(url: string, options: RequestOptions = {}): Promise<Response> {
    const { via, method, headers, body, timeoutMs = requestMs } = options;
    const { host, hostname } = new URL(url);
    const outgoing = request(await this.laptop.reach(url.replace(hostname, via?.address ?? hostname)), {
      method,
      headers: { host, ...(body !== undefined && { 'content-type': 'application/json' }), ...headers },
      agent: false,
      ca: this.#trusted,
      servername: isIP(hostname) === 0 ? hostname : '',
      checkServerIdentity: (_, certificate) => checkServerIdentity(hostname, certificate),
      signal: AbortSignal.timeout(timeoutMs),
    });
    const [response] = (await once(outgoing.end(JSON.stringify(body)), 'response')) as [IncomingMessage];
    return { status: response.statusCode ?? 0, body: await text(response) };
  }

  /** A request to the API of the peer on `via`. */
  api(path: string, { via = this.nodes[0], ...options }: RequestOptions = {}): Promise<Response> {
    const headers = { authorization: `Bearer ${this.#token}` };
    return this.request(`https://${via?.address}:6060/api/${path}`, { headers, ...options });
  }

  async get<T>(path: string): Promise<T> {
    return JSON.parse(bodyOf(await this.api(path))) as T;
  }

  /** Trusts the CA that signs the certificates of routes with private names. */
  async trustRoutes(): Promise<void> {
    this.#trusted.push(await until('the routes have a CA', () => this.orion('cert', 'authority')));
  }

  /** The body of a route's page through the proxy of `via`. Throws unless the status is 200. */
  async page(url: string, via: Box): Promise<string> {
    return bodyOf(await this.request(url, { via }));
  }

  /** Waits until each node serves `expected` at the URL of a route. */
  async untilServed(url: string, expected: string): Promise<void> {
    for (const node of this.nodes) {
      await until(`${node.name} serves "${expected}" at ${url}`, async () => {
        const page = await this.page(url, node);
        if (page !== expected) throw new Error(page);
        return true;
      });
    }
  }

  /** Waits until a service has exactly `count` replicas on machines with power, all ready. Resolves with their nodes. */
  untilReplicas(service: string, count: number): Promise<string[]> {
    return until(`${service} has ${count} ready replicas`, async () => {
      const { items } = await this.get<{ items: Assignment[] }>('assignments');
      const replicas = items.filter(
        ({ spec }) => spec.service === service && this.nodes.some(({ name }) => name === spec.node),
      );
      if (replicas.length === count && replicas.every(isReady)) return replicas.map(({ spec }) => spec.node);
      throw new Error(JSON.stringify(replicas.map(({ spec, status }) => [spec.node, status])));
    });
  }

  async untilNode(name: string | undefined, state: Node['status']['state']): Promise<void> {
    await until(`${name} is ${state}`, async () => {
      const { status } = await this.get<Node>(`nodes/${name}`);
      if (status.state !== state) throw new Error(status.state);
      return true;
    });
  }

  /** Cuts the power of a machine. Its files stay. */
  async pullPlug(node: Box): Promise<void> {
    this.#lost.add(node);
    const engine = this.engines.get(node.name);
    // Containers have network namespaces of their own, so the crash of the machine's does not end them.
    const containers = engine?.podman('ps', '--format', '{{.Pid}}').match(/[1-9]\d*/g) ?? [];
    await node.crash();
    for (const pid of containers) killHard(Number(pid));
  }

  async plugIn(node: Box): Promise<void> {
    await this.engines.get(node.name)?.stop();
    await this.engines.get(node.name)?.serve();
    node.boot();
    this.#lost.delete(node);
    await this.cluster.ready();
  }

  /** The state of the cluster and the end of each log, for the report of a failure. */
  async describe(): Promise<string> {
    if (this.#cluster === undefined) return 'The cluster has not started.';
    const commands = ['cluster status', 'get nodes', 'get assignments', 'get volumes', 'get events'];
    const outputs = commands.map(
      async (command) => `--- orion ${command}\n${await this.orion(...command.split(' ')).catch(messageOf)}`,
    );
    const logs = this.nodes.map(async (node) => {
      const agent = this.cluster.agents.find(({ id }) => id === node.name);
      const script = `find /run/orion-proxy "$0" -name '*.log' -size +0 -exec tail -v -n 15 {} +`;
      const { stdout } = await node.run('sh', ['-c', script, join(agent?.dataDir ?? '', 'logs')]);
      return `--- the proxy and the replicas of ${node.name}\n${stdout}`;
    });
    return [...(await Promise.all([...outputs, ...logs])), this.cluster.logs()].join('\n');
  }

  async close(): Promise<void> {
    try {
      await Promise.all(this.#cluster?.agents.map((agent) => agent.kill()) ?? []);
      await Promise.all([...this.engines.values()].map((engine) => engine.remove()));
    } finally {
      await this.#hosts?.close();
    }
  }
}

export const manifestOf = (name: string, spec: object): string =>
  JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec });

function bodyOf({ status, body }: Response): string {
  if (status !== 200) throw new Error(`status ${status}: ${body}`);
  return body;
}
