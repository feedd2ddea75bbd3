/** Validates object names before they are used in an API server request path. */

const NAME = /^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/;

export function isObjectName(text: string): boolean {
  return NAME.test(text) && !text.includes('..');
}
