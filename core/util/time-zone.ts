import { IANAZone } from 'luxon';

export const isKnownTimeZone = (name: string): boolean => IANAZone.create(name).isValid;
