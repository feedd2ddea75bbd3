# Written by `npm run generate` from workflows/search-attributes.ts. Changes belong there.
- name: HoldfastWorkload
  type: Keyword
- name: HoldfastPhase
  type: Keyword
- name: HoldfastStep
  type: Int
- name: HoldfastPaused
  type: Bool
