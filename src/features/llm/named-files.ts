// Decides where each node gets a named file, and which files it may remove.
// Owns: the last report of each connected node. Agents repeat them to a new leader.
// F1. A node uses the origin only if no node that it can reach has the file or is downloading it, and all ready nodes have reported.
// F2. Of the nodes with an uploaded file that is in use, the first `uploadCopies` by name keep it. The order is fixed, so nodes that
//     free space at the same time, even under different leaders, never count on each other's copy.
// F3. A node may copy a file only for a replica of its own, or as the second node of an upload.

import { messageOf, OrionError } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { restrictsNodes } from '../../model/security/node-trust.ts';
import type { NamedFile } from '../../model/services/named-file-schema.ts';
import { namedFileLimits } from '../../model/services/named-files.ts';
import type { FilePlan, FileReport, FileSource, WantedFile } from '../../protocol/agent/named-files.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';

interface FleetFilesOptions {
  readonly controlPlane: Pick<ControlPlane, 'view' | 'controlTerm' | 'proposeAsLeader'>;
  readonly agents: Pick<Agents, 'send'>;
  readonly freeBytesOf: (node: string) => number;
  readonly log: Log;
}

interface NodeFiles extends FileReport {
  readonly node: string;
  /** The digests that it gets from their origins. */
  readonly downloads: Set<string>;
  /** The digests that clients are sending to it. */
  readonly uploads: Set<string>;
  /** The digests that it was asked to copy, and does not have yet. */
  readonly copies: Set<string>;
}

export class FleetFiles {
  readonly #options: FleetFilesOptions;
  readonly #nodes = new Map<string, NodeFiles>();
  /** Nodes whose command is in flight. */
  readonly #recording = new Set<string>();

  constructor(options: FleetFilesOptions) {
    this.#options = options;
  }

