// Connects the OpenTelemetry export to the session.

import type { AgentModule } from '../module.ts';
import { Otel } from './otel.ts';

interface Needs {
  /** The export has started, stopped or changed its selection. */
  readonly onChange: () => void;
}

export const otelModule: AgentModule<Needs, Otel> = (host, { onChange }) => {
  const otel = new Otel({ ...host, onChange, report: (stats) => host.send({ type: 'otel.stats', stats }) });
  host.on('otel.config', ({ config }) => otel.onConfig(config));
  return otel;
};
