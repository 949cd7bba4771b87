// Recognises services that fail in a trial because they need the internet, and lets the others do without them. Pure.
//
// S1. A sidecar is a tunnel, which has /dev/net/tun, or a helper, which writes to no volume and has no port of its own.
// S2. A service that the trial is about is none: it has a new image or a test command, is a step, or is the only one with data.
// S3. A helper may also fail for its data or its node. Where the trial asks about those, its output must name a network problem.

import {
  joinedServiceOf,
  joinedServicesOf,
  namespaceOptions,
} from '../../src/model/services/container-options.ts';
import { usesTun } from '../../src/model/services/node-mounts.ts';
import type { TrialService } from '../../src/protocol/agent/backup-orders.ts';

/** The words of C libraries, Go, Node and common tools. */
export const networkProblem =
  /unreachable|no route|bad address|no such host|name resolution|not known|(not|n't|to) (resolve|reach)|\blookup\b|ENOTFOUND|EAI_AGAIN|E(NET|HOST)UNREACH|timed out|i\/o timeout|internet/i;

const hasData = ({ service }: TrialService): boolean =>
  service.workload.volumes?.some(({ readOnly }) => readOnly !== true) === true;

/** The kind of sidecar that the service is, if any (S1, S2). */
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

/** Whether `problem` of the sidecar `one` is put down to the missing internet. `isLenient`: S3 does not apply. */
export function needsInternet(
  one: TrialService,
  all: readonly TrialService[],
  { problem, isLenient }: { readonly problem: string; readonly isLenient: boolean },
): boolean {
  const kind = sidecarKindOf(one, all);
  return kind === 'tunnel' || (kind === 'helper' && (isLenient || networkProblem.test(problem)));
}

/** The first service that would join a namespace of an absent one gets its own, and the others join that. */
export function withoutAbsent(services: readonly TrialService[]): readonly TrialService[] {
  const present = new Set(services.map(({ service }) => service.service));
  /** By option and absent service. */
  const heirs = new Map<string, string>();
  return services.map((one) => {
    const container = { ...one.service.workload.container };
    const after = one.after.filter((name) => present.has(name));
    for (const option of namespaceOptions) {
      const owner = joinedServiceOf(container[option]);
      if (owner === undefined || present.has(owner)) continue;
      const heir = heirs.get(`${option} ${owner}`);
      if (heir === undefined) {
        heirs.set(`${option} ${owner}`, one.service.service);
        delete container[option];
      } else {
        container[option] = `service:${heir}`;
        after.push(heir);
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
