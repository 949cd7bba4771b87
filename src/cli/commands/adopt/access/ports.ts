// Gives a project another port where the cluster, or another project, has its own. Every node serves every published port. Pure.
//
// Y1. A project that answers at a port keeps it on this node (H1 of src/model/network/hosts.ts).

import { nextPortAfter } from '../../../../importing/compose/translate/port-conflicts.ts';
import type { KeptPort } from '../../../../model/network/hosts.ts';
import { addressesOverlap } from '../../../../model/network/listening-address.ts';
import type { Subject } from '../relations.ts';
import { draftedOf, isRunning, type Program, programsOf } from './programs.ts';

const keptOf = (app: string, ports: Program['ports']): readonly KeptPort[] =>
  ports.flatMap(({ publish, protocol, address }) =>
    publish === undefined
      ? []
      : {
          app,
          port: publish,
          ...(protocol === 'udp' && { protocol }),
          ...(address !== undefined && { address }),
        },
  );

export const routePortsOf = (app: string): readonly KeptPort[] => [80, 443].map((port) => ({ app, port }));

/** Another project may have the port of a stopped container. */
export function portsOf(subject: Subject): readonly KeptPort[] {
  const { name, project } = subject;
  const containers = isRunning(subject)
    ? project.containers.filter((one) => one.isRunning)
    : project.containers;
  return programsOf({ ...subject, project: { ...project, containers } }).flatMap(({ ports }) =>
    keptOf(name, ports),
  );
}

const collide = (a: KeptPort, b: KeptPort): boolean =>
  a.app !== b.app && a.port === b.port && a.protocol === b.protocol && addressesOverlap(a.address, b.address);

export interface Move extends KeptPort {
  readonly publish: number;
  /** The app that has `port`. */
  readonly owner: string;
}

/** `claims`: the ports that are in use. `reserved`: further numbers to avoid. Of two `candidates`, the first keeps its port. */
export function movesOf(
  candidates: readonly Subject[],
  claims: readonly KeptPort[],
  reserved: readonly number[],
): readonly Move[] {
  const wanted = candidates.map(
    (one) =>
      [
        one,
        keptOf(
          one.name,
          draftedOf(one).flatMap(({ ports }) => ports),
        ),
      ] as const,
  );
  const taken = [...claims];
  const numbers = new Set([
    ...reserved,
    ...[...claims, ...wanted.flatMap(([, ports]) => ports)].map(({ port }) => port),
  ]);
  const moves: Move[] = [];
  for (const [subject, ports] of wanted) {
    const answering = isRunning(subject) ? portsOf(subject) : [];
    for (const port of ports) {
      const owner = taken.find((one) => collide(one, port))?.app;
      if (owner === undefined) {
        taken.push(port);
        continue;
      }
      // Both protocols of a port get the same number.
      let publish = moves.find((one) => one.app === port.app && one.port === port.port)?.publish;
      for (let next = nextPortAfter(port.port); publish === undefined; next += 1)
        if (!numbers.has(next)) publish = next;
      numbers.add(publish);
      const keeps = answering.some((one) => one.port === port.port); // Y1
      moves.push({ ...port, publish, owner, ...(!keeps && { keeps }) });
    }
  }
  return moves;
}

export function noteOn({ port, protocol, publish, owner, keeps }: Move): string {
  const taken = `port ${port}${protocol === undefined ? '' : '/udp'} belongs to ${owner}`;
  return keeps === false
    ? `${taken}, so it gets ${publish}`
    : `on other nodes, ${taken}: it keeps that port on this one, and also gets ${publish} on all`;
}
