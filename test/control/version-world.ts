// An app on three nodes whose engines have tags of their own, and one registry. Each image is named by its version.

import { expect } from 'vitest';
import type { AssignmentReport, CommandBody, CommandResult } from '../../src/model/command.ts';
import type { Assignment } from '../../src/model/objects.ts';
import { AppWorld } from './app-world.ts';

export class VersionWorld extends AppWorld {
  /** By name. Any other name gives its tag. */
  readonly registry = new Map<string, string>();
  /** The versions that crash once they have started. */
  readonly broken = new Set<string>();
  /** `service:version` of each start, in order. */
  readonly starts: string[] = [];
  /** By `node name`. */
  readonly #tags = new Map<string, { readonly id: string; readonly byUser: boolean }>();
  /** By assignment. */
  readonly #started = new Map<string, Pick<AssignmentReport, 'image' | 'tagged'>>();

  constructor() {
    super();
    this.nodeFault = (one) => {
      if (one.spec.workload.image?.endsWith('missing') === true)
        return { reason: 'IMAGE_FAILED', message: 'no such image' };
      const crashes = one.spec.held !== true && this.broken.has(this.#resolve(one));
      return crashes ? { reason: 'CRASH_LOOP', message: 'no such table', exitCode: 1 } : undefined;
    };
  }

  /** As `docker pull` or `docker tag` on that node. */
  tagOn(node: string, id: string, name = 'app:latest'): void {
    this.#tags.set(`${node} ${name}`, { id, byUser: true });
  }

  /** The version of each process of a service, or of `job/NAME`. */
  versions(service = 'web'): (string | undefined)[] {
    return this.running(service).map(({ metadata }) => this.#started.get(metadata.name)?.image?.id);
  }

  /** Moves an app without data. */
  async moveTo(node: string): Promise<void> {
    await this.submit({ kind: 'service.move', name: 'web', index: 0, node });
    expect(this.where()).toContain(`web@${node}`);
  }

  override run(body: CommandBody): CommandResult {
    if (body.kind !== 'assignment.report') return super.run(body);
    return super.run({ ...body, reports: body.reports.map((one) => this.#withImage(one)) });
  }

  #withImage(report: AssignmentReport): AssignmentReport {
    const { assignmentId, state, reason } = report;
    const replica = this.lab.state.assignments.get(assignmentId);
    if (
      replica !== undefined &&
      !this.#started.has(assignmentId) &&
      (state === 'running' || reason === 'CRASH_LOOP')
    ) {
      const { service, node, workload } = replica.spec;
      const id = this.#resolve(replica);
      const tagged = this.#tags.get(`${node} ${workload.image}`)?.id ?? '';
      this.#started.set(assignmentId, { image: { id, digests: [`app@${id}`] }, tagged });
      this.starts.push(`${service}:${id}`);
    }
    return { ...report, ...this.#started.get(assignmentId) };
  }

  /** As agent/runtimes/containers/images.ts. */
  #resolve({ spec: { node, workload, pin, knownTag, pullsImage } }: Assignment): string {
    const { image = '', container } = workload;
    const tag = this.#tags.get(`${node} ${image}`);
    const isMoved = knownTag !== undefined && tag?.byUser === true && tag.id !== knownTag;
    if (pin !== undefined && !isMoved) return pin.id;
    if (tag !== undefined && pullsImage !== true && container?.pull !== 'always') return tag.id;
    const id = this.registry.get(image) ?? image.replace(/.*:/, '');
    if (id !== tag?.id) this.#tags.set(`${node} ${image}`, { id, byUser: false });
    return id;
  }
}
