// Three nodes with a container engine, whose agents report the data of their replicas.

import type { CommandResult } from '../../src/model/command.ts';
import { type Assignment, objectSchemas, type ServiceSpec } from '../../src/model/objects.ts';
import { askedPaths } from '../../src/model/scheduling/paths.ts';
import { dataMountsOf } from '../../src/model/services/binding.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

export const nodes = ['n1', 'n2', 'n3'] as const;
export const mount = { source: '/srv/db', target: '/data' };

/** Images named `volume…` declare a VOLUME, and `missing` cannot be pulled. */
export class DataWorld extends World {
  constructor() {
    super();
    this.data = ({ spec: { workload } }) => ({
      mounts: dataMountsOf(workload).filter((source) => !source.endsWith('/socket')),
      imageVolumes: workload.image?.startsWith('volume') === true ? ['/var/db'] : [],
    });
    this.nodeFault = ({ spec }) =>
      spec.workload.image === 'missing' ? { reason: 'IMAGE_FAILED', message: 'no such image' } : undefined;
    this.onChanges = (changes) => {
      for (const { after } of changes) if (after !== undefined) objectSchemas[after.kind].parse(after);
    };
    this.control.start(1);
    for (const node of nodes) this.connect(node);
  }

  override connect(node: string, options: Parameters<World['connect']>[1] = {}): void {
    super.connect(node, { runtimes: ['node', 'container'], ...options });
  }

  apply(spec: Partial<ServiceSpec>, name = 'db'): CommandResult {
    return this.run(applying(name, { [name]: { runtime: 'container', image: 'db:1', ...spec } }));
  }

  async deploy(spec: Partial<ServiceSpec>, name = 'db'): Promise<void> {
    this.apply(spec, name);
    await this.settle();
  }

  /** Every node reports that it has the paths that `spec` mounts. */
  providePaths({ mounts = [] }: Partial<ServiceSpec>): void {
    const paths = askedPaths({ runtime: 'container', mounts });
    const reports = nodes.map((node) => ({ node, states: paths.map(() => 'present' as const) }));
    this.run({ kind: 'node.paths', fence: this.lab.fence, paths, reports });
  }

  /** The node stays off until `connect`. */
  async pullPlug(node: string): Promise<void> {
    this.processesOf(node).clear();
    this.control.sessionClosed(node);
    while (this.lab.node(node).status.state !== 'down') {
      await this.tick(500);
      while (await this.commit());
    }
    await this.settle();
  }

  rows(name = 'db'): readonly Assignment[] {
    return this.lab.state.assignmentsOfService(name);
  }

  /** `index@node:revision` of each process. */
  processList(name = 'db'): string[] {
    return this.running(name)
      .map(({ spec }) => `${spec.index}@${spec.node}:${spec.revision}`)
      .sort();
  }
}
