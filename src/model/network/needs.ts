// What an app needs outside itself: the apps whose containers it names as hosts, and the servers of its shares. Its verdict on survival
// is no better than theirs. The plan of `orion adopt` and the cluster share these rules. Pure.
//
// Variables and commands count. A configuration file counts only for a database or a login service, because it also lists what
// an app merely links to. A proxy or a dashboard needs none of the apps that it names.

import { isLoopback } from '../../lib/address.ts';
import type { Share } from '../services/container-schema.ts';
import { isPublic, proxyKindOf, type Reachable } from './own-proxies.ts';
import { isHttpPort } from './port-schemes.ts';
import { publishes } from './published-ports.ts';

/** A container or another program of an app. */
export interface Party extends Reachable {
  readonly app: string;
  /** Those of the engine, or shared networks. */
  readonly networks: readonly string[];
  /** On those networks, in lower case. */
  readonly aliases: readonly string[];
  /** The names that lead to it from anywhere in the cluster, such as `db.orion`. */
  readonly clusterNames: readonly string[];
  /** Those of its routes. */
  readonly hosts: readonly string[];
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly words: readonly string[];
  /** The texts of its configuration files. */
  readonly files: readonly string[];
  readonly shares: readonly ShareServer[];
  /** The names of the services on which it or its routes depend by their definition. */
  readonly declared: readonly string[];
}

export interface ShareServer {
  readonly host: string;
  /** The file system, such as `nfs4`. */
  readonly type: string;
  /** As the user knows the share. */
  readonly title: string;
}

/** `cause` is a clause that ends where the name of the app or node follows. */
export type Need = { readonly cause: string } & ({ readonly app: string } | { readonly node: string });

/** `node` is absent for the shared address. Undefined for a host outside the cluster. */
export type MachineAt = (host: string) => { readonly node?: string } | undefined;

interface Endpoint {
  readonly host: string;
  readonly port: number | undefined;
}

const backends =
  /^(?:postgres.*|postgis|pgvect.*|timescaledb|mysql|mariadb|mongo.*|redis|valkey|influxdb|.*mosquitto|authelia|keycloak|.*ldap|pocket-id|tinyauth)$/;
const observers =
  /^(?:homepage|homarr|dashy|homer|heimdall|glance|flame|gatus|uptime-kuma|prometheus|grafana|.*exporter|exportarr)$/;

const hostVariable = /(?:HOST(?:NAME)?|SERVER|ADDR(?:ESS)?|ENDPOINT|UPSTREAM|UR[IL]|BROKER)S?$/i;
const loginVariable = /OIDC|OAUTH|OPENID|SAML|SSO|ISSUER|LDAP/i;
const ldapPorts = new Set([389, 636]);

