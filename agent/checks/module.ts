// Runs the leader's checks of targets outside the cluster, and its probes of other machines.

import { probeMachine, probePort } from '../../src/platform/net/machine-probe.ts';
import { probeNode, probePorts, runChecks } from '../../src/protocol/agent/checks.ts';
import type { AgentModule } from '../module.ts';
import { checkOutside } from './outside-check.ts';

export const checksModule: AgentModule = ({ serve, lookup, clock }) => {
  serve(runChecks, async ({ targets }) => ({
    results: await Promise.all(targets.map((target) => checkOutside(target, lookup, clock))),
  }));
  serve(probeNode, async ({ probe }) => ({ outcome: await probeMachine(probe, lookup) }));
  serve(probePorts, async ({ addresses }) => ({
    outcomes: await Promise.all(addresses.map((address) => probePort(address, lookup))),
  }));
};
