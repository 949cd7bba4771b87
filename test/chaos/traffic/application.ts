// The programs that run on the nodes, and their workloads: a web service behind the proxy, a singleton, and two jobs.
// The singleton and the jobs leave their own traces in files, so that the checks need not believe the cluster.

import { join } from 'node:path';
import { projectRoot } from '../../e2e/program.ts';
import type { Spec } from '../history.ts';
import { Connections } from '../http.ts';
import type { Workload } from './client.ts';

export interface Application {
  /** Files: a line for each heartbeat of the singleton, and for each execution of a job. */
  readonly pulses: string;
  readonly executions: string;
  /** The published port. */
  readonly port: number;
}

export const firstSpec: Spec = { version: 'first', replicas: 2 };

export function manifestOf({ pulses, executions, port }: Application, { version, replicas }: Spec): object {
  const path = join(projectRoot, 'dist/test/chaos/traffic');
  const program = { path, runtime: 'node', entry: 'service-main.js' };
  const web = { ...program, name: 'web', replicas, env: { VERSION: version }, ports: [{ name: 'http' }] };
  const job = {
    path,
    command: ['sh', '-c', 'echo "$TOKEN$ORION_TICK" >> "$OUT"; sleep 1'],
    env: { OUT: executions },
    keep: 100,
  };
  const spec = {
    services: [
      { ...web, ports: [{ name: 'http', publish: port }], rollout: { healthySeconds: 1 } },
      {
        ...program,
        name: 'singleton',
        env: { PULSES: pulses },
        onIsolation: 'stop',
        rollout: { strategy: 'recreate' },
      },
    ],
    jobs: [
      { ...job, name: 'requested' },
      { ...job, name: 'scheduled', schedule: '*/5 * * * * *' },
    ],
  };
  return {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'chaos' },
    spec,
  };
}

/** Rolls out new versions. Only one client does, so that the last spec is known. */
export const applies: Workload = (client) =>
  client.every(20_000, () => {
    const spec = { version: client.unique(), replicas: client.prng.int({ from: 2, to: 5 }) };
    const request = {
      method: 'POST',
      path: '/api/apply',
      body: manifestOf(client.options.application, spec),
    } as const;
    return client.insist(spec.version, request, [200, 202], ({ attempt }) => ({
      kind: 'apply',
      ...attempt,
      spec,
    }));
  });

/** Asks the web service through the proxy of each node. */
export const requests: Workload = (client) => {
  const connections = new Connections();
  const ask = async (url: string): Promise<void> => {
    const { attempt, status } = await connections.send(url, { path: '/' });
    client.record({ kind: 'request', ...attempt, outcome: status === 200 ? 'ok' : 'refused' });
  };
  return Promise.all(
    client.directory.proxies.map((first, i, all) =>
      client.every(500, () => ask(client.directory.proxies[i] ?? first), i / all.length),
    ),
  );
};

export const jobs: Workload = (client) =>
  client.every(4_000, () => {
    const token = client.unique();
    const request = {
      method: 'POST',
      path: '/api/jobs/requested/run',
      body: { env: { TOKEN: token } },
    } as const;
    return client.insist(token, request, [201], ({ attempt }) => ({ kind: 'run', ...attempt, token }));
  });
