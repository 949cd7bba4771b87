// A zone in memory, which another person changes, too.

import {
  type DnsProvider,
  isSameSet,
  ProviderError,
  type RecordSet,
  type RecordType,
} from '../../src/features/dns-records/provider.ts';

export class MemoryProvider implements DnsProvider {
  readonly sets = new Map<string, RecordSet>();
  /** How often something was written. */
  writes = 0;
  /** Thrown by the next calls. */
  failure: Error | undefined;

  async list(): Promise<readonly RecordSet[]> {
    if (this.failure !== undefined) throw this.failure;
    return [...this.sets.values()];
  }

  async read(name: string, type: RecordType): Promise<RecordSet | undefined> {
    return this.sets.get(`${type} ${name}`);
  }

  async change(before: RecordSet | undefined, after: RecordSet | undefined): Promise<void> {
    this.apply(before, after);
  }

  apply(before: RecordSet | undefined, after: RecordSet | undefined): void {
    const { type, name } = (after ?? before) as RecordSet;
    if (!isSameSet(this.sets.get(`${type} ${name}`), before))
      throw new ProviderError('CONFLICT', 'another set');
    if (after === undefined) this.sets.delete(`${type} ${name}`);
    else this.put(after);
    this.writes += 1;
  }

  /** What a person does. */
  put(set: RecordSet): void {
    this.sets.set(`${set.type} ${set.name}`, set);
  }
}
