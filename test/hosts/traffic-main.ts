// Clients of a service in a box: requests over kept connections and WebSockets that stay open, through the proxy of every box. It tells its
// parent what it has seen, and ends when it is told to.

import http from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TLSSocket } from 'node:tls';
import { WebSocket } from 'ws';
import { messageOf } from '../../src/lib/errors.ts';

export interface TrafficOrder {
  /** Each leads to the service. */
  readonly urls: readonly string[];
  /** Host of the route, for those with https. */
  readonly host: string;
  /** PEM of who signs its certificates. */
  readonly ca: string;
}

export interface TrafficReport {
  readonly answered: number;
  /** What the service said. */
  readonly answers: readonly string[];
  readonly failures: readonly string[];
  /** WebSockets that answer. */
  readonly open: number;
  /** Replicas whose WebSockets were closed. */
  readonly closed: readonly string[];
  /** Serial numbers of the certificates that clients were shown. */
  readonly certificates: readonly string[];
}

/** Between two requests of one client, and two messages over one WebSocket, in milliseconds. */
const pauseMs = 10;
const messageMs = 200;
const reportMs = 100;
const clientsOfUrl = 3;

const order = JSON.parse(process.argv[2] ?? '') as TrafficOrder;
const answers = new Set<string>();
const certificates = new Set<string>();
const failures: string[] = [];
const closed: string[] = [];
let answered = 0;
let open = 0;
const over = new AbortController();

const optionsFor = (url: string): https.AgentOptions =>
  url.startsWith('https:') ? { ca: order.ca, servername: order.host } : {};

async function request(url: string, agent: http.Agent): Promise<void> {
  const { get } = url.startsWith('https:') ? https : http;
  const answer = await new Promise<http.IncomingMessage>((resolve, reject) => {
    const headers = url.startsWith('https:') ? { host: order.host } : {};
    get(url, { agent, headers }, resolve).on('error', reject);
  });
  const body = await text(answer);
  if (answer.statusCode !== 200) throw new Error(`${answer.statusCode} ${body.slice(0, 200)}`);
  answered += 1;
  answers.add(body);
}

async function requests(url: string): Promise<void> {
  const options = { keepAlive: true, maxSockets: 1, ...optionsFor(url) };
  const agent = url.startsWith('https:') ? new https.Agent(options) : new http.Agent(options);
  for (; !over.signal.aborted; await sleep(pauseMs)) {
    try {
      await request(url, agent);
    } catch (error) {
      failures.push(`${new Date().toISOString()} ${url}: ${messageOf(error)}`);
    }
  }
  agent.destroy();
}

/** One that is open until its replica ends, and then another one. */
async function socket(url: string): Promise<void> {
  while (!over.signal.aborted) {
    let replica = '';
    await new Promise<void>((resolve) => {
      const one = new WebSocket(url.replace(/^http/, 'ws'), {
        headers: { host: order.host },
        ...optionsFor(url),
      });
      let waiting = 0;
      const timer = setInterval(() => {
        if (over.signal.aborted) return one.close();
        waiting += 1;
        if (waiting > 50) failures.push(`${url}: the WebSocket to ${replica} does not answer`);
        if (one.readyState === one.OPEN) one.send('hello');
      }, messageMs);
      one.on('upgrade', ({ socket: secure }) => {
        if ('getPeerCertificate' in secure) {
          certificates.add((secure as TLSSocket).getPeerCertificate().serialNumber);
        }
      });
      one.on('message', (data: Buffer) => {
        if (replica === '') open += 1;
        replica = data.toString();
        waiting = 0;
      });
      one.on('error', (error) =>
        failures.push(`${new Date().toISOString()} ${url}: WebSocket: ${error.message}`),
      );
      one.on('close', () => {
        clearInterval(timer);
        if (replica !== '') open -= 1;
        if (!over.signal.aborted) closed.push(replica);
        resolve();
      });
    });
  }
}

function report(): void {
  const seen: TrafficReport = {
    answered,
    answers: [...answers],
    failures,
    open,
    closed,
    certificates: [...certificates],
  };
  process.send?.(seen);
}

const clients = [
  ...order.urls.map(socket),
  ...order.urls.flatMap((url) => Array.from({ length: clientsOfUrl }, () => requests(url))),
];
const reports = setInterval(report, reportMs);
process.once('message', () => {
  clearInterval(reports);
  report();
  over.abort();
  void Promise.all(clients).then(() => process.disconnect());
});
