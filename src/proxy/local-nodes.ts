// The nodes whose agents are attached to this proxy, and the replicas that those agents report.
//
// M1. A node stays when its agent exits (L2 of proxy-link.ts). It is removed when the agent detaches it, or its directory is
//     gone.

import { statSync } from 'node:fs';
import type { ToProxy } from '../protocol/agent/proxy-link.ts';

export type Attachment = Extract<ToProxy, { type: 'attach' }>;
type ReplicasMessage = Extract<ToProxy, { type: 'replicas' }>;
type Told = ReplicasMessage['replicas'][number];

export interface LocalReplica extends Told {
  readonly node: string;
  /** It has been ready on these ports, so it may be draining and still serve. */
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

  /** Undefined if no local agent reports it. */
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

  /** Whether the agent of `node` has reported its replicas. */
  isKnown(node: string): boolean {
    return this.#replicas.has(node);
  }

  /** Returns a function that unsubscribes. */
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

  /** Nodes whose directories were deleted without a detach. */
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
