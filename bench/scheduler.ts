// How fast the leader plans when one apply asks for all replicas. Each run has a separate process (scheduler-run.ts), so that it does not
// collect the garbage of the others.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { renderTable } from '../src/cli/output/table.ts';
import { present } from '../src/lib/assert.ts';
import { limits } from '../src/lib/limits.ts';
import type { Row, Scenario } from './scheduler-run.ts';

const replicasANode = 20;
/** As in examples/systemd/orion-peer.service. */
const peerNodeFlags = ['--v8-pool-size=1'];

/** `runs` times each: a row has the median run, and the longest turn of all. */
export function benchScheduler(runs: number, nodes: readonly number[]): void {
  const rows: Row[] = [];
  for (const scenario of nodes.flatMap(scenariosOf)) {
    const measured = Array.from({ length: runs }, () => measure(scenario));
    measured.sort((a, b) => a.placementsPerSecond - b.placementsPerSecond);
    const longestTurnMs = Math.max(...measured.map((row) => row.longestTurnMs));
    rows.push({ ...present(measured[Math.floor(runs / 2)], 'there is a run'), longestTurnMs });
    process.stderr.write(`${JSON.stringify(rows.at(-1))}\n`);
  }
  process.stdout.write(
    renderTable<Row>(
      [
        { title: 'NODES', cell: (row) => String(row.nodes) },
        { title: 'REPLICAS', cell: (row) => String(row.replicas) },
        { title: 'A SERVICE', cell: (row) => String(row.replicasAService) },
        { title: 'PLACEMENT', cell: (row) => row.placement },
        { title: 'PLACEMENTS/S', cell: (row) => String(row.placementsPerSecond) },
        { title: 'LONGEST TURN MS', cell: (row) => row.longestTurnMs.toFixed(1) },
      ],
      rows,
    ),
  );
  for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'scheduler', ...row })}\n`);
}

function scenariosOf(nodes: number): readonly Scenario[] {
  const replicas = nodes * replicasANode;
  const found = (['spread', 'spread by zone', 'apart, where'] as const).map((placement) => ({
    nodes,
    replicas,
    replicasAService: 10,
    placement,
  }));
  const replicasAService = Math.min(replicas, limits.replicasMax);
  return [...found, { nodes, replicas, replicasAService, placement: 'spread' }];
}

function measure(scenario: Scenario): Row {
  const args = [...peerNodeFlags, join(import.meta.dirname, 'scheduler-run.js'), JSON.stringify(scenario)];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })) as Row;
}
