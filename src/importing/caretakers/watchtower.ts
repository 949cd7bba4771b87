// Reads from the settings of a Watchtower which containers it updates, and when. It follows containrrr's, and the fork of
// Nicholas Fedor. If a setting limits updates in a way that orion's policy cannot express, they are only reported. Pure.

import { scheduleProblem } from '../../model/jobs/schedule.ts';
import type { UpdatePolicy } from '../../model/services/update-schema.ts';
import type { Caretaker, Described } from './described.ts';

const prefix = 'com.centurylinklabs.watchtower.';

const shortFlags: Readonly<Record<string, string>> = {
  i: 'interval',
  s: 'schedule',
  e: 'label-enable',
  m: 'monitor-only',
  x: 'disable-containers',
  R: 'run-once',
  H: 'host',
};

/** The flags that take no value. The next word after any other is its value. */
const switches =
  /^(?:[cdSv]|cleanup|debug|trace|tlsverify|run-once|monitor-only|rolling-restart|label-.*|no-.*|include-.*|revive-stopped|remove-volumes|enable-(?:lifecycle-hooks|changelog)|update-on-.*|use-compose-depends-on|disable-memory-swappiness|container-schedules|require-image-signature|git-enable|.*tls-skip.*|http-api-(?:update|metrics|containers|periodic-polls)|notification-(?:report(?:-skip-unchanged)?|skip-title|log-stdout|split-by-container))$/;

/** With one of these, it does not simply install each new image. */
const reservations = ['no-restart', 'cooldown-delay', 'container-schedules', 'require-image-signature'];

const daySeconds = 86_400;
/** More wildcards in a pattern could make a match very slow. */
const wildcardsMax = 3;

/** As Go reads a boolean. Undefined for any other text. */
const flagIn = (text = ''): boolean | undefined =>
  /^(?:1|t|true)$/i.test(text) ? true : /^(?:0|f|false)$/i.test(text) ? false : undefined;

/** A flag counts before its variable. */
class Settings {
  readonly names: string[] = [];
  readonly #flags = new Map<string, string>();
  readonly #variables: Described['variables'];

  constructor({ words, variables }: Described) {
    this.#variables = variables;
    const rest = [...words];
    for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
      const [, long, short, value] = /^(?:--([^=]+)|-(\w))=?(.+)?$/s.exec(word) ?? [];
      const flag = long ?? (short && (shortFlags[short] ?? short));
      if (flag === undefined) this.names.push(word);
      else if (!switches.test(flag)) this.#flags.set(flag, value ?? rest.shift() ?? '');
      else if (short === undefined || value === undefined || word.includes('='))
        this.#flags.set(flag, value ?? 'true');
      else {
        this.#flags.set(flag, 'true');
        rest.unshift(`-${value}`); // Such as -ce.
      }
    }
  }

  text(flag: string): string {
    const name = flag === 'interval' ? 'POLL_INTERVAL' : flag.toUpperCase().replaceAll('-', '_');
    return (this.#flags.get(flag) ?? this.#variables[`WATCHTOWER_${name}`] ?? '').trim();
  }

  isOn(flag: string): boolean {
    return flagIn(this.text(flag)) ?? (!switches.test(flag) && this.text(flag) !== '');
  }

  list(flag: string): readonly string[] {
    return this.text(flag)
      .split(/[\s,]+/)
      .filter(Boolean);
  }
}

/** Undefined if it does not poll this engine, since something else then triggers its updates, or if a pattern is too complex. */
export function watchtowerOf(own: Described): Caretaker | undefined {
  const settings = new Settings(own);
  if (['run-once', 'http-api-update', 'http-api-endpoints', 'host'].some((flag) => settings.isOn(flag)))
    return undefined;
  const isFork = /nickfedor|nicholas-fedor/.test(own.image);
  const selects = selectionOf(settings, own, isFork);
  const policy = policyOf(settings, own, isFork);
  if (selects === undefined) return undefined;
  return {
    title: 'Watchtower',
    duty: 'update',
    careOf: (one) =>
      selects(one) ? { update: onlyReports(settings, one) ? { mode: 'notify' } : policy } : undefined,
  };
}

export const declinesUpdates = ({ labels }: Described): boolean =>
  flagIn(labels[`${prefix}enable`]) === false;

