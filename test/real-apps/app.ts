// What the scenarios need to know about a real app. Its directory has its Compose files, and its name is that of the project.

import { createHash } from 'node:crypto';
import type { Image } from './images/image.ts';

/** A running app, under Compose or under orion. */
export interface Site {
  /** Where its ports are published. */
  readonly address: string;
  /** If set, web clients ask for this name at port 80 of `address`, where a proxy listens. */
  readonly host?: string | undefined;
  /** Runs a shell script in the container of a Compose service, and returns its output. Throws if it fails. */
  exec(service: string, script: string): Promise<string>;
}

/** Items that an app stores, such as posts or files: a short value or a digest for each name. */
export type Data = Readonly<Record<string, string>>;

/** A program's own check of its data. */
interface IntegrityCheck {
  readonly name: string;
  /** Throws with the findings. */
  run(site: Site): Promise<unknown>;
  /** Shows that the check can fail. */
  readonly damage: {
    readonly service: string;
    readonly script: string;
    /** The program would otherwise read the intact data from its cache. */
    readonly needsRestart?: true;
    readonly finding: RegExp;
  };
}

export interface RealApp {
  readonly name: string;
  /** Those of all its Compose files. */
  readonly images: readonly Image[];
  /** An override of compose.yaml with newer images that keep the data. */
  readonly update?: string;
  /** An override with newer images that refuse the data, and work only from an empty start. */
  readonly incompatible?: { readonly file: string; readonly refusal: RegExp };
  /** The name under which Traefik serves it, with the override proxy.yaml. */
  readonly host?: string;
  /** Adds files to the project's directory on the host, and starts what the app needs outside the cluster. */
  supply?(directory: string): Promise<void>;
  /** Throws unless the app takes requests. It changes nothing. */
  probe(site: Site): Promise<unknown>;
  /** What a user does once, after the first start. */
  setUp?(site: Site): Promise<unknown>;
  /** Adds or overwrites items through the app's protocol. Returns them once the app has acknowledged them. */
  write(site: Site, batch: string): Promise<Data>;
  /** All items that the app has now. */
  read(site: Site): Promise<Data>;
  readonly checks: readonly IntegrityCheck[];
}

/** `length` hex digits that depend only on `seed`. */
export const contentOf = (seed: string, length: number): string =>
  createHash('shake256', { outputLength: length / 2 })
    .update(seed)
    .digest('hex');

export const digestOf = (content: string): string => createHash('sha256').update(content).digest('hex');

/** A shell command that overwrites 64 bytes of `file`. */
export const overwrite = (file: string, offset: number): string =>
  `printf %064d 0 | tr 0 X | dd of=${file} bs=1 seek=${offset} conv=notrunc`;
