/** Writes one JSON line to the container's log. */
export function log(message: string, fields: object = {}): void {
  console.error(JSON.stringify({ time: new Date().toISOString(), msg: message, ...fields }));
}
