// The fields of the deploy form, as typed, and their errors.

import { OrionError } from '../../lib/errors.ts';
import { namePattern, nameFrom, nameRule } from '../../model/names.ts';
import type { templates } from '../../model/templates/templates.ts';
import { shortNameOf } from '../image-ports.ts';

export interface Variable {
  readonly name: string;
  readonly value: string;
  /** Undefined: it is a secret if it looks like a password. */
  readonly isSecret?: boolean;
}

const emptyTexts = {
  name: '',
  image: '',
  url: '',
  branch: '',
  directory: '',
  token: '',
  compose: '',
  port: '',
  publish: '',
  host: '',
  volumes: '',
};

export type TextField = keyof typeof emptyTexts;

export interface AppForm extends Readonly<Record<TextField, string>> {
  readonly source: 'image' | 'git' | 'template' | 'compose';
  readonly template: keyof typeof templates;
  readonly variables: readonly Variable[];
  /** The `http://` origin to which the user has agreed to send the token. */
  readonly allowedOrigin?: string | undefined;
}

export const emptyForm: AppForm = { ...emptyTexts, source: 'image', template: 'postgres', variables: [] };

export const labels: Readonly<Record<TextField, string>> = {
  name: 'Name',
  image: 'Image',
  url: 'Repository URL',
  branch: 'Branch',
  directory: 'Directory',
  token: 'Token or SSH key',
  compose: 'Compose file',
  port: 'App port',
  publish: 'Published port',
  host: 'Host name',
  volumes: 'Volumes',
};

export const fieldError = (label: string, message: string): OrionError =>
  new OrionError('INVALID', `${label}: ${message}`, { issues: [{ path: label, message }] });

/** The name if none is typed. Empty while the source suggests none. */
export function defaultName({ source, image, url, template, compose }: AppForm): string {
  const title = {
    image: shortNameOf(image),
    git: url
      .trim()
      .replace(/(?:\.git)?\/?$/, '')
      .split(/[/:]/)
      .at(-1),
    template,
    compose: (/^name: *["']?([\w-]+)/m.exec(compose.trim()) ??
      /^services:\s+([\w-]+):/m.exec(compose.trim()))?.[1],
  }[source];
  return title ? nameFrom(title) : '';
}

/** A template has a fixed name. Throws INVALID. */
export function appName(form: AppForm): string {
  const name = (form.source !== 'template' && form.name.trim()) || defaultName(form);
  if (namePattern.test(name)) return name;
  throw fieldError(labels.name, name === '' ? 'it is required' : nameRule);
}

/** Throws INVALID. */
export function portIn(form: AppForm, field: 'port' | 'publish'): number | undefined {
  const text = form[field].trim();
  if (text === '') return undefined;
  if (/^[1-9]\d*$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw fieldError(labels[field], 'must be a number from 1 to 65535');
}
