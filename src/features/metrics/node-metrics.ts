// The metrics of nodes and their GPUs.

import { isWitness } from '../../model/scheduling/witness.ts';
import { isReserving } from '../../model/services/replica.ts';
import type { NodeUsage } from '../../protocol/agent/usage.ts';
import type { FleetUsage } from '../../server/dispatcher/usage.ts';
import type { View } from '../../server/state/view.ts';
import { familiesOver, type MetricFamily } from './family.ts';

export function nodeMetrics(
  view: View,
  measured: readonly NodeUsage[],
  disks: Pick<FleetUsage, 'diskOf'>,
): readonly MetricFamily[] {
  const usage = new Map(measured.map((one) => [one.node, one]));
  const nodes = [...view.nodes.values()].map(({ metadata: { name }, spec, status }) => ({
    name,
    spec,
    status,
    used: usage.get(name),
    disk: disks.diskOf(name),
  }));
  const gpus = nodes.flatMap(({ name, status, used }) =>
    (status.capacity.gpus ?? []).map(({ id, model, memory }) => ({
      id,
      model,
      memory,
      node: name,
      used: used?.gpus?.find((one) => one.id === id),
    })),
  );
  const perNode = familiesOver(nodes, ({ name }) => ({ node: name }));
  const perGpu = familiesOver(gpus, ({ node, id, model }) => ({ node, gpu: id, model }));
  return [
    perNode('node_ready', '1 if the agent is connected.', ({ status }) => status.state === 'ready'),
    perNode('node_down', '1 if the node was declared down.', ({ status }) => status.state === 'down'),
    perNode(
      'node_schedulable',
      '0 if the node is cordoned, drained or a witness.',
      ({ spec }) => spec.schedulable !== false && !isWitness({ spec }),
    ),
    perNode('node_cpu_capacity_cores', 'CPU capacity.', ({ status }) => status.capacity.cpu),
    perNode('node_cpu_reserved_cores', 'CPU reserved by replicas.', ({ status }) => status.allocated.cpu),
    perNode('node_cpu_used_cores', 'CPU in use on the machine.', ({ used }) => used?.cpu),
    perNode('node_memory_capacity_bytes', 'Memory capacity.', ({ status }) => status.capacity.memory),
    perNode(
      'node_memory_reserved_bytes',
      'Memory reserved by replicas.',
      ({ status }) => status.allocated.memory,
    ),
    perNode('node_memory_used_bytes', 'Memory in use on the machine.', ({ used }) => used?.memory),
    perNode('node_disk_capacity_bytes', "Size of the agent's file system.", ({ disk }) => disk?.size),
    perNode('node_disk_used_bytes', "Used space on the agent's file system.", ({ disk }) => disk?.used),
    perNode('node_disk_free_bytes', 'Space that users other than root can write.', ({ disk }) => disk?.free),
    perGpu('gpu_assigned', '1 if a replica has the GPU.', ({ node, id }) =>
      view.assignmentsOfNode(node).some((one) => isReserving(one) && one.spec.gpus?.includes(id) === true),
    ),
    perGpu('gpu_busy_ratio', 'Share of the time that the GPU is busy.', ({ used }) => used?.load),
    perGpu('gpu_memory_capacity_bytes', 'GPU memory.', ({ memory }) => (memory === 0 ? undefined : memory)),
    perGpu('gpu_memory_used_bytes', 'GPU memory in use.', ({ used }) => used?.memory),
    perGpu('gpu_temperature_celsius', 'GPU temperature.', ({ used }) => used?.celsius),
  ];
}
