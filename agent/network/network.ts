// Connects the machine's proxy to the cluster: passes services and routes from the leader to the proxy, and reports the proxy's
// listeners to the leader.
//
// N1. A proxy runs while any service has ports, or there is a route or a shared address. It keeps serving while no peer is reachable.
//     A witness has none.
// N2. The agent knows its own replicas sooner than the leader's rows do, so it sends their changes to the proxy at once.
// N3. Each cluster has its own proxy. An agent that moves to another cluster leaves the old proxy, which would otherwise keep its
//     ports.
// N4. A proxy waits for a certificate of its own. Only one that served before that level borrows the agent's
//     until then, so that an upgrade interrupts no traffic.

import type { Socket } from 'node:net';
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import type { NodeProxy } from '../../src/model/network/network-rows.ts';
import { urlOfService } from '../../src/model/network/service-address.ts';
import { rolloutDefaults } from '../../src/model/services/rollout-policy.ts';
import { version } from '../../src/model/version.ts';
import { buildOf } from '../../src/platform/build.ts';
import { boundLog } from '../../src/platform/fs/bound-log.ts';
import { saveRelayPort } from '../../src/platform/fs/relay-port-file.ts';
import type { Members } from '../../src/platform/pki/members.ts';
import type { AgentDown, Assigned } from '../../src/protocol/agent/agent.ts';
import { type FromProxy, linkVersionOf, type ToProxy } from '../../src/protocol/agent/proxy-link.ts';
import type { Demand } from '../../src/protocol/agent/traffic.ts';
import { KeptAddresses } from '../address/kept-addresses.ts';
import { SharedAddress } from '../address/shared-address.ts';
import type { Lifecycle } from '../lifecycle.ts';
import { agentLimits } from '../limits.ts';
import type { ModuleHost } from '../module.ts';
import type { Otel } from '../otel/otel.ts';
import { isOwnDirectory } from '../private-directory.ts';
import type { Status } from '../replicas/status.ts';
import { ClientRules } from './clients/client-rules.ts';
import { Isolation } from './isolation.ts';
import { KnownRows } from './known-rows.ts';
import { KnownSecrets } from './known-secrets.ts';
import type { Ambassadors } from './names/ambassadors.ts';
import { ServiceRoutes } from './names/service-routes.ts';
import { chooseProxyPorts, type ProxyPorts } from './ports.ts';
import { ProxyLink, proxyProgram } from './proxy-link.ts';
import { proxyLogOf, proxySocket, releasedSocketOf } from './proxy-socket.ts';
import { recordGuarded } from './published/guarded.ts';
import { KernelPorts } from './published/kernel-ports.ts';
import { StrictIsolation } from './strict/strict-isolation.ts';
import { watchTables } from './tables.ts';

type NetworkMessage = Extract<AgentDown, { type: 'network' | 'network.secrets' }>;

export interface NetworkOptions extends ModuleHost {
  /** The ports that the operator has chosen. */
  readonly proxyPorts: Partial<ProxyPorts>;
  /** Is called while the proxy waits for a certificate of its own (N4). */
  readonly onCertificateNeeded: () => void;
  /** Gets the lines of a proxy that runs as another user. */
  readonly onAccessLog: (service: string, lines: string) => void;
  /** Exports the proxy's requests. */
  readonly otel: Otel;
  readonly onMembers: () => void;
}

/** A proxy without services and routes exits after this long. */
const idleMs = 60_000;
/** Interval between checks of the size of the proxy's log. */
const logPollMs = 60_000;

