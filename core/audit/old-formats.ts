/** The ID of the patch marker after which a history has notes. It is the release that began to write them. */
export const NOTES_PATCH = '0.6.0';
