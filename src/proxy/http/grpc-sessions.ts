// HTTP/2 connections to replicas, for gRPC: one for all requests to a port of a replica.

import http2, { type ClientHttp2Session } from 'node:http2';
import type { Backend, Backends } from '../backends.ts';
import { httpLimits } from './limits.ts';

export class GrpcSessions {
  readonly #backends: Backends;
  /** By replica and port. */
  readonly #sessions = new Map<string, Promise<ClientHttp2Session>>();

  constructor(backends: Backends) {
    this.#backends = backends;
  }

  get(backend: Backend, port: string | undefined): Promise<ClientHttp2Session> {
    const key = `${backend.id}/${port ?? ''}`;
    let session = this.#sessions.get(key);
    if (session === undefined) {
      session = this.#open(backend, port, () => this.#sessions.delete(key));
      this.#sessions.set(key, session);
    }
    return session;
  }

  /** Calls `onEnd` when the session accepts no more requests. */
  async #open(backend: Backend, port: string | undefined, onEnd: () => void): Promise<ClientHttp2Session> {
    try {
      const socket = await this.#backends.open(backend, port);
      const session = http2.connect('http://service', { createConnection: () => socket });
      session.on('error', ignore); // its streams report the error
      session.on('goaway', onEnd);
      session.on('close', onEnd);
      // Calls in flight continue.
      session.setTimeout(httpLimits.sessionIdleMs, () => {
        onEnd();
        session.close();
      });
      return session;
    } catch (error) {
      onEnd();
      throw error;
    }
  }
}

const ignore = (): void => {};
