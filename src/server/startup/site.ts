// Everything that a peer sets up before it opens its log: configuration, credentials, name resolution and storage.

import { asPeerId, type PeerId } from '../../../raft/types.ts';
import { type Address, apiAddress, parseAddress } from '../../lib/address.ts';
import { present } from '../../lib/assert.ts';
import { systemClock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { randomHex } from '../../lib/hash.ts';
import type { Log } from '../../lib/log.ts';
import { Prng } from '../../lib/prng.ts';
import { version as release } from '../../model/version.ts';
import { buildOf } from '../../platform/build.ts';
import { type ClusterConfig, loadCluster } from '../../platform/config/cluster.ts';
import { detectPrivatePorts } from '../../platform/net/private-ports.ts';
import { CredentialFile } from '../../platform/pki/credentials.ts';
import { TlsListener, type PortSecurity } from '../../platform/pki/tls-listener.ts';
import { LookupProcess } from '../../platform/resolver/lookup-process.ts';
import { ownAddress } from '../../platform/resolver/own-address.ts';
import { Resolver } from '../../platform/resolver/resolver.ts';
import { listenAt } from '../api-listener.ts';
import { buildWaitingApi } from '../api/waiting.ts';
import { openStorageWhenSpaceIsFree } from '../storage/open.ts';

export interface PeerProcessOptions {
  /** File of the cluster's configuration. */
  readonly configFile: string;
  /** Which of its `[[peer]]` this process is. */
  readonly id: string;
  readonly dataDir: string;
  /** URLs of peers of a running cluster that this one waits to be added to; they appear in the logged command. Empty at bootstrap. */
  readonly join: readonly string[];
  readonly log: Log;
  /** Aborts at shutdown, which cancels a start that waits for disk space. */
  readonly signal: AbortSignal;
  /** The peer has stopped after a disk failure or a broken invariant; the process should exit. */
  readonly onFatal: (error: unknown) => void;
}

export interface Site extends PeerProcessOptions {
  readonly version: string;
  readonly config: ClusterConfig;
  /** The `[[peer]]` of this process. */
  readonly listed: ClusterConfig['peers'][number];
  readonly peerId: PeerId;
  readonly credentials: CredentialFile;
  readonly seed: number;
  readonly random: Prng;
  readonly resolver: Resolver;
  /** The addresses to listen on: API, then Raft. */
  readonly ownAddresses: Promise<readonly [Address, Address]>;
  readonly ports: PortSecurity;
  readonly apiTls: TlsListener;
  readonly close: () => Promise<void>;
}

export type PeerStorage = Awaited<ReturnType<typeof openStorageWhenSpaceIsFree>>;

/** Throws USAGE or CONFIG_INVALID. */
export function prepareSite(options: PeerProcessOptions, isConverting: () => boolean): Site {
  const { log } = options;
  const version = buildOf(release);
  detectPrivatePorts(options.dataDir);
  const credentials = new CredentialFile(options.dataDir);
  const config = loadCluster(options.configFile, {
    joins: options.join.length > 0,
    isEncrypted: credentials.current !== undefined,
  });
  const listed = config.peers.find((peer) => peer.id === options.id);
  if (listed === undefined) {
    const ids = config.peers.map((peer) => peer.id).join(', ');
    throw new OrionError(
      'CONFIG_INVALID',
      `${options.configFile} has no [[peer]] "${options.id}": it lists ${ids}`,
    );
  }
  const seed = Number.parseInt(randomHex(6), 16);
  const random = new Prng(seed);
  const peerId = asPeerId(listed.id);
  const lookups = new LookupProcess();
  const resolver = new Resolver({ ask: (name) => lookups.ask(name), clock: systemClock });
  const ownAt = async (address: Address | undefined): Promise<Address> => {
    const { host, port } = present(address, 'configured addresses are checked');
    return { host: await ownAddress({ host, resolver, signal: options.signal, report: log }), port };
  };
  const apiUrl = apiAddress(listed.api);
  const isOnLocalhost = apiUrl?.host === 'localhost'; // The API listens on both of its addresses.
  const ownAddresses = Promise.all([
    isOnLocalhost ? apiUrl : ownAt(apiUrl),
    ownAt(parseAddress(listed.raft)),
  ]);
  ownAddresses.catch(() => undefined); // Awaited after storage is open.
  const ports: PortSecurity = { credentials, isConverting };
  const apiTls = new TlsListener(ports);
  const close = async (): Promise<void> => {
    lookups.close();
    apiTls.close();
  };
  return {
    ...options,
    version,
    config,
    listed,
    peerId,
    credentials,
    seed,
    random,
    resolver,
    ownAddresses,
    ports,
    apiTls,
    close,
  };
}

/** While the disk is full, a minimal API reports that. */
export function openSiteStorage(site: Site): Promise<PeerStorage> {
  const { config, listed, peerId, version, apiTls, ownAddresses, log } = site;
  return openStorageWhenSpaceIsFree({
    directory: site.dataDir,
    peerId,
    clock: systemClock,
    signal: site.signal,
    logger: log,
    onWait: async (reason) => {
      const waiting = buildWaitingApi({
        clusterName: config.name,
        self: listed.id,
        peers: config.peers,
        version,
        reason,
        refusalOf: (socket) => apiTls.refusalOf(socket),
        sinceMs: Math.floor(systemClock.wallMs()),
      });
      await listenAt(waiting, (await ownAddresses)[0], apiTls);
      return () => waiting.close();
    },
  });
}
