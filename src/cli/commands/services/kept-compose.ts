// Stores and reads the Compose files that the cluster keeps for an app (src/importing/kept-project.ts).

import { hostname } from 'node:os';
import { basename, dirname, relative } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import type { OrionClient } from '../../../client/index.ts';
import type { ComposeDraft } from '../../../importing/compose/compose.ts';
import type { Variables } from '../../../importing/compose/load/interpolation.ts';
import { withSecretReferences } from '../../../importing/compose/translate/coolify.ts';
import {
  type KeptProject,
  originOfSetting,
  projectOfSetting,
  settingOfProject,
} from '../../../importing/kept-project.ts';
import { OrionError } from '../../../lib/errors.ts';
import { limits, MiB } from '../../../lib/limits.ts';
import type { Manifest } from '../../../model/command.ts';
import { pastedFormName } from '../../../model/pasted-form.ts';
import { localDisk } from '../../../project/other-tools/compose/local-disk.ts';
import { hiddenText } from '../../../protocol/api/hidden.ts';
import { findObject } from '../inspect/observe.ts';

interface Start {
  readonly draft: ComposeDraft;
  readonly manifests: readonly Manifest[];
  readonly isSecure: boolean;
  /** Throws if the cluster would refuse the manifests. */
  readonly dryRun: () => Promise<unknown>;
}

/** Nothing marks these values as passwords. `orion adopt` writes the secret files of a container as `configs`. */
const bareSecrets = /\bsecretVariables\b|^# Written by orion adopt [^]*\nconfigs:/;

const packedPrefix = 'brotli:';
/** A project has up to 16 MiB of text, which JSON makes longer. */
const unpackedBytesMax = 64 * MiB;

/** Compresses a text that no setting holds. Undefined if it is still too long. */
function packed(text: string): string | undefined {
  if (Buffer.byteLength(text) <= limits.settingBytesMax) return text;
  const bytes = brotliCompressSync(text, { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } });
  const data = packedPrefix + bytes.toString('base64');
  return data.length <= limits.settingBytesMax ? data : undefined;
}

function unpacked(data: string): string {
  if (!data.startsWith(packedPrefix)) return data;
  try {
    const bytes = Buffer.from(data.slice(packedPrefix.length), 'base64');
    return brotliDecompressSync(bytes, { maxOutputLength: unpackedBytesMax }).toString();
  } catch {
    return data; // A user has written it.
  }
}

/** Writes nothing for an unchanged project. Returns why the files are not kept, if so. */
export async function keepProject(
  client: OrionClient,
  { draft, manifests, isSecure, dryRun }: Start,
): Promise<string | undefined> {
  const { exported } = draft;
  const asWritten = (text: string): string => (exported === undefined ? text : withSecretReferences(text));
  const textOf = (file: string): string => asWritten((exported?.disk ?? localDisk()).textOf(file));
  const valuesOf = (variables: Variables): Variables =>
    new Map(Array.from(variables, ([key, value]) => [key, asWritten(value)]));
  const origin = `${draft.directory} on ${hostname()}`;
  const hasBareSecrets = draft.files.some((file) => bareSecrets.test(textOf(file)));
  const setting = hasBareSecrets
    ? { whyNot: 'it has the values of secrets' }
    : settingOfProject({
        app: draft.name,
        origin,
        name: draft.data.composeName,
        files: draft.files.map((file) => ({
          name: basename(file),
          text: textOf(file),
          variables: valuesOf(draft.variables),
        })),
        parts: Array.from(draft.parts, ([file, variables]) => ({
          name: relative(dirname(draft.files[0] ?? ''), file),
          text: textOf(file),
          variables: valuesOf(variables),
        })),
        isTemplate: draft.isTemplate,
        titles: new Map(draft.data.composeServices.map(({ name, title }) => [name, title])),
        stored: draft.stored,
        manifests,
        isSecure,
      });
  const name = pastedFormName(draft.name);
  const kept = 'data' in setting ? packed(setting.data) : undefined;
  // An earlier text must not pass for the current one.
  const data = kept ?? JSON.stringify({ origin });
  if (((await findObject(client, 'settings', name))?.spec.data ?? '') !== data) {
    await dryRun();
    await client.putSetting(name, data);
  }
  if ('whyNot' in setting) return setting.whyNot;
  return kept === undefined ? 'it is too long' : undefined;
}

/** Throws FORBIDDEN for a user who may not change the app. */
export async function readProject(client: OrionClient, app: string): Promise<KeptProject | undefined> {
  const setting = await findObject(client, 'settings', pastedFormName(app));
  if (setting?.spec.data === hiddenText)
    throw new OrionError(
      'FORBIDDEN',
      `The Compose file of app/${app} needs the role that may change the app: developer, or admin if it is privileged.`,
    );
  return setting && projectOfSetting(app, unpacked(setting.spec.data));
}

/** Where the Compose file of `app` was last started. Undefined if the cluster does not know, or this user may not. */
export async function readOrigin(client: OrionClient, app: string): Promise<string | undefined> {
  const setting = await findObject(client, 'settings', pastedFormName(app));
  return setting && originOfSetting(unpacked(setting.spec.data));
}
