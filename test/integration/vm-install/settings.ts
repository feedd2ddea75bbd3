/** The same images as flags of `holdfast install` and as chart values. */
export const IMAGE_FLAGS = [
  '--vm-agent-image=registry.example/vm-agent:1',
  '--vm-runtime-image=registry.example/vm-runtime:1',
];

export const IMAGE_VALUES = {
  agentImage: { repository: 'registry.example/vm-agent', tag: '1' },
  runtimeImage: { repository: 'registry.example/vm-runtime', tag: '1' },
};
