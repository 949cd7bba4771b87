// A scheduling plugin: nodes get replicas in proportion to their label `weight` (default 1).
//
//   [[plugin]]
//   name = "weighted"
//   command = ["node", "weighted.mjs"]
//   scheduling = true

import { createInterface } from 'node:readline';

for await (const line of createInterface({ input: process.stdin })) {
  const { type, id, workload, nodes } = JSON.parse(line);
  if (type !== 'score') continue;
  const scores = {};
  for (const { name, labels } of nodes) {
    const weight = Number(labels.weight) || 1;
    // Each further replica on a node scores less.
    scores[name] = Array.from({ length: workload.replicas + 1 }, (_, placed) => weight / (placed + 1));
  }
  console.log(JSON.stringify({ type: 'scores', id, scores }));
}
