// A secure cluster of real processes for tests of volumes, and a service whose data shows what was lost.

import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { secretDirectory } from '../../agent/secrets/secret-files.ts';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import type { Node, Volume } from '../../src/model/objects.ts';
import type { AgentIdentity } from '../../src/protocol/agent/agent-directory.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import type { Cluster, ClusterOptions, ScriptService } from '../e2e/cluster.ts';
import { killHard } from '../e2e/leftovers.ts';
import { type LockedCluster, startLocked, tokenFor } from '../e2e/locked.ts';
import type { Program } from '../e2e/program.ts';

/** Keeps notes in the file `notes` of its volume. POST appends the body as a line, durably; GET returns the file. */
const notesScript = `import * as fs from 'node:fs';
  import { createServer } from 'node:http';
  import { text } from 'node:stream/consumers';
  const file = process.env[process.env.DIRECTORY] + '/notes';
  fs.appendFileSync(file, '');
  createServer(async (request, response) => {
    if (request.method === 'POST') fs.appendFileSync(file, (await text(request)) + '\\n', { flush: true });
    response.end(fs.readFileSync(file));
  }).listen(process.env.PORT, '127.0.0.1');`;

/** A service with a volume of the same name. */
export const notesService = (name: string, more: object = {}): ScriptService => ({
  name,
  script: notesScript,
  ports: ['http'],
  env: { DIRECTORY: `ORION_VOLUME_${name.toUpperCase().replaceAll('-', '_')}` },
  more: { mounts: [{ volume: name }], ...more },
});

export class VolumeRig {
  readonly cluster: Cluster;
  readonly client: OrionClient;
  /** For the command line. */
  readonly env: Readonly<Record<string, string>>;
  readonly recoveryKey: string;

  private constructor({ cluster, signer: { certificate: ca }, recoveryKey }: LockedCluster, token: string) {
    this.recoveryKey = recoveryKey;
    this.cluster = cluster;
    this.client = new OrionClient({ peers: cluster.peerUrls(), ca, token });
    this.env = { ORION_TOKEN: token, ORION_CA: ca, ORION_PEERS: cluster.peerUrls().join(',') };
  }

  /** By default with one peer and two agents. */
  static async start(options: ClusterOptions = {}): Promise<VolumeRig> {
    const locked = await startLocked({ peers: 1, agents: 2, ...options });
    await locked.cluster.atHighestLevel();
    return new VolumeRig(locked, await tokenFor(locked.cluster, 'ann'));
  }

  async stop(): Promise<void> {
    for (const { dataDir } of this.cluster.agents) {
      const { agentId } = JSON.parse(readFileSync(join(dataDir, 'identity.json'), 'utf8')) as AgentIdentity;
      this.cluster.closers.push(() =>
        rmSync(secretDirectory(agentId, '/nowhere'), { recursive: true, force: true }),
      );
    }
    await this.cluster.stop();
  }

  cli(...args: readonly string[]): Promise<Outcome> {
    return orion(args, this.env);
  }

  /** Throws unless the command succeeds. */
  async succeeds(...args: readonly string[]): Promise<void> {
    const { exitCode, stderr } = await this.cli(...args);
    if (exitCode !== 0) throw new Error(stderr);
  }

  /** `spec`: further sections of the manifest, such as `volumes`. */
  async apply(owner: string, services: readonly ScriptService[], spec: object = {}): Promise<void> {
    const manifest = this.cluster.manifest(owner, services) as { spec: object };
    await this.client.apply(JSON.stringify({ ...manifest, spec: { ...manifest.spec, ...spec } }), {
      format: 'json',
    });
  }

  async volume(name: string): Promise<Volume> {
    return (await this.cluster.get<Volume>(`/api/volumes/${name}`)).body;
  }

  untilVolume(name: string, what: string, holds: (status: Volume['status']) => boolean): Promise<Volume> {
    return this.cluster.until(`the volume ${name} ${what}`, async () => {
      const volume = await this.volume(name);
      if (holds(volume.status)) return volume;
      throw new Error(JSON.stringify(volume.status));
    });
  }

  /** Resolves when a holder has a copy from the current epoch. */
  untilCopied(name: string): Promise<Volume> {
    return this.untilVolume(name, 'has a copy', ({ copies, epoch }) => copies?.[0]?.epoch === epoch);
  }

  agent(node: string | undefined): Program {
    return present(
      this.cluster.agents.find(({ id }) => id === node),
      `${node} is an agent of this cluster`,
    );
  }

  /** The directory of the live volume on `node`. */
  dataOf(name: string, node: string | undefined): string {
    return join(this.agent(node).dataDir, 'volumes', name, 'data');
  }

  /** Kills the agent and its services. Its copier ends with it. */
  async pullPlug(node: string | undefined): Promise<void> {
    const agent = this.agent(node);
    await agent.kill();
    await this.cluster.until(`nothing runs on ${node}`, () => {
      const pids = this.cluster.servicePids(agent);
      for (const pid of pids) killHard(pid);
      return pids.length === 0;
    });
  }

  async untilDown(node: string | undefined): Promise<void> {
    await this.cluster.until(
      `${node} is down`,
      async () => (await this.cluster.get<Node>(`/api/nodes/${node}`)).body.status.state === 'down',
    );
  }

  /** The notes of a {@link notesService}, once it responds on the node of its volume. */
  async notes(service: string): Promise<string[]> {
    return linesOf(await fetch(await this.#urlOf(service)));
  }

  async addNote(service: string, note: string): Promise<string[]> {
    return linesOf(await fetch(await this.#urlOf(service), { method: 'POST', body: note }));
  }

  #urlOf(service: string): Promise<string> {
    return this.cluster.until(`${service} responds`, async () => {
      const { node } = (await this.volume(service)).status;
      const replica = (await this.cluster.running(service)).find(({ spec }) => spec.node === node);
      const url = `http://127.0.0.1:${replica?.status.ports['http']}/`;
      return (await fetch(url, { method: 'HEAD' })).ok && url;
    });
  }
}

const linesOf = async (response: Response): Promise<string[]> =>
  (await response.text()).split('\n').slice(0, -1);
