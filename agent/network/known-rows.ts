// The latest network rows from the leader, for this machine's proxy (src/model/network/network-rows.ts).
//
// W1. They are saved, so the proxy can serve after a reboot before any peer responds. Readiness changes often and proxies detect
//     it themselves, so a change of readiness alone is rarely written.
// W2. If the file cannot be read or written, only that ability is lost.

import { isIPv4 } from 'node:net';
import { dirname, join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import type { Log } from '../../src/lib/log.ts';
import { copyPorts } from '../../src/model/network/default-ports.ts';
import {
  ambassadorsKey,
  composeKey,
  keptAddressesKey,
  keptPortsKey,
  membersKey,
  namesKey,
  type NetworkRowOf,
  type NetworkRows,
  networksKey,
  portsKey,
  segmentsKey,
} from '../../src/model/network/network-rows.ts';
import { placesOf } from '../../src/model/network/port-places.ts';
import { includesPort } from '../../src/model/network/port-ranges.ts';
import { addressName } from '../../src/model/network/shared-address.ts';
import { saveAppPorts } from '../../src/platform/fs/app-ports-file.ts';
import type { Members } from '../../src/platform/pki/members.ts';
import { knownRowsSchema } from '../../src/protocol/agent/agent-directory.ts';
import type { AgentDown, SetVersion } from '../../src/protocol/agent/agent.ts';
import { digestOfRows } from '../../src/protocol/agent/network-digest.ts';
import { readWhole, writeWhole } from '../files.ts';

type Row = NonNullable<NetworkRows[string]>;
type RowsMessage = Extract<AgentDown, { type: 'network' }>;

/** W1: the delay before a change is saved. */
const saveMs = limits.flushMs;
const saveReplicasMs = 600_000;

export const knownRowsFile = (directory: string): string => join(directory, 'network.json');

export class KnownRows {
  readonly #path: string;
  readonly #log: Log;
  readonly #rows = new Map<string, Row>();
  #version: SetVersion | undefined;
  #save: { readonly timer: NodeJS.Timeout; readonly atMs: number } | undefined;

  /** `directory`: the agent's. */
  constructor(directory: string, log: Log) {
    this.#path = knownRowsFile(directory);
    this.#log = log;
    try {
      const known = readWhole(this.#path, knownRowsSchema);
      this.#version = known?.version;
      this.#change(known?.rows ?? {});
    } catch (error) {
      log({ error: messageOf(error) }, 'the rows for the proxy are read from the next leader'); // W2
    }
  }

  /** Undefined until a leader has sent rows. */
  get version(): SetVersion | undefined {
    return this.#version;
  }

  get all(): NetworkRows {
    return Object.fromEntries(this.#rows);
  }

  /** Whether there is anything for a proxy to serve. */
  get needProxy(): boolean {
    return [...this.#rows.keys()].some((key) => /^(service|model|route|address)\//.test(key));
  }

  isWitness(node: string): boolean {
    return this.#rows.has(`witness/${node}`);
  }

  /** Identifies the rows to the leader. */
  get digest(): string | undefined {
    if (this.#version === undefined) return undefined;
    return digestOfRows(new Map([...this.#rows].map(([key, row]) => [key, JSON.stringify(row)])));
  }

  service(name: string): NetworkRowOf['service'] | undefined {
    return this.#rows.get(`service/${name}`) as NetworkRowOf['service'] | undefined;
  }

  /** By name. */
  get services(): ReadonlyMap<string, NetworkRowOf['service']> {
    const keys = [...this.#rows.keys()].filter((key) => key.startsWith('service/')).sort();
    return new Map(
      keys.map((key) => [key.slice('service/'.length), this.#rows.get(key) as NetworkRowOf['service']]),
    );
  }

  get hasRoutes(): boolean {
    return [...this.#rows.keys()].some((key) => key.startsWith('route/'));
  }

  get kept(): NetworkRowOf['kept'] | undefined {
    return this.#rows.get(keptPortsKey) as NetworkRowOf['kept'] | undefined;
  }

  get ports(): NetworkRowOf['ports'] | undefined {
    return this.#rows.get(portsKey) as NetworkRowOf['ports'] | undefined;
  }

  model(service: string): NetworkRowOf['model'] | undefined {
    return this.#rows.get(`model/${service}`) as NetworkRowOf['model'] | undefined;
  }

  get sharedNetworks(): NetworkRowOf['networks'] | undefined {
    return this.#rows.get(networksKey) as NetworkRowOf['networks'] | undefined;
  }

  get ambassadors(): NetworkRowOf['ambassadors'] | undefined {
    return this.#rows.get(ambassadorsKey) as NetworkRowOf['ambassadors'] | undefined;
  }

  get compose(): NetworkRowOf['compose'] | undefined {
    return this.#rows.get(composeKey) as NetworkRowOf['compose'] | undefined;
  }

  get segments(): NetworkRowOf['segments'] | undefined {
    return this.#rows.get(segmentsKey) as NetworkRowOf['segments'] | undefined;
  }

  get address(): NetworkRowOf['address'] | undefined {
    return this.#rows.get(`address/${addressName}`) as NetworkRowOf['address'] | undefined;
  }

  get keptAddresses(): NetworkRowOf['addresses']['kept'] {
    return (this.#rows.get(keptAddressesKey) as NetworkRowOf['addresses'] | undefined)?.kept ?? [];
  }

  /** By node, if it has an IPv4 address and a proxy. */
  get nodeAddresses(): ReadonlyMap<string, string> {
    return new Map(
      [...this.#rows].flatMap(([key, row]) =>
        key.startsWith('node/') && 'address' in row && isIPv4(row.address)
          ? [[key.slice('node/'.length), row.address] as const]
          : [],
      ),
    );
  }

  /** Undefined while the cluster sends no list. Empty until a leader has sent rows, so that a lost file admits no stranger. */
  get members(): Members | undefined {
    if (this.#version !== undefined && !this.#rows.has(membersKey)) return undefined;
    return Object.fromEntries(
      [...this.#rows].flatMap(([key, row]) =>
        key.startsWith('member/') && 'key' in row ? [[key.slice('member/'.length), row.key] as const] : [],
      ),
    );
  }

  /** The ports of the services that get a name, by service. Undefined while the cluster does not use names. */
  get named(): ReadonlyMap<string, NetworkRowOf['service']['ports']> | undefined {
    if (!this.#rows.has(namesKey)) return undefined;
    return new Map([...this.services].map(([name, { ports }]) => [name, ports]));
  }

  /** Returns false if only replicas or the usage of models have changed. */
  onMessage({ version, complete, rows }: RowsMessage): boolean {
    this.#version = version;
    const isOfReplicas =
      !complete &&
      Object.entries(rows).every(([key, row]) => key === 'usage/today' || this.#hasSamePorts(key, row));
    if (complete) this.#rows.clear();
    this.#change(rows);
    if (!isOfReplicas) this.#saveAppPorts();
    if (complete || Object.keys(rows).length > 0) this.#saveWithin(isOfReplicas ? saveReplicasMs : saveMs);
    return !isOfReplicas;
  }

  /** Saves pending changes. */
  close(): void {
    if (this.#save !== undefined) this.#write();
  }

  #saveAppPorts(): void {
    const published = [...this.services].flatMap(([service, { ports }]) =>
      ports
        .filter(({ protocol }) => protocol === 'tcp')
        .flatMap((row) => placesOf(service, row, []).map(({ port }) => ({ port, count: row.count }))),
    );
    const used = [...published, ...(this.kept?.ports ?? []).filter(({ protocol }) => protocol === 'tcp')];
    const ports = copyPorts().filter((port) => used.some((one) => includesPort(one, port)));
    saveAppPorts(dirname(this.#path), ports);
  }

  #change(rows: NetworkRows): void {
    for (const [key, row] of Object.entries(rows)) {
      if (row === null) this.#rows.delete(key);
      else this.#rows.set(key, row);
    }
  }

  #hasSamePorts(key: string, row: NetworkRows[string]): boolean {
    const before = this.#rows.get(key);
    if (before === undefined || row === null || !('replicas' in before) || !('replicas' in row)) return false;
    const [one, other] = [before, row].map(({ ports, isSingle, waitsForReady, home }) =>
      JSON.stringify([ports, isSingle, waitsForReady, home]),
    );
    return one === other;
  }

  #saveWithin(delayMs: number): void {
    const atMs = performance.now() + delayMs;
    if (this.#save !== undefined && this.#save.atMs <= atMs) return;
    clearTimeout(this.#save?.timer);
    this.#save = { timer: setTimeout(() => this.#write(), delayMs), atMs };
  }

  #write(): void {
    clearTimeout(this.#save?.timer);
    this.#save = undefined;
    if (this.#version === undefined) return;
    try {
      writeWhole(this.#path, { format: 1, version: this.#version, rows: this.all });
    } catch (error) {
      this.#log({ error: messageOf(error) }, 'the rows for the proxy cannot be saved'); // W2
    }
  }
}
