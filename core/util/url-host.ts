/** Compares as URLs do. A `host` without a port stands for the default port of the URL's scheme. */
export const isAtHost = (url: URL, host: string): boolean => URL.parse(`${url.protocol}//${host}`)?.host === url.host;
