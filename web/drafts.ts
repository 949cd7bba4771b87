// Edits that were not deployed. They outlast a visit to another view, a new login and a reload of their tab.
//
// They may contain passwords, and a browser writes its storage to the disk. So they are encrypted with a key that only a logged-in page
// gets. An insecure cluster has no such key, and there a draft that may have a password stays in memory.

import { valueOf } from '../src/views/model/response.ts';
import { mayHavePassword } from './draft-passwords.ts';
import { member } from './federation/member.ts';
import { useOnce } from './live/once.ts';
import { state, ticket, useSession } from './session/session.ts';

type Entries = readonly (readonly [string, unknown])[];

const ivBytes = 12;

export class Drafts {
  readonly #user: string;
  readonly #all: Map<string, unknown>;
  /** Only the latest encryption may be stored. */
  #changes = 0;
  #isStored = true;

  constructor(user: string, entries: Entries) {
    this.#user = user;
    this.#all = new Map(entries);
    state.subscribe(() => keyOf(user) !== undefined && void this.#store()); // The key may have changed.
    addEventListener('beforeunload', (event) => {
      if (!this.#isStored && this.#all.size > 0) event.preventDefault();
    });
  }

  get(name: string): unknown {
    return this.#all.get(name);
  }

  /** Undefined discards it. */
  set(name: string, draft: unknown): void {
    if (draft === this.#all.get(name)) return;
    if (draft === undefined) this.#all.delete(name);
    else this.#all.set(name, draft);
    void this.#store();
  }

  async #store(): Promise<void> {
    const change = (this.#changes += 1);
    const key = keyOf(this.#user);
    const entries = [...this.#all].filter(
      ([, draft]) => key !== undefined || (isInsecure() && !mayHavePassword(draft)),
    );
    this.#isStored = false;
    try {
      const json = JSON.stringify(entries);
      const text = key === undefined || entries.length === 0 ? json : await encrypted(json, key);
      if (change !== this.#changes) return;
      if (entries.length === 0) sessionStorage.removeItem(storageKeyOf(this.#user));
      else sessionStorage.setItem(storageKeyOf(this.#user), text);
      this.#isStored = entries.length === this.#all.size;
    } catch {
      // The storage is blocked or full, so the page asks before it is left.
    }
  }
}

const byUser = new Map<string, Promise<Drafts>>();

/** Undefined while they are being read. */
export function useDrafts(): Drafts | undefined {
  const { name } = useSession();
  const open = (): Promise<Drafts> => {
    const drafts =
      byUser.get(name) ??
      restored(name)
        .catch(() => [])
        .then((entries) => new Drafts(name, entries));
    byUser.set(name, drafts);
    return drafts;
  };
  return valueOf(useOnce(open, name));
}

async function restored(user: string): Promise<Entries> {
  const [text, key] = [sessionStorage.getItem(storageKeyOf(user)), keyOf(user)];
  if (text === null) return [];
  return JSON.parse(key === undefined ? text : await decrypted(text, key)) as Entries;
}

const storageKeyOf = (user: string): string => `orion.drafts ${member ?? ''} ${user}`;

const isInsecure = (): boolean => state.value.kind === 'in' && ticket() === undefined;

const keyOf = (user: string): string | undefined =>
  state.value.kind === 'in' && state.value.name === user ? state.value.draftKey : undefined;

const bytesOf = (base64: string): Uint8Array<ArrayBuffer> =>
  Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));

const imported = (key: string): Promise<CryptoKey> =>
  crypto.subtle.importKey('raw', bytesOf(key), 'AES-GCM', false, ['encrypt', 'decrypt']);

async function encrypted(text: string, key: string): Promise<string> {
  const iv = crypto.getRandomValues(new Uint8Array(ivBytes));
  const data = await crypto.subtle.encrypt(
    { name: 'AES-GCM', iv },
    await imported(key),
    new TextEncoder().encode(text),
  );
  return btoa([...iv, ...new Uint8Array(data)].map((byte) => String.fromCharCode(byte)).join(''));
}

async function decrypted(text: string, key: string): Promise<string> {
  const bytes = bytesOf(text);
  const iv = bytes.subarray(0, ivBytes);
  return new TextDecoder().decode(
    await crypto.subtle.decrypt({ name: 'AES-GCM', iv }, await imported(key), bytes.subarray(ivBytes)),
  );
}