export class Network implements Lifecycle {
  readonly address: SharedAddress;
  readonly keptAddresses: KeptAddresses;
  readonly strict: StrictIsolation;
  readonly clients: ClientRules;
  /** Undefined if this agent leaves the machine's network alone. */
  readonly kernel: KernelPorts | undefined;
  readonly #options: NetworkOptions;
  readonly #ports: ProxyPorts;
  readonly #rows: KnownRows;
  readonly #secrets: KnownSecrets;
  readonly #link: ProxyLink;
  readonly #routes: ServiceRoutes;
  /** Undefined: the proxy runs as this agent's user. */
  readonly #isolation: Isolation | undefined;
  readonly #unsubscribe: readonly (() => void)[];
  /** The proxy served before it needed a certificate, so it may borrow the agent's (N4). */
  readonly #mayBorrow: boolean;
  readonly #logTimer: NodeJS.Timeout;
  /** N3: the cluster whose proxy the link connects to. */
  #clusterId: string | undefined;
  #members: Members | undefined;
  /** Loaded once the cluster has shared networks. */
  #ambassadors: Promise<Ambassadors> | undefined;
  #ambassadorProblem: string | undefined;
  #proxy: NodeProxy = {};
  /** The proxy's build. Undefined without a proxy; null if it reports none. */
  #build: string | null | undefined;
  /** The last report of the proxy, which each new leader needs. */
  #demand: Demand | undefined;
  /** The ids of replicas that are not ready, but have open requests. */
  #busy: readonly string[] = [];
  #told = '';
  #reportedNetworks = '';
  #reportedPorts = '';
  #isSending = false;
  #isAwaitingCertificate = false;
  /** Rows still arrive during a shutdown, and must not attach this node to the proxy again. */
  #hasLeft = false;
  #idle: NodeJS.Timeout | undefined;

