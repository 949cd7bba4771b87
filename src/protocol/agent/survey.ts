// The call that inspects data of a node before a conversion (src/model/volumes/conversion.ts).

import { z } from 'zod';
import { formerSchema, nodeSurveyShape, surveyBodySchema } from '../../model/volumes/conversion-schema.ts';
import { agentCall } from './declare.ts';

export const surveyOriginals = agentCall({
  request: 'volumes.survey',
  response: 'volumes.surveyed',
  body: { ...surveyBodySchema.shape, formers: z.array(formerSchema).optional() },
  result: nodeSurveyShape,
  timeoutMs: 25_000,
});
