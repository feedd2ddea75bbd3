import { expect, test } from 'vitest';
import { attachedRules } from './attached.ts';

test("frames from the guest's own MAC addresses do not come in, except from that of a virtual router", () => {
  const [mac, bridged, router] = ['02:00:00:00:00:01', '02:00:00:00:00:02', '00:00:5e:00:01:07'];
  const rules = attachedRules({ slot: 1, attachment: 'lan', mac, allowedMACs: [bridged, router] });
  expect(rules.match(/\S+(?= drop$)/gm)).toEqual([mac, bridged]);
});
