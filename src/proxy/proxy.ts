// The proxy of one machine: wires its components together and passes the agents' messages to them.

import { randomInt } from 'node:crypto';
import type { Socket as DatagramSocket } from 'node:dgram';
import { Server } from 'node:net';
import { systemClock } from '../lib/clock.ts';
import { messageOf } from '../lib/errors.ts';
import { limits, proxyLimits } from '../lib/limits.ts';
import type { Log } from '../lib/log.ts';
import { Prng } from '../lib/prng.ts';
import { until } from '../lib/until.ts';
import { version as release } from '../model/version.ts';
import { buildOf } from '../platform/build.ts';
import type { Ends } from '../platform/net/proxy-protocol.ts';
import { type FromProxy, linkVersionOf, type ToProxy } from '../protocol/agent/proxy-link.ts';
import { AccessLog } from './access-log.ts';
import { Balancer } from './balancer.ts';
import { Connections } from './connections.ts';
import { certificateSourceOf, credentialSourceOf } from './credentials.ts';
import { DemandTracker } from './demand.ts';
import { Dialler } from './dialler.ts';
import type { ListeningSockets } from './dns/listeners.ts';
import { DnsServer } from './dns/name-server.ts';
import { HttpFront } from './http/front.ts';
import { httpLimits } from './http/limits.ts';
import { WaitingRoom } from './http/waiting-room.ts';
import { LinkServer } from './link-server.ts';
import { Gateway } from './llm/gateway.ts';
import { KeyAdmission } from './llm/keys/key-admission.ts';
import { type Attachment, LocalNodes } from './local-nodes.ts';
import type { Loopback } from './loopback.ts';
import { OpenedSecrets } from './opened-secrets.ts';
import { PublishedPorts, type Target } from './published-ports.ts';
import { chooseRelayPort, freeRelayPort } from './relay-port.ts';
import { RelaySecurity } from './relay-security.ts';
import { Relay } from './relay.ts';
import { type Handover, handOver, type Heir, type Sockets, type Told } from './replacement.ts';
import { RequestFeed } from './request-feed.ts';
import { admits } from './restricted-ports.ts';
import { routePortsOf } from './route-ports.ts';
import { serveSharedApi } from './shared-api.ts';
import { reset } from './splice.ts';
import { NetworkTable } from './table.ts';
import { isOpenOnIpv6, tcpPorts } from './tcp-ports.ts';
import { TrafficCounter } from './traffic-counter.ts';
import { UdpClients } from './udp-clients.ts';
import { endsOf, udpPorts } from './udp-ports.ts';
import { warmUp } from './warm-up.ts';

interface ProxyOptions {
  /** The path of the socket for agents. */
  readonly path: string;
  readonly log: Log;
  /** No node is left, or another proxy serves this machine. */
  readonly onEnd: () => void;
}

/** The key under which the DNS server's sockets are handed over. */
const ofNames = 'names';

