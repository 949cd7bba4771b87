// The nodes of this machine: those whose agents have attached to this proxy, and what these agents know of their replicas.
//
// M1. A node stays when its agent ends (L2 of proxy-link.ts). It goes when the agent detaches it, or when the agent's directory is gone.

import { statSync } from 'node:fs';
import type { ToProxy } from '../protocol/agent/proxy-link.ts';

export type Attachment = Extract<ToProxy, { type: 'attach' }>;
type ReplicasMessage = Extract<ToProxy, { type: 'replicas' }>;
type Told = ReplicasMessage['replicas'][number];

export interface LocalReplica extends Told {
  readonly node: string;
  /** It has been ready since it has these ports: so it may be about to leave, and still serves. */
  readonly wasReady: boolean;
}

export class LocalNodes {
  readonly #attached = new Map<string, Attachment>();
  /** By node, then by id. */
  readonly #replicas = new Map<string, ReadonlyMap<string, LocalReplica>>();
  readonly #listeners = new Set<() => void>();

  /** The node that attached first comes first. */
  get attachments(): readonly Attachment[] {
    return [...this.#attached.values()];
  }

  /** Whether other machines may connect. */
  get isExposed(): boolean {
    return this.attachments.some((one) => one.isExposed);
  }

  has(node: string): boolean {
    return this.#attached.has(node);
  }

  /** Undefined: no agent of this machine knows it. */
  replica(id: string): LocalReplica | undefined {
    for (const replicas of this.#replicas.values()) {
      const replica = replicas.get(id);
      if (replica !== undefined) return replica;
    }
    return undefined;
  }

  replicasOf(service: string): readonly LocalReplica[] {
    return [...this.#replicas.values()].flatMap((replicas) =>
      [...replicas.values()].filter((one) => one.service === service),
    );
  }

  /** Whether the agent of `node` has told of its replicas. */
  isKnown(node: string): boolean {
    return this.#replicas.has(node);
  }

  /** Answers how to end it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  attach(attachment: Attachment): void {
    this.#attached.set(attachment.node, attachment);
    this.#tell();
  }

  setReplicas(node: string, told: readonly Told[]): void {
    const before = this.#replicas.get(node);
    const replicas = told.map((one): LocalReplica => {
      const earlier = before?.get(one.id);
      const isSame = earlier !== undefined && JSON.stringify(earlier.ports) === JSON.stringify(one.ports);
      return { ...one, node, wasReady: one.isReady || (isSame && earlier.wasReady) };
    });
    this.#replicas.set(node, new Map(replicas.map((one) => [one.id, one])));
    this.#tell();
  }

  detach(node: string): void {
    this.#attached.delete(node);
    this.#replicas.delete(node);
    this.#tell();
  }

  /** Nodes whose directories were removed, as tests and people do without a word. */
  withoutDirectory(): readonly string[] {
    return this.attachments.filter(({ directory }) => isGone(directory)).map(({ node }) => node);
  }

  #tell(): void {
    for (const listener of this.#listeners) listener();
  }
}

function isGone(directory: string): boolean {
  try {
    statSync(directory);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'EACCES'; // The agent may be another user.
  }
}
