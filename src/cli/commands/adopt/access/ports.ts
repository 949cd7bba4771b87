// Gives a project another port where the cluster, or another project, has its own. Every node serves every published port. Pure.
//
// Y1. A project that answers at a port keeps it on this node (H1 of src/model/network/hosts.ts).
// Y2. A range gets no other numbers, because programs that use one, such as for SIP or FTP, send their ports to clients.

import { nextPortAfter } from '../../../../importing/compose/translate/port-conflicts.ts';
import { isLoopback } from '../../../../lib/address.ts';
import type { KeptPort } from '../../../../model/network/hosts.ts';
import {
  firstFree,
  folded,
  includesPort,
  portsCollide,
  type Span,
  spanText,
} from '../../../../model/network/port-ranges.ts';
import type { Subject } from '../relations.ts';
import { draftedOf, isRunning, type Program, programsOf } from './programs.ts';

const keptOf = (app: string, ports: Program['ports']): readonly KeptPort[] =>
  ports.flatMap(({ publish, count, protocol, address }) =>
    publish === undefined
      ? []
      : {
          app,
          port: publish,
          ...(count !== undefined && { count }),
          ...(protocol === 'udp' && { protocol }),
          ...(address !== undefined && { address }),
        },
  );

/** Stands for the app that has the ports of routes. */
export const routesName = 'routes';

export const routePortsOf = (app: string): readonly KeptPort[] => [80, 443].map((port) => ({ app, port }));

/** Ranges are folded. Another project may have the port of a stopped container. */
export function portsOf(subject: Subject): readonly KeptPort[] {
  const { name, project } = subject;
  const containers = isRunning(subject)
    ? project.containers.filter((one) => one.isRunning)
    : project.containers;
  const ports = programsOf({ ...subject, project: { ...project, containers } }).flatMap((one) => one.ports);
  return folded(keptOf(name, ports), ({ protocol, address }) => `${protocol} ${address}`);
}

/** Of one host. The setting has a limited size, and no project must keep the others from being adopted. */
const keptEntriesMax = 1_000;

/**
 * The entries for the projects that stay. Those with the fewest come first. Ports that find no place are only protected while their
 * project listens there. Below the level of ranges, these are left out.
 */
export const keptBy = (staying: readonly Subject[], hasRanges: boolean): readonly KeptPort[] => {
  const all = staying.map((one) => portsOf(one).filter(({ count }) => hasRanges || count === undefined));
  const isTooMany = all.flat().length > keptEntriesMax;
  return (isTooMany ? all.toSorted((a, b) => a.length - b.length) : all).flat().slice(0, keptEntriesMax);
};

/** The owner of the ports of peers, which do not listen on loopback. */
export const peersOwner = "orion's peers";

const collide = (a: KeptPort, b: KeptPort): boolean =>
  a.app !== b.app && portsCollide(a, b) && !(a.app === peersOwner && isLoopback(b.address ?? ''));

export interface Move extends KeptPort {
  /** Undefined if it can have no other number (Y2), so that its project must stay. */
  readonly publish: number | undefined;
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
  const numbers: Span[] = [
    ...reserved.map((port) => ({ port })),
    ...claims,
    ...wanted.flatMap(([, ports]) => ports),
  ];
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
      if (port.count === undefined) publish ??= firstFree({ port: nextPortAfter(port.port) }, numbers);
      else publish = undefined; // Y2
      if (publish !== undefined) numbers.push({ port: publish });
      const keeps = answering.some((one) => includesPort(one, port.port)); // Y1
      moves.push({ ...port, publish, owner, ...(!keeps && { keeps }) });
    }
  }
  return moves;
}

export function noteOn({ port, count, protocol, publish, owner, keeps }: Move): string {
  const numbers = `${spanText({ port, count })}${protocol === undefined ? '' : '/udp'}`;
  if (publish === undefined)
    return `${owner} has ports in ${numbers}, which every node would serve: give one of the two other ports`;
  const taken = `port ${numbers} belongs to ${owner}`;
  return keeps === false
    ? `${taken}, so it gets ${publish}`
    : `on other nodes, ${taken}: it keeps that port on this one, and also gets ${publish} on all`;
}
