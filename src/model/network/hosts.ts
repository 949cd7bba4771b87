// The setting `orion-hosts`: what each node had as a Docker host, and keeps in the cluster. `orion adopt` writes it.
//
// H1. A port that a node keeps for an app leads only to that app, whether Compose or orion runs it. orion never takes it for another
//     app or for routes, not even while it is free, as it is during a reboot.
// H2. Behind a listed proxy, Traefik's labels become no routes.

import { z } from 'zod';
import { parseYamlSetting, validOrUndefined } from '../documents/yaml-setting.ts';
import { nameSchema } from '../name-schema.ts';
import { canonicalAddress } from './listening-address.ts';
import { portCountSchema, portSchema } from './published-port-schema.ts';
import { hostsSetting } from './setting-names.ts';
import { networkNameSchema } from './shared-network-schema.ts';

const proxySchema = z.strictObject({
  /** The project of the proxy. */
  app: nameSchema,
  /** The projects that it served at the adoption. */
  serves: z.array(nameSchema).default([]),
  /** Those of the engine. It also serves later apps that join one. */
  networks: z.array(networkNameSchema).default([]),
  /** Release 0.5.0 has made routes from the labels of its apps. They give way when the proxy is adopted. */
  routes: z.object({}).optional(),
});

const keptPortSchema = z.strictObject({
  app: nameSchema,
  port: portSchema,
  /** The number of ports in a range that begins at `port`. */
  count: portCountSchema.optional(),
  protocol: z.literal('udp').optional(),
  address: z
    .string()
    .refine((text) => canonicalAddress(text) === text, 'write an IP address in its shortest form')
    .optional(),
  /** The port that the app has on every node instead, or the first of them, because `port` was taken. */
  publish: portSchema.optional(),
  /** The app has only `publish`, because it has never had `port` on this node. */
  keeps: z.literal(false).optional(),
});

const hostSchema = z.strictObject({
  proxies: z.array(proxySchema).default([]),
  ports: z.array(keptPortSchema).default([]),
});

export type Host = z.infer<typeof hostSchema>;
export type OwnProxy = z.infer<typeof proxySchema>;
export type KeptPort = z.infer<typeof keptPortSchema>;
/** By the name of the node. */
export type Hosts = Readonly<Record<string, Host>>;

/** Throws MALFORMED or INVALID with every problem and its line. */
export const parseHosts = (text: string): Hosts =>
  parseYamlSetting(hostsSetting, z.record(nameSchema, hostSchema), text);

/** A cache: the leader reads the setting for each placement. */
let last: { readonly text: string; readonly hosts: Hosts } | undefined;

/** Empty without a valid text. */
export function hostsIn(text: string | undefined): Hosts {
  if (text === undefined) return {};
  if (last?.text !== text) last = { text, hosts: validOrUndefined(parseHosts, text) ?? {} };
  return last.hosts;
}

type NodePort = KeptPort & { readonly node: string };

const portsOf = (hosts: Hosts): readonly NodePort[] =>
  Object.entries(hosts).flatMap(([node, { ports }]) => ports.map((one) => Object.assign({ node }, one)));

export const keptPortsOf = (hosts: Hosts): readonly NodePort[] =>
  portsOf(hosts).filter(({ keeps }) => keeps !== false);

/** The ports of an app's file that have another number in the cluster. */
export const movedPortsOf = (hosts: Hosts, app: string): readonly NodePort[] =>
  portsOf(hosts).filter((one) => one.app === app && one.publish !== undefined);

/** The proxies in front of an app. Two hosts often have networks of the same name, so `serves` counts first. */
export function proxiesOf(
  hosts: Hosts,
  app: string,
  networks: readonly string[],
): readonly (OwnProxy & { readonly node: string })[] {
  const all = Object.entries(hosts)
    .flatMap(([node, { proxies }]) => proxies.map((one) => Object.assign({ node }, one)))
    .filter((one) => one.app !== app);
  const listed = all.filter(({ serves }) => serves.includes(app));
  return listed.length > 0
    ? listed
    : all.filter((one) => one.networks.some((name) => networks.includes(name)));
}
