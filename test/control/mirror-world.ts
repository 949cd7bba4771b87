// Adds synchronous volumes to a CopyWorld. The devices of its agents answer each link at once.

import type { DeviceReport } from '../../src/protocol/agent/device-orders.ts';
import type { CopyWorld } from './copy-world.ts';
import { nodes } from './data-world.ts';

export const synchronous = { name: 'data', sync: true, size: '1Gi' };

export const ableAgent = { facts: { arch: 'x64', gpus: [], disks: [], runtimes: [], sync: {} } };

/** Returns fields that override the reports of all devices. Only the nodes in `able` have DRBD. */
export function addMirrors(
  world: Pick<CopyWorld, 'lab' | 'states' | 'control' | 'connect'>,
  able: readonly string[] = nodes,
): { phase?: DeviceReport['phase']; usedPercent?: number; capacityBytes?: number } {
  const { lab, states, control } = world;
  const overrides = {};
  for (const node of nodes) {
    const sync = able.includes(node) ? {} : { problem: 'install the package drbd-utils' };
    world.connect(node, {
      runtimes: ['node', 'container'],
      facts: { ...ableAgent.facts, sync },
    });
  }
  const devicesOn = (node: string): DeviceReport[] =>
    [...lab.state.table('volume').values()].flatMap(({ metadata: { name, uid }, status }) => {
      const { device, mirror } = status;
      const pair = [status.node, mirror?.node];
      if (device === undefined || !pair.includes(node)) return [];
      const alone = mirror?.state === 'current' ? 'broken' : 'ready';
      const phase = pair.every((one = '') => control.liveNodes.has(one)) ? 'complete' : alone;
      const report: DeviceReport = {
        name,
        uid,
        link: device.link,
        whole: device.id,
        phase,
        capacityBytes: 2 ** 30,
        usedPercent: 5,
      };
      return Object.assign(report, overrides);
    });
  const onReport = states.onReport.bind(states);
  states.onReport = (node, state) => onReport(node, { ...state, devices: devicesOn(node) });
  return overrides;
}
