// The time that the model gateway adds to the first token of llama-server, on the client's node and on another one.

import { join } from 'node:path';
import { assert } from '../src/lib/assert.ts';
import { canHost, Hosts } from '../test/hosts/hosts.ts';
import { hasLlama, llamaService } from '../test/models/rig.ts';
import { apply, startTwoNodes } from '../test/models/two-nodes.ts';

export async function benchModels(pairs: number): Promise<void> {
  assert(canHost && hasLlama, 'this benchmark needs root, and the llama-server of `.ci/install llama`');
  const hosts = await Hosts.start(['near', 'far']);
  try {
    const cluster = await startTwoNodes(hosts);
    const rows: object[] = [];
    for (const { name, address } of hosts.boxes) {
      const options = { args: ['--host', '0.0.0.0'], more: { placement: { labels: { machine: name } } } };
      await apply(cluster, name, { services: [llamaService(cluster.directory, name, options)] });
      const [replica] = await cluster.untilRuns(name, 1);
      const direct = `http://${address}:${replica?.status.ports['http']}`;
      const args = [
        join(import.meta.dirname, 'first-token.js'),
        name,
        direct,
        'http://127.0.0.1',
        `${pairs}`,
      ];
      const { exitCode, stdout, stderr } = await hosts.box('near').run(process.execPath, args);
      assert(exitCode === 0, stderr);
      rows.push({ replica: name, ...(JSON.parse(stdout) as object) });
    }
    console.table(rows);
    for (const row of rows) process.stdout.write(`${JSON.stringify(row)}\n`);
  } finally {
    await hosts.close();
  }
}
