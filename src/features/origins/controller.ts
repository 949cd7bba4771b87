// Asks the origins of mounted files for changes, and stores these (schema.ts).

import { present } from '../../lib/assert.ts';
import { randomHex } from '../../lib/hash.ts';
import type { Service } from '../../model/objects.ts';
import { fileKeySecret } from '../../model/security/own-secrets.ts';
import { fileKeyUse } from '../../model/security/secret-uses.ts';
import { originsOf, withCurrentFiles } from '../../model/services/mounted-files.ts';
import type { Origin } from '../../model/services/site-schema.ts';
import { readOrigin } from '../../protocol/agent/origins.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { FeatureHost } from '../../server/feature.ts';
import type { OriginCommand } from './schema.ts';

type Host = Pick<FeatureHost, 'peer' | 'agents' | 'propose' | 'openSecret' | 'registrar' | 'ports' | 'clock'>;
type Change = OriginCommand['changes'][number];

const askMs = 5_000;
/** O3. The pause after a change doubles up to this, and is forgotten after twice as long. */
const pauseMsMax = 3_600_000;
const copyMs = 30_000;

export class OriginController extends LeaderLoop {
  readonly #host: Host;
  /** By service. */
  readonly #pauses = new Map<string, { readonly untilMs: number; readonly ms: number }>();
  #asksAtMs = -Infinity;

  constructor(host: Host, onError: (error: unknown) => void) {
    super(onError);
    this.#host = host;
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    const nowMs = this.#host.clock.monotonicMs();
    if (nowMs < this.#asksAtMs) return undefined;
    this.#asksAtMs = nowMs + askMs;
    for (const [name, { untilMs, ms }] of this.#pauses)
      if (nowMs > untilMs + 2 * ms) this.#pauses.delete(name);
    const due = [...this.#host.peer.view.services.values()]
      .filter((one) => originsOf(one, one.spec).length > 0)
      .filter(({ metadata }) => nowMs >= (this.#pauses.get(metadata.name)?.untilMs ?? 0));
    if (due.length === 0) return undefined;
    return async () => {
      for (const service of due) await this.attempt(() => this.#refresh(term, service));
    };
  }

  /** The files of a service change together, such as a certificate and its key. */
  async #refresh(term: number, service: Service): Promise<void> {
    const { propose, ports, clock } = this.#host;
    const { name } = service.metadata;
    const found = await Promise.all(originsOf(service, service.spec).map((one) => this.#ask(service, one)));
    const changes = found.filter((one) => typeof one === 'object');
    if (changes.length === 0 || found.includes('changing')) return;
    const ms = Math.min(2 * (this.#pauses.get(name)?.ms ?? askMs), pauseMsMax);
    this.#pauses.set(name, { untilMs: clock.monotonicMs() + ms, ms });
    await ports().archives.ensure(
      changes.map(({ files }) => files),
      copyMs,
    );
    await propose(term, { kind: 'service.refreshFiles', fence: { term }, name, changes });
  }

  async #ask(
    service: Service,
    { node, path, link, target }: Origin,
  ): Promise<Change | 'changing' | undefined> {
    const { agents, openSecret, registrar, peer } = this.#host;
    const { mountedFiles = [] } = withCurrentFiles(service, service.spec);
    const { key: stored, digest } = present(
      mountedFiles.find((one) => one.target === target),
      'an origin has a mount',
    ).files;
    const plain = stored === undefined ? digest : openSecret(fileKeyUse(stored))?.split('.')[1];
    if (plain === undefined) return undefined;
    const isSecure = peer.view.security.cluster?.mode === 'locked';
    const body = { path, link, plain: plain.replace('sha256:', ''), isSecure };
    const { isChanging, changed } = (await agents.call(node, readOrigin, body)) ?? {};
    if (changed === undefined) return isChanging === true ? 'changing' : undefined;
    const { secret, ...files } = changed.files;
    const { isInVolume } = changed;
    const change = { target, replaces: digest, path: changed.path, ...(isInVolume && { isInVolume }) };
    if (secret === undefined) return isSecure ? undefined : { ...change, files };
    const id = randomHex(16);
    const key = registrar.sealSecret(fileKeySecret(id), Buffer.from(secret));
    return { ...change, files: { ...files, key: id }, key };
  }
}