/** A word is a host after `//`, `@` or `host=`, or before a port. Any other, such as `postgres`, may be a user or a driver. */
function endpointsIn(text: string): readonly Endpoint[] {
  const words = text.matchAll(
    /(\/\/|@|\b(?:host|server)[=:] ?"?)?\b(\w[\w.-]{0,252})(?::(\d{1,5})\b)?(?=(:[^\s/@]{0,200}@|@|))/gi,
  );
  return [...words].flatMap(([, before, host = '', port, isUser]) =>
    isUser || (before ?? port) === undefined
      ? []
      : { host: host.toLowerCase().replace(/\.$/, ''), port: port === undefined ? undefined : Number(port) },
  );
}

function endpointsOfVariable(name: string, { variables }: Party): readonly Endpoint[] {
  const value = variables[name] ?? '';
  if (!hostVariable.test(name) || !/^[\w.-]+$/.test(value)) return endpointsIn(value);
  return [
    { host: value.toLowerCase(), port: Number(variables[name.replace(hostVariable, 'PORT')]) || undefined },
  ];
}

const keyOf = (need: Need): string => ('app' in need ? need.app : `node/${need.node}`);

const isOpen = ({ hasRoute, network, image, ports }: Reachable): boolean =>
  hasRoute || network === 'host' || proxyKindOf(image) === 'tunnel' || ports.some(isPublic);

/** Traefik's middlewares that its labels use, or define. */
const middlewaresOf = ({ labels }: Party, how: 'uses' | 'defines'): readonly string[] =>
  Object.entries(labels).flatMap(([key, value]) => {
    if (how === 'defines') return /^traefik\.http\.middlewares\.([^.]+)\./i.exec(key)?.[1] ?? [];
    return /^traefik\.http\.routers\.[^.]+\.middlewares$/i.test(key)
      ? value.split(',').map((one) => one.trim().replace(/@docker$/, ''))
      : [];
  });

const hasSite = ({ hosts, labels }: Party, host: string): boolean =>
  hosts.includes(host) ||
  Object.entries(labels).some(([key, value]) => key.endsWith('.rule') && value.includes(`\`${host}\``));

/** Returns a function from the name of an app to its needs, each once. */
export function needsAmong(all: readonly Party[], machineAt: MachineAt): (app: string) => readonly Need[] {
  /** An app's own names come first. */
  function providerOf(client: Party, { host, port }: Endpoint): Party | undefined {
    const isReached = (one: Party): boolean =>
      one.app === client.app || one.networks.some((name) => client.networks.includes(name));
    const named = all.filter(
      (one) => one.clusterNames.includes(host) || (one.aliases.includes(host) && isReached(one)),
    );
    const found =
      named.length > 0 || port === undefined || machineAt(host) === undefined
        ? named
        : all.filter(({ ports }) => ports.some((one) => isPublic(one) && publishes(one, port)));
    return found.find(({ app }) => app === client.app) ?? found[0];
  }

  function namedBy(client: Party): readonly Need[] {
    if (proxyKindOf(client.image) !== undefined || observers.test(client.image)) return [];
    const needAt = (place: string, endpoint: Endpoint, isLogin = false): Need | readonly [] => {
      const { host, port = 0 } = endpoint;
      const cause = `${place} of ${client.name} names ${host} of`;
      const { app } =
        providerOf(client, endpoint) ?? (isLogin ? all.find((one) => hasSite(one, host)) : undefined) ?? {};
      if (app !== undefined) return { app, cause };
      // A database that no app publishes is a program of that machine.
      const { node } = machineAt(host) ?? {};
      return node !== undefined && (!isHttpPort(port) || ldapPorts.has(port)) ? { node, cause } : [];
    };
    const used = middlewaresOf(client, 'uses');
    return [
      ...Object.keys(client.variables).flatMap((name) =>
        endpointsOfVariable(name, client).flatMap((one) =>
          needAt(`the variable ${name}`, one, loginVariable.test(name)),
        ),
      ),
      ...endpointsIn(client.words.join(' ')).flatMap((one) => needAt('the command', one)),
      ...client.files
        .flatMap(endpointsIn)
        .filter((one) => backends.test(providerOf(client, one)?.image ?? ''))
        .flatMap((one) => needAt('a file', one)),
      ...client.declared.flatMap((host) => needAt('the definition', { host, port: undefined })),
      ...(used.length === 0 ? [] : all)
        .filter((one) => proxyKindOf(one.image) === undefined) // The verdict on its proxy covers that.
        .filter((one) => middlewaresOf(one, 'defines').some((name) => used.includes(name)))
        .map(({ app }) => ({ app, cause: `${client.name} uses a middleware of` })),
    ];
  }

  function serverOf(client: Party, { host, type, title }: ShareServer): Need | readonly [] {
    const cause = `the share ${title} is served by`;
    const { app } = providerOf(client, { host, port: type.startsWith('nfs') ? 2_049 : 445 }) ?? {};
    const { node } = machineAt(host) ?? {};
    return app === undefined ? (node === undefined ? [] : { node, cause }) : { app, cause };
  }

  return (app) => {
    const own = all.filter((one) => one.app === app);
    const needs = [
      ...own.flatMap((one) => one.shares.flatMap((share) => serverOf(one, share))),
      ...own.flatMap(namedBy),
    ].filter((need) => keyOf(need) !== app);
    return needs.filter((need, at) => needs.findIndex((one) => keyOf(one) === keyOf(need)) === at);
  };
}

/** A program on its node's network, with the ports on which it listens there. */
export type HostParty = Party & { readonly listening: readonly number[] };

/** The app `client` calls the app `server` as localhost, which works only while they are on one node. */
export interface LocalCall {
  readonly client: string;
  readonly server: string;
  /** The one that fails for its users. */
  readonly affected: string;
}

/** A proxy whose configuration is in a volume may call any of them. */
export const localCallsAmong = (all: readonly HostParty[]): readonly LocalCall[] =>
  all.flatMap((client) => {
    const isProxy = proxyKindOf(client.image) !== undefined;
    const ports = [
      ...Object.keys(client.variables).flatMap((name) => endpointsOfVariable(name, client)),
      ...[client.words.join(' '), ...client.files].flatMap(endpointsIn),
    ].flatMap(({ host, port }) => (host === 'localhost' || isLoopback(host) ? (port ?? []) : []));
    const isUnknown = proxyKindOf(client.image) === 'names' && client.files.length + ports.length === 0;
    return all
      .filter(({ app }) => app !== client.app && !observers.test(client.image))
      .filter(({ listening }) => listening.some((port) => isUnknown || ports.includes(port)))
      .map(({ app }) => ({ client: client.app, server: app, affected: isProxy ? app : client.app }));
  });

/** Of a share as mount(8) takes it: `nas:/photos`, or `//nas/photos`. The option `addr` counts first. */
export function shareServerOf({
  type,
  device,
  options = '',
}: Pick<Share, 'device' | 'options'> & { readonly type: string }): string {
  const [, named = ''] = (type.startsWith('nfs') ? /^\[?(.*?)\]?:\// : /^\/\/([^/]+)/).exec(device) ?? [];
  return (/(?:^|,)(?:addr|ip)=([^,]+)/.exec(options)?.[1] ?? named).toLowerCase();
}

/**
 * The port of an app that only programs on its machine can call, such as a proxy or tunnel of the host. Undefined if it has another
 * way in, or none.
 */
export function loopbackPortOf(app: readonly Reachable[]): number | undefined {
  if (app.some(isOpen)) return undefined;
  return app.flatMap(({ ports }) => ports).find(({ address = '' }) => isLoopback(address))?.publish;
}
