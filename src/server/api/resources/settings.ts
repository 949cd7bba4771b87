// `PUT /api/settings/{name}`, and the effects of the setting `orion-isolation`.
//
// The former is the busiest write of the API, so it validates by hand instead of with a schema.

import { OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { namePattern, nameRule } from '../../../model/names.ts';
import { checkSetting } from '../../../model/reserved-settings.ts';
import { oidcSetting, parseOidcOptions } from '../../../model/security/oidc-options.ts';
import { inheritedAnnotation } from '../../../model/security/privileges.ts';
import { oidcOptionsIn } from '../../state/provider-protection.ts';
import { rowsOf } from '../../state/rows.ts';
import { sharersOfSecrets } from '../../state/secret-users.ts';
import { isStrict } from '../../state/segments.ts';
import { type ApiContext, sendJson } from '../context.ts';
import { handle, type Handler } from '../handle.ts';
import { invalid } from '../request.ts';
import { settingSpec } from '../spec/objects.ts';
import { isolationNotices } from './isolation-notices.ts';

export const settingRoutes: readonly Handler[] = [
  handle(settingSpec.put, async ({ context, params: { name }, readPreconditions, readFields, write }) => {
    const { data: text, staged = false } = await readFields();
    const data = parseData(text);
    if (typeof staged !== 'boolean') throw invalid([{ path: 'staged', message: 'must be true or false' }]);
    if (!namePattern.test(name)) throw invalid([{ path: 'metadata.name', message: nameRule }]);
    checkSetting(name, data);
    if (name === oidcSetting) await checkProvider(context, data);
    const preconditions = readPreconditions();
    return write({ data, ...(staged && { staged }), ...preconditions, kind: 'setting.put', name });
  }),

  handle(settingSpec.isolation, async ({ reply, readView }) => {
    const view = await readView();
    return sendJson(reply, 200, { isStrict: isStrict(view), notices: isolationNotices(view) });
  }),
];

/** Refuses a valid text of `orion-oidc` that would have no effect, or stop something else. */
async function checkProvider(
  { controlPlane, unredactedView: view }: ApiContext,
  text: string,
): Promise<void> {
  await controlPlane.readBarrier();
  if (inheritedAnnotation in (view.settings.get(oidcSetting)?.metadata.annotations ?? {}))
    throw new OrionError(
      'CONFLICT',
      `Developers can change this old setting: run \`orion delete setting ${oidcSetting}\` first.`,
    );
  const { clientSecret, app } = parseOidcOptions(text);
  // The message omits the name, which may be the secret's value.
  const message = 'there is no secret of this name: store the value first, with `orion secret set NAME`';
  if (view.table('secret').get(clientSecret) === undefined)
    throw invalid([{ path: 'clientSecret', message }]);
  const rows = rowsOf(view);
  if (app === undefined || app === oidcOptionsIn(rows)?.app) return; // Withdrawing a role must always work.
  const loser = sharersOfSecrets(rows, app).find(
    ({ row, use }) => use.purpose === 'dns' || (row.kind === 'Repository' && row.spec.byDeveloper === true),
  );
  if (loser !== undefined)
    throw new OrionError(
      'CONFLICT',
      `The secrets of the app ${app} would become reserved, and ${loser.row.metadata.name} could no longer use "${loser.use.secret}". Give the app a secret of its own first.`,
    );
}

/** Half of a surrogate pair would be another character on every peer that reads it from the log. */
const halfPair = /\p{Surrogate}/u;

function parseData(value: unknown): string {
  if (typeof value !== 'string') throw invalid([{ path: 'data', message: 'must be a string' }]);
  if (halfPair.test(value)) throw invalid([{ path: 'data', message: 'contains an unpaired surrogate' }]);
  const bytes = Buffer.byteLength(value);
  if (bytes > limits.settingBytesMax) {
    throw new OrionError(
      'TOO_LARGE',
      `The data has ${bytes} bytes, and a setting holds at most ${limits.settingBytesMax}.`,
    );
  }
  return value;
}
