// Simulated agents, run as a separate process: `simulated-agents.js COUNT URL…`. Each holds a real session with the
// leader and reports its assigned replicas as running or stopped, without starting anything.
// A number on standard input makes them report that many restarts per second from then on.

import { WebSocket } from 'ws';
import { announcedCapabilities, capabilitiesHeader } from '../src/model/capabilities.ts';
import {
  agentProtocolVersion,
  type AgentDown,
  type AgentUp,
  type Assigned,
} from '../src/protocol/agent/agent.ts';

/** Before the next try to reach a peer. */
const retryMs = 200;

class SimulatedAgent {
  readonly #node: string;
  readonly #peers: readonly string[];
  /** The assignments that it runs, and its last report of each. As a real agent, it repeats that one in a new session. */
  readonly #running = new Map<string, AgentUp>();
  /** Rises over sessions, as that of a real agent does. */
  #sequence = 0;
  #next: number;
  #beat: NodeJS.Timeout | undefined;
  #send: ((message: AgentUp) => void) | undefined;
  #restarts = 0;

  constructor(number: number, peers: readonly string[]) {
    this.#node = `node-${String(number).padStart(4, '0')}`;
    this.#peers = peers;
    this.#next = number;
  }

  connect(url = this.#peers[this.#next % this.#peers.length] ?? ''): void {
    this.#next += 1;
    const socket = new WebSocket(`${url.replace(/^http/, 'ws')}/ws`, {
      perMessageDeflate: false,
      headers: { [capabilitiesHeader]: announcedCapabilities },
    });
    let leader: string | null = null;
    const send = (message: AgentUp): void => socket.send(JSON.stringify(message));
    socket.on('open', () => send(this.#hello()));
    socket.on('message', (data: Buffer) => {
      const message = JSON.parse(data.toString()) as AgentDown;
      if (message.type === 'redirect') leader = message.leader;
      else this.#onMessage(message, send);
    });
    socket.on('error', () => undefined); // 'close' follows
    socket.on('close', () => {
      clearInterval(this.#beat);
      this.#send = undefined;
      setTimeout(() => this.connect(leader ?? undefined), leader === null ? retryMs : 0);
    });
  }

  /** Reports a restart of its replicas in turn. */
  restartOne(): void {
    const assignmentId = [...this.#running.keys()][this.#restarts % this.#running.size];
    if (assignmentId === undefined) return;
    this.#restarts += 1;
    const report = this.#runs(assignmentId, Math.ceil(this.#restarts / this.#running.size));
    this.#send?.(report);
  }

  #hello(): AgentUp {
    return {
      type: 'hello',
      protocol: agentProtocolVersion,
      agentId: `agent-of-${this.#node}`,
      nodeId: this.#node,
      name: this.#node,
      address: '127.0.0.1',
      labels: {},
      capacity: { cpu: 8, memory: 2 ** 34 },
      runtimes: ['node'],
      running: [...this.#running.keys()].map((assignmentId) => ({ assignmentId, pid: 1, startedAt: '' })),
    };
  }

  #onMessage(message: AgentDown, send: (message: AgentUp) => void): void {
    if (message.type === 'welcome') {
      this.#send = send;
      this.#beat = setInterval(() => {
        send({ type: 'heartbeat', timestamp: Date.now(), metrics: { cpu: 0, memory: 0 } });
      }, message.heartbeatMs);
    } else if (message.type === 'assignments') {
      for (const assigned of message.set ?? []) this.#obey(assigned, send);
      for (const change of message.changes ?? []) {
        if (change.type === 'put') this.#obey(change.assignment, send);
        else this.#running.delete(change.assignmentId);
      }
    } else if (message.type === 'refused') {
      process.stderr.write(`${this.#node}: ${message.reason}\n`);
    }
  }

  #obey({ assignmentId, desired }: Assigned, send: (message: AgentUp) => void): void {
    if (desired === 'running') return send(this.#running.get(assignmentId) ?? this.#runs(assignmentId, 0));
    this.#running.delete(assignmentId);
    send({ ...this.#nextReport(assignmentId, 0), state: 'exited', reason: 'STOPPED' });
  }

  #runs(assignmentId: string, restarts: number): AgentUp {
    const report = this.#nextReport(assignmentId, restarts);
    this.#running.set(assignmentId, report);
    return report;
  }

  #nextReport(assignmentId: string, restarts: number): Extract<AgentUp, { type: 'status' }> {
    this.#sequence += 1;
    return { type: 'status', assignmentId, sequence: this.#sequence, state: 'running', ports: {}, restarts };
  }
}

const [count, ...peers] = process.argv.slice(2);
const agents = Array.from({ length: Number(count) }, (_, number) => new SimulatedAgent(number, peers));
for (const agent of agents) agent.connect();

process.stdin.once('data', (perSecond: Buffer) => {
  const startMs = performance.now();
  let sent = 0;
  setInterval(() => {
    const due = (Number(perSecond.toString()) * (performance.now() - startMs)) / 1_000;
    for (; sent < due; sent += 1) agents[sent % agents.length]?.restartOne();
  }, 5);
});
