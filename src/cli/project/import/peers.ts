// Rewrites references to other services in imported variables and commands. In Compose, `db:5432` reaches the
// service db; in orion, each service has its own address and port on every node
// (src/model/network/service-address.ts).

import { addressOfService, portOnAddress } from '../../../model/network/service-address.ts';

export interface Peer {
  /** In orion. */
  readonly name: string;
  /** In the order of its manifest. */
  readonly ports: readonly PeerPort[];
}

interface PeerPort {
  /** On which its program listens. */
  readonly inner: number;
  readonly publish: number | undefined;
}

export interface Reference {
  /** Name of the service in the other file. */
  readonly peer: string;
  /** The explicit port or the scheme's default; undefined if there is neither. */
  readonly port: number | undefined;
}

interface Found extends Reference {
  readonly start: number;
  readonly end: number;
  /** The text is a bare host, whose port is given elsewhere. */
  readonly isHostAlone: boolean;
}

/** Default ports of URL schemes. */
const schemePorts: Readonly<Record<string, number>> = {
  http: 80,
  ws: 80,
  postgres: 5432,
  postgresql: 5432,
  mysql: 3306,
  mariadb: 3306,
  redis: 6379,
  mongodb: 27_017,
  amqp: 5672,
  nats: 4222,
  mqtt: 1883,
};

type Variables = Readonly<Record<string, string>>;

/** `names`: of all services, in the other file. `variable`: the name of the one that holds `text`, if one does. */
export function referencesIn(text: string, names: readonly string[], variable?: string): Found[] {
  if (!names.some((name) => text.includes(name))) return [];
  const any = names.map((name) => name.replaceAll(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`)).join('|');
  const pattern = new RegExp(String.raw`(?<=^|[/@,;=\s(])(${any})(?::(\d{1,5}))?(?=$|[/,;?)\s])`, 'g');
  return [...text.matchAll(pattern)].flatMap((match) => {
    const [whole, peer = '', port] = match;
    const [, scheme] = /([a-z][\w+.-]*):\/\/(?:[^\s/]*@)?$/i.exec(text.slice(0, match.index)) ?? [];
    const isHostAlone = whole === text && port === undefined && isHostVariable(variable ?? '');
    if (port === undefined && scheme === undefined && !isHostAlone) return [];
    const reported =
      port === undefined ? schemePorts[scheme?.split('+')[0]?.toLowerCase() ?? ''] : Number(port);
    return [{ peer, port: reported, start: match.index, end: match.index + whole.length, isHostAlone }];
  });
}

const isHostVariable = (name: string): boolean =>
  /HOST(?:NAME)?$|SERVER$|ADDR(?:ESS)?$|ENDPOINT$/i.test(name);

/** The port of `peer` on its address for a program that expects it on `port`. */
function portFor({ ports }: Peer, port: number | undefined): number | undefined {
  const at = ports.findIndex(({ inner }) => inner === port);
  const position = at < 0 ? 0 : at;
  return ports.length === 0 ? port : portOnAddress({ publish: ports[position]?.publish }, position);
}

/** `text` with addresses in place of the names of services. */
export function withAddresses(text: string, peers: ReadonlyMap<string, Peer>, variable?: string): string {
  let result = '';
  let end = 0;
  for (const found of referencesIn(text, [...peers.keys()], variable)) {
    const peer = peers.get(found.peer);
    if (peer === undefined) continue;
    const port = found.isHostAlone ? undefined : portFor(peer, found.port);
    const address = `${addressOfService(peer.name)}${port === undefined ? '' : `:${port}`}`;
    result += text.slice(end, found.start) + address;
    end = found.end;
  }
  return result + text.slice(end);
}

/** The same for all variables of a service. `remarks`: by the name of the variable. */
export function withAddressedPeers(
  variables: Variables,
  peers: ReadonlyMap<string, Peer>,
): { readonly variables: Variables; readonly remarks: ReadonlyMap<string, string> } {
  const titles = [...peers.keys()];
  const result: Record<string, string> = { ...variables };
  const remarks = new Map<string, string>();
  for (const [name, value] of Object.entries(variables)) {
    const [found] = referencesIn(value, titles, name);
    const peer = peers.get(found?.peer ?? '');
    if (found === undefined || peer === undefined) continue;
    result[name] = withAddresses(value, peers, name);
    remarks.set(name, `${value.slice(found.start, found.end)} on every node`);
    if (!found.isHostAlone) continue;
    // The port of a bare host is in a sibling variable, or only in the program.
    const beside = /HOST(?:NAME)?$/i.test(name) ? name.replace(/HOST(?:NAME)?$/i, 'PORT') : `${name}_PORT`;
    const port = portFor(peer, Number(variables[beside]));
    if (port === undefined) continue;
    result[beside] = String(port);
    const must = variables[beside] === undefined ? ': the program must read it from this variable' : '';
    remarks.set(beside, `the port of ${found.peer} there${must}`);
  }
  return { variables: result, remarks };
}
