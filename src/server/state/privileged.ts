// The one definition of a privileged service or job: one through which a developer could reach root, or a secret of admins.
// It holds in a secure cluster.
//
// P1. A program is privileged by its own fields (src/model/security/privileges.ts), or because it uses a reserved secret, or
//     mounts data that a privileged one has left (src/features/volumes/apply-protection.ts), or belongs to the provider
//     that logs admins in (provider-protection.ts).
// P2. So is every program that can influence a privileged one: it shares a namespace or a volume with it, its output is that one's input,
//     or it has the secret of that one's webhook.
// P3. A program includes its replicas of older revisions, which hooks and `exec` reach, and the revision to which a failed rollout reverts.
// P4. Reasons are stored in the audit, so the order of the checks changes only with a new level.
// P5. Apply asks for every changed service, and a developer chooses their number. So answers share their indexes, and no walk repeats
//     a part that an earlier one found harmless.
//
// The other members of an app could move a privileged one. So a developer cannot move or unbind that app, add or start members, move,
// restore or fail over their volumes, or change their placement, resources, scaling, ports, mounts, runtime or architecture.

import { appNameOf } from '../../model/apps.ts';
import { jobNameOf, serviceNameOf } from '../../model/jobs/jobs.ts';
import { queuesOf } from '../../model/jobs/triggers.ts';
import type { Job, Service } from '../../model/objects.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import {
  inheritanceOf,
  mountsSetting,
  type Permitted,
  permittedDirectories,
  privilegeOf,
  type Program,
} from '../../model/security/privileges.ts';
import { programUses, type SecretUse, workloadUses } from '../../model/security/secret-uses.ts';
import { joinedServicesOf } from '../../model/services/container-options.ts';
import { joinedAppsLevel } from '../../model/services/dependencies.ts';
import { isGood } from '../../model/services/revert.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import { oidcOptionsIn } from './provider-protection.ts';
import type { ObjectRow } from './row.ts';
import { type Rows, rowsOf } from './rows.ts';
import { reservationsIn, secretUsesOf } from './secret-users.ts';
import { type ValueUsers, valueUsersIn } from './value-users.ts';
import type { View } from './view.ts';

export type Owner = Service | Job;

export const isOwner = (row: ObjectRow | undefined): row is Owner =>
  row?.kind === 'Service' || row?.kind === 'Job';

/** A service or job with everything that it runs (P3). */
interface Member {
  readonly owner: Owner;
  /** The name of a service, or `job/NAME`. */
  readonly name: string;
  readonly programs: readonly Program[];
  readonly uses: readonly SecretUse[];
  readonly volumes: readonly string[];
  /** The services whose namespaces it joins. */
  readonly joins: readonly string[];
  /** Why its own fields make it privileged (P1). */
  readonly privilege: () => Reason | undefined;
}

/** The members that have a key in common, such as a volume, each with its position among all services and jobs. */
type Group = ReadonlyMap<Member, number>;

/** The keys under which each index lists a member. */
const indexKeys = {
  volume: ({ volumes }) => volumes,
  app: ({ owner }) => (owner.spec.app === undefined ? [] : [owner.spec.app]),
  name: ({ name }) => [name],
  joiner: ({ joins }) => joins,
  after: ({ owner }) => (owner.kind === 'Job' ? (owner.spec.after ?? []) : []),
  webhook: ({ owner }) => webhookSecretsOf(owner),
} satisfies Readonly<Record<string, (member: Member) => readonly string[]>>;

type Index = keyof typeof indexKeys;

/** It answers for the rows as they are now, and remembers its answers. So it must not outlive a change of them. */
export class Privileges {
  readonly rows: Rows;
  readonly valueUsers: ValueUsers;
  readonly #pending: readonly Owner[];
  readonly #reservationOf: (secret: string) => Reason | undefined;
  readonly #reasons = new Map<Owner, Reason | undefined>();
  readonly #members = new Map<Owner, Member>();
  readonly #indexes = new Map<Index, ReadonlyMap<string, Group>>();
  /** P5: these neither are privileged, nor lead to a member that is. */
  readonly #harmless = new Set<Member | Group>();
  #isAssumedSecure = false;
  #directories: Permitted['directories'] | undefined;

  /** `pending`: services and jobs that a command is about to write. They count in addition to those in `rows`. */
  constructor(rows: Rows, pending: readonly Owner[] = []) {
    this.rows = rows;
    this.valueUsers = valueUsersIn(rows);
    this.#pending = pending;
    this.#reservationOf = reservationsIn(rows);
  }

