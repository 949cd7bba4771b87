// A trial has no internet access, so a sidecar that needs it fails although nothing is wrong with the app.
// This file recognises such sidecars, and rewires the other services to run without them (trial.ts). Pure.

import {
  joinedServiceOf,
  joinedServicesOf,
  namespaceOptions,
} from '../../src/model/services/container-options.ts';
import { usesTun } from '../../src/model/services/node-mounts.ts';
import type { TrialService } from '../../src/protocol/agent/backup-orders.ts';

/** Matches the network errors of C libraries, Go, Node and common tools. */
export const networkProblem =
  /unreachable|no route|bad address|no such host|name resolution|not known|(not|n't|to) (resolve|reach)|\blookup\b|ENOTFOUND|EAI_AGAIN|E(NET|HOST)UNREACH|timed out|i\/o timeout|internet/i;

const hasData = ({ service }: TrialService): boolean =>
  service.workload.volumes?.some(({ readOnly }) => readOnly !== true) === true;

/**
 * A sidecar is a tunnel, which has /dev/net/tun, or a helper, which writes to no volume and has no port of
 * its own. A service that the trial is meant to test is never one: it has a new image or a test command, is a
 * step, or is the only one with data.
 */
export function sidecarKindOf(
  one: TrialService,
  all: readonly TrialService[],
): 'tunnel' | 'helper' | undefined {
  const { service: name, workload } = one.service;
  const others = all.filter(({ service }) => service.service !== name);
  if (one.running !== undefined || one.commands.length > 0 || one.isStep === true) return undefined;
  if (others.length === 0 || (hasData(one) && !others.some(hasData))) return undefined;
  if (usesTun(workload)) return 'tunnel';
  const isJoined = others.some(({ service }) => joinedServicesOf(service.workload).includes(name));
  return !hasData(one) && (workload.ports.length === 0 || isJoined) ? 'helper' : undefined;
}

/**
 * Whether `problem` is attributed to the missing internet access. A helper may also fail because of its data
 * or its node, so its output must name a network error, unless `isLenient` is set.
 */
export function needsInternet(
  one: TrialService,
  all: readonly TrialService[],
  { problem, isLenient }: { readonly problem: string; readonly isLenient: boolean },
): boolean {
  const kind = sidecarKindOf(one, all);
  return kind === 'tunnel' || (kind === 'helper' && (isLenient || networkProblem.test(problem)));
}

/**
 * Removes all references to services that are not in the list. The first service that would join a namespace
 * of an absent one gets its own, and the others join that.
 */
export function withoutAbsentDependencies(services: readonly TrialService[]): readonly TrialService[] {
  const present = new Set(services.map(({ service }) => service.service));
  /** By option and absent service. */
  const newOwners = new Map<string, string>();
  return services.map((one) => {
    const container = { ...one.service.workload.container };
    const after = one.after.filter((name) => present.has(name));
    for (const option of namespaceOptions) {
      const owner = joinedServiceOf(container[option]);
      if (owner === undefined || present.has(owner)) continue;
      const newOwner = newOwners.get(`${option} ${owner}`);
      if (newOwner === undefined) {
        newOwners.set(`${option} ${owner}`, one.service.service);
        delete container[option];
      } else {
        container[option] = `service:${newOwner}`;
        after.push(newOwner);
      }
    }
    const withOptions = (assigned: TrialService['service']): TrialService['service'] =>
      assigned.workload.container === undefined
        ? assigned
        : { ...assigned, workload: { ...assigned.workload, container } };
    return {
      ...one,
      after,
      service: withOptions(one.service),
      ...(one.running && { running: withOptions(one.running) }),
    };
  });
}