  constructor(options: NetworkOptions) {
    this.#options = options;
    const { directory, credentials, users, fraction, log } = options;
    this.#ports = chooseProxyPorts(options.proxyPorts, directory, log);
    this.#isolation = users.proxy && new Isolation(directory, credentials);
    this.#rows = new KnownRows(directory, log);
    this.#members = this.#rows.members;
    this.#mayBorrow = this.#rows.version !== undefined && !options.proxyCredentials.wasIssued;
    this.#secrets = new KnownSecrets(directory, log);
    this.#logTimer = setInterval(() => this.#boundLog(), logPollMs);
    this.#link = new ProxyLink({
      path: () => this.#socket(),
      program: proxyProgram,
      users,
      greeting: () => this.#greeting(),
      onMessage: (message) => this.#onProxy(message),
      onProblem: (problem) => this.#report({ problems: [problem] }),
      fraction,
      log,
    });
    this.address = new SharedAddress({
      ...options,
      rows: this.#rows,
      obstacle: () => this.#obstacle,
      pingProxy: (hasNewAddress) => this.#link.send({ type: 'ping', hasNewAddress }),
    });
    this.keptAddresses = new KeptAddresses({
      ...options,
      rows: this.#rows,
      isAllowed: options.names !== undefined,
      obstacle: () => this.#obstacle,
      onChange: () => {
        this.#link.send({ type: 'ping', hasNewAddress: true });
        this.kernel?.request();
      },
    });
    this.#routes = new ServiceRoutes(options, () => this.#rows.segments !== undefined);
    this.strict = new StrictIsolation(options, this.#routes, () => this.#sendReport());
    this.clients = new ClientRules(options, this.#rows, () => this.#sendReport());
    recordGuarded(directory, this.#rows.services);
    this.kernel =
      options.names &&
      new KernelPorts({
        ...options,
        rows: this.#rows,
        addresses: this.keptAddresses,
        routePorts: [this.#ports.http, this.#ports.https],
        onChange: () => this.#onKernel(),
      });
    this.#unsubscribe = [
      ...(options.names === undefined ? [] : [watchTables()]),
      credentials.onChange(() => this.#link.refresh()),
      options.proxyCredentials.onChange(() => {
        this.#link.refresh();
        if (this.#isAwaitingCertificate) this.#decide();
      }),
    ];
    options.runtimes.container.networks.onChange = () => this.#onEngineNetworks();
    options.runtimes.container.aroundStart = async (service, steps) => {
      const ambassadors = await this.#ambassadorsIfUsed();
      return ambassadors === undefined ? steps() : ambassadors.beforeStart(service, steps);
    };
    this.#followNames(); // Before any replica starts.
    options.on(['network', 'network.secrets'], (message) => this.#onMessage(message));
  }

  /** After a boot, no container starts before the saved rules of strict isolation are loaded. */
  beforeAdoption(): Promise<void> {
    this.#followSegments();
    return Promise.resolve();
  }

  /** Starts from the rows that an earlier agent saved. */
  start(): void {
    this.#decide();
    this.kernel?.start();
    this.clients.follow();
    this.#updateAmbassadors();
  }

  /** Lets the leader send only the rows that this agent lacks. */
  get digest(): string | undefined {
    return this.#rows.digest;
  }

  /** As the last leader sent them. */
  get members(): Members | undefined {
    return this.#members;
  }

  /** Where programs on this machine reach a service; undefined if its ports are not known here. */
  urlOf(service: string): string | undefined {
    const [port] = this.#rows.service(service)?.ports ?? [];
    return port && urlOfService(service, port);
  }

  openGateway(): Promise<Socket> {
    return this.#link.openGateway();
  }

  /** Whether proxies hold requests until a replica of `service` is ready. Its assignment may arrive before the row that says `waking`. */
  isWaking(service: string): boolean {
    const { onDemand } = this.#rows.service(service) ?? {};
    return onDemand === 'asleep' || onDemand === 'waking';
  }

  modelNamesOf(service: string): readonly string[] {
    return this.#rows.model(service)?.names ?? [];
  }

  /** Whether `service` has lost its last ready replica with a node. */
  isRecovering(service: string): boolean {
    return this.#rows.service(service)?.recovering === true;
  }

  /** How long open requests may delay this replica's stop; 0 if it has none. */
  drainSecondsOf({ assignmentId, service }: Assigned): number {
    if (!this.#busy.includes(assignmentId)) return 0;
    return this.#rows.service(service)?.drainSeconds ?? rolloutDefaults.drainSeconds;
  }

  onWelcome(): void {
    this.#sendReport();
    if (this.#demand !== undefined) this.#options.send({ type: 'demand', demand: this.#demand });
  }

  #onMessage(message: NetworkMessage): void {
    if (message.type === 'network') {
      if (this.#rows.onMessage(message)) this.#onRows();
      const { version: told, complete, rows } = message;
      this.#link.send({ type: 'rows', version: told, complete, rows });
      this.#decide();
      this.address.onRows();
      this.keptAddresses.start();
      if (Object.keys(rows).some((key) => /^(?:ambassadors|service|compose|ports)\//.test(key)))
        this.#updateAmbassadors();
      this.kernel?.request();
    } else {
      const box = this.#options.credentials.current?.box.publicKey ?? '';
      const isNew = this.#secrets.replace(message.secrets, box);
      if (isNew) this.#link.send(this.#secretsMessage());
    }
  }

  #followNames(): void {
    const { names, runtimes } = this.#options;
    const { networks, containerNames } = runtimes.container;
    if (this.#rows.version !== undefined) {
      networks.follow(this.#rows.sharedNetworks);
      containerNames.follow(this.#rows.compose?.services);
    }
    names?.update(this.#isWitness ? undefined : this.#rows.named, networks.bridges);
    names?.share(this.#rows.sharedNetworks);
  }

  #ambassadorsIfUsed(): Promise<Ambassadors> | undefined {
    if (this.#rows.ambassadors === undefined || this.#options.names === undefined || this.#isWitness)
      return this.#ambassadors;
    return (this.#ambassadors ??= import('./names/ambassadors.ts').then(
      ({ Ambassadors }) =>
        new Ambassadors(this.#options, this.#rows, (problem) => {
          this.#ambassadorProblem = problem;
          this.#sendReport();
        }),
    ));
  }

  #updateAmbassadors(): void {
    if (!this.#hasLeft) void this.#ambassadorsIfUsed()?.then((one) => one.request());
  }

  /** Without rows, the rules of an earlier agent stay. */
  #followSegments(): void {
    if (this.#rows.version !== undefined) this.strict.follow(this.#rows.segments);
  }

  #onEngineNetworks(): void {
    this.#followNames();
    this.#routes.update();
    if (this.#engineNetworks !== this.#reportedNetworks) this.#sendReport();
  }

  get #engineNetworks(): string {
    const { joinable, subnets } = this.#options.runtimes.container.networks;
    return JSON.stringify([joinable, subnets]);
  }

  #onRows(): void {
    this.clients.request();
    this.#followSegments();
    this.#followNames();
    if (this.#rows.sharedNetworks !== undefined) void this.strict.verify(); // Their bridges are in its rules.
    const { members } = this.#rows;
    if (isDeepStrictEqual(members, this.#members)) return;
    this.#members = members;
    this.#options.onMembers();
  }

  onStatus({ state }: Status): void {
    this.#sendReplicasSoon();
    this.kernel?.request();
    this.clients.request();
    if (state === 'running') this.#options.names?.onReplicaStart();
    if (this.#rows.sharedNetworks !== undefined) this.#routes.update();
    this.#updateAmbassadors();
  }

  #onKernel(): void {
    this.#sendReplicasSoon();
    if (this.#kernelState !== this.#reportedPorts) this.#sendReport();
  }

  get #kernelState(): string {
    return JSON.stringify([this.kernel?.facts, this.kernel?.problems]);
  }

  #replicasMessage(): ToProxy {
    const { serving } = this.#options.supervisor();
    return { type: 'replicas', replicas: [...(this.kernel?.withDirect(serving) ?? serving)] };
  }

  /** N2. Changes within one turn are sent together. */
  #sendReplicasSoon(): void {
    if (this.#isSending || !this.#link.isOpen) return;
    this.#isSending = true;
    setImmediate(() => {
      this.#isSending = false;
      const message = this.#replicasMessage();
      const text = JSON.stringify(message);
      if (text === this.#told) return;
      this.#told = text;
      this.#link.send(message);
    });
  }

  onOtelChange(): void {
    this.#link.refresh();
  }

  /** The state of the names of services has changed. */
  onNames(): void {
    for (const message of this.#namesMessages()) this.#link.send(message);
    this.#sendReport();
  }

  /** Call before the session ends. See `SharedAddress.leave`. */
  async leaveAddresses(how: Parameters<SharedAddress['leave']>[0]): Promise<void> {
    await Promise.all([this.address.leave(how), this.keptAddresses.leave(how)]);
  }

  /** Call when the agent stops together with its services. */
  async leave(): Promise<void> {
    this.#hasLeft = true;
    await Promise.all([
      this.#leaveProxy(),
      this.#options.names?.leave(),
      this.strict.leave(),
      this.clients.leave(),
      this.#ambassadors?.then((one) => one.leave()),
      this.kernel?.leave(),
    ]);
  }

  async #leaveProxy(): Promise<void> {
    if (this.#clusterId === undefined) return;
    try {
      await this.#link.leave();
    } catch (error) {
      this.#options.log({ error: messageOf(error) }, 'cannot notify the proxy that this node is leaving');
    }
  }

  /** Call when the agent stops. Its services and the proxy keep running. */
  close(): void {
    clearTimeout(this.#idle);
    clearInterval(this.#logTimer);
    this.#options.runtimes.container.networks.onChange = undefined;
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#link.close();
    this.#rows.close();
    this.strict.close();
    this.clients.close();
    void this.#ambassadors?.then((one) => one.close());
    this.kernel?.close();
    this.#options.names?.close();
  }

  /** Starts or leaves the proxy, which runs while there are ports, routes or a shared address (N1). */
  #decide(): void {
    const clusterId = this.#options.clusterId();
    if (clusterId === undefined || this.#hasLeft) return;
    if (this.#clusterId !== clusterId) {
      void this.#leaveProxy(); // N3
      this.#clusterId = clusterId;
    }
    this.#isAwaitingCertificate = this.#lacksCertificate;
    if (this.#isAwaitingCertificate) this.#options.onCertificateNeeded();
    if (this.#isWitness) {
      if (this.#link.isOpen) void this.#end();
      else this.#idle ??= setTimeout(() => void this.#end(), 0);
    } else if (this.#rows.needProxy) {
      clearTimeout(this.#idle);
      this.#idle = undefined;
      if (!this.#isAwaitingCertificate) this.#link.open();
    } else if (this.#rows.version !== undefined) {
      // An earlier agent may have attached this node.
      this.#idle ??= setTimeout(() => void this.#end(), this.#link.isOpen ? idleMs : 0);
    }
  }

  get #isWitness(): boolean {
    return this.#rows.isWitness(this.#options.nodeId);
  }

  /** N4. The list of members shows that the cluster is secure. */
  get #lacksCertificate(): boolean {
    if (this.#rows.version === undefined || this.#members === undefined) return false;
    return this.#options.proxyCredentials.current === undefined && !this.#mayBorrow && !this.#link.isOpen;
  }

  async #end(): Promise<void> {
    await this.#leaveProxy();
    this.#report({});
  }

  #greeting(): ToProxy[] {
    const { version: told, all } = this.#rows;
    const replicas = this.#replicasMessage();
    this.#told = JSON.stringify(replicas);
    return [
      this.#attachment(),
      ...this.#namesMessages(),
      ...(told === undefined ? [] : [{ type: 'rows', version: told, complete: true, rows: all } as const]),
      this.#secretsMessage(),
      replicas,
    ];
  }

  #namesMessages(): ToProxy[] {
    const isRouted = this.#options.names?.isRouted;
    return isRouted === undefined ? [] : [{ type: 'names', isRouted }];
  }

  get #isExposed(): boolean {
    return this.#options.insecure || this.#options.credentials.current !== undefined;
  }

  get #obstacle(): string | undefined {
    return this.#isExposed
      ? undefined
      : 'its proxy listens on loopback only, because the cluster is not secure';
  }

  #socket(): string {
    const { directory, users } = this.#options;
    return proxySocket(this.#clusterId ?? '', { directory, user: users.proxy });
  }

  #secretsMessage(): ToProxy {
    const { all } = this.#secrets;
    return { type: 'secrets', secrets: this.#isolation?.reseal(all) ?? all };
  }

  #attachment(): ToProxy {
    const { nodeId: node, clusterId, directory } = this.#options;
    const own = this.#options.proxyCredentials.current;
    return {
      type: 'attach',
      node,
      clusterId: clusterId() ?? '',
      directory,
      isExposed: this.#isExposed,
      ports: this.#ports,
      version: linkVersionOf(buildOf(version)),
      program: proxyProgram,
      socket: this.#socket(),
      isolated: this.#isolation?.facts(own),
      credentials: this.#isolation === undefined ? own : undefined,
      otel: this.#options.otel.selection,
    };
  }

  #onProxy(message: FromProxy): void {
    if (message.type === 'access') return this.#options.onAccessLog(message.service, message.lines);
    if (message.type === 'requests') return this.#options.otel.running?.onRequests(message);
    if (message.type === 'pong') return this.address.onPong(message.lacksPorts);
    if (message.type === 'demand') this.#demand = message.demand;
    if (message.type !== 'listening') return void this.#options.send(message);
    const { port, dns, routePorts, problems, held = [], build = null } = message;
    this.#busy = message.busy ?? [];
    this.kernel?.onProxy(message.open);
    if (port !== undefined && this.#isolation !== undefined) saveRelayPort(this.#options.directory, port);
    this.#report(
      {
        ...(port !== undefined && { port }),
        ...(dns !== undefined && { dns }),
        ...(routePorts !== undefined && { routePorts }),
        ...(problems.length > 0 && { problems }),
        ...(held.length > 0 && { held }),
      },
      build,
    );
  }

  #report(proxy: NodeProxy, build?: string | null): void {
    this.#proxy = proxy;
    this.#build = build;
    this.#sendReport();
  }

  #sendReport(): void {
    const { names, send } = this.#options;
    const problems = [
      this.strict.problem ?? [],
      this.clients.problem ?? [],
      names?.problem ?? [],
      this.#ambassadorProblem ?? [],
      this.#proxy.problems ?? [],
      this.kernel?.problems ?? [],
    ]
      .flat()
      .slice(0, limits.proxyProblemsMax)
      .map((one) => one.slice(0, limits.proxyProblemChars));
    this.#reportedPorts = this.#kernelState;
    const { joinable, subnets } = this.#options.runtimes.container.networks;
    const proxy = {
      ...this.#proxy,
      ...this.kernel?.facts,
      ...(problems.length > 0 && { problems }),
      ...(Object.keys(subnets).length > 0 && { subnets }),
    };
    const engineNetworks = [...joinable];
    this.#reportedNetworks = this.#engineNetworks;
    send({ type: 'proxy', proxy, build: this.#build, ...(engineNetworks.length > 0 && { engineNetworks }) });
  }

  #boundLog(): void {
    if (this.#clusterId === undefined || !this.#link.isOpen) return;
    try {
      const socket = this.#socket(); // This also restores its directory.
      boundLog(proxyLogOf(socket), agentLimits.logFileBytesMax);
      // The successor of a proxy of release 0.2.0 writes to the log of that one.
      const released = releasedSocketOf(socket);
      if (isOwnDirectory(dirname(released))) boundLog(proxyLogOf(released), agentLimits.logFileBytesMax);
    } catch (error) {
      this.#options.log({ error: messageOf(error) }, 'cannot shorten the log of the proxy');
    }
  }
}