  static in(view: View): Privileges {
    return new Privileges(rowsOf(view));
  }

  /** Answers as if the cluster were secure. */
  static ifSecure(rows: Rows): Privileges {
    const privileges = new Privileges(rows);
    privileges.#isAssumedSecure = true;
    return privileges;
  }

  get isEnforced(): boolean {
    return this.#isAssumedSecure || this.rows.security.cluster?.mode === 'locked';
  }

  /** Why `owner` is privileged, such as "mounts /etc". Undefined if it is not. */
  of(owner: Owner | undefined): Reason | undefined {
    if (owner === undefined || !this.isEnforced) return undefined;
    if (!this.#reasons.has(owner)) this.#reasons.set(owner, this.#reasonFor(this.#memberOf(owner)));
    return this.#reasons.get(owner);
  }

  /** The same for the spec of `owner` alone, with these mounts from before level 3. */
  ofSpec(owner: Owner, inherited: Permitted['inherited']): Reason | undefined {
    const uses = secretUsesOf(owner);
    return this.#reasonFor(this.#newMember(owner, [owner.spec], uses, inherited));
  }

  /** `name`: that of a service, or `job/NAME`. */
  ownerNamed(name: string): Owner | undefined {
    const job = jobNameOf(name);
    return job === undefined ? this.rows.get('service', name) : this.rows.get('job', job);
  }

  /** Why a developer may neither change `owner` nor run commands in it. Undefined if they may. */
  protectionOf(owner: Owner | undefined): Reason | undefined {
    const privilege = this.of(owner);
    return owner && privilege && this.needsAdmin(owner, privilege);
  }

  /** The refusal for an `owner` that has `privilege`. */
  needsAdmin({ kind, metadata }: Owner, privilege: Reason): Reason {
    const protection: Reason = ['privileged', kind, metadata.name, privilege];
    if (privilege[0] !== 'mounts') return protection;
    if (this.rows.level < 6) return ['mounts-restricted', protection, mountsSetting];
    return ['mount-not-granted', protection, [...this.#permittedDirectories(), privilege[1]].join(' ')];
  }

  #permittedDirectories(): readonly string[] {
    const { rows } = this;
    return (this.#directories ??= permittedDirectories(
      rows.get('setting', mountsSetting)?.spec.data,
      rows.level,
    ));
  }

  /** The first protection among these services and `job/NAME`. */
  protectionOfNamed(names: readonly string[]): Reason | undefined {
    return firstOf(names, (name) => this.protectionOf(this.ownerNamed(name)));
  }

  protectionOfApp(app: string): Reason | undefined {
    return this.protectionOfNamed(this.rows.membersOf(app).map(({ metadata }) => metadata.name));
  }

  /** Why a developer may not move the service or `job/NAME`. The whole app moves with one of its members. */
  protectionOfPlace(name: string): Reason | undefined {
    const owner = this.ownerNamed(name);
    return owner?.spec.app === undefined ? this.protectionOfNamed([name]) : this.protectionOfAppsWith(owner);
  }

  /** The first protection in the app of a member, and in the apps that are placed with that. */
  protectionOfAppsWith({ spec, status }: Owner): Reason | undefined {
    return firstOf(status.joinedApps ?? [spec.app ?? []].flat(), (app) => this.protectionOfApp(app));
  }

  /** `job`, and the jobs that its success starts, also through others. */
  startedWith(job: Job): readonly Job[] {
    const jobs = new Set([job]);
    for (const { metadata } of jobs)
      for (const { owner } of membersIn(this.#groups('after', [metadata.name])))
        if (owner.kind === 'Job') jobs.add(owner);
    return [...jobs];
  }

  protectionOfVolumes(names: readonly string[]): Reason | undefined {
    const marked = this.isEnforced ? this.#markedAmong(names) : undefined;
    if (marked !== undefined) return ['admin-volume', marked];
    return this.protectionOfNamed(
      names.flatMap((name) => this.rows.get('volume', name)?.status.usedBy ?? []),
    );
  }

  #markedAmong(volumes: readonly string[]): string | undefined {
    return volumes.find((name) => this.rows.get('volume', name)?.status.needsAdmin === true);
  }

  /** Why a developer may neither use nor replace `secret`. */
  protectionOfSecret(secret: string): Reason | undefined {
    const user = this.#reservationOf(secret);
    if (user !== undefined) return ['admin-secret', secret, user];
    const called = membersIn(this.#groups('webhook', [secret]));
    const protection = firstOf(called, ({ owner }) => this.protectionOf(owner));
    return protection && ['secret-starts-job', secret, protection];
  }

  /** Why a developer may not change the messages of `queue`. */
  protectionOfQueue(queue: string): Reason | undefined {
    const consumers = this.rows.all('job').filter((job) => queuesOf(job).includes(queue));
    const protection = firstOf(consumers, (job) => this.protectionOf(job));
    return protection && ['queue-feeds-job', queue, protection];
  }

  /** A developer can give any other service a higher priority, so only privileged services preempt privileged ones. An app counts as one. */
  readonly mayPreempt = (preemptor: Service, victim: Service | undefined): boolean => {
    if (victim === undefined || !this.isEnforced) return true;
    const arePrivileged = (service: Service): readonly boolean[] => {
      const { app } = service.spec;
      const members = app === undefined ? [] : this.rows.membersOf(app);
      const owners = members.map(({ metadata }) => this.ownerNamed(metadata.name));
      return (owners.length === 0 ? [this.ownerNamed(service.metadata.name) ?? service] : owners).map(
        (owner) => this.of(owner) !== undefined,
      );
    };
    return !arePrivileged(victim).includes(true) || !arePrivileged(preemptor).includes(false);
  };

  #reasonFor(start: Member): Reason | undefined {
    const expanded = new Set<Group>();
    const reached = [...this.#influencedBy(start, expanded)];
    const byFields = firstOf(reached, ([member, path]) => {
      const privilege = member.privilege();
      return privilege && reachedBy(path, privilege);
    });
    const reason =
      byFields ??
      firstOf(reached, ([{ uses }, path]) => {
        const user = firstOf(uses, ({ secret }) => this.#reservationOf(secret));
        return user && reachedBy(path, ['uses-admin-secret', user]);
      });
    if (reason === undefined) {
      for (const [member] of reached) this.#harmless.add(member);
      for (const group of expanded) this.#harmless.add(group);
    }
    return reason;
  }

  /** Finds `start` and the members that it can influence (P2), nearest first, each with the links that lead to it. Omits the harmless ones. */
  #influencedBy(start: Member, expanded: Set<Group>): ReadonlyMap<Member, readonly Reason[]> {
    const reached = new Map<Member, readonly Reason[]>();
    const isNew = (member: Member): boolean => !reached.has(member) && !this.#harmless.has(member);
    const add = (member: Member, path: readonly Reason[]): void => {
      if (!isNew(member)) return;
      reached.set(member, path);
      addJoined(member, path);
    };
    const addJoined = (member: Member, path: readonly Reason[]): void => {
      for (const joined of this.#joinedWith(member, isNew))
        reached.set(joined, [...path, ['shares-namespace', joined.name]]);
    };
    add(start, []);
    for (const [member, path] of reached) {
      addJoined(member, path); // Its older revisions may be in another app.
      const groups = this.#linksOf(member).filter((one) => !expanded.has(one) && !this.#harmless.has(one));
      for (const group of groups) expanded.add(group);
      for (const next of membersIn(groups))
        add(next, [member === start ? findLink(start, next) : ['is-connected', next.owner.metadata.name]]);
    }
    return reached;
  }

  /** Containers that share a namespace reach each other's processes, memory or loopback, whichever joined the other. */
  #joinedWith(start: Member, isNew: (member: Member) => boolean): readonly Member[] {
    const apps = new Set(start.programs.flatMap(({ app }) => app ?? []));
    const others = membersIn(this.#groups('app', [...apps])).filter(
      (one) => one.name !== start.name && isNew(one),
    );
    const joined = new Set([start]);
    for (const member of joined) {
      for (const other of others)
        if (member.joins.includes(other.name) || other.joins.includes(member.name)) joined.add(other);
      if (this.rows.level < joinedAppsLevel) continue;
      const inAnyApp = [...this.#groups('name', member.joins), ...this.#groups('joiner', [member.name])];
      for (const other of membersIn(inAnyApp))
        if (other.name !== start.name && isNew(other)) joined.add(other);
    }
    return [...joined].filter(isNew);
  }

  /** A program may run what it finds in its volumes or its input, and sockets work in a read-only mount, too. */
  #linksOf({ owner, volumes, uses }: Member): readonly Group[] {
    const sharing = this.#groups('volume', volumes);
    const secrets = uses.map(({ secret }) => secret);
    const outputs = owner.kind === 'Job' ? [owner.metadata.name] : [];
    return [...sharing, ...this.#groups('webhook', secrets), ...this.#groups('after', outputs)];
  }

  #groups(index: Index, keys: readonly string[]): readonly Group[] {
    return keys.flatMap((key) => this.#indexed(index).get(key) ?? []);
  }

  #indexed(index: Index): ReadonlyMap<string, Group> {
    const known = this.#indexes.get(index);
    if (known !== undefined) return known;
    const groups = new Map<string, Map<Member, number>>();
    const owners = [...this.rows.all('service'), ...this.rows.all('job'), ...this.#pending];
    const isOfJobs = index === 'after' || index === 'webhook';
    for (const [position, owner] of owners.entries()) {
      if (isOfJobs && owner.kind !== 'Job') continue;
      const member = this.#memberOf(owner);
      for (const key of indexKeys[index](member))
        groups.set(key, (groups.get(key) ?? new Map<Member, number>()).set(member, position));
    }
    this.#indexes.set(index, groups);
    return groups;
  }

  #memberOf(owner: Owner): Member {
    const known = this.#members.get(owner);
    if (known !== undefined) return known;
    const { kind, metadata, spec } = owner;
    const name = nameOf(owner);
    const workloads = this.rows.assignmentsOfService(name).map((one) => one.spec.workload);
    const revisions = kind === 'Job' ? [] : this.rows.revisionsOf(name);
    const fallback = revisions.findLast(isGood)?.spec ?? spec;
    const uses = [...secretUsesOf(owner), ...programUses(fallback), ...workloads.flatMap(workloadUses)];
    const inherited = inheritanceOf(metadata)?.mounts ?? [];
    const member = this.#newMember(owner, [spec, fallback, ...workloads], uses, inherited);
    this.#members.set(owner, member);
    return member;
  }

  #newMember(
    owner: Owner,
    programs: readonly Program[],
    uses: readonly SecretUse[],
    inherited: Permitted['inherited'],
  ): Member {
    const { rows } = this;
    const permitted = { directories: this.#permittedDirectories(), inherited };
    const volumes = [...new Set(programs.flatMap(volumeNamesOf))];
    const ownPrivilege = (): Reason | undefined => {
      const marked = this.#markedAmong(volumes);
      return (
        firstOf(programs, (one) => privilegeOf(one, permitted)) ??
        (marked === undefined ? undefined : ['mounts-admin-volume', marked]) ??
        (appNameOf(owner) === oidcOptionsIn(rows)?.app ? ['is-provider'] : undefined)
      );
    };
    let found: { readonly privilege: Reason | undefined } | undefined;
    return {
      owner,
      name: nameOf(owner),
      programs,
      uses,
      volumes,
      joins: programs.flatMap(joinedServicesOf),
      privilege: () => (found ??= { privilege: ownPrivilege() }).privilege,
    };
  }
}

/** Each once: services, then jobs, each by name (P4). */
const membersIn = (groups: readonly Group[]): readonly Member[] =>
  [...new Map(groups.flatMap((group) => [...group]))].sort(([, a], [, b]) => a - b).map(([member]) => member);

/** How `member` influences `other`, which is in one of its groups. */
function findLink({ volumes, uses }: Member, other: Member): Reason {
  const { name } = other.owner.metadata;
  const shared = other.volumes.find((one) => volumes.includes(one));
  if (shared !== undefined) return ['shares-volume', name, shared];
  const isCaller = webhookSecretsOf(other.owner).some((one) => uses.some(({ secret }) => secret === one));
  return isCaller ? ['calls-webhook', name] : ['passes-output', name];
}

const reachedBy = (path: readonly Reason[], privilege: Reason): Reason =>
  path.length === 0 ? privilege : ['reaches-privilege', privilege, ...path];

const nameOf = ({ kind, metadata: { name } }: Owner): string => (kind === 'Job' ? serviceNameOf(name) : name);

const webhookSecretsOf = (owner: Owner): readonly string[] =>
  secretUsesOf(owner).flatMap(({ secret, purpose }) => (purpose === 'webhook' ? secret : []));

/** The first reason that `reasonFor` gives. */
export function firstOf<T>(
  items: Iterable<T>,
  reasonFor: (item: T) => Reason | undefined,
): Reason | undefined {
  for (const item of items) {
    const reason = reasonFor(item);
    if (reason !== undefined) return reason;
  }
  return undefined;
}
