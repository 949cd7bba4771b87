// Decides which addresses of nodes are kept, and which node stands in for each. Pure.
//
// K1. A node's address is kept once an app was adopted there, a port names it, or a user has asked for it. It stays kept, also after the
//     node's removal, until a user turns it off.
// K2. The leader names a holder as soon as the node is not ready. Only ARP can show that its machine is gone, so the holder decides when
//     to answer (agent/address/keeper.ts).
// K3. A holder stays while its agent restarts, since its kernel continues meanwhile.
// K4. A node that has yet to report to this leader keeps its entries in the status, so an election writes nothing.

import type { AddressStatus, KeptReport, MachineLink } from '../../model/network/address-schema.ts';
import {
  type KeptAddress,
  keptAddressesMax,
  nameOfAddress,
  nameOfMain,
} from '../../model/network/kept-address.ts';
import type { Node } from '../../model/objects.ts';
import { addressLimits } from './limits.ts';

type Spec = KeptAddress['spec'];

export interface Machine {
  readonly name: string;
  /** In the cluster. */
  readonly address: string;
  readonly state: Node['status']['state'];
  /** It shuts down, or was removed. */
  readonly isLeaving: boolean;
  readonly isDraining: boolean;
  readonly isWitness: boolean;
  /** As it has last reported them to this peer. */
  readonly links: readonly MachineLink[] | undefined;
  /** By address, in its current session. */
  readonly reports: KeptReport['addresses'];
  /** The services whose containers listen on its network. */
  readonly listening: readonly string[];
}

/** What the services of the cluster ask for. */
export interface Demand {
  /** The addresses that their ports name. */
  readonly named: ReadonlySet<string>;
  /** The nodes on which they were adopted. */
  readonly homes: ReadonlySet<string>;
  /** Those on the network of their node, each with the node on which it was adopted. */
  readonly onHost: ReadonlyMap<string, string | undefined>;
}

/** The address that the router and the clients know: the one towards the default route, which a VPN's is not. */
export function mainAddressOf({
  address,
  links = [],
}: Pick<Machine, 'address' | 'links'>): string | undefined {
  const ethernet = links.filter(({ mac }) => mac !== undefined);
  const outward = ethernet.filter(({ isDefault }) => isDefault);
  const choices = outward.length > 0 ? outward : ethernet;
  return (choices.find((one) => one.address === address) ?? choices[0])?.address;
}

const has = (machine: Machine | undefined, address: string): boolean =>
  machine?.links?.some((one) => one.address === address) === true;

/** The main address stays while its interface has the default route, or none has. */
const isOutward = ({ links = [] }: Machine, address: string): boolean =>
  links.some(
    (one) => one.address === address && (one.isDefault || links.every(({ isDefault }) => !isDefault)),
  );

/** K1: the specs of all kept addresses, by name. */
export function wantedAddresses(
  existing: ReadonlyMap<string, Spec>,
  machines: readonly Machine[],
  { named, homes }: Demand,
): ReadonlyMap<string, Spec> {
  const present = machines.filter(({ state, isLeaving }) => state === 'ready' && !isLeaving);
  const ownerOf = (address: string): Machine | undefined => present.find((one) => has(one, address));
  const wanted = new Map<string, Spec>();
  const add = (name: string, spec: Spec): void => {
    const isKnown = [...wanted.values()].some(({ address }) => address === spec.address);
    if (!isKnown && !wanted.has(name) && wanted.size < keptAddressesMax) wanted.set(name, spec);
  };
  const addOf = (machine: Machine, address: string): void => {
    const { name: node } = machine;
    const name = address === mainAddressOf(machine) ? nameOfMain(node) : nameOfAddress(address);
    const off = existing.get(nameOfMain(node))?.off;
    add(wanted.has(name) ? nameOfAddress(address) : name, { address, node, ...(off && { off }) });
  };

  for (const [name, spec] of existing) {
    if (name !== nameOfMain(spec.node)) continue;
    const own = machines.find((one) => one.name === spec.node);
    const heir = own === undefined ? ownerOf(spec.address) : undefined;
    // A new machine has the address of a removed one.
    if (heir !== undefined) addOf(heir, spec.address);
    else if (own === undefined || isOutward(own, spec.address)) wanted.set(name, spec);
    else wanted.set(name, { ...spec, address: mainAddressOf(own) ?? spec.address });
  }
  for (const machine of present.filter(({ name }) => homes.has(name))) {
    const main = mainAddressOf(machine);
    if (main !== undefined && !wanted.has(nameOfMain(machine.name))) addOf(machine, main);
  }
  for (const address of named) {
    const [owner, known] = [ownerOf(address), existing.get(nameOfAddress(address))];
    if (owner !== undefined) addOf(owner, address);
    else if (known !== undefined) add(nameOfAddress(address), known);
  }
  return wanted;
}