export class Proxy implements Heir {
  readonly #options: ProxyOptions;
  readonly #table = new NetworkTable();
  readonly #local = new LocalNodes();
  readonly #secrets: OpenedSecrets;
  readonly #security = new RelaySecurity();
  readonly #traffic = new TrafficCounter(() => systemClock.monotonicMs());
  readonly #demand = new DemandTracker(this.#table, (demand) => this.#tellAll({ type: 'demand', demand }));
  readonly #keys = new KeyAdmission({
    table: this.#table,
    clock: systemClock,
    isSecure: () => this.#security.current !== undefined,
    send: (report) => this.#links.links[0]?.tell({ type: 'model.usage', report }),
  });
  readonly #waitingRooms: WaitingRoom[] = [];
  readonly #tcp = tcpPorts(() => this.#tellListening());
  readonly #udp = udpPorts(() => this.#tellListening());
  readonly #datagrams: UdpClients;
  readonly #published: PublishedPorts;
  readonly #relay: Relay;
  readonly #loopback: Loopback;
  readonly #http: HttpFront;
  readonly #gateway: Gateway;
  readonly #names: DnsServer;
  readonly #links: LinkServer;
  #timers: readonly NodeJS.Timeout[] = [];
  readonly #requests = new RequestFeed((batch) => this.#sendRequests(batch));
  #relayPort: number | undefined;
  #closeRelay: (() => void) | undefined;
  #served = '';
  #routesServed = '';
  /** Each agent's latest message of each type, except rows, which are in the table. */
  readonly #told = new Map<string, Map<string, Told>>();
  #toldListening = '';
  #isTelling = false;
  /** The build of the agent that started this process, or to which it is handing over. */
  #startedFor: string | undefined;
  /** The DNS server waits to inherit its sockets. */
  #isHeir = false;
  readonly #namesToInherit: Partial<ListeningSockets> = {};

  constructor(options: ProxyOptions) {
    this.#options = options;
    const { path, log } = options;
    const [table, local, security] = [this.#table, this.#local, this.#security];
    this.#secrets = new OpenedSecrets(log);
    const dialler = new Dialler({ table, local, security });
    this.#loopback = dialler.loopback;
    this.#loopback.onChange = () => this.#tellListening();
    const random = new Prng(randomInt(2 ** 32));
    const backends = new Balancer({
      table,
      local,
      dialler,
      demand: this.#demand,
      clock: systemClock,
      random,
    });
    const accessLog = new AccessLog({
      directory: () => local.attachments[0]?.directory,
      sender: () =>
        local.attachments[0]?.isolated && ((service, lines) => this.#sendAccessLog(service, lines)),
      log,
    });
    this.#gateway = new Gateway({
      table,
      local,
      loopback: this.#loopback,
      balancer: backends,
      demand: this.#demand,
      secrets: this.#secrets,
      admission: this.#keys,
      log,
    });
    this.#http = new HttpFront({
      gateway: this.#gateway,
      table,
      backends,
      waiting: this.#waitingRoom(),
      secrets: this.#secrets,
      dialling: () => security.dialling(),
      observer: {
        opened: (service) => this.#traffic.opened(service),
        answered: (responded) => {
          this.#traffic.answered(responded);
          accessLog.add(responded);
          this.#requests.add(responded);
        },
      },
      ports: this.#tcp,
      log,
    });
    local.onChange(() => {
      this.#requests.selection = local.attachments.find(({ otel }) => otel !== undefined)?.otel;
      this.#http.tracePercent = this.#requests.selection?.tracePercent;
    });
    const connections = new Connections({
      backends,
      waiting: this.#waitingRoom(),
      traffic: this.#traffic,
      http: this.#http,
    });
    this.#datagrams = new UdpClients({ backends, waiting: this.#waitingRoom(), traffic: this.#traffic });
    const isAdmitted = (target: Target, client: Ends): boolean =>
      admits(table, this.#published.nodes, target, client);
    this.#published = new PublishedPorts({
      table,
      claim: {
        tcp: (place, target) =>
          this.#names.giveWay(place, () =>
            this.#tcp.claim({
              ...place,
              owner: `service ${target.service}`,
              take: (socket) =>
                isAdmitted(target, socket) ? connections.take(socket, target) : reset(socket),
            }),
          ),
        udp: (place, target) =>
          this.#udp.claim({
            ...place,
            owner: `service ${target.service}`,
            take: (datagram, client) => {
              if (isAdmitted(target, endsOf(client))) this.#datagrams.take(datagram, client, target);
            },
          }),
      },
    });
    table.onChange(() => this.#serveRoutes());
    serveSharedApi(table, this.#tcp, () => security.dialling());
    this.#relay = new Relay({
      table,
      dialler,
      local,
      security,
      serveSlots: (socket) => this.#gateway.serveSlots(socket),
    });
    this.#names = new DnsServer({
      table,
      log,
      onChange: () => this.#tellListening(),
      isOpenOnIpv6: (port) => isOpenOnIpv6(this.#tcp, port),
      isRouted: () => this.#published.isRouted,
    });
    this.#links = new LinkServer({
      path,
      log,
      onHttp: (socket) => this.#http.takeFromApi(socket),
      onMessage: (link, message) => {
        this.#hear(link.attachment, message);
        if (message.type === 'ping')
          link.tell({ type: 'pong', lacksPorts: this.#tcp.isRefused() || this.#udp.isRefused() });
        if (message.type !== 'attach') return;
        link.tell(this.#listening());
        link.tell({ type: 'demand', demand: this.#demand.current });
        void this.#maybeReplace(message);
      },
    });
  }

  /** Waiting requests continue as soon as the leader or a local agent reports a ready replica. */
  #waitingRoom(): WaitingRoom {
    const room = new WaitingRoom(this.#demand);
    this.#table.onChange(() => room.poll());
    this.#local.onChange(() => room.poll());
    this.#waitingRooms.push(room);
    return room;
  }

  start(): Promise<void> {
    return this.#listenToAgents({ isSuccessor: false });
  }

  async prepare({ version, relayPort, told, tcp, udp }: Handover): Promise<void> {
    this.#isHeir = true;
    this.#startedFor = version;
    this.#relayPort = relayPort;
    this.#tcp.expect(new Set(tcp));
    this.#udp.expect(new Set(udp));
    for (const { attachment, message } of told) this.#hear(attachment, message);
    await warmUp();
  }

  inherit(key: string, socket: Server | DatagramSocket): void {
    if (key === ofNames) {
      const { tcp, udp } = Object.assign(this.#namesToInherit, {
        [socket instanceof Server ? 'tcp' : 'udp']: socket,
      });
      if (tcp !== undefined && udp !== undefined) this.#listenForNames({ tcp, udp });
    } else if (socket instanceof Server) this.#tcp.inherit(key, socket);
    else this.#udp.inherit(key, socket);
  }

  async takeOver(): Promise<void> {
    if (this.#isHeir) this.#listenForNames();
    this.#tcp.endInheritance();
    this.#udp.endInheritance();
    await this.#listenToAgents({ isSuccessor: true });
  }

  #listenForNames(inherited?: ListeningSockets): void {
    this.#isHeir = false;
    const [first] = this.#local.attachments;
    if (first !== undefined) this.#names.listen(first.ports.dns, inherited);
  }

  async #listenToAgents({ isSuccessor }: { readonly isSuccessor: boolean }): Promise<void> {
    if (!(await this.#links.listen({ isSuccessor }))) return this.#options.onEnd();
    this.#timers = [
      setTimeout(() => this.#endWithoutNodes(), proxyLimits.firstAgentMs),
      setInterval(() => this.#poll(), proxyLimits.directoryLookMs),
      setInterval(() => this.#tellTraffic(), proxyLimits.trafficMs),
      setInterval(() => this.#demand.sweep(), proxyLimits.demandSweepMs),
    ];
  }

  /** Stops accepting. Open connections keep the process alive until they close. */
  close(): void {
    for (const timer of this.#timers) clearInterval(timer);
    this.#keys.close();
    this.#links.close();
    this.#tcp.close();
    this.#udp.close();
    this.#datagrams.close();
    this.#http.close();
    this.#gateway.close();
    this.#names.close();
    this.#relay.close();
  }

  #hear(attachment: Attachment, message: ToProxy): void {
    const { node } = attachment;
    if (message.type !== 'rows') {
      const told = this.#told.get(node) ?? new Map<string, Told>();
      this.#told.set(node, told.set(message.type, { attachment, message }));
    }
    switch (message.type) {
      case 'attach':
        this.#local.attach(message);
        this.#poll();
        this.#serve();
        break;
      case 'rows':
        this.#table.update(node, message);
        break;
      case 'secrets':
        this.#secrets.set(node, { source: credentialSourceOf(attachment), secrets: message.secrets });
        break;
      case 'replicas':
        this.#local.setReplicas(node, message.replicas);
        break;
      case 'names':
        this.#followNames();
        break;
      case 'ping':
        if (message.hasNewAddress) for (const ports of [this.#tcp, this.#udp]) ports.openMissing();
        break;
      case 'detach':
        this.#detach(node);
        break;
      default:
        message satisfies never;
    }
  }

  /** Starts the proxy of an attaching agent's build, unless an agent of this build is connected (L3 of proxy-link.ts). */
  async #maybeReplace({ version, program, socket }: Attachment): Promise<void> {
    const { log } = this.#options;
    const path = socket ?? this.#options.path;
    const own = linkVersionOf(buildOf(release));
    const isWanted = version !== own && version !== this.#startedFor;
    if (!isWanted || this.#links.links.some(({ attachment }) => attachment.version === own)) return;
    this.#startedFor = version;
    try {
      const estate = { version, relayPort: this.#relayPort, told: this.#allTold() };
      await handOver({ program, path }, estate, {
        sockets: () => this.#sockets(),
        untilNoneWaits: (maxMs) => this.#untilNoneWaits(maxMs),
      });
      log({ version }, 'another build takes over');
      this.close();
    } catch (error) {
      this.#startedFor = undefined; // The next attachment tries again.
      log({ version, error: messageOf(error) }, 'another build cannot take over');
    }
  }

  async #untilNoneWaits(maxMs: number): Promise<void> {
    const isWaiting = (): boolean =>
      this.#gateway.hasWaiting || this.#waitingRooms.some((room) => !room.isEmpty);
    if (isWaiting()) this.#options.log({}, 'another build takes over after the waiting requests');
    await until(() => !isWaiting(), { timeoutMs: maxMs, everyMs: httpLimits.replicaPollMs });
  }

  #sockets(): Sockets {
    const { sockets: names } = this.#names;
    const [tcp, udp] = [new Map(this.#tcp.sockets), new Map(this.#udp.sockets)];
    return names === undefined
      ? { tcp, udp }
      : { tcp: tcp.set(ofNames, names.tcp), udp: udp.set(ofNames, names.udp) };
  }

  #allTold(): Told[] {
    const { told: rows } = this.#table;
    const [first] = this.#local.attachments;
    const ofNodes = [...this.#told.values()].flatMap((messages) => Array.from(messages.values()));
    return rows === undefined || first === undefined
      ? ofNodes
      : [...ofNodes, { attachment: first, message: rows }];
  }

  /** Polls for what agents change without a message: credentials, directories and socket files. */
  #poll(): void {
    for (const node of this.#local.withoutDirectory()) this.#detach(node);
    for (const { socket } of this.#local.attachments) if (socket !== undefined) void this.#links.keep(socket);
    // Of the nodes that share this proxy, one that was removed must not speak for the others.
    const { attachments } = this.#local;
    const members = attachments.filter(({ node }) => this.#table.get('member', node) !== undefined);
    try {
      this.#security.poll([...new Set([...members, ...attachments])].map(certificateSourceOf));
    } catch (error) {
      this.#options.log({ error: messageOf(error) }, 'the credentials of an agent cannot be used');
    }
  }

  #detach(node: string): void {
    this.#told.delete(node);
    this.#local.detach(node);
    this.#table.forget(node);
    this.#followNames();
    this.#endWithoutNodes();
  }

  #followNames(): void {
    const messages = [...this.#told.values()].map((told) => told.get('names')?.message);
    this.#published.route(messages.some((message) => message?.type === 'names' && message.isRouted));
  }

  #endWithoutNodes(): void {
    if (this.#local.attachments.length > 0) return;
    this.#links.close();
    this.#options.onEnd();
  }

  /** Opens the ports that agents request, without reopening any. */
  #serve(): void {
    const [first] = this.#local.attachments;
    if (first === undefined) return;
    const { isExposed, attachments } = this.#local;
    this.#published.serveFor(attachments.map(({ node }) => node));
    const wanted = JSON.stringify([first.ports, isExposed]);
    if (wanted === this.#served) return;
    this.#served = wanted;
    this.#published.expose(isExposed);
    this.#serveRoutes();
    if (!this.#isHeir) this.#listenForNames();
    void this.#openRelay();
  }

  /** Other programs may use the HTTP ports until there are routes. */
  #serveRoutes(): void {
    const [first] = this.#local.attachments;
    const hasRoutes = this.#table.entries('route').length + this.#table.entries('certificate').length > 0;
    if (first === undefined || (!hasRoutes && this.#routesServed === '')) return;
    const ports = routePortsOf(this.#table, first.ports, this.#published.kept);
    const wanted = JSON.stringify([this.#served, ports]);
    if (wanted === this.#routesServed) return;
    this.#routesServed = wanted;
    this.#http.listen({ ...ports, isExposed: this.#local.isExposed });
  }

  async #openRelay(): Promise<void> {
    const [first] = this.#local.attachments;
    if (first === undefined) return;
    const isPublished = this.#published.tcpPorts();
    this.#relayPort ??= await (first.isolated
      ? freeRelayPort(first.isolated.relayPort, isPublished)
      : chooseRelayPort(first.directory, isPublished));
    if (this.#relayPort === undefined) return;
    this.#closeRelay?.();
    this.#closeRelay = this.#tcp.claim({
      host: this.#local.isExposed ? 'any' : 'loopback',
      port: this.#relayPort,
      owner: 'the connection between proxies',
      take: (socket) => this.#relay.take(socket),
    });
  }

  /** Picks another relay port if another program took it first, or a service publishes it. */
  #maybeMoveRelay(): void {
    const port = this.#relayPort;
    if (port === undefined || !(this.#tcp.isRefused(port) || this.#published.tcpPorts()(port))) return;
    this.#relayPort = undefined;
    this.#closeRelay?.();
    this.#closeRelay = undefined;
    void this.#openRelay();
  }

  #listening(): FromProxy {
    const dns = this.#names.address;
    const { busy } = this.#loopback;
    const [first] = this.#local.attachments;
    return {
      type: 'listening',
      build: buildOf(release),
      pid: process.pid,
      ...(this.#relayPort !== undefined && { port: this.#relayPort }),
      ...(dns !== undefined && { dns }),
      ...(first !== undefined && { routePorts: { http: first.ports.http, https: first.ports.https } }),
      ...(busy.length > 0 && { busy }),
      problems: [
        ...this.#tcp.problems,
        ...this.#udp.problems,
        ...this.#http.problems,
        ...this.#names.problems,
        ...this.#loopback.problems,
      ],
      open: [...this.#tcp.exposed, ...this.#udp.exposed],
      held: [...this.#tcp.held, ...this.#udp.held].slice(0, limits.proxyProblemsMax),
    };
  }

  /** Batches the changes of one event-loop turn: one message of rows may open many ports. */
  #tellListening(): void {
    if (this.#isTelling) return;
    this.#isTelling = true;
    setImmediate(() => {
      this.#isTelling = false;
      this.#maybeMoveRelay();
      const listening = this.#listening();
      const text = JSON.stringify(listening);
      if (text === this.#toldListening) return;
      this.#toldListening = text;
      this.#tellAll(listening);
    });
  }

  #tellAll(message: FromProxy): void {
    for (const link of this.#links.links) link.tell(message);
  }

  #sendAccessLog(service: string, lines: string): boolean {
    const node = this.#local.attachments[0]?.node;
    const link = this.#links.links.find(({ attachment }) => attachment.node === node);
    if (link?.isDrained !== true) return false;
    link.tell({ type: 'access', service, lines });
    return true;
  }

  #sendRequests(batch: FromProxy): boolean {
    const link = this.#links.links.find(
      ({ attachment, isDrained }) => attachment.otel !== undefined && isDrained,
    );
    link?.tell(batch);
    return link !== undefined;
  }

  /** Reports to one agent only, because the leader adds up all reports. */
  #tellTraffic(): void {
    this.#links.links[0]?.tell({ type: 'traffic', traffic: this.#traffic.take() });
  }
}
