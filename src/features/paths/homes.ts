// Decides where a service first starts if it writes to directories of a node: on the node that has files there. Pure.
//
// F1. Only nodes that its placement permits count. A cordon does not matter, since it says nothing about data.
// F2. A directory that is the same on all of them, such as a share, decides nothing.
// F3. If more nodes have files than it has replicas, a user chooses. It also waits for a node that cannot be asked.
// F4. Data that already ties it to a node is never given up for the files of another one.

import type { Node, Service } from '../../model/objects.ts';
import { pinsOf } from '../../model/scheduling/app.ts';
import { meetsPlacement } from '../../model/scheduling/fit.ts';
import { bindingOf } from '../../model/services/binding.ts';
import { bindableMountsOf } from '../../model/services/node-mounts.ts';
import { isSystemPath } from '../../model/services/system-paths.ts';
import type { Wait } from '../../server/control/wait.ts';
import type { View } from '../../server/state/view.ts';

/** A service, or the members of an app, which share a node. */
export interface HomeSearch {
  readonly members: readonly Service[];
  /** The member that a binding is for. */
  readonly subject: Service;
  readonly paths: readonly string[];
  /** Sorted by name. */
  readonly nodes: readonly Node[];
}

/** By node, for each path: what identifies its files, or null if it has none. A node that could not look is absent. */
export type Findings = ReadonlyMap<string, readonly (string | null)[]>;

export type Home =
  | { readonly kind: 'any' }
  /** By the index of the replica. */
  | { readonly kind: 'found'; readonly nodes: readonly string[] }
  | { readonly kind: 'open'; readonly wait: Wait };

/** Undefined if `service` needs none. */
export function homeSearchOf(service: Service, view: View): HomeSearch | undefined {
  const { app } = service.spec;
  const members = app === undefined ? [service] : view.membersOf(app);
  const subjects = members.filter((one) => newPathsOf(one, view).length > 0);
  const subject = subjects.find((one) => one.metadata.name === service.metadata.name);
  const [first] = subjects;
  // The other members only wait because the first to start chooses the node of all.
  if (first === undefined || (subject === undefined && members.some((one) => hasReplicas(one, view))))
    return undefined;
  const nodes = [...view.nodes.values()].filter((node) =>
    members.every(({ spec }) => meetsPlacement(spec, node)),
  ); // F1
  const paths = [...new Set(subjects.flatMap((one) => newPathsOf(one, view)))];
  return nodes.length < 2 ? undefined : { members, subject: first, paths, nodes };
}

const hasReplicas = ({ metadata }: Service, view: View): boolean =>
  view.assignmentsOfService(metadata.name).length > 0;

/** The directories of a service that nothing binds yet, and that none of its replicas mounts. */
function newPathsOf(service: Service, view: View): readonly string[] {
  const { metadata, spec } = service;
  if (spec.mounts === undefined || spec.everyNode === true || bindingOf(service, 0) !== undefined) return [];
  const used = new Set(
    view.assignmentsOfService(metadata.name).flatMap((one) => bindableMountsOf(one.spec.workload)),
  );
  return bindableMountsOf(spec).filter((path) => !used.has(path) && !isSystemPath(path));
}

export function chooseHome(search: HomeSearch, findings: Findings): Home {
  const { members, subject, paths, nodes } = search;
  const { name } = subject.metadata;
  const all = [...findings.values()];
  const isCommon = (at: number): boolean => all.length > 1 && all.every((ids) => ids[at] === all[0]?.[at]); // F2
  const own = [...paths.keys()].filter((at) => !isCommon(at));
  const filled = nodes.flatMap(({ metadata, spec }) => {
    const ids = own.map((at) => findings.get(metadata.name)?.[at] ?? null);
    return ids.some(Boolean)
      ? { node: metadata.name, files: ids.join(), isOpen: spec.schedulable !== false }
      : [];
  });
  const where = own.flatMap((at) => (all.some((ids) => ids[at]) ? (paths[at] ?? []) : [])).join(', ');
  const having = `${filled.map(({ node }) => node).join(', ')} ${filled.length === 1 ? 'has' : 'have'} files in ${where}`;
  const [pin] = pinsOf({ members });
  if (pin !== undefined) {
    if (filled.length === 0 || filled.some(({ node }) => node === pin.node)) return { kind: 'any' };
    const hint = `copy them there, or to start without them, run \`orion unbind ${name} --to ${pin.node}\``;
    return choice(`${having}, but ${pin.member.metadata.name} has its data on ${pin.node}: ${hint}`); // F4
  }
  const hint = `run \`orion unbind ${name} --to NODE\``;
  const silent = nodes.map(({ metadata }) => metadata.name).filter((node) => !findings.has(node));
  const hasCommonFiles = filled.length === 0 && all.some((ids) => ids.every(Boolean));
  if (silent.length > 0 && !hasCommonFiles) {
    const subject = `${silent.join(', ')}, which may have files in ${paths.join(', ')}; to choose a node, ${hint}`;
    return { kind: 'open', wait: { subject } }; // F3
  }
  if (filled.length === 0) return { kind: 'any' };
  // Of the nodes that see the same files, the last entry wins.
  const ranked = filled.toReversed().toSorted((a, b) => Number(a.isOpen) - Number(b.isOpen));
  const homes = [...new Map(ranked.map(({ files, node }) => [files, node])).values()].sort();
  const replicas = subject.spec.app === undefined ? subject.spec.replicas : 1;
  return homes.length > replicas ? choice(`${having}: ${hint}`) : { kind: 'found', nodes: homes }; // F3
}

const choice = (failure: string): Home => ({
  kind: 'open',
  wait: { subject: 'your choice of a node', failure },
});