function selectionOf(
  settings: Settings,
  own: Described,
  isFork: boolean,
): ((container: Described) => boolean) | undefined {
  const [names, otherNames, images, otherImages] = [
    settings.names,
    ...['disable-containers', 'monitor-image-names', 'skip-image-names'].map((flag) => settings.list(flag)),
  ].map(patternsOf);
  if (!names || !otherNames || !images || !otherImages) return undefined;
  const wanted = settings.list('enable-containers-by-label');
  const unwanted = settings.list('disable-containers-by-label');
  // Without a scope, the original watches the containers of all scopes, and the fork those of its own.
  const scope = settings.text('scope') || (isFork ? own.labels[`${prefix}scope`] || 'none' : undefined);
  return (container) => {
    const { name, labels } = container;
    const image = /[:@][^/]*$/.test(container.image) ? container.image : `${container.image}:latest`;
    const hasLabel = (pair: string): boolean => {
      const [key = '', value] = pair.split(/=(.*)/);
      return labels[key] !== undefined && (!value || labels[key] === value);
    };
    return (
      (flagIn(labels[`${prefix}enable`]) ?? !settings.isOn('label-enable')) &&
      (scope === undefined || scope === (labels[`${prefix}scope`] || 'none')) &&
      (names.length === 0 || names.some((one) => one.test(name))) &&
      (images.length === 0 || images.some((one) => one.test(image))) &&
      (wanted.length === 0 || wanted.some(hasLabel)) &&
      !otherNames.some((one) => one.test(name)) &&
      !otherImages.some((one) => one.test(image)) &&
      !unwanted.some(hasLabel)
    );
  };
}

/** It has only names, wildcards and alternatives. */
const isSimple = (text: string): boolean =>
  /^\^?(?:\.[*+]|[\w./:|-]|\\[.-])+\$?$/.test(text) && text.split(/[*+]/).length <= wildcardsMax + 1;

/** Each is a regular expression for a whole name. Undefined unless all are simple. */
function patternsOf(texts: readonly string[]): readonly RegExp[] | undefined {
  return texts.every(isSimple)
    ? texts.map((text) => new RegExp(`^(?:${text.replace(/^\//, '')})$`))
    : undefined;
}

function onlyReports(settings: Settings, { labels }: Described): boolean {
  const holds = (flag: string): boolean => {
    const label = flagIn(labels[prefix + flag]);
    return settings.isOn('label-take-precedence')
      ? (label ?? settings.isOn(flag))
      : label === true || settings.isOn(flag);
  };
  const hasHooks =
    settings.isOn('enable-lifecycle-hooks') &&
    Object.keys(labels).some((key) => key.startsWith(`${prefix}lifecycle.`));
  return holds('monitor-only') || holds('no-pull') || hasHooks;
}

function policyOf(settings: Settings, own: Described, isFork: boolean): UpdatePolicy {
  if (reservations.some((flag) => settings.isOn(flag))) return { mode: 'notify' };
  const schedule = scheduleOf(settings, own, isFork);
  if (schedule === undefined) return { mode: 'auto' };
  return scheduleProblem(schedule) === undefined ? { mode: 'auto', schedule } : { mode: 'notify' };
}

/** Undefined for an interval of at most a day, which is that of orion's checks. */
function scheduleOf(
  settings: Settings,
  { variables, mounts }: Described,
  isFork: boolean,
): string | undefined {
  const written = settings.text('schedule').replaceAll(/^["']|["']$/g, '');
  if (written === '') {
    const seconds = Number(settings.text('interval'));
    return seconds > daySeconds ? `@every ${Math.round(seconds / 3_600)}h` : undefined;
  }
  if (/^(?:@every|(?:CRON_)?TZ=)/.test(written)) return written;
  const fields = written.replaceAll('?', '*').split(/\s+/);
  // The original always begins with the seconds, and may leave out the weekday.
  if (fields.length === 5 && !isFork) fields.push('*');
  // A schedule without a zone gets that of this machine.
  const zone = variables['TZ'] || (mounts.includes('/etc/localtime') ? undefined : 'UTC');
  const expression = (fields.length === 6 ? fields.slice(1) : fields).join(' ');
  return zone === undefined ? expression : `CRON_TZ=${zone} ${expression}`;
}
