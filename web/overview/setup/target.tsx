// The form that adds and tests a backup target. The browser generates the password, because the cluster never shows a secret again.

import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { randomSecret } from '../../../src/lib/random-secret.ts';
import { isLoginOptional, loginFieldsOf } from '../../../src/model/volumes/target-logins.ts';
import { defaultTargetOf, hasBackupAt } from '../../../src/model/volumes/targets.ts';
import { store } from '../../live/store.ts';
import { client } from '../../session/session.ts';
import { type Field, Form } from '../../ui/form.tsx';
import { closeDialog } from '../../ui/modal.tsx';
import { toast } from '../../ui/toast.tsx';
import { Input } from './input.tsx';
import { create, nameCharsMax, save } from './save.ts';

export function TargetForm(): VNode {
  const [generated] = useState(() => randomSecret({ random: 32 }));
  const [repository, setRepository] = useState('');
  /** After a failed test, the form corrects the target that it has saved. */
  const [isSaved, setSaved] = useState(false);
  const [isTesting, setTesting] = useState(false);
  const status = useRef<HTMLParagraphElement>(null);
  const login = loginFieldsOf(repository);
  const submit = async (field: Field): Promise<void> => {
    const name = field('name').trim();
    const lines = login.flatMap(([variable]) =>
      field(variable) === '' ? [] : `${variable}="${field(variable).trim()}"`,
    );
    const password = `${name}-backup-password`;
    const { Secret: known, Volume: volumes } = store.world.objects;
    if (isSaved && [...volumes.values()].some((one) => hasBackupAt(one, name)))
      throw new Error(`Volumes are backed up to ${name} by now, so this form no longer changes it.`);
    if (!isSaved && known.has(password))
      throw new Error(`secret/${password} may be the key to existing backups: choose another name.`);
    const credentials = lines.length === 0 ? undefined : `${name}-backup-credentials`;
    const secrets = {
      [password]: field('password'),
      ...(credentials && { [credentials]: lines.join('\n') }),
    };
    await (isSaved ? save : create)('BackupTarget', { name, repository, password, credentials }, secrets);
    setSaved(true);
    setTesting(true);
    const { nodes, problems } = await client.testTarget(name).finally(() => setTesting(false));
    if (problems.length > 0)
      throw new Error(
        `The target is saved, but does not work yet: ${problems.join('; ')}. Then save it again.`,
      );
    const byDefault = defaultTargetOf(store.world.objects.BackupTarget.values());
    const isFirst = (byDefault?.metadata.name ?? name) === name;
    if (isFirst) await client.setDefaultTarget(name);
    client.startBackup().catch(() => {}); // Otherwise the state follows with its daily backup.
    if (status.current?.isConnected === true) closeDialog(); // The user may have opened another one meanwhile.
    toast.set({
      text: `The target ${name} works on ${nodes.join(', ')}. ${isFirst ? 'All apps are backed up to it daily.' : 'No volume is backed up to it yet.'}`,
      tone: 'good',
    });
  };
  return (
    <Form verb="Save" submit={submit}>
      <p class="dim">
        Every machine needs restic: <code>apt install restic</code>
      </p>
      <Input name="name" label="Name" defaultValue="offsite" maxLength={nameCharsMax} readOnly={isSaved} />
      <Input
        name="repository"
        label="Repository"
        hint="s3:https://HOST/BUCKET, b2:BUCKET:PATH, sftp:USER@HOST:/PATH, or a directory that every machine mounts."
        onInput={(event) => setRepository(event.currentTarget.value.trim())}
      />
      {login.map(([variable, label], at) => (
        <Input
          key={variable}
          name={variable}
          label={label}
          {...(at === login.length - 1 ? { type: 'password' } : { type: 'text' })}
          required={!isLoginOptional(repository)}
        />
      ))}
      <Input
        name="password"
        label="Encryption password"
        class="mono"
        defaultValue={generated}
        hint="It is not shown again. To use existing backups, enter their password."
      />
      <label class="row">
        <input type="checkbox" required /> I have stored it outside the cluster
      </label>
      <p ref={status} class="dim" role="status">
        {isTesting && 'Testing whether the machines can write to it…'}
      </p>
    </Form>
  );
}
