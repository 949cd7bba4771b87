// The services of a simulation, what must hold of their replicas in every state, and when all of them are as they are asked for.
//
// W1. A slot (service uid, revision, index) is held by at most one assignment, after every entry, on every peer.
//
// `web` is rolled out step by step, `db` is recreated, and `shard` has its replicas apart.

import type { CommandBody, Origin } from '../../../src/model/command.ts';
import type { Assignment, Service, ServiceSpec, Workload } from '../../../src/model/objects.ts';
import { spreadType } from '../../../src/model/scheduling/spread.ts';
import { isLive } from '../../../src/model/services/replica.ts';
import type { View } from '../../../src/server/state/view.ts';
import { Violation } from '../observation.ts';
import type { SimAgent } from './agent.ts';

export const serviceNames = ['web', 'db', 'shard'] as const;
export type ServiceName = (typeof serviceNames)[number];

/** What replicas do (box.ts). */
const versions = ['good', 'slow', 'deaf', 'crashing', 'unpullable'] as const;
export type Version = (typeof versions)[number];

/** `number` makes it another revision. */
export interface Asked {
  readonly name: ServiceName;
  readonly version: Version;
  readonly number: number;
  readonly replicas: number;
  readonly rollout?: ServiceSpec['rollout'];
  readonly onIsolation?: 'stop' | undefined;
}

export const versionOf = ({ args }: Pick<Workload, 'args'>): Version =>
  versions.find((version) => version === args[0]) ?? 'good';

export const applying = (services: readonly Asked[]): CommandBody => ({
  kind: 'manifest.apply',
  prune: false,
  manifests: services.map((asked) => ({
    owner: asked.name,
    services: [{ name: asked.name, labels: {}, spec: specOf(asked) }],
  })),
});

function specOf({ name, version, number, replicas, rollout, onIsolation }: Asked): ServiceSpec {
  return {
    path: '/srv',
    runtime: 'command',
    command: ['/bin/program'],
    args: [version, `v${number}`],
    ports: [{ name: 'http' }],
    env: {},
    resources: { cpu: 0, memory: 0 },
    restart: 'always',
    stop: { signal: 'SIGTERM', graceSeconds: 1 },
    replicas,
    placement: { labels: {}, strategy: 'spread', ...(name === 'shard' && { apart: true }) },
    health: { ready: { http: '/' } },
    ...(rollout !== undefined && { rollout }),
    ...(onIsolation !== undefined && { onIsolation }),
  };
}

/** Of a client's write. */
export const originOf = (operation: string): Origin => ({
  actor: 'anonymous',
  method: 'PUT',
  path: '/',
  from: '127.0.0.1',
  agent: 'sim',
  operation,
});

/** W1; throws a {@link Violation}. */
export function checkSlots(view: View, peer: string): void {
  const held = new Map<string, string>();
  for (const assignment of view.assignments.values()) {
    if (!isLive(assignment) || assignment.spec.successor !== undefined) continue;
    const { serviceUid, revision, index } = assignment.spec;
    const slot = `${serviceUid}/${revision}/${index}`;
    const holder = held.get(slot);
    if (holder !== undefined) {
      throw new Violation(
        `slots: ${holder} and ${assignment.metadata.name} both hold ${slot} on ${peer} at ${view.appliedIndex}`,
      );
    }
    held.set(slot, assignment.metadata.name);
  }
}

/** Why a service is not as it is asked for, by the state and on the boxes; undefined when all are. */
export function unsettled(view: View, agents: readonly SimAgent[]): string | undefined {
  const silent = agents.find((agent) => !agent.isHeard);
  if (silent !== undefined) return `${silent.box.name} is not heard`;
  const programs = agents.flatMap(({ box }) => [...box.programs.values()]);
  for (const service of view.services.values()) {
    const { name } = service.metadata;
    const wanted = Array.from({ length: service.spec.replicas }, (_, index) => index);
    const running = programs
      .filter((program) => program.assigned.service === name && program.isReady)
      .map(
        ({ assigned }) => `${assigned.index}@${view.assignments.get(assigned.assignmentId)?.spec.revision}`,
      )
      .toSorted();
    const asked = wanted.map((index) => `${index}@${service.status.revision}`).toSorted();
    if (running.join() !== asked.join() || service.status.ready !== wanted.length) {
      return `${name} runs ${running.join(' ') || 'nothing'}, not ${asked.join(' ')}; ${stateOf(service, view)}`;
    }
    if (service.status.conditions.some(({ type, reason }) => type === spreadType && reason === 'Pending'))
      return `${name} is not spread; ${stateOf(service, view)}`;
  }
  const replicas = [...view.services.values()].reduce((sum, { spec }) => sum + spec.replicas, 0);
  if (programs.length === replicas && view.assignments.size === replicas) return undefined;
  const rows = [...view.assignments.values()].map(textOf).join('; ');
  return `${programs.length} programs run, not ${replicas}; ${rows}`;
}

export function textOf({ metadata, spec, status }: Assignment): string {
  const serves = status.ready === true ? ', ready' : '';
  return `${metadata.name} ${spec.index}@${spec.revision} on ${spec.node} ${spec.desired}/${status.state}${serves}`;
}

/** A few words, for the search for a fault. */
export function stateOf({ metadata, status }: Service, view: View): string {
  const rows = view.assignmentsOfService(metadata.name).map(textOf);
  const said = status.conditions.map(({ type, status: holds, message }) => `${type} ${holds}: ${message}`);
  return [...rows, ...said].join('; ');
}
