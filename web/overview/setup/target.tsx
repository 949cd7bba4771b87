// The form that adds or edits a backup target, and tests it. The browser generates the password of a new one.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { fieldError } from '../../../src/importing/form/fields.ts';
import { randomSecret } from '../../../src/lib/random-secret.ts';
import type { BackupTarget } from '../../../src/model/objects.ts';
import { workersOf } from '../../../src/model/scheduling/witness.ts';
import { isLoginOptional, loginFieldsOf } from '../../../src/model/volumes/target-logins.ts';
import { defaultTargetOf, isPath } from '../../../src/model/volumes/targets.ts';
import { store } from '../../live/store.ts';
import { client } from '../../session/session.ts';
import { type Field, Form } from '../../ui/form.tsx';
import { closeDialog } from '../../ui/modal.tsx';
import { toast } from '../../ui/toast.tsx';
import { startFirstBackups } from './backups.ts';
import { Input } from './input.tsx';
import { OwnerNote } from './owner-note.tsx';
import { assertFree, nameCharsMax, save } from './save.ts';

const schemeOf = (repository: string): string => repository.split(':', 1)[0] ?? '';

/** Only its password opens them, so the form keeps that. */
const hasBackups = ({ metadata, status }: BackupTarget): boolean =>
  status.stateRepository !== undefined ||
  [...store.world.objects.Volume.values()].some(
    (one) => one.status.backup?.target === metadata.name || one.status.formerTargets?.includes(metadata.name),
  );

/** The text of its secret. Undefined if all its fields are empty. */
function loginOf(field: Field, repository: string): string | undefined {
  const fields = loginFieldsOf(repository);
  const empty = fields.filter(([variable]) => field(variable).trim() === '');
  if (empty.length === fields.length) return undefined;
  if (empty[0] !== undefined) throw fieldError(empty[0][1], 'is required with the other credentials');
  return fields.map(([variable]) => `${variable}="${field(variable).trim()}"`).join('\n');
}

export function TargetForm({ before }: { readonly before?: BackupTarget }): VNode {
  const [generated] = useState(() => randomSecret({ random: 32 }));
  const [repository, setRepository] = useState(before?.spec.repository ?? '');
  /** After a failed test, the form corrects the target that it has saved. */
  const [last, setLast] = useState<{
    readonly name: string;
    readonly password: string;
    readonly login: string | undefined;
  }>();
  const { BackupTarget: targets } = store.world.objects;
  const stored = targets.get(before?.metadata.name ?? last?.name ?? '');
  const isInUse = stored !== undefined && hasBackups(stored);
  const keptLogin =
    schemeOf(stored?.spec.repository ?? '') === schemeOf(repository) ? stored?.spec.credentials : undefined;
  const submit = async (field: Field): Promise<void> => {
    const name = field('name').trim();
    if (stored === undefined) assertFree('BackupTarget', name);
    const password = isInUse ? '' : field('password');
    const login = loginOf(field, repository);
    await save('BackupTarget', name, (addSecret) => ({
      repository,
      password:
        password === '' || password === last?.password
          ? stored?.spec.password
          : addSecret('backup-password', password),
      credentials:
        login === undefined || login === last?.login ? keptLogin : addSecret('backup-credentials', login),
    }));
    setLast({ name, password, login });
    const test = await client.testTarget(name, { isNew: !isInUse, node: field('node') || undefined });
    const { nodes, problems, warnings = [] } = test;
    if (nodes.length === 0)
      throw new Error(`The target is saved, but does not work yet: ${problems.join('; ')}.`);
    if (before === undefined && defaultTargetOf(targets.values()) === undefined)
      await client.setDefaultTarget(name);
    await startFirstBackups(name);
    closeDialog();
    const isDefault = defaultTargetOf(targets.values())?.metadata.name === name;
    const notes = [...problems, ...warnings].map((text) => ` Warning: ${text}.`);
    toast.set({
      text: `The target ${name} works on ${nodes.join(', ')}. It is ${isDefault ? '' : 'not '}the default.${notes.join('')}`,
      tone: notes.length === 0 ? 'good' : 'warn',
    });
  };
  const loginFields = loginFieldsOf(repository);
  const isMoved = repository !== stored?.spec.repository;
  return (
    <Form
      verb="Save"
      submit={submit}
      progress="Testing whether the machines can write to it…"
      isSaved={last !== undefined}
    >
      <p class="dim">
        Every machine needs restic: <code>apt install restic</code>
      </p>
      <OwnerNote of={before} />
      <Input
        name="name"
        label="Name"
        defaultValue={before?.metadata.name ?? 'offsite'}
        maxLength={nameCharsMax}
        readOnly={stored !== undefined}
      />
      <Input
        name="repository"
        label="Repository"
        defaultValue={before?.spec.repository ?? ''}
        hint="s3:https://HOST/BUCKET, b2:BUCKET:PATH, sftp:USER@HOST:/PATH, or a directory that the machines mount."
        onInput={(event) => setRepository(event.currentTarget.value.trim())}
      />
      {isInUse && isMoved && (
        <p class="notice warn">
          Its backups are not moved. Copy them to the new location, or they can no longer be restored from
          here.
        </p>
      )}
      {isPath(repository) && (isMoved || stored?.status.identity === undefined) && <NodeField />}
      {loginFields.map(([variable, label], at) => (
        <Input
          key={variable}
          name={variable}
          label={label}
          {...(at === loginFields.length - 1 ? { type: 'password' } : { type: 'text' })}
          placeholder={keptLogin === undefined ? '' : 'unchanged'}
          required={keptLogin === undefined && !isLoginOptional(repository)}
        />
      ))}
      {!isInUse && (before === undefined ? <NewPassword generated={generated} /> : <OtherPassword />)}
    </Form>
  );
}

function NodeField(): VNode | null {
  const nodes = workersOf(store.world.nodes.values()).map(({ metadata }) => metadata.name);
  if (nodes.length < 2) return null;
  return (
    <label class="field">
      Mounted on
      <select name="node">
        <option value="">every machine</option>
        {nodes.toSorted().map((name) => (
          <option value={name}>only {name}</option>
        ))}
      </select>
    </label>
  );
}

const NewPassword = ({ generated }: { readonly generated: string }): VNode => (
  <>
    <Input
      name="password"
      label="Encryption password"
      class="mono"
      defaultValue={generated}
      hint="Only the recovery sheet shows it again. To use existing backups, enter their password."
    />
    <label class="row">
      <input type="checkbox" required /> I have stored it outside the cluster
    </label>
  </>
);

const OtherPassword = (): VNode => (
  <Input
    name="password"
    label="Encryption password"
    class="mono"
    placeholder="unchanged"
    required={false}
    hint="To use existing backups, enter their password."
  />
);