  onReport(node: string, report: FileReport): void {
    const { controlPlane, agents } = this.#options;
    const { requestId, held, partial, wanted } = report;
    const before = this.#nodes.get(node);
    const active = wanted.filter(
      ({ sha256, origin }) => origin === 'active' || (origin === 'known' && before?.downloads.has(sha256)),
    );
    const downloads = new Set(active.map(({ sha256 }) => sha256));
    const copies = new Set([...(before?.copies ?? [])].filter((sha256) => !held.includes(sha256)));
    const own: NodeFiles = { ...report, node, downloads, uploads: before?.uploads ?? new Set(), copies };
    this.#nodes.set(node, own);
    void this.#record(node);
    if (controlPlane.controlTerm() === undefined || held.length + partial.length + wanted.length === 0)
      return;
    const sources = Object.fromEntries(wanted.map((file) => [file.sha256, this.#chooseSource(own, file)]));
    agents.send(node, {
      type: 'files.plan',
      requestId,
      sources,
      ...this.#removable(own),
      ...this.#readers(own),
    });
    for (const sha256 of held) if (own.uploads.delete(sha256)) this.#orderCopies(sha256);
  }

  forget(node: string): void {
    this.#nodes.delete(node);
  }

  /** The node that takes an upload. Undefined if one has the file. Throws BUSY. */
  chooseReceiver(sha256: string): string | undefined {
    if (this.#holders(sha256).length > 0) {
      this.#orderCopies(sha256);
      return undefined;
    }
    const [best] = this.#receivers(sha256);
    if (best === undefined)
      throw new OrionError('BUSY', 'No connected node can store the file: start or upgrade an agent.');
    if (best.uploads.size < namedFileLimits.perNodeMax) best.uploads.add(sha256);
    return best.node;
  }

  #orderCopies(sha256: string): void {
    const lacking = Math.max(0, namedFileLimits.uploadCopies - this.#holders(sha256).length);
    for (const { node, copies } of this.#receivers(sha256).slice(0, lacking)) {
      if (copies.size < namedFileLimits.perNodeMax) copies.add(sha256);
      this.#options.agents.send(node, { type: 'files.copy', sha256 });
    }
  }

  /** Lists the nodes that may copy each file (F3). */
  #readers({ held, partial, wanted }: NodeFiles): Pick<FilePlan, 'readers'> {
    const { view } = this.#options.controlPlane;
    if (!restrictsNodes(view)) return {};
    const digests = [...held, ...partial, ...wanted.map(({ sha256 }) => sha256)];
    const readers = new Map(digests.map((sha256) => [sha256, new Set<string>()]));
    for (const { spec } of view.assignments.values())
      for (const { sha256 } of spec.workload.namedFiles ?? []) readers.get(sha256)?.add(spec.node);
    for (const { node, copies } of this.#nodes.values())
      for (const sha256 of copies) readers.get(sha256)?.add(node);
    return { readers: Object.fromEntries([...readers].map(([sha256, nodes]) => [sha256, [...nodes]])) };
  }

  /** The nodes without the file: first those that can resume, then by free space. */
  #receivers(sha256: string): readonly NodeFiles[] {
    const { freeBytesOf } = this.#options;
    const resumes = ({ partial, uploads }: NodeFiles): number =>
      Number(partial.includes(sha256) || uploads.has(sha256));
    return [...this.#nodes.values()]
      .filter(({ held }) => !held.includes(sha256))
      .toSorted((a, b) => resumes(b) - resumes(a) || freeBytesOf(b.node) - freeBytesOf(a.node));
  }

  #holders(sha256: string): readonly NodeFiles[] {
    return [...this.#nodes.values()].filter(({ held }) => held.includes(sha256));
  }

  /** Prefers another node to the origin (F1). */
  #chooseSource(own: NodeFiles, { sha256, origin, skipped }: WantedFile): FileSource {
    const { nodes } = this.#options.controlPlane.view;
    if (own.downloads.has(sha256)) return { kind: 'origin' };
    const downloaders = [...this.#nodes.values()].filter(({ downloads }) => downloads.has(sha256));
    for (const { node, port } of [...this.#holders(sha256), ...downloaders]) {
      const address = nodes.get(node)?.status.address;
      if (node === own.node || skipped.includes(node) || port === undefined || address === undefined)
        continue;
      return { kind: 'node', node, address, port };
    }
    const silent = [...nodes.values()].filter(({ metadata }) => !this.#nodes.has(metadata.name));
    if (silent.some((node) => node.status.state === 'ready')) return { kind: 'wait' };
    if (origin === 'none') {
      const offline = silent.filter(({ status }) => status.files?.includes(sha256));
      return { kind: 'missing', offline: offline.map(({ metadata }) => metadata.name) };
    }
    own.downloads.add(sha256);
    return { kind: 'origin' };
  }

  #removable({ node, held }: NodeFiles): Pick<FilePlan, 'unused' | 'spare'> {
    const { view } = this.#options.controlPlane;
    const services = [...view.services.values()];
    const used = [
      ...services.flatMap(({ spec }) => spec.namedFiles ?? []),
      ...[...view.assignments.values()].flatMap(({ spec }) => spec.workload.namedFiles ?? []),
    ];
    const earlier = services
      .flatMap(({ metadata }) => view.revisionsOf(metadata.name))
      .flatMap(({ spec }) => spec.namedFiles ?? []);
    const uploaded = digestsOf(used.filter(({ url }) => url === undefined));
    const named = digestsOf([...used, ...earlier.filter(({ url }) => url === undefined)]);
    const mustKeep = (sha256: string): boolean =>
      uploaded.has(sha256) &&
      this.#holders(sha256).filter((other) => other.node < node).length < namedFileLimits.uploadCopies; // F2
    return {
      unused: held.filter((sha256) => !named.has(sha256)),
      spare: held.filter((sha256) => named.has(sha256) && !mustKeep(sha256)),
    };
  }

  /** After a failure, the next report tries again. */
  async #record(node: string): Promise<void> {
    const { controlPlane, log } = this.#options;
    const { view } = controlPlane;
    const term = controlPlane.controlTerm();
    const report = this.#nodes.get(node);
    if (term === undefined || report === undefined || this.#recording.has(node)) return;
    const files = report.held.toSorted();
    if (String(files) === String(view.nodes.get(node)?.status.files ?? [])) return;
    this.#recording.add(node);
    try {
      await controlPlane.proposeAsLeader(term, { kind: 'node.files', fence: { term }, node, files });
    } catch (error) {
      log({ node, error: messageOf(error) }, 'failed to record the files of a node');
    }
    this.#recording.delete(node);
    if (this.#nodes.get(node) !== report) void this.#record(node);
  }
}

const digestsOf = (files: readonly NamedFile[]): ReadonlySet<string> =>
  new Set(files.map(({ sha256 }) => sha256));
