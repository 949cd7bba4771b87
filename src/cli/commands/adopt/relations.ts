// How the projects of one machine depend on each other: through ports and networks. Pure.

import type { ComposeDraft } from '../../../importing/compose/compose.ts';
import type { ServiceDraft } from '../../../importing/draft.ts';
import { groupBy } from '../../../lib/group-by.ts';
import type { Lan } from '../../../model/network/lan-schema.ts';
import { lansOf } from '../../../model/network/lan.ts';
import type { HostProject } from './host/projects.ts';

/** A project with its import. */
export interface Subject {
  /** Of its app. */
  readonly name: string;
  readonly project: HostProject;
  /** Undefined if the import has failed, or was not tried. */
  readonly draft: ComposeDraft | undefined;
  /** The reasons to leave it that do not depend on other projects. */
  readonly obstacles: readonly string[];
  /** An earlier command has begun its conversion. */
  readonly isBegun: boolean;
  readonly access?: Access;
}

/** What proxies and ports mean for a project (access/arrangement.ts). */
export interface Access {
  /** The reasons to leave it. */
  readonly stays: readonly string[];
  /** Those in front of it. */
  readonly proxies: readonly Subject[];
  readonly notes: readonly string[];
}

/** The plan asks for the same fact of a project many times. */
export function cached<T>(compute: (subject: Subject) => T): (subject: Subject) => T {
  const known = new WeakMap<Subject, T>();
  return (subject) => {
    const value = known.get(subject) ?? compute(subject);
    known.set(subject, value);
    return value;
  };
}

/** Returns a function from a project to those of `all` that have one of its keys, in their order. */
export function matchedBy(
  all: readonly Subject[],
  keysOf: (subject: Subject) => readonly string[],
): (subject: Subject) => readonly Subject[] {
  const entries = all.flatMap((subject, at) => keysOf(subject).map((key) => ({ key, subject, at })));
  const byKey = groupBy(entries, ({ key }) => key);
  return (subject) => {
    const found = keysOf(subject).flatMap((key) => byKey.get(key) ?? []);
    return [...new Set(found.sort((a, b) => a.at - b.at).map((one) => one.subject))].filter(
      (one) => one !== subject,
    );
  };
}

/** The items of a drafted service's lists, as far as the plan reads them. */
interface Items {
  readonly mounts: { readonly files?: string };
  readonly networks: { readonly name: string; readonly engine?: string };
}

/** Those of all its services. */
export const itemsOf = <Field extends keyof Items>(
  { draft }: Subject,
  field: Field,
): readonly Items[Field][] =>
  (draft?.services ?? []).flatMap((service) => (service.get(field) as Items[Field][] | undefined) ?? []);

export const isInCluster = ({ draft }: Subject): boolean => draft?.data.isNew === false;

const networksOf = cached((subject): readonly string[] =>
  [
    ...new Set([
      ...subject.project.containers.flatMap(({ networks }) => networks),
      ...itemsOf(subject, 'networks').map(({ name }) => name),
    ]),
  ].filter((name) => !['bridge', 'host', 'none', 'podman'].includes(name)),
);

export const sharedNetworksOf = (a: Subject, b: Subject): readonly string[] =>
  networksOf(a).filter((name) => networksOf(b).includes(name));

/** Whether its app would still be on this network of the engine. */
export const staysOn = (subject: Subject, network: string): boolean =>
  itemsOf(subject, 'networks').some(({ name, engine }) => name === network && engine !== undefined) ||
  (subject.draft?.services ?? []).flatMap(draftedLansOf).some((one) => one.network === network);

export const draftedLansOf = (service: ServiceDraft): readonly Lan[] =>
  lansOf<Lan>({ container: service.get('container') as object | undefined });
