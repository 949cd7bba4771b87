// The call that inspects data of a node before a conversion (src/model/volumes/conversion.ts).

import { nodeSurveyShape, surveyBodySchema } from '../../model/volumes/conversion-schema.ts';
import { agentCall } from './declare.ts';

export const surveyOriginals = agentCall({
  request: 'volumes.survey',
  response: 'volumes.surveyed',
  capability: 'level4',
  body: surveyBodySchema.shape,
  result: nodeSurveyShape,
  timeoutMs: 25_000,
});
