/** Schemas of the credentials that hooks and player queries read from Secrets. */
import { z } from 'zod';
import { objectName } from './primitives.ts';

export const secretKeySchema = z.object({
  name: objectName.describe('Name of a Secret in the same namespace. Its values are cached for 10 seconds.'),
  key: z.string().min(1).max(253).describe("Key in the Secret's data."),
});

export const basicAuthSchema = z.object({
  username: secretKeySchema.describe('Secret key that holds the user name.'),
  password: secretKeySchema.describe('Secret key that holds the password.'),
});

const oauth2Schema = z.object({
  tokenUrl: z
    .string()
    .min(1)
    .max(2048)
    .describe("URL of the token endpoint, without arguments. The provider's `tls` applies to it too."),
  clientId: secretKeySchema.describe('Secret key that holds the client ID.'),
  clientSecret: secretKeySchema.describe('Secret key that holds the client secret.'),
  scopes: z.array(z.string().max(256)).max(32).optional().describe('Scopes to request.'),
  parameters: z
    .record(z.string(), z.string().max(2048))
    .meta({ maxProperties: 16 })
    .optional()
    .describe('Further parameters of the token request, such as `audience` or `resource`.'),
  clientAuthentication: z
    .enum(['Post', 'Basic'])
    .optional()
    .describe('Whether the ID and the secret go in the form (`Post`, the default) or in a header (`Basic`).'),
});

const awsName = z
  .string()
  .max(63)
  .regex(/^[a-z0-9-]+$/);

const sigv4Schema = z.object({
  region: awsName.describe('AWS region, such as `eu-west-1`.'),
  service: awsName.optional().describe('Signing name of the service. Defaults to `aps`, the managed Prometheus.'),
  accessKeyId: secretKeySchema.describe('Secret key that holds the access key ID.'),
  secretAccessKey: secretKeySchema.describe('Secret key that holds the secret access key.'),
  sessionToken: secretKeySchema.optional().describe('Secret key that holds the token of temporary credentials.'),
});

export const credentialFields = {
  oauth2: oauth2Schema.optional().describe("Sends a bearer token from OAuth 2.0's client credentials grant."),
  sigv4: sigv4Schema.optional().describe('Signs the request with AWS Signature Version 4.'),
};

export type SecretKey = z.infer<typeof secretKeySchema>;
export type OAuth2 = z.infer<typeof oauth2Schema>;
export type Sigv4 = z.infer<typeof sigv4Schema>;