export function planKept(
  spec: Spec,
  before: AddressStatus | undefined,
  machines: readonly Machine[],
  { onHost }: Pick<Demand, 'onHost'>,
): AddressStatus {
  const { address, node } = spec;
  const owner = machines.find(({ name }) => name === node);
  const macs = macsOf(owner, address) ?? before?.macs;
  const hasRun = new Set([...(before?.services ?? []), ...(owner?.listening ?? [])]);
  const services = [...onHost].flatMap(([name, home]) => (home === node || hasRun.has(name) ? name : []));
  const known = { ...(macs && { macs }), ...(services.length > 0 && { services: services.sort() }) };
  const obstacle = obstacleIn(owner, macs);
  if (spec.off === true || obstacle !== undefined)
    return {
      state: 'off',
      standby: [],
      problems: obstacle === undefined ? {} : { [node]: obstacle },
      ...known,
    };

  const others = machines.filter((one) => one !== owner && !one.isWitness && one.address !== owner?.address);
  const ready = others.filter(({ state, isLeaving }) => state === 'ready' && !isLeaving);
  const problemOf = ({ name, reports }: Machine): string | undefined =>
    address in reports
      ? reports[address]?.problem
      : new Map(Object.entries(before?.problems ?? {})).get(name); // K4
  const able = ready
    .filter(
      (one) => address in one.reports || [before?.holder, ...(before?.standby ?? [])].includes(one.name),
    )
    .filter((one) => problemOf(one) === undefined)
    .toSorted((a, b) => Number(a.isDraining) - Number(b.isDraining));
  const isHome = owner?.state === 'ready' && !owner.isLeaving;
  const former = others.find(({ name }) => name === before?.holder);
  const holder = isHome ? undefined : holderAmong(able, former, address); // K2
  const report = (isHome ? owner : holder)?.reports[address];
  const isSame = holder === undefined ? isHome && before?.state === 'home' : holder === former;
  const isActive = report?.isHolding ?? (isSame && before?.state === 'active');
  const rival = report === undefined && isSame ? before?.rival : report?.device;
  // An earlier holder replies until its lease ends.
  const friends = [...(macs ?? [rival]), ...others.flatMap((one) => (has(one, address) ? [] : macsIn(one)))];
  const problems = ready.flatMap((one) => {
    const problem = problemOf(one);
    return problem === undefined ? [] : [[one.name, problem] as const];
  });
  return {
    state: isHome ? 'home' : isActive ? 'active' : 'pending',
    ...(holder && { holder: holder.name }),
    standby: able.flatMap((one) => (one === holder ? [] : one.name)).slice(0, addressLimits.listedMax),
    problems: Object.fromEntries(problems.slice(0, addressLimits.listedMax)),
    ...(rival !== undefined && !friends.includes(rival) && { rival }),
    ...known,
  };
}

const macsIn = ({ links = [] }: Machine): string[] => [...new Set(links.flatMap(({ mac }) => mac ?? []))];

/** Linux replies for an address on each interface in its network. Undefined if the machine has not reported the address. */
function macsOf(owner: Machine | undefined, address: string): string[] | undefined {
  const link = owner?.links?.find((one) => one.address === address);
  if (owner === undefined || link === undefined) return undefined;
  return link.mac === undefined ? [] : macsIn(owner).sort();
}

function obstacleIn(owner: Machine | undefined, macs: readonly string[] | undefined): string | undefined {
  if (owner?.isWitness === true) return 'it is a witness, and serves no port';
  return macs?.length === 0 ? 'its interface has no ARP, such as that of a VPN' : undefined;
}

/** `able`: the best first. */
function holderAmong(
  able: readonly Machine[],
  former: Machine | undefined,
  address: string,
): Machine | undefined {
  const [best] = able;
  if (former === undefined || former.state === 'down' || former.isLeaving) return best; // K3
  if (former.reports[address]?.problem !== undefined) return best;
  return former.isDraining && best?.isDraining === false ? best : former;
}
