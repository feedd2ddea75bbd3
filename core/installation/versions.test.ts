import { expect, test } from 'vitest';
import { describeTooOld } from './versions.ts';

test.each(['0.9.0', '0.9.3', '0.10.0-rc.1', '0.10.0', '1.0.0'])('%s is supported', (version) => {
  expect(describeTooOld('CRDs', version)).toBeUndefined();
});

test.each([
  ['CRDs', '0.8.9', /^The installed CRDs are from Holdfast 0\.8\.9, .* `holdfast install`/],
  ['CRDs', undefined, /^The installed CRDs name no version/],
  ['replicas', '0.4.0', /^The leading replicas are from Holdfast 0\.4\.0, .* stop them/],
] as const)('%s of %s are too old', (part, version, pattern) => {
  expect(describeTooOld(part, version)).toMatch(pattern);
});
